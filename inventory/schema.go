package inventory

import (
	"encoding/binary"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strings"
)

// indexer returns the key of an object in an index. Objects with a nil key are not in the index.
type indexer[T any] struct{ key func(*T) []byte }

// index describes an index of a table.
type index struct {
	table, name string
	position    int // in store.trees
	unique      bool
	key         func(o any) []byte
	aliases     func(o any) [][]byte // further keys of an object in a unique index; may be nil
}

// tDerived has the indexes that Commit derives from other tables. Snapshots do not contain these indexes.
const tDerived = "derived"

// indexes has the indexes of each table, sorted by name.
var indexes, indexCount = schema()

func indexOf(table, name string) *index {
	for _, i := range indexes[table] {
		if i.name == name {
			return i
		}
	}
	panic(fmt.Sprintf("inventory: table %q has no index %q", table, name)) // a bug
}

// keyOf returns the key of an object, or "" if the index does not contain the object. In an index with equal keys, the
// key ends with id, the key in the index "id".
func (i *index) keyOf(o any, id string) string {
	if o == nil {
		return ""
	}
	key := i.key(o)
	if key == nil || i.unique {
		return string(key)
	}
	return string(key) + id
}

// aliasesOf returns the further keys of an object, which may be nil.
func (i *index) aliasesOf(o any) [][]byte {
	if o == nil || i.aliases == nil {
		return nil
	}
	return i.aliases(o)
}

func idKey(id ID) []byte      { return binary.BigEndian.AppendUint64(nil, uint64(id)) }
func nameKey(s string) []byte { return append([]byte(s), 0) }

// addrKey returns a key that sorts IPv4 before IPv6, and each family by address.
func addrKey(a netip.Addr) []byte { return append([]byte{byte(a.BitLen())}, a.AsSlice()...) }

// foldedKey returns the key of a name with capital letters, in lower case. foldedKey returns nil for names in lower
// case, because the index "name" contains them.
func foldedKey(name string) []byte {
	if lower := strings.ToLower(name); lower != name {
		return nameKey(lower)
	}
	return nil
}

// numberKey returns a key that sorts names by the text before the last digits, then by the number of these digits, and
// then by the digits.
func numberKey(name string) []byte {
	text := strings.TrimRight(name, "0123456789")
	return append(append(nameKey(text), byte(len(name)-len(text))), name[len(text):]...)
}

// portKey returns nil for a node without a switch or without a port.
func portKey(n *Node) []byte {
	if n.Switch == 0 || n.Port == nil {
		return nil
	}
	return append(idKey(n.Switch), nameKey(*n.Port)...)
}

// switchKey returns nil for a node without a switch.
func switchKey(n *Node) []byte {
	if n.Switch == 0 {
		return nil
	}
	return idKey(n.Switch)
}

func leaseKey(network ID, mac MAC) []byte { return append(idKey(network), mac...) }

func table[T any](name string, indexers map[string]indexer[T]) (all []*index) {
	for _, n := range slices.Sorted(maps.Keys(indexers)) {
		unique, key := !slices.Contains([]string{"group", "image", "port", "switch", "folded", "device", "bmc", "holder", "machine"}, n), indexers[n].key
		all = append(all, &index{table: name, name: n, unique: unique, key: func(o any) []byte { return key(o.(*T)) }})
	}
	return all
}

func nodeIndexes() []*index {
	all := table(tNode, map[string]indexer[Node]{
		"id":     {func(o *Node) []byte { return idKey(o.ID) }},
		"name":   {func(o *Node) []byte { return nameKey(o.Name) }},
		"folded": {func(o *Node) []byte { return foldedKey(o.Name) }},
		"group":  {func(o *Node) []byte { return idKey(o.Group) }},
		"mac":    {macKey},
		"device": {func(o *Node) []byte { return deviceKey(o.BMCMAC) }},
		"number": {func(o *Node) []byte { return numberKey(o.Name) }},
		"port":   {portKey},
		"switch": {switchKey},
		"bmc":    {guestKey},
	})
	byMAC := all[slices.IndexFunc(all, func(i *index) bool { return i.name == "mac" })]
	byMAC.aliases = func(o any) [][]byte { return otherMACKeys(o.(*Node)) }
	return all
}

// setupIndexes returns the indexes of accounts and files.
func setupIndexes() []*index {
	return slices.Concat(
		table(tAccount, map[string]indexer[Account]{
			"id":   {func(o *Account) []byte { return idKey(o.ID) }},
			"name": {func(o *Account) []byte { return nameKey(o.Name) }},
		}),
		table(tFile, map[string]indexer[File]{
			"id":   {func(o *File) []byte { return idKey(o.ID) }},
			"name": {func(o *File) []byte { return nameKey(o.Name) }},
		}),
		table(tPromoted, map[string]indexer[PromotedFile]{"id": {func(o *PromotedFile) []byte { return o.place().key() }}}),
		table(tStaging, map[string]indexer[Staging]{"id": {func(*Staging) []byte { return nameKey("general") }}}),
	)
}

func netbootIndexes() []*index {
	return slices.Concat(
		table(tNetboot, map[string]indexer[Netboot]{
			"id":   {func(o *Netboot) []byte { return idKey(o.ID) }},
			"name": {func(o *Netboot) []byte { return nameKey(o.Name) }},
		}),
		table(tUpload, map[string]indexer[Upload]{"id": {func(o *Upload) []byte { return nameKey(o.SHA256) }}}),
	)
}

func schema() (byTable map[string][]*index, count int) {
	all := slices.Concat(
		table(tDerived, map[string]indexer[ID]{"journal": {}, "trait": {}}),
		table(tCluster, map[string]indexer[Cluster]{"id": {func(*Cluster) []byte { return nameKey("general") }}}),
		table(tSequence, map[string]indexer[Sequence]{"id": {func(*Sequence) []byte { return nameKey("general") }}}),
		table(tNetwork, map[string]indexer[Network]{
			"id":     {func(o *Network) []byte { return idKey(o.ID) }},
			"name":   {func(o *Network) []byte { return nameKey(o.Name) }},
			"folded": {func(o *Network) []byte { return foldedKey(o.Name) }},
		}),
		table(tOSImage, map[string]indexer[OSImage]{
			"id":   {func(o *OSImage) []byte { return idKey(o.ID) }},
			"name": {func(o *OSImage) []byte { return nameKey(o.Name) }},
		}),
		table(tVersion, map[string]indexer[ImageVersion]{
			"id":    {func(o *ImageVersion) []byte { return nameKey(o.ID) }},
			"image": {func(o *ImageVersion) []byte { return idKey(o.Image) }},
		}),
		table(tGroup, map[string]indexer[Group]{
			"id":   {func(o *Group) []byte { return idKey(o.ID) }},
			"name": {func(o *Group) []byte { return nameKey(o.Name) }},
		}),
		table(tBMCSetup, map[string]indexer[BMCSetup]{
			"id":   {func(o *BMCSetup) []byte { return idKey(o.ID) }},
			"name": {func(o *BMCSetup) []byte { return nameKey(o.Name) }},
		}),
		table(tSwitch, map[string]indexer[Switch]{
			"id":     {func(o *Switch) []byte { return idKey(o.ID) }},
			"name":   {func(o *Switch) []byte { return nameKey(o.Name) }},
			"folded": {func(o *Switch) []byte { return foldedKey(o.Name) }},
		}),
		table(tOtherDev, map[string]indexer[OtherDev]{
			"id":     {func(o *OtherDev) []byte { return idKey(o.ID) }},
			"name":   {func(o *OtherDev) []byte { return nameKey(o.Name) }},
			"folded": {func(o *OtherDev) []byte { return foldedKey(o.Name) }},
			"device": {func(o *OtherDev) []byte { return deviceKey(o.MAC) }},
		}),
		nodeIndexes(),
		setupIndexes(),
		netbootIndexes(),
		usedIndexes(),
		table(tStatus, map[string]indexer[Status]{"id": {func(o *Status) []byte { return idKey(o.Node) }}}),
		table(tHardware, map[string]indexer[HardwareRecord]{"id": {func(o *HardwareRecord) []byte { return idKey(o.Node) }}}),
		table(tHead, map[string]indexer[Head]{
			"id":   {func(o *Head) []byte { return idKey(o.ID) }},
			"name": {func(o *Head) []byte { return nameKey(o.Name) }},
		}),
		table(tCredential, map[string]indexer[Credential]{
			"id":  {func(o *Credential) []byte { return idKey(o.ID) }},
			"key": {func(o *Credential) []byte { return nameKey(o.Key) }},
		}),
		table(tInvite, map[string]indexer[Invite]{"id": {func(o *Invite) []byte { return nameKey(o.ID) }}}),
		table(tLease, map[string]indexer[Lease]{
			"id":      {func(o *Lease) []byte { return leaseKey(o.Network, o.MAC) }},
			"address": {func(o *Lease) []byte { return addrKey(o.Addr) }},
		}),
		table(tDeleted, map[string]indexer[DeletedVersion]{
			"id":    {func(o *DeletedVersion) []byte { return deletedKey(o.Image, o.ID) }},
			"image": {func(o *DeletedVersion) []byte { return idKey(o.Image) }},
		}),
		table(tBMC, map[string]indexer[BMCRecord]{"id": {func(o *BMCRecord) []byte { return nameKey(o.Of) }}}),
		table(tRedfish, map[string]indexer[RedfishState]{"id": {func(o *RedfishState) []byte { return idKey(o.Node) }}}),
		table(tProof, map[string]indexer[Proof]{"id": {func(o *Proof) []byte { return nameKey(o.Version) }}}),
		table(tAttempt, map[string]indexer[Attempt]{"id": {func(o *Attempt) []byte { return idKey(o.Node) }}}),
		table(tTest, map[string]indexer[TestRecord]{"id": {func(o *TestRecord) []byte { return idKey(o.Image) }}}),
		table(tRetired, map[string]indexer[Retired]{"id": {func(o *Retired) []byte { return retiredKey(o.Addr, o.MAC) }}}),
		table(tOwner, map[string]indexer[Owner]{"id": {func(o *Owner) []byte { return addrKey(o.Addr) }}}),
		table(tLog, map[string]indexer[Entry]{"id": {func(o *Entry) []byte { return idKey(ID(o.ID)) }}}),
		table(tReceipt, map[string]indexer[Receipt]{
			"id":  {func(o *Receipt) []byte { return nameKey(o.Request) }},
			"seq": {func(o *Receipt) []byte { return idKey(ID(o.Seq)) }},
		}),
	)
	byTable = map[string][]*index{}
	for position, i := range all {
		i.position, byTable[i.table] = position, append(byTable[i.table], i)
	}
	return byTable, len(all)
}

// macKey returns nil for a node without a MAC address: the index has no entry for the node.
func macKey(n *Node) []byte {
	if n.MAC == "" {
		return nil
	}
	return nameKey(string(n.MAC))
}

func otherMACKeys(n *Node) (keys [][]byte) {
	for _, mac := range n.OtherMACs {
		keys = append(keys, nameKey(string(mac)))
	}
	return keys
}

// deviceKey returns the key of a BMC or an otherdev in the index "device", or nil without a MAC address.
func deviceKey(mac *MAC) []byte {
	if mac == nil {
		return nil
	}
	return nameKey(string(*mac))
}

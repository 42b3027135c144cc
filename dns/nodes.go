package dns

import (
	"cmp"
	"maps"
	"net/netip"
	"slices"
	"strings"

	miekg "github.com/miekg/dns"
	"github.com/tidwall/btree"

	"github.com/clustervision/luna/inventory"
)

// nodeRecord is the address record or the PTR record of an interface of a node.
type nodeRecord struct {
	key     string // see nodeKey
	host    string // absolute name of the interface
	addr    netip.Addr
	reverse bool
	spare   bool // see host
}

// nodeKey returns the part of a canonical name before the zone, backwards. The key of a name is then a prefix of the
// keys of all names below.
func nodeKey(zone, name string) string {
	key := []byte(name[:len(name)-len(zone)])
	slices.Reverse(key)
	return string(key)
}

func (r nodeRecord) less(other nodeRecord) bool {
	if r.key != other.key {
		return r.key < other.key
	}
	return cmp.Or(strings.Compare(r.host, other.host), r.addr.Compare(other.addr)) < 0
}

func (r nodeRecord) rr() miekg.RR {
	rr := address(r.host, r.addr)
	if r.reverse {
		owner, _ := miekg.ReverseAddr(r.addr.String()) // the address is valid
		rr = &miekg.PTR{Hdr: header(owner, miekg.TypePTR), Ptr: r.host}
	}
	rr.Header().Ttl = MaxTTL
	return rr
}

// nodeZones contains the records of all nodes, by the canonical name of the zone. The version after a change shares the
// unchanged records with the version before.
type nodeZones map[string]*btree.BTreeG[nodeRecord]

// find returns the records of a canonical name in the zone. exists is also true for a name above other names.
// With spare, find returns only the spare records, and otherwise only the others.
func (z nodeZones) find(zone, name string, spare bool) (records []miekg.RR, exists bool) {
	tree := z[zone]
	if tree == nil {
		return nil, false
	}
	key := nodeKey(zone, name)
	tree.Ascend(nodeRecord{key: key}, func(r nodeRecord) bool {
		if r.key == key && r.spare == spare {
			records = append(records, r.rr())
		}
		return r.key == key
	})
	if records != nil {
		return records, true
	}
	tree.Ascend(nodeRecord{key: key + "."}, func(r nodeRecord) bool {
		exists = strings.HasPrefix(r.key, key+".")
		return false
	})
	return nil, exists
}

// all returns the records in a zone. isFree reports whether a canonical name has only spare records.
func (z nodeZones) all(zone string, isFree func(name string) bool) (records []miekg.RR) {
	if tree := z[zone]; tree != nil {
		tree.Scan(func(r nodeRecord) bool {
			if !r.spare || isFree(strings.ToLower(r.host)) {
				records = append(records, r.rr())
			}
			return true
		})
	}
	return records
}

// nodeEditor makes the next version of nodeZones.
type nodeEditor struct {
	zones  nodeZones
	copied map[string]bool // the zones with changes
}

func (z nodeZones) edit() nodeEditor {
	e := nodeEditor{nodeZones{}, map[string]bool{}}
	maps.Copy(e.zones, z)
	return e
}

// tree returns the records of a zone for a change.
func (e nodeEditor) tree(zone string) *btree.BTreeG[nodeRecord] {
	if e.zones[zone] == nil {
		e.zones[zone] = btree.NewBTreeGOptions(nodeRecord.less, btree.Options{Degree: 16, NoLocks: true})
	} else if !e.copied[zone] {
		shared := *e.zones[zone] // Copy writes to its receiver
		e.zones[zone] = shared.Copy()
	}
	e.copied[zone] = true
	return e.zones[zone]
}

func (e nodeEditor) add(records []zonedRecord) {
	for _, r := range records {
		e.tree(r.zone).Set(r.nodeRecord)
	}
}

func (e nodeEditor) remove(records []zonedRecord) {
	for _, r := range records {
		tree := e.tree(r.zone)
		if tree.Delete(r.nodeRecord); tree.Len() == 0 {
			delete(e.zones, r.zone)
		}
	}
}

// zonedRecord is a record with its canonical zone and name.
type zonedRecord struct {
	zone, name string
	nodeRecord
}

// records returns the records of a node. A nil node has none.
func (all namings) records(n *inventory.Node) (records []zonedRecord) {
	if n == nil {
		return nil
	}
	for _, of := range all[n.Group] {
		a := of.address(n)
		host := inventory.ShortName(n.Name, of.network) + of.suffix + "." + of.network + "."
		if !a.IsValid() || !plain(host) {
			continue
		}
		name := strings.ToLower(host)
		zone := name[len(name)-len(of.network)-1:]
		records = append(records, zonedRecord{zone, name, nodeRecord{nodeKey(zone, name), host, a, false, of.spare}})
		if !of.spare {
			owner, reverse := cut(a, of.prefix.Bits())
			records = append(records, zonedRecord{reverse, owner, nodeRecord{nodeKey(reverse, owner), host, a, true, false}})
		}
	}
	return records
}

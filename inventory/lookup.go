package inventory

import (
	"fmt"
	"iter"
	"math"
	"net/netip"
	"reflect"
	"slices"
	"strconv"
	"strings"
)

// Cluster returns the cluster. The result is false before "luna cluster init".
func (inv *Inventory) Cluster() (*Cluster, bool) {
	return get[Cluster](inv, tCluster, "id", nameKey("general"))
}

// Network returns the network with the given name.
func (inv *Inventory) Network(name string) (*Network, bool) {
	return get[Network](inv, tNetwork, "name", nameKey(name))
}

// NetworkByID returns the network with the given ID.
func (inv *Inventory) NetworkByID(id ID) (*Network, bool) {
	return get[Network](inv, tNetwork, "id", idKey(id))
}

// Networks returns all networks, sorted by name.
func (inv *Inventory) Networks() iter.Seq[*Network] {
	return each[Network](inv, tNetwork, "name")
}

// HeadAt returns the head with the address.
func (inv *Inventory) HeadAt(a netip.Addr) (*Head, bool) {
	for h := range inv.Heads() {
		if h.Has(a) {
			return h, true
		}
	}
	return nil, false
}

// NetworkOf returns the network that contains the address. Networks never overlap.
func (inv *Inventory) NetworkOf(a netip.Addr) (*Network, bool) {
	for n := range inv.Networks() {
		if n.Prefix.Contains(a) {
			return n, true
		}
	}
	return nil, false
}

// OSImage returns the osimage with the given name.
func (inv *Inventory) OSImage(name string) (*OSImage, bool) {
	return get[OSImage](inv, tOSImage, "name", nameKey(name))
}

// OSImageByID returns the osimage with the given ID.
func (inv *Inventory) OSImageByID(id ID) (*OSImage, bool) {
	return get[OSImage](inv, tOSImage, "id", idKey(id))
}

// OSImages returns all osimages, sorted by name.
func (inv *Inventory) OSImages() iter.Seq[*OSImage] {
	return each[OSImage](inv, tOSImage, "name")
}

// Version returns the image version with the given ID.
func (inv *Inventory) Version(id string) (*ImageVersion, bool) {
	return get[ImageVersion](inv, tVersion, "id", nameKey(id))
}

// Versions returns all versions of all osimages.
func (inv *Inventory) Versions() iter.Seq[*ImageVersion] {
	return each[ImageVersion](inv, tVersion, "id")
}

// VersionsOf returns the versions of an osimage, unsorted.
func (inv *Inventory) VersionsOf(image ID) iter.Seq[*ImageVersion] {
	return each[ImageVersion](inv, tVersion, "image", idKey(image)...)
}

// BMCSetup returns the bmcsetup with the given name.
func (inv *Inventory) BMCSetup(name string) (*BMCSetup, bool) {
	return get[BMCSetup](inv, tBMCSetup, "name", nameKey(name))
}

// BMCSetupByID returns the bmcsetup with the given ID.
func (inv *Inventory) BMCSetupByID(id ID) (*BMCSetup, bool) {
	return get[BMCSetup](inv, tBMCSetup, "id", idKey(id))
}

// BMCSetups returns all bmcsetups, sorted by name.
func (inv *Inventory) BMCSetups() iter.Seq[*BMCSetup] {
	return each[BMCSetup](inv, tBMCSetup, "name")
}

// Switch returns the switch with the given name.
func (inv *Inventory) Switch(name string) (*Switch, bool) {
	return get[Switch](inv, tSwitch, "name", nameKey(name))
}

// SwitchByID returns the switch with the given ID.
func (inv *Inventory) SwitchByID(id ID) (*Switch, bool) {
	return get[Switch](inv, tSwitch, "id", idKey(id))
}

// Switches returns all switches, sorted by name.
func (inv *Inventory) Switches() iter.Seq[*Switch] { return each[Switch](inv, tSwitch, "name") }

// OtherDev returns the other device with the given name.
func (inv *Inventory) OtherDev(name string) (*OtherDev, bool) {
	return get[OtherDev](inv, tOtherDev, "name", nameKey(name))
}

// OtherDevByID returns the other device with the given ID.
func (inv *Inventory) OtherDevByID(id ID) (*OtherDev, bool) {
	return get[OtherDev](inv, tOtherDev, "id", idKey(id))
}

// OtherDevs returns all other devices, sorted by name.
func (inv *Inventory) OtherDevs() iter.Seq[*OtherDev] {
	return each[OtherDev](inv, tOtherDev, "name")
}

// Group returns the group with the given name.
func (inv *Inventory) Group(name string) (*Group, bool) {
	return get[Group](inv, tGroup, "name", nameKey(name))
}

// GroupByID returns the group with the given ID.
func (inv *Inventory) GroupByID(id ID) (*Group, bool) {
	return get[Group](inv, tGroup, "id", idKey(id))
}

// Groups returns all groups, sorted by name.
func (inv *Inventory) Groups() iter.Seq[*Group] { return each[Group](inv, tGroup, "name") }

// Node returns the node with the given name.
func (inv *Inventory) Node(name string) (*Node, bool) {
	return get[Node](inv, tNode, "name", nameKey(name))
}

// NodeByID returns the node with the given ID.
func (inv *Inventory) NodeByID(id ID) (*Node, bool) { return get[Node](inv, tNode, "id", idKey(id)) }

// NodeByMAC returns the node that has a boot card with the hardware address.
func (inv *Inventory) NodeByMAC(mac MAC) (*Node, bool) {
	return get[Node](inv, tNode, "mac", nameKey(string(mac)))
}

// DevicesByMAC returns the BMCs and otherdevs with the hardware address: their names, and their addresses in the
// network. The zero address means that the device has none in the network.
func (inv *Inventory) DevicesByMAC(mac MAC, network ID) iter.Seq2[string, netip.Addr] {
	return func(yield func(string, netip.Addr) bool) {
		for n := range inv.NodesByBMCMAC(mac) {
			var a netip.Addr
			if g, ok := inv.GroupByID(n.Group); ok {
				i, _ := g.Interface(BMC)
				a = i.addressIn(network, n)
			}
			if !yield("the BMC of node '"+n.Name+"'", a) {
				return
			}
		}
		for o := range each[OtherDev](inv, tOtherDev, "device", nameKey(string(mac))...) {
			if !yield("otherdev '"+o.Name+"'", o.Connected[network]) {
				return
			}
		}
	}
}

// Nodes returns all nodes, sorted by name.
func (inv *Inventory) Nodes() iter.Seq[*Node] { return each[Node](inv, tNode, "name") }

// TopNumber returns the highest number after the prefix in the names of nodes: 12 for the prefix "node" and the
// node node012. Without a match, TopNumber returns 0.
func (inv *Inventory) TopNumber(prefix string) uint64 {
	top, highest := uint64(0), fmt.Sprintf("%0*d", MaxName, int64(math.MaxInt64))
	for digits := 1; len(prefix)+digits <= MaxName; digits++ {
		limit := strings.Repeat("9", digits)
		if _, err := strconv.ParseUint(limit, 10, 63); err != nil {
			limit = highest[MaxName-digits:]
		}
		key := numberKey(prefix + limit)
		for n := range typed[Node](inv.descend(tNode, "number", key, key[:len(key)-digits])) {
			number, _ := strconv.ParseUint(n.Name[len(prefix):], 10, 63) // not above limit
			top = max(top, number)
			break
		}
	}
	return top
}

// NodesOf returns the nodes of a group, unsorted.
func (inv *Inventory) NodesOf(group ID) iter.Seq[*Node] {
	return each[Node](inv, tNode, "group", idKey(group)...)
}

// CountNodes returns the number of nodes in a group.
func (inv *Inventory) CountNodes(group ID) int {
	byGroup := inv.tree(tNode, "group")
	return rank(byGroup, idKey(group+1)) - rank(byGroup, idKey(group))
}

// NodesOn returns the nodes of a switch, with and without a port, unsorted.
func (inv *Inventory) NodesOn(of ID) iter.Seq[*Node] {
	return each[Node](inv, tNode, "switch", idKey(of)...)
}

// NodesAt returns the nodes with a port of the switch. With a port, NodesAt returns only the nodes with this port.
func (inv *Inventory) NodesAt(of ID, port *string) iter.Seq[*Node] {
	key := idKey(of)
	if port != nil {
		key = append(key, nameKey(*port)...)
	}
	return each[Node](inv, tNode, "port", key...)
}

// NodesAround returns up to count nodes that are next to the name in the order of names.
func (inv *Inventory) NodesAround(name string, count int) []*Node {
	byName := inv.tree(tNode, "name")
	start := max(0, min(rank(byName, nameKey(name))-count/2, byName.Len()-count))
	nodes := make([]*Node, min(count, byName.Len()))
	for i := range nodes {
		found, _ := byName.GetAt(start + i)
		nodes[i] = found.object.(*Node)
	}
	return nodes
}

// Count returns the number of objects of a type, such as "node".
func (inv *Inventory) Count(object string) int { return inv.tree(object, "id").Len() }

// Status returns the last reported stage of a node. The stage is "" if the node has not booted from a head, but answers
// pings.
func (inv *Inventory) Status(node ID) (*Status, bool) {
	s, ok := get[Status](inv, tStatus, "id", idKey(node))
	if !ok || s.Stage == "" && s.UpSince.IsZero() { // the record has only numbers, or facts about the disks
		return nil, false
	}
	return s, true
}

// FinishedBoots returns Status.FinishedBoots of a node, or 0 for a node without a finished installation.
func (inv *Inventory) FinishedBoots(node ID) uint64 {
	if s, ok := get[Status](inv, tStatus, "id", idKey(node)); ok {
		return s.FinishedBoots
	}
	return 0
}

// ForgetStatus deletes the status of a deleted node.
func (tx *Tx) ForgetStatus(node ID) {
	if s, ok := get[Status](&tx.Inventory, tStatus, "id", idKey(node)); ok {
		tx.Delete(s)
	}
}

// Head returns the head with the given name.
func (inv *Inventory) Head(name string) (*Head, bool) {
	return get[Head](inv, tHead, "name", nameKey(name))
}

// HeadByID returns the head with the given ID.
func (inv *Inventory) HeadByID(id ID) (*Head, bool) { return get[Head](inv, tHead, "id", idKey(id)) }

// Heads returns all heads, sorted by name.
func (inv *Inventory) Heads() iter.Seq[*Head] { return each[Head](inv, tHead, "name") }

// Invite returns the invite with the given ID.
func (inv *Inventory) Invite(id string) (*Invite, bool) {
	return get[Invite](inv, tInvite, "id", nameKey(id))
}

// Invites returns all invites.
func (inv *Inventory) Invites() iter.Seq[*Invite] { return each[Invite](inv, tInvite, "id") }

// Lease returns the lease of a machine in a network.
func (inv *Inventory) Lease(network ID, mac MAC) (*Lease, bool) {
	return get[Lease](inv, tLease, "id", leaseKey(network, mac))
}

// LeaseAt returns the lease of an address.
func (inv *Inventory) LeaseAt(a netip.Addr) (*Lease, bool) {
	return get[Lease](inv, tLease, "address", addrKey(a))
}

// LeasesFrom returns the leases of a and of higher addresses, sorted by address.
func (inv *Inventory) LeasesFrom(a netip.Addr) iter.Seq[*Lease] {
	return typed[Lease](inv.ascend(tLease, "address", addrKey(a), nil))
}

// Leases returns all leases, sorted by network and MAC address.
func (inv *Inventory) Leases() iter.Seq[*Lease] { return each[Lease](inv, tLease, "id") }

// Named returns an object by type and name as a pointer, such as *Node. For a missing object, Named returns nil.
func (inv *Inventory) Named(object, name string) any {
	if object == tCluster {
		return inv.first(tCluster, "id", nameKey("general"))
	}
	if specs[object] == nil {
		return nil
	}
	return inv.first(object, "name", nameKey(name))
}

// All returns the objects of a type, sorted by name. The objects have the same Go types as in Named.
func (inv *Inventory) All(object string) iter.Seq[any] {
	return inv.scan(object, "name", nil)
}

// WithID returns an object by type and ID: see Named. The ID of the cluster is 0.
func (inv *Inventory) WithID(object string, id ID) any {
	if object == tCluster {
		return inv.first(tCluster, "id", nameKey("general"))
	}
	if specs[object] == nil {
		return nil
	}
	return inv.first(object, "id", idKey(id))
}

// SameInDNS returns the name of an object of the same type that differs from the given name only in case. Only
// nodes, switches, otherdevs and networks have names in DNS.
func (inv *Inventory) SameInDNS(object, name string) (string, bool) {
	if !slices.Contains([]string{tNode, tSwitch, tOtherDev, tNetwork}, object) {
		return "", false
	}
	lower := strings.ToLower(name)
	if lower != name && inv.Named(object, lower) != nil {
		return lower, true
	}
	for o := range inv.scan(object, "folded", nameKey(lower)) {
		if _, _, has := Identify(o); has != name {
			return has, true
		}
	}
	return "", false
}

// Renamed returns a copy of an object with a new name. o is a result of Named.
func Renamed(o any, name string) any {
	c := reflect.New(reflect.TypeOf(o).Elem())
	c.Elem().Set(reflect.ValueOf(o).Elem())
	c.Elem().FieldByName("Name").SetString(name)
	return c.Interface()
}

// Identify returns the type, the ID and the name of an object of the state.
func Identify(o any) (object string, id ID, name string) {
	switch o := o.(type) {
	case *Cluster:
		return tCluster, 0, "general"
	case *Node:
		return tNode, o.ID, o.Name
	case *ImageVersion:
		return tVersion, 0, o.ID
	}
	v := reflect.ValueOf(o).Elem()
	return tableOf(o), v.FieldByName("ID").Interface().(ID), v.FieldByName("Name").String()
}

// Owner returns the owner of an address.
func (inv *Inventory) Owner(a netip.Addr) (*Owner, bool) {
	return get[Owner](inv, tOwner, "id", addrKey(a))
}

// Owners returns the owners of the address from and of higher addresses, sorted by address.
func (inv *Inventory) Owners(from netip.Addr) iter.Seq[*Owner] {
	return typed[Owner](inv.ascend(tOwner, "id", addrKey(from), nil))
}

// HasHead reports whether a head that serves nodes has an address in the network.
func (inv *Inventory) HasHead(n *Network) bool {
	for h := range inv.Heads() {
		if _, ok := h.AddressIn(n.Prefix); ok && !h.Witness {
			return true
		}
	}
	return false
}

// IsRouted reports whether heads in other networks can answer the DHCP relay of the network.
func (n *Network) IsRouted(inv *Inventory) bool { return n.Gateway != nil || !inv.HasHead(n) }

// Unreachable returns the reason why the nodes of a group cannot reach a head from their boot network, or "".
func Unreachable(inv *Inventory, g *Group) string {
	i, _ := g.Interface(BootIF)
	var none []string
	for _, id := range []ID{i.Network4, i.Network6} {
		n, ok := inv.NetworkByID(id)
		if !ok {
			continue
		}
		if n.Gateway != nil || inv.HasHead(n) {
			return ""
		}
		none = append(none, n.Name)
	}
	if none == nil {
		return ""
	}
	return fmt.Sprintf("the nodes of group '%s' boot from network '%s', in which no head has an address, and which has no gateway: luna network set %s gateway=ADDRESS", g.Name, none[0], none[0])
}

// BootAddress returns the address of the node for DHCP in a network: the address of BOOTIF, or else of the
// first interface in the network. The BMC is ignored. PXE, iPXE and the operating system get the same address.
func (inv *Inventory) BootAddress(n *Node, network ID) (netip.Addr, bool) {
	g, ok := inv.GroupByID(n.Group)
	if !ok {
		return netip.Addr{}, false
	}
	var fallback netip.Addr
	for _, i := range g.Interfaces {
		if i.Name == BMC {
			continue
		}
		a := i.addressIn(network, n)
		if i.Name == BootIF && a.IsValid() {
			return a, true
		}
		if !fallback.IsValid() {
			fallback = a
		}
	}
	return fallback, fallback.IsValid()
}

// Hostname returns the host name for the operating system of a node: FullName with the domain of the group, if the
// group has a domain.
func (inv *Inventory) Hostname(n *Node) string {
	if g, ok := inv.GroupByID(n.Group); ok {
		if d, ok := inv.NetworkByID(g.Domain); ok {
			return FullName(n.Name, d.Name)
		}
	}
	return n.Name
}

// Replicas returns the number of heads that must hold a version before nodes boot the version. The number is the
// setting of the cluster, limited to the number of heads that store images.
func (inv *Inventory) Replicas() int {
	want := 2
	if c, ok := inv.Cluster(); ok && c.Replicas > 0 {
		want = c.Replicas
	}
	heads := 0
	for h := range inv.Heads() {
		if !h.Witness {
			heads++
		}
	}
	return max(1, min(want, heads))
}

// Artifacts returns the files of the version.
func (v *ImageVersion) Artifacts() []Artifact {
	all := []Artifact{v.Kernel, v.Initrd, v.Root}
	for _, optional := range []Artifact{v.SmallInitrd, v.CompressedRoot, v.SecureBoot.Shim, v.SecureBoot.GRUB, v.SecureBoot.MokManager} {
		if optional.SHA256 != "" {
			all = append(all, optional)
		}
	}
	return all
}

// BootFiles returns the file names under which nodes download the kernel and the initrd. image is the name of the
// osimage.
func (v *ImageVersion) BootFiles(image string) (kernel, initrd string) {
	return image + "-vmlinuz-" + v.KernVer, image + "-initramfs-" + v.KernVer
}

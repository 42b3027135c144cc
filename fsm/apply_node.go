package fsm

import (
	"net/netip"
	"reflect"

	"github.com/clustervision/luna/inventory"
)

// noAddress is the invalid address: an interface without an address.
var noAddress netip.Addr

func with(a inventory.Addresses, n *inventory.Network, addr netip.Addr) inventory.Addresses {
	if n.Prefix.Addr().Is6() {
		a.V6 = addr
	} else {
		a.V4 = addr
	}
	return a
}

// nodes adds and changes nodes.
func (d *document) nodes() error {
	if err := d.checkNewNodes(); err != nil {
		return err
	}
	macs := map[inventory.MAC]string{}
	for name, p := range d.sorted.all {
		p, err := d.withoutMasked(name, p)
		if err != nil {
			return err
		}
		n, err := d.node(name, p)
		if err != nil {
			return err
		}
		if p.Value.MAC != nil && *p.Value.MAC != "" {
			mac := *p.Value.MAC
			if other, twice := macs[mac]; twice {
				return inventory.Errorf(inventory.KindInvalid, "node", name, "nodes '%s' and '%s' have the same MAC address %s", other, name, mac)
			}
			macs[mac] = name
			setMAC(d.tx, n, mac)
		}
		if p.Has("switch") {
			if n.Switch, err = referOptional(d.tx, "switch", p.Value.Switch); err != nil {
				return err
			}
		}
		if p.Has("netboot") {
			if n.Netboot, err = referOptional(d.tx, "netboot", p.Value.Netboot); err != nil {
				return err
			}
		}
		p.IntoFormat(&n.NodeSettings, d.tx.Format())
		d.putNode(n)
	}
	return d.otherMACs()
}

// withoutMasked lets a node keep its bmc_password if the document masks the password.
func (d *document) withoutMasked(name string, p inventory.Patch[inventory.NodeSpec]) (inventory.Patch[inventory.NodeSpec], error) {
	if p.Value.BMCPassword == "" { // saves the reflection for most nodes
		return p, nil
	}
	_, exists := d.tx.Node(name)
	return inventory.DropMasked(p, exists, name)
}

// checkNewNodes returns an error if the networks have too few free addresses for new nodes. The check runs before the
// nodes are added, because a request for too many nodes must not keep the heads busy.
func (d *document) checkNewNodes() error {
	if d.mode != inventory.ModeAdd {
		return nil
	}
	needs := demand{}
	for _, p := range d.doc.Nodes { // in any order: the numbers are added up
		needsAll := len(p.Value.Interfaces) == 0 && p.Value.BMCSystem == "" && !isKnownMachine(d.tx, p.Value.MAC)
		if g, ok := d.tx.Group(p.Value.Group); ok && needsAll {
			needs.add(&inventory.Node{}, g)
		}
	}
	return newAllocator(d.tx).checkDemand(needs)
}

// node returns a copy of the named node in the group of the document, or a new node without addresses.
func (d *document) node(name string, p inventory.Patch[inventory.NodeSpec]) (*inventory.Node, error) {
	old, ok := d.tx.Node(name)
	if !ok {
		id, err := add(d, "node", name, p, "group")
		if err != nil {
			return nil, err
		}
		g, ok := d.tx.Group(p.Value.Group)
		if !ok {
			return nil, inventory.NotFound("group", p.Value.Group)
		}
		return &inventory.Node{
			ID: id, Name: name, Group: g.ID, Interfaces: map[inventory.ID]inventory.Addresses{},
			NodeSettings: defaultNode(),
		}, nil
	}
	n := *old
	if p.Has("group") {
		if err := changeNodeGroup(d.tx, &n, p.Value.Group); err != nil {
			return nil, err
		}
	}
	return &n, nil
}

// putNode stores a node if the node has changed. In a large document, most nodes are unchanged, and the comparison
// takes a tenth of the time of storing the node.
func (d *document) putNode(n *inventory.Node) {
	if old, ok := d.tx.NodeByID(n.ID); !ok || !reflect.DeepEqual(old, n) {
		d.tx.Put(n)
	}
}

// assignAll assigns an address for each interface and family without an address.
func (a *allocator) assignAll(node *inventory.Node, g *inventory.Group) error {
	for _, i := range addressed(node, g) {
		has := node.Interfaces[i.ID]
		if n, ok := a.tx.NetworkByID(i.Network4); ok && !has.V4.IsValid() {
			if err := a.assign(node, i, n); err != nil {
				return err
			}
		}
		if n, ok := a.tx.NetworkByID(i.Network6); ok && !has.V6.IsValid() {
			if err := a.assign(node, i, n); err != nil {
				return err
			}
		}
	}
	return nil
}

// assignMissing assigns the missing addresses of the named nodes. The caller has released the old addresses before.
func assignMissing(tx *inventory.Tx, names []string) error {
	alloc := newAllocator(tx)
	needs := demand{}
	for _, name := range names {
		n, _ := tx.Node(name)
		setBMCOwner(tx, n, n.BMCOf) // an interface with an address can have become the interface BMC of a guest
		n = returnAddresses(tx, name)
		g, _ := tx.GroupByID(n.Group)
		needs.add(n, g)
	}
	if err := alloc.checkDemand(needs); err != nil {
		return err
	}
	for _, name := range names {
		old, _ := tx.Node(name)
		g, _ := tx.GroupByID(old.Group)
		if complete(old, g) {
			continue
		}
		n := *old
		n.Interfaces = cloneMap(old.Interfaces)
		if err := alloc.assignAll(&n, g); err != nil {
			return err
		}
		tx.Put(&n)
	}
	return nil
}

// complete reports whether the node has every address that the group requires.
func complete(n *inventory.Node, g *inventory.Group) bool {
	for _, i := range addressed(n, g) {
		a := n.Interfaces[i.ID]
		if (i.Network4 != 0) != a.V4.IsValid() || (i.Network6 != 0) != a.V6.IsValid() {
			return false
		}
	}
	return true
}

// changeNodeGroup moves a node to a group. The node keeps an address if the new group has an interface in the same
// network, preferably with the same name. The caller assigns the missing addresses.
func changeNodeGroup(tx *inventory.Tx, n *inventory.Node, group string) error {
	to, ok := tx.Group(group)
	if !ok {
		return inventory.NotFound("group", group)
	}
	from, _ := tx.GroupByID(n.Group)
	if from.ID == to.ID {
		return nil
	}
	had := n.Interfaces
	n.Interfaces, n.Group = map[inventory.ID]inventory.Addresses{}, to.ID
	kept := map[netip.Addr]bool{}
	keep := func(old inventory.Interface, match func(i inventory.Interface) bool) {
		for _, i := range to.Interfaces {
			if !match(i) {
				continue
			}
			a, b := n.Interfaces[i.ID], had[old.ID]
			if i.Network4 != 0 && i.Network4 == old.Network4 && b.V4.IsValid() && !a.V4.IsValid() && !kept[b.V4] {
				a.V4, kept[b.V4] = b.V4, true
			}
			if i.Network6 != 0 && i.Network6 == old.Network6 && b.V6.IsValid() && !a.V6.IsValid() && !kept[b.V6] {
				a.V6, kept[b.V6] = b.V6, true
			}
			setAddresses(n.Interfaces, i.ID, a)
		}
	}
	for _, old := range from.Interfaces {
		keep(old, func(i inventory.Interface) bool { return i.Name == old.Name })
	}
	for _, old := range from.Interfaces {
		keep(old, func(inventory.Interface) bool { return true })
	}
	releaseAll(tx, &inventory.Node{ID: n.ID, Interfaces: had})
	for _, own := range ownersOf(&tx.Inventory, n) {
		net, _ := tx.NetworkOf(own.Addr)
		own.Network = net.ID
		tx.Put(&own)
	}
	return nil
}

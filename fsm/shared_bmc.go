package fsm

import (
	"cmp"
	"fmt"
	"maps"
	"net/netip"
	"slices"

	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/inventory/hostlist"
)

// This file has the rules for nodes that share a BMC: see inventory.Inventory.BMCOwner.

// addressed returns the interfaces of a group on which a node can own addresses.
func addressed(n *inventory.Node, g *inventory.Group) []inventory.Interface {
	if n.BMCOf == 0 {
		return g.Interfaces
	}
	return slices.DeleteFunc(slices.Clone(g.Interfaces), func(i inventory.Interface) bool { return i.Name == inventory.BMC })
}

// bmcAddress returns an address that a document gives to the BMC of a node.
func bmcAddress(s inventory.NodeSpec) netip.Addr {
	a := s.Interfaces[inventory.BMC]
	return cmp.Or(a.V4, a.V6)
}

// shareBMCs sets the owners of BMCs, before the addresses are claimed. Without bmc_of, a node with a bmc_system shares the BMC
// that has the same address or the same bmc_mac.
func (d *document) shareBMCs() error {
	var owners, others []string
	for name, p := range d.sorted.all {
		n, _ := d.tx.Node(name)
		switch {
		case p.Has("bmc_of"):
			owner, err := referOptional(d.tx, "node", p.Value.BMCOf)
			if err != nil {
				return err
			}
			setBMCOwner(d.tx, n, owner)
		case n.BMCSystem == "":
		case n.BMCOf == 0 && d.tx.SharesBMC(n):
			owners = append(owners, name)
		default:
			others = append(others, name)
		}
	}
	claimed := map[netip.Addr]inventory.ID{}
	for _, name := range slices.Concat(owners, others) { // an owner keeps a BMC that gets a new address
		n, _ := d.tx.Node(name)
		spec := d.doc.Nodes[name].Value
		if a := bmcAddress(spec); a.IsValid() {
			claimed[a] = cmp.Or(claimed[a], d.bmcAt(a), n.ID)
			setBMCOwner(d.tx, n, claimed[a])
		} else if spec.BMCMAC != nil && n.BMCOf == 0 {
			setBMCOwner(d.tx, n, d.bmcWith(*spec.BMCMAC))
		}
	}
	return nil
}

// bmcAt returns the node whose BMC has the address, or 0.
func (d *document) bmcAt(a netip.Addr) inventory.ID {
	o, ok := d.tx.Owner(a)
	if !ok || o.Type != inventory.OwnerNode {
		return 0
	}
	n, _ := d.tx.NodeByID(o.ID)
	if has := d.tx.BMCAddresses(n); has.V4 != a && has.V6 != a {
		return 0
	}
	return n.ID
}

// bmcWith returns the owner of the BMC with a MAC address: the node that has guests, or else the oldest node.
func (d *document) bmcWith(mac inventory.MAC) (oldest inventory.ID) {
	for n := range d.tx.NodesByBMCMAC(mac) {
		if d.tx.SharesBMC(n) {
			return d.tx.BMCOwner(n).ID
		}
		oldest = cmp.Or(oldest, n.ID)
	}
	return oldest
}

// setBMCOwner stores the owner of the BMC of a node. A guest loses the addresses and the MAC address of its own BMC.
func setBMCOwner(tx *inventory.Tx, old *inventory.Node, owner inventory.ID) {
	if owner == old.ID { // one command can give all nodes of a BMC the same bmc_of
		owner = 0
	}
	if owner == 0 && old.BMCOf == 0 {
		return
	}
	n := *old
	n.BMCOf = owner
	if owner != 0 {
		g, _ := tx.GroupByID(n.Group)
		i, _ := g.Interface(inventory.BMC)
		release(tx, n.Interfaces[i.ID].V4)
		release(tx, n.Interfaces[i.ID].V6)
		n.Interfaces = maps.Clone(n.Interfaces)
		delete(n.Interfaces, i.ID)
		n.BMCMAC = nil
	}
	tx.Put(&n)
}

// adviseSharing adds the remedy to the error about a used address, if two nodes want the address for their BMCs.
func (d *document) adviseSharing(err error, iface string, a netip.Addr) error {
	if iface != inventory.BMC || d.bmcAt(a) == 0 {
		return err
	}
	e := inventory.AsError(err)
	return inventory.Errorf(e.Kind, e.Object, e.Name, "%v. If the nodes share the BMC, give each node its bmc_system, and no empty bmc_of", err)
}

// checkSharedBMCs checks the shared BMCs of the nodes in the document.
func (d *document) checkSharedBMCs() error {
	for name, p := range d.sorted.all {
		n, _ := d.tx.Node(name)
		if err := cmp.Or(checkSharedBMC(&d.tx.Inventory, n), d.checkGuest(n, p.Value)); err != nil {
			return inventory.Errorf(inventory.KindRefused, "node", name, "%v", err)
		}
	}
	return nil
}

// checkGuest returns an error if the document gives a guest other addresses of the BMC than the owner has.
func (d *document) checkGuest(n *inventory.Node, spec inventory.NodeSpec) error {
	if n.BMCOf == 0 {
		return nil
	}
	owner := d.tx.BMCOwner(n)
	want, has := spec.Interfaces[inventory.BMC], d.tx.BMCAddresses(n)
	sameIP := cmp.Or(want.V4, has.V4) == has.V4 && cmp.Or(want.V6, has.V6) == has.V6
	sameMAC := spec.BMCMAC == nil || owner.BMCMAC != nil && *owner.BMCMAC == *spec.BMCMAC
	if sameIP && sameMAC {
		return nil
	}
	return fmt.Errorf("node '%s' shares the BMC of node '%s', but would have another address or bmc_mac: set these values at node '%[2]s'", n.Name, owner.Name)
}

// checkSharedBMC returns an error unless the BMC of a node has one owner, and each of its nodes has its own system.
func checkSharedBMC(inv *inventory.Inventory, n *inventory.Node) error {
	if !inv.SharesBMC(n) {
		return nil
	}
	owner, ok := inv.NodeByID(cmp.Or(n.BMCOf, n.ID))
	if !ok {
		return gone("node", n.Name, "bmc_of")
	}
	systems := map[string]string{}
	for _, m := range slices.AppendSeq([]*inventory.Node{owner}, inv.BMCGuests(owner.ID)) {
		if err := checkNoChain(inv, m); err != nil {
			return err
		}
		if m.BMCSystem == "" {
			return fmt.Errorf("node '%s' would share a BMC without a bmc_system: give each node of the BMC the ID of its Redfish system", m.Name)
		}
		if other, twice := systems[m.BMCSystem]; twice {
			return fmt.Errorf("nodes '%s' and '%s' would be the same system '%s' of one BMC: correct a bmc_system", other, m.Name, m.BMCSystem)
		}
		systems[m.BMCSystem] = m.Name
	}
	if len(systems) > maxNodesOfBMC {
		return fmt.Errorf("%d nodes would share the BMC of node '%s': at most %d are possible", len(systems), owner.Name, maxNodesOfBMC)
	}
	return nil
}

// checkNoChain returns an error if a guest has guests.
func checkNoChain(inv *inventory.Inventory, n *inventory.Node) error {
	if n.BMCOf == 0 {
		return nil
	}
	for guest := range inv.BMCGuests(n.ID) {
		return fmt.Errorf("node '%s' would use the BMC of node '%s', which has a bmc_of too: give all nodes of the BMC the same bmc_of", guest.Name, n.Name)
	}
	return nil
}

// checkGuestsDeleted returns an error if the document deletes the owner of a BMC without the guests.
func (d *document) checkGuestsDeleted(owner *inventory.Node) error {
	var left []string
	for guest := range d.tx.BMCGuests(owner.ID) {
		if _, deleted := d.doc.Nodes[guest.Name]; !deleted {
			left = append(left, guest.Name)
		}
	}
	if len(left) == 0 {
		return nil
	}
	return inventory.Errorf(inventory.KindRefused, "node", owner.Name,
		"node '%s' has the address and the login of the BMC of %s: delete these nodes in the same command, or change their bmc_of first", owner.Name, hostlist.Compress(left))
}

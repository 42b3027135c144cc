package fsm

import (
	"maps"
	"net/netip"
	"slices"
	"time"

	"github.com/clustervision/luna/inventory"
)

// blocked reports whether the DHCP range of the network or a head has the address, and returns the name of the owner.
// The table of owners does not contain the addresses of heads and DHCP ranges.
func blocked(tx *inventory.Tx, n *inventory.Network, a netip.Addr) (by string, yes bool) {
	if n.Range.Contains(a) {
		return "the DHCP range of network '" + n.Name + "'", true
	}
	for h := range tx.Heads() {
		if own, ok := h.AddressIn(n.Prefix); ok && own == a {
			return "head '" + h.Name + "'", true
		}
		for _, p := range h.Addresses {
			if p.Addr() == a {
				return "head '" + h.Name + "'", true
			}
		}
	}
	return "", false
}

// checkHostAddress returns an error if the network cannot assign the address: see inventory.Hosts.
func checkHostAddress(n *inventory.Network, a netip.Addr) error {
	if !isHostAddress(n.Prefix, a) {
		return inventory.Errorf(inventory.KindRefused, "network", n.Name, "%s is not an address of network '%s' (%s)", a, n.Name, n.Prefix)
	}
	return nil
}

func isHostAddress(p netip.Prefix, a netip.Addr) bool {
	first, last := inventory.Hosts(p)
	return p.Contains(a) && !a.Less(first) && !last.Less(a)
}

// claim makes o the owner of an address. claim returns an error with the name of the present owner if the address is in
// use.
func claim(tx *inventory.Tx, n *inventory.Network, o inventory.Owner) error {
	if err := checkHostAddress(n, o.Addr); err != nil {
		return err
	}
	if c, ok := tx.Cluster(); ok && c.FrontendAddress == o.Addr && o.Type == inventory.OwnerNode {
		return inventory.Errorf(inventory.KindRefused, "network", n.Name, "%s is the frontend address of the cluster", o.Addr)
	}
	if by, yes := blocked(tx, n, o.Addr); yes {
		return inventory.Errorf(inventory.KindRefused, "network", n.Name, "%s belongs to %s", o.Addr, by)
	}
	if has, ok := tx.Owner(o.Addr); ok {
		owner := ownerName(&tx.Inventory, has)
		if has.Type == inventory.OwnerNode && has.ID == o.ID {
			owner += " on another interface. To rename that one, run `luna group set GROUP -i OLD --rename NEW`"
		}
		return inventory.Errorf(inventory.KindRefused, "network", n.Name, "%s is taken by %s", o.Addr, owner)
	}
	if o.Type == inventory.OwnerSwitch || o.Type == inventory.OwnerOtherDev {
		if err := checkRetired(tx, n, o.Addr); err != nil {
			return err
		}
	}
	o.Network = n.ID
	tx.Put(&o)
	return nil
}

// checkRetired returns an error if a device cannot have an address yet. A node can: it waits with its boot.
func checkRetired(tx *inventory.Tx, n *inventory.Network, a netip.Addr) error {
	r, isRetired := tx.RetiredFrom(a, "")
	switch {
	case !isRetired:
		return nil
	case r.Until.After(tx.Clock()) && !predates(tx, formatUsedAddresses):
		left := r.Until.Sub(tx.Clock()).Round(time.Second)
		return inventory.Errorf(inventory.KindRefused, "network", n.Name, "%s is leased to %s for up to %s more: wait, or choose another address", a, r.MAC, left)
	case tx.Held():
		return inventory.Errorf(inventory.KindRefused, "network", n.Name, "%s was the address of %s until lately, and a head that is away may still give it to that machine: "+
			"start that head, or unplug that machine and run `luna address release --unplugged %[1]s`", a, r.MAC)
	}
	return nil
}

func release(tx *inventory.Tx, a netip.Addr) {
	if o, ok := tx.Owner(a); ok {
		tx.Delete(o)
	}
}

func ownerName(inv *inventory.Inventory, o *inventory.Owner) string {
	switch o.Type {
	case inventory.OwnerNode:
		if n, ok := inv.NodeByID(o.ID); ok {
			return "node '" + n.Name + "'"
		}
	case inventory.OwnerNetwork:
		if n, ok := inv.NetworkByID(o.ID); ok {
			return "the name server of network '" + n.Name + "'"
		}
	case inventory.OwnerReserved:
		return "a reservation"
	case inventory.OwnerSwitch:
		if s, ok := inv.SwitchByID(o.ID); ok {
			return "switch '" + s.Name + "'"
		}
	case inventory.OwnerOtherDev:
		if d, ok := inv.OtherDevByID(o.ID); ok {
			return "otherdev '" + d.Name + "'"
		}
	}
	return "another object"
}

// ownersOf returns the addresses of an object as entries for the table of owners. If a head has the address of a name
// server, the address is left out.
func ownersOf(inv *inventory.Inventory, o any) []inventory.Owner {
	var list []inventory.Owner
	put := func(t inventory.OwnerType, id, iface inventory.ID, a netip.Addr) {
		if a.IsValid() {
			list = append(list, inventory.Owner{Addr: a, Type: t, ID: id, Iface: iface})
		}
	}
	switch o := o.(type) {
	case *inventory.Network:
		if !isHeadAddress(inv, o.NSIP) {
			put(inventory.OwnerNetwork, o.ID, 0, o.NSIP)
		}
		for _, a := range o.Reserved {
			put(inventory.OwnerReserved, o.ID, 0, a)
		}
	case *inventory.Switch:
		put(inventory.OwnerSwitch, o.ID, 0, o.Addr)
	case *inventory.OtherDev:
		for _, id := range slices.Sorted(maps.Keys(o.Connected)) {
			put(inventory.OwnerOtherDev, o.ID, 0, o.Connected[id])
		}
	case *inventory.Node:
		for _, id := range slices.Sorted(maps.Keys(o.Interfaces)) {
			put(inventory.OwnerNode, o.ID, id, o.Interfaces[id].V4)
			put(inventory.OwnerNode, o.ID, id, o.Interfaces[id].V6)
		}
	}
	return list
}

func releaseAll(tx *inventory.Tx, o any) {
	for _, own := range ownersOf(&tx.Inventory, o) {
		release(tx, own.Addr)
	}
}

// claimAll claims every address of a stored object.
func claimAll(tx *inventory.Tx, o any) error {
	for _, own := range ownersOf(&tx.Inventory, o) {
		n, ok := tx.NetworkOf(own.Addr)
		if !ok {
			return inventory.Errorf(inventory.KindRefused, "network", "", "%s lies in no network", own.Addr)
		}
		if err := claim(tx, n, own); err != nil {
			return err
		}
	}
	return nil
}

// setAddresses sets the addresses of an interface, or deletes the entry if a is empty.
func setAddresses(of map[inventory.ID]inventory.Addresses, iface inventory.ID, a inventory.Addresses) {
	if a == (inventory.Addresses{}) {
		delete(of, iface)
		return
	}
	of[iface] = a
}

// allocator assigns free addresses of networks, the lowest address first.
type allocator struct {
	tx   *inventory.Tx
	used map[netip.Addr]bool // the addresses of the frontend, the gateways and the heads, and retired and reserved addresses
}

func newAllocator(tx *inventory.Tx) *allocator {
	a := &allocator{tx: tx, used: map[netip.Addr]bool{}}
	for r := range tx.RetiredAddresses() {
		if tx.Held() || !r.Until.IsZero() { // otherwise every head applies the change before the node boots
			a.used[r.Addr] = true
		}
	}
	for u := range tx.ReservedAddresses() {
		a.used[u.Addr] = true
	}
	if c, ok := tx.Cluster(); ok {
		a.used[c.FrontendAddress] = true
	}
	for n := range tx.Networks() {
		if n.Gateway != nil {
			a.used[*n.Gateway] = true
		}
		for _, server := range slices.Concat(n.DNS, n.NTP, n.Relays) {
			a.used[server] = true
		}
	}
	for h := range tx.Heads() {
		a.used[h.Address] = true
		for _, p := range h.Addresses {
			a.used[p.Addr()] = true
		}
	}
	return a
}

// allocate claims the lowest free address of the network for the owner. The transaction stores the end of the search,
// because searching from the first address each time would be slow for many nodes.
func (a *allocator) allocate(n *inventory.Network, o inventory.Owner) (netip.Addr, bool) {
	first, last := inventory.Hosts(n.Prefix)
	at := a.tx.Taken(n.ID)
	if !at.IsValid() {
		at = first
	}
	for tried := noAddress; at != tried; {
		tried, at = at, a.tx.NextUnowned(a.skip(n, at))
	}
	if last.Less(at) || !n.Prefix.Contains(at) {
		return netip.Addr{}, false
	}
	o.Addr, o.Network = at, n.ID
	a.tx.Put(&o)
	a.tx.SetTaken(n.ID, at.Next())
	return at, true
}

// skip returns the first address at or after the address at, outside the DHCP range and not in used.
func (a *allocator) skip(n *inventory.Network, at netip.Addr) netip.Addr {
	for at.IsValid() {
		if r, ok := n.Range.Find(at); ok {
			at = r.End
		} else if !a.isUsed(at) {
			break
		}
		at = at.Next()
	}
	return at
}

// isUsed reports whether a machine may have an address. The command itself may just have taken the address from a node.
func (a *allocator) isUsed(addr netip.Addr) bool {
	_, used := a.tx.Used(addr)
	return used || a.used[addr]
}

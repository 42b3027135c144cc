package fsm

import (
	"cmp"
	"maps"
	"net/netip"
	"slices"

	"github.com/clustervision/luna/inventory"
)

// place identifies an address of a node by interface and family.
type place struct {
	node, iface inventory.ID
	is6         bool
}

// hostParts contains the former addresses of nodes after an interface of their group has left a network. If the
// interface gets a new network in the same command, each node keeps the host part of the address if the new address is
// free.
type hostParts map[place]hostPart

type hostPart struct {
	addr netip.Addr
	in   netip.Prefix
}

func (h hostParts) record(tx *inventory.Tx, node, iface inventory.ID, a netip.Addr) {
	if n, ok := tx.NetworkOf(a); ok {
		h[place{node, iface, a.Is6()}] = hostPart{a, n.Prefix}
	}
}

// restore assigns addresses with the recorded host parts in the new networks. If the new address is in use, reserved or
// outside the network, the node gets the lowest free address later.
func (h hostParts) restore(tx *inventory.Tx) {
	alloc := newAllocator(tx)
	for _, p := range slices.SortedFunc(maps.Keys(h), comparePlaces) {
		old, ok := tx.NodeByID(p.node)
		if !ok {
			continue
		}
		g, _ := tx.GroupByID(old.Group)
		at := slices.IndexFunc(g.Interfaces, func(i inventory.Interface) bool { return i.ID == p.iface })
		if at < 0 {
			continue
		}
		id, has := g.Interfaces[at].Network4, old.Interfaces[p.iface].V4
		if p.is6 {
			id, has = g.Interfaces[at].Network6, old.Interfaces[p.iface].V6
		}
		n, ok := tx.NetworkByID(id)
		if !ok || has.IsValid() {
			continue
		}
		to, fits := inventory.Move(h[p].addr, h[p].in, n.Prefix)
		isOwn := to == h[p].addr || hasAlready(tx, old, to)
		isOfOther := !isOwn && alloc.isUsed(to)
		if !fits || isOfOther {
			continue
		}
		if claim(tx, n, inventory.Owner{Addr: to, Type: inventory.OwnerNode, ID: p.node, Iface: p.iface}) != nil {
			continue
		}
		node := *old
		node.Interfaces = cloneMap(old.Interfaces)
		node.Interfaces[p.iface] = with(node.Interfaces[p.iface], n, to)
		tx.Put(&node)
	}
}

// hasAlready reports whether the machine of a node still has an address.
func hasAlready(tx *inventory.Tx, n *inventory.Node, a netip.Addr) bool {
	u, ok := tx.Used(a)
	return ok && u.IsOf(n)
}

func comparePlaces(a, b place) int {
	family := func(p place) int {
		if p.is6 {
			return 6
		}
		return 4
	}
	return cmp.Or(cmp.Compare(a.node, b.node), cmp.Compare(a.iface, b.iface), cmp.Compare(family(a), family(b)))
}

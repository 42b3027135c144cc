package dhcp

import (
	"cmp"
	"net/netip"
	"slices"

	"github.com/insomniacslk/dhcp/dhcpv4"

	"github.com/clustervision/luna/boot"
	"github.com/clustervision/luna/inventory"
)

// sharedSegment lists the networks with DHCP that share an Ethernet segment. Each request belongs to one of them. All heads select
// the same network, so only the holder of this network answers.
type sharedSegment []*inventory.Network

// segmentOf returns the networks that the machine can use. A relay specifies them. A machine that renews a lease through a
// router sends from its own address. Otherwise the machine is on the segment of the device.
func (s state) segmentOf(r request) sharedSegment {
	switch {
	case r.link.IsValid():
		return segmentAt(s.inv, r.link)
	case s.isRouted(r):
		return segmentAt(s.inv, r.client)
	}
	return segmentWith(s.inv, func(n *inventory.Network) bool { return slices.ContainsFunc(s.addresses, n.Prefix.Contains) })
}

// isRouted reports whether the machine renews its lease through a router.
func (s state) isRouted(r request) bool {
	n, ok := s.inv.NetworkOf(r.client)
	return r.unicast && r.client.IsValid() && (!ok || !slices.ContainsFunc(s.addresses, n.Prefix.Contains))
}

// segmentAt returns the segment of an address behind a router: of a relay, or of a machine.
func segmentAt(inv *inventory.Inventory, a netip.Addr) sharedSegment {
	own, ok := inv.NetworkOf(a)
	return segmentWith(inv, func(n *inventory.Network) bool {
		return slices.Contains(n.Relays, a) || ok && (n == own || shareRelay(inv, n, own))
	})
}

// shareRelay reports whether one network has a relay in the other network. A router with several networks on one
// interface sends all requests from its first address there. A DHCPv6 relay sends from its address towards the heads, so a
// relay in a network of the heads says nothing about the segment.
func shareRelay(inv *inventory.Inventory, a, b *inventory.Network) bool {
	if a.Prefix.Addr().Is6() && (inv.HasHead(a) || inv.HasHead(b)) {
		return false
	}
	return a.ServesDHCP() && b.ServesDHCP() && (slices.ContainsFunc(a.Relays, b.Prefix.Contains) || slices.ContainsFunc(b.Relays, a.Prefix.Contains))
}

func segmentWith(inv *inventory.Inventory, member func(*inventory.Network) bool) (w sharedSegment) {
	for n := range inv.Networks() {
		if n.ServesDHCP() && member(n) {
			w = append(w, n)
		}
	}
	return w
}

// networkOf returns the network of the machine. The names of the networks have no effect. The segment must not be empty.
func (w sharedSegment) networkOf(inv *inventory.Inventory, r request) *inventory.Network {
	if len(w) == 1 {
		return w[0]
	}
	return slices.MinFunc(w, func(a, b *inventory.Network) int {
		return cmp.Or(cmp.Compare(rank(inv, a, r), rank(inv, b, r)), a.Prefix.Addr().Compare(b.Prefix.Addr()))
	})
}

// rank returns the position of the first rule that gives the network to the machine.
func rank(inv *inventory.Inventory, n *inventory.Network, r request) int {
	own, node := boot.OwnAddress(inv, r.machine.MAC, n.ID)
	l, leased := inv.Lease(n.ID, r.machine.MAC)
	return slices.Index([]bool{
		n.Prefix.Contains(r.client) && (r.kind == dhcpv4.MessageTypeInform || own == r.client),
		node != nil && bootsFrom(inv, node.Group, n),
		node != nil,
		own.IsValid(),
		leased && l.Addr == r.requested,
		isPoolForNodes(inv, n),
		!n.Range.IsZero(),
		true,
	}, true)
}

// isPoolForNodes reports whether the network has a range, and is the boot network of a group.
func isPoolForNodes(inv *inventory.Inventory, n *inventory.Network) bool {
	for g := range inv.Groups() {
		if bootsFrom(inv, g.ID, n) {
			return !n.Range.IsZero()
		}
	}
	return false
}

func bootsFrom(inv *inventory.Inventory, group inventory.ID, n *inventory.Network) bool {
	g, ok := inv.GroupByID(group)
	if !ok {
		return false
	}
	i, _ := g.Interface(inventory.BootIF)
	return i.IsIn(n.ID)
}

// isForOtherHolder reports whether the machine may belong to a network of the same segment in which this head has no address.
// This is possible if a different head has addresses in both networks. A pool address or a NAK would then disturb the
// exchange with the holder of that network.
func (x exchange) isForOtherHolder() bool {
	if x.link.IsValid() || x.isRouted(x.request) {
		return false
	}
	for n := range x.inv.Networks() {
		holder, held := x.inv.HeadByID(n.Duty.Holder)
		competes := n.ServesDHCP() && n.Prefix.Addr().Is4() == x.network.Prefix.Addr().Is4()
		if _, on := x.self.AddressIn(n.Prefix); on || !held || !competes {
			continue
		}
		_, there := holder.AddressIn(n.Prefix)
		_, here := holder.AddressIn(x.network.Prefix)
		own, node := boot.OwnAddress(x.inv, x.machine.MAC, n.ID)
		known := own.IsValid() && !x.spec.Address.IsValid() && (node == nil || bootsFrom(x.inv, node.Group, n))
		if there && here && (known || n.Prefix.Contains(x.serverID) && n.Prefix.Contains(x.requested)) {
			return true
		}
	}
	return false
}

// segmentsOf divides the networks with DHCP into segments. devices has the addresses of each network device of a head. Within a
// segment, the network for unknown machines comes first.
func segmentsOf(inv *inventory.Inventory, devices [][]netip.Addr) (segments []sharedSegment) {
	for _, n := range segmentWith(inv, func(n *inventory.Network) bool { return n.Prefix.Addr().Is4() }) {
		joined := sharedSegment{n}
		segments = slices.DeleteFunc(segments, func(w sharedSegment) bool {
			shared := slices.ContainsFunc(w, func(other *inventory.Network) bool {
				return shareRelay(inv, n, other) || slices.ContainsFunc(devices, func(addresses []netip.Addr) bool {
					return slices.ContainsFunc(addresses, n.Prefix.Contains) && slices.ContainsFunc(addresses, other.Prefix.Contains)
				})
			})
			if shared {
				joined = append(joined, w...)
			}
			return shared
		})
		first := slices.Index(joined, joined.networkOf(inv, request{}))
		joined[0], joined[first] = joined[first], joined[0]
		segments = append(segments, joined)
	}
	return segments
}

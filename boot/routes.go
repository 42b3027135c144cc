package boot

import (
	"maps"
	"net/netip"
	"slices"

	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/plan"
	"github.com/clustervision/luna/plan/netconf"
)

// gatewayField returns the gateway of an interface for one address family.
type gatewayField func(*plan.Interface) *netip.Addr

// settleRoutes leaves the interfaces with one route to each destination, because a network manager would choose between equal
// routes by the order in which the links come up. A stated default route replaces the gateways of the networks.
func (s Site) settleRoutes(interfaces []plan.Interface) {
	stated := keepFirstRoutes(interfaces)
	families := []gatewayField{
		func(p *plan.Interface) *netip.Addr { return &p.Gateway },
		func(p *plan.Interface) *netip.Addr { return &p.Gateway6 },
	}
	for _, field := range families {
		p := keepOneGateway(interfaces, field)
		if p == nil {
			continue
		}
		gateway := *field(p)
		everywhere, _ := gateway.Prefix(0)
		router, isStated := stated[everywhere]
		if !isStated {
			continue
		}
		*field(p) = netip.Addr{}
		if router == gateway {
			continue
		}
		for _, to := range s.clusterBehind(gateway) {
			if !hasWay(interfaces, stated, to) {
				p.Routes = append(p.Routes, to.String()+"="+gateway.String())
			}
		}
	}
}

// keepFirstRoutes keeps the first usable route to each destination, and returns the routers of the destinations.
func keepFirstRoutes(interfaces []plan.Interface) map[netip.Prefix]netip.Addr {
	routers := map[netip.Prefix]netip.Addr{}
	own := addressesOf(interfaces)
	for i := range interfaces {
		p := &interfaces[i]
		mayHaveOthers := len(own) == 0 || p.Params != "" // addresses from DHCP or from the params
		var kept []string
		for _, text := range p.Routes {
			to, router := netconf.ParseRoute(text)
			_, isRepeated := routers[to]
			isUseless := to.Bits() == 0 && !mayHaveOthers && !canUse(own, router)
			if !isRepeated && !isUseless {
				routers[to] = router
				kept = append(kept, text)
			}
		}
		p.Routes = kept
	}
	return routers
}

// keepOneGateway keeps the gateway of the boot interface, or else the first gateway, and deletes the others. It returns the
// interface with the gateway, or nil.
func keepOneGateway(interfaces []plan.Interface, field gatewayField) (kept *plan.Interface) {
	for i := range interfaces {
		p := &interfaces[i]
		if field(p).IsValid() && (kept == nil || p.Name == inventory.BootIF) {
			kept = p
		}
	}
	for i := range interfaces {
		if p := &interfaces[i]; p != kept {
			*field(p) = netip.Addr{}
		}
	}
	return kept
}

// clusterBehind returns the destinations for which a node needs the gateway even with another default route: the heads with
// their networks, and the routed networks in which nodes boot.
func (s Site) clusterBehind(gateway netip.Addr) (all []netip.Prefix) {
	for n := range s.Inventory.Networks() {
		if n.ServesDHCP() && n.Gateway != nil {
			all = append(all, n.Prefix)
		}
	}
	for h := range s.Inventory.Heads() {
		address := h.AddressFor(netip.PrefixFrom(gateway, gateway.BitLen()))
		to := netip.PrefixFrom(address, address.BitLen())
		if n, ok := s.Inventory.NetworkOf(address); ok {
			to = n.Prefix
		}
		if !h.Witness {
			all = append(all, to)
		}
	}
	slices.SortFunc(all, netip.Prefix.Compare)
	return slices.DeleteFunc(slices.Compact(all), func(to netip.Prefix) bool { return to.Addr().Is4() != gateway.Is4() })
}

// hasWay reports whether a node reaches a destination without its default route.
func hasWay(interfaces []plan.Interface, stated map[netip.Prefix]netip.Addr, to netip.Prefix) bool {
	ways := slices.AppendSeq(addressesOf(interfaces), maps.Keys(stated))
	return slices.ContainsFunc(ways, func(way netip.Prefix) bool {
		return way.Bits() > 0 && way.Bits() <= to.Bits() && way.Contains(to.Addr())
	})
}

func addressesOf(interfaces []plan.Interface) (all []netip.Prefix) {
	for _, p := range interfaces {
		all = append(all, p.Addresses...)
	}
	return all
}

// canUse reports whether a node with the addresses can use a router. The router itself needs no route through itself.
func canUse(addresses []netip.Prefix, router netip.Addr) bool {
	return slices.ContainsFunc(addresses, func(own netip.Prefix) bool { return inventory.OnLink(own, router) && own.Addr() != router })
}

package bootserver

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"time"

	"github.com/vishvananda/netlink"

	"github.com/clustervision/luna/agent/identity"
	"github.com/clustervision/luna/agent/mesh"
	"github.com/clustervision/luna/inventory"
)

const (
	// routeProtocol marks the routes of the agent. No routing daemon in /etc/iproute2/rt_protos has the number.
	routeProtocol = 76
	// routeMetric lets a route of the administrator to the same address win.
	routeMetric = 7050
	// routePause is the shortest time between two comparisons of the routes. Firmware repeats its requests for longer.
	routePause = 500 * time.Millisecond
)

// hostRoute leads to one machine on the segment of a device.
type hostRoute struct {
	to     netip.Addr
	from   netip.Addr
	device int
}

// keepRoutes makes nodes reachable that the netmask of the head excludes, until ctx ends.
//
// Each machine gets its own route. If the mistake is in the prefix of the network, a route for the whole network would
// disconnect machines behind a router, such as that of the administrator.
func keepRoutes(ctx context.Context, m *mesh.Mesh) error {
	mayExist := false
	for first := true; ; first = false { // a killed agent leaves its routes
		changed := m.PresentChanged()
		wanted := missingRoutes(m.Present(), m.Name)
		if first || mayExist || len(wanted) > 0 {
			err := setRoutes(wanted)
			m.Warnings.Set("routes", err)
			mayExist = err != nil || len(wanted) > 0
		}
		if !mesh.Sleep(ctx, routePause) || !mesh.Wait(ctx, changed, 5*time.Second) {
			break
		}
	}
	if mayExist {
		_ = setRoutes(nil) // the next start tries again
	}
	return nil
}

// missingRoutes returns a route for each node and each lease that is in a network with DHCP, and outside the subnet of the head.
func missingRoutes(inv *inventory.Inventory, name string) map[hostRoute]bool {
	wanted := map[hostRoute]bool{}
	self, listed := inv.Head(name)
	if !listed {
		return wanted
	}
	for n := range inv.Networks() {
		own, differs := self.OtherNetmask(n.Prefix)
		if !differs || !n.ServesDHCP() || own.Bits() < n.Prefix.Bits() {
			continue
		}
		device, up := identity.Interfaces()[own.Addr()]
		if !up || device.Flags&net.FlagBroadcast == 0 {
			continue
		}
		for _, a := range machinesIn(inv, n) {
			if !own.Contains(a) && !self.Has(a) {
				wanted[hostRoute{to: a, from: own.Addr(), device: device.Index}] = true
			}
		}
	}
	return wanted
}

// machinesIn returns the addresses of the nodes and of the leases in a network.
func machinesIn(inv *inventory.Inventory, n *inventory.Network) (all []netip.Addr) {
	for o := range inv.Owners(n.Prefix.Addr()) {
		if !n.Prefix.Contains(o.Addr) {
			break
		}
		if o.Type == inventory.OwnerNode {
			all = append(all, o.Addr)
		}
	}
	for l := range inv.Leases() {
		if l.Network == n.ID {
			all = append(all, l.Addr)
		}
	}
	return all
}

// setRoutes adds the wanted routes, and deletes the other routes of the agent.
func setRoutes(wanted map[hostRoute]bool) error {
	present, err := netlink.RouteListFiltered(netlink.FAMILY_ALL, &netlink.Route{Protocol: routeProtocol}, netlink.RT_FILTER_PROTOCOL)
	if err != nil && len(wanted) == 0 {
		return nil
	}
	exists := map[hostRoute]bool{}
	for _, r := range present {
		to, _ := netip.AddrFromSlice(r.Dst.IP)
		from, _ := netip.AddrFromSlice(r.Src)
		route := hostRoute{to: to.Unmap(), from: from.Unmap(), device: r.LinkIndex}
		exists[route] = true
		if r.Priority == routeMetric && !wanted[route] {
			err = errors.Join(err, netlink.RouteDel(&r))
		}
	}
	for route := range wanted {
		if err == nil && !exists[route] {
			err = netlink.RouteReplace(&netlink.Route{
				Dst: netlink.NewIPNet(route.to.AsSlice()), Src: route.from.AsSlice(), LinkIndex: route.device,
				Scope: netlink.SCOPE_LINK, Protocol: routeProtocol, Priority: routeMetric,
			})
		}
	}
	if err != nil {
		return fmt.Errorf("cannot change the routes to nodes outside the netmask of this head (%w): give the head the netmask of the network", err)
	}
	return nil
}

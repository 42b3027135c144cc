package doctor

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"os"
	"path/filepath"
	"slices"

	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"

	"github.com/clustervision/luna/dns"
	"github.com/clustervision/luna/inventory"
)

// This file tests what the local head can reach: the machines of its networks, the networks behind relays, and the DNS forwarders.

// netmasks compares the prefix lengths of a head with those of its networks. An address from DHCPv6 has no prefix length of its own.
func netmasks(inv *inventory.Inventory, self *inventory.Head) (list []result) {
	for _, n := range testedNetworks(inv) {
		if _, isOnSegment := self.AddressIn(n.Prefix); !isOnSegment {
			continue
		}
		r := result{Test: testNetmask, Head: self.Name, Network: n.Name, Prefix: n.Prefix}
		if own, differs := self.OtherNetmask(n.Prefix); differs && own.Bits() != 128 {
			r.Own = own
			r.Problem = fmt.Sprintf("the head has the address %s, but the network is %s", own, n.Prefix)
		}
		list = append(list, r)
	}
	return list
}

// gateways tests whether a head forwards packets for the networks whose gateway it is. sysctls is the directory /proc/sys/net.
func gateways(inv *inventory.Inventory, self *inventory.Head, sysctls string) (list []result) {
	isOff := func(file string) bool {
		value, _ := os.ReadFile(file)
		return string(value) == "0\n"
	}
	for n := range inv.Networks() {
		if n.Gateway == nil || !self.Has(*n.Gateway) {
			continue
		}
		family := "ipv4"
		if n.Gateway.Is6() {
			family = "ipv6"
		}
		r := result{Test: testGateway, Head: self.Name, Network: n.Name, Addr: *n.Gateway}
		files, _ := filepath.Glob(filepath.Join(sysctls, family, "conf/*/forwarding")) // a site may enable single interfaces
		if len(files) > 0 && len(slices.DeleteFunc(files, isOff)) == 0 {
			r.Problem = fmt.Sprintf("the head has the address %s of the gateway, and no interface forwards packets", *n.Gateway)
		}
		list = append(list, r)
	}
	return list
}

// relayedNetworks returns the networks that a head serves through a DHCP relay.
func relayedNetworks(inv *inventory.Inventory, self *inventory.Head) (list []*inventory.Network) {
	for n := range inv.Networks() {
		_, isOnSegment := self.AddressIn(n.Prefix)
		if n.ServesDHCP() && !isOnSegment && n.IsRouted(inv) {
			list = append(list, n)
		}
	}
	return list
}

// noRoute has the errors of the kernel for a missing route, and for the route types unreachable, prohibit and blackhole.
var noRoute = []error{unix.ENETUNREACH, unix.EHOSTUNREACH, unix.EACCES, unix.EINVAL}

// routeTo looks up the route to both ends of a network, because a route with a longer prefix reaches only a part of it.
func routeTo(head string, n *inventory.Network) (r result, route netlink.Route) {
	r = result{Test: testRoute, Head: head, Network: n.Name, Prefix: n.Prefix}
	first, last := inventory.Hosts(n.Prefix)
	for _, a := range []netip.Addr{last, first} {
		routes, err := netlink.RouteGet(a.AsSlice())
		switch {
		case slices.ContainsFunc(noRoute, func(e error) bool { return errors.Is(err, e) }):
			r.Problem = fmt.Sprintf("no route leads to network '%s' (%s), so the head cannot send files to its machines", n.Name, n.Prefix)
		case err != nil:
			r.Error = err.Error()
		case len(routes) > 0:
			route = routes[0]
		}
	}
	return r, route
}

// followRoute pings the gateway of a network, because a default route or a short netmask of the head can lead the wrong way.
func followRoute(head string, n *inventory.Network) result {
	r, route := routeTo(head, n)
	from, hasSource := netip.AddrFromSlice(route.Src)
	canPing := hasSource && n.Gateway != nil && n.Prefix.Contains(*n.Gateway) // a link-local gateway is out of reach
	if r.Problem != "" || !canPing {
		return r
	}
	answered, err := ping(from.Unmap(), *n.Gateway, 0)
	switch {
	case answered:
	case err != nil:
		r.Error = err.Error()
	case route.Gw == nil && route.Via == nil:
		r.Problem = fmt.Sprintf("the head looks for network '%s' (%s) on its own layer-2 segment, where the gateway %s does not answer", n.Name, n.Prefix, *n.Gateway)
	default:
		r.Error = fmt.Sprintf("the route to network '%s' (%s) leads through %s, but the gateway %s does not answer pings: check that this is the right router",
			n.Name, n.Prefix, route.Gw, *n.Gateway)
	}
	return r
}

// forwarders asks each name server to which the local head forwards queries.
func (d *Doctor) forwarders(ctx context.Context, inv *inventory.Inventory) []result {
	if c, ok := inv.Cluster(); !ok || !c.DNS || d.mesh.Config.DNSPort < 0 {
		return nil
	}
	var all results
	for _, server := range dns.Forwarders(inv) {
		all.running.Go(func() {
			r := result{Test: testForwarder, Head: d.mesh.Name, Addr: server}
			switch err := dns.Probe(ctx, netip.AddrPortFrom(server, 53)); {
			case errors.Is(err, dns.ErrNoAnswer):
				r.Problem = fmt.Sprintf("the DNS forwarder %s %v", server, err)
			case err != nil: // a site without the internet may intend a refusal
				r.Error = fmt.Sprintf("%s: %v", server, err)
			}
			all.add(r)
		})
	}
	return all.wait()
}

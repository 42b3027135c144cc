package dns

import (
	"cmp"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"github.com/clustervision/luna/inventory"
)

// host is a name in a network's zone.
type host struct {
	name string // relative to the zone
	addr netip.Addr
	what string       // description of the object, for messages
	node inventory.ID // node whose operating system has the address; 0 for BMCs and other objects
}

// hostsOf returns the hosts in each network, sorted by name, without the name servers.
func hostsOf(inv *inventory.Inventory) map[inventory.ID][]host {
	return hostsWith(inv, slices.Collect(inv.Nodes()))
}

// hostsWith is hostsOf with only the given nodes.
func hostsWith(inv *inventory.Inventory, nodes []*inventory.Node) map[inventory.ID][]host {
	all := map[inventory.ID][]host{}
	// The name of a host is the short name of the object and a suffix.
	put := func(network inventory.ID, object, suffix string, h host) {
		if n, ok := inv.NetworkByID(network); ok && h.addr.IsValid() {
			h.name = inventory.ShortName(object, n.Name) + suffix
			all[network] = append(all[network], h)
		}
	}
	suffix := map[placed]string{}
	for g := range inv.Groups() {
		nameInterfaces(g, suffix)
	}
	for _, n := range nodes {
		g, ok := inv.GroupByID(n.Group)
		if !ok {
			continue
		}
		for _, i := range g.Interfaces {
			what := "interface '" + i.Name + "' of node '" + n.Name + "'"
			own, node := n.Interfaces[i.ID], n.ID
			if i.Name == inventory.BMC {
				node = 0
			}
			put(i.Network4, n.Name, suffix[placed{g.ID, i.ID, i.Network4}], host{addr: own.V4, what: what, node: node})
			put(i.Network6, n.Name, suffix[placed{g.ID, i.ID, i.Network6}], host{addr: own.V6, what: what, node: node})
		}
	}
	for s := range inv.Switches() {
		put(s.Network, s.Name, "", host{addr: s.Addr, what: "switch '" + s.Name + "'"})
	}
	for d := range inv.OtherDevs() {
		for network, a := range d.Connected {
			put(network, d.Name, "", host{addr: a, what: "otherdev '" + d.Name + "'"})
		}
	}
	for _, hosts := range all {
		slices.SortStableFunc(hosts, func(x, y host) int { return cmp.Compare(x.name, y.name) })
	}
	return all
}

// placed identifies an interface of a group in a network.
type placed struct{ group, iface, network inventory.ID }

// nameInterfaces sets the suffix of the node's name for each interface of the group. If the group has several
// interfaces in a network, the suffix is the name of the interface, in lower case if the names are still unique.
// Otherwise it is empty.
func nameInterfaces(g *inventory.Group, suffix map[placed]string) {
	in := map[inventory.ID][]inventory.Interface{}
	for _, i := range g.Interfaces {
		in[i.Network4] = append(in[i.Network4], i)
		in[i.Network6] = append(in[i.Network6], i)
	}
	for network, interfaces := range in {
		if network == 0 || len(interfaces) < 2 {
			continue
		}
		lower := map[string]bool{}
		for _, i := range interfaces {
			lower[strings.ToLower(i.Name)] = true
		}
		for _, i := range interfaces {
			name := i.Name
			if len(lower) == len(interfaces) {
				name = strings.ToLower(name)
			}
			suffix[placed{g.ID, i.ID, network}] = "-" + name
		}
	}
}

// nameServer returns the name server of the network. Without a usable ns_hostname, the name is that of the head with
// the address, or "ns". Then notice describes the problem.
func nameServer(inv *inventory.Inventory, n *inventory.Network) (ns host, notice string) {
	ns = host{name: inventory.ShortName(n.NSHostname, n.Name), addr: n.NSIP, what: "the name server of network '" + n.Name + "'"}
	if ns.name != "" && plain(ns.name+"."+n.Name+".") {
		return ns, ""
	}
	ns.name = "ns"
	if h, ok := inv.HeadAt(n.NSIP); ok {
		if short, _, _ := strings.Cut(h.Name, "."); plain(short + ".") {
			ns.name = short
		}
	}
	return ns, fmt.Sprintf("network '%s' has no usable ns_hostname: its name server is called '%s'; set another with luna network change %s --ns_hostname NAME", n.Name, ns.name, n.Name)
}

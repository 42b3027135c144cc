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
	// spare marks a further name of an address. It has no PTR record, and yields to all records with the same name.
	spare bool
}

// hostsOf returns the hosts in each network, sorted by name, without the name servers.
func hostsOf(inv *inventory.Inventory) map[inventory.ID][]host {
	return hostsWith(inv, slices.Collect(inv.Nodes()))
}

// hostsWith is hostsOf with only the given nodes.
func hostsWith(inv *inventory.Inventory, nodes []*inventory.Node) map[inventory.ID][]host {
	return objects{nodes, slices.Collect(inv.Switches()), slices.Collect(inv.OtherDevs())}.hosts(inv, namingsOf(inv))
}

// objects are objects with names in the zones.
type objects struct {
	nodes     []*inventory.Node
	switches  []*inventory.Switch
	otherDevs []*inventory.OtherDev
}

// hosts is hostsOf for the objects.
func (o objects) hosts(inv *inventory.Inventory, names namings) map[inventory.ID][]host {
	all := map[inventory.ID][]host{}
	// The name of a host is the short name of the object and a suffix.
	put := func(network inventory.ID, object, suffix string, h host) {
		if n, ok := inv.NetworkByID(network); ok && h.addr.IsValid() {
			h.name = inventory.ShortName(object, n.Name) + suffix
			all[network] = append(all[network], h)
		}
	}
	for _, n := range o.nodes {
		for _, of := range names[n.Group] {
			h := host{addr: of.address(n), what: "interface '" + of.ifaceName + "' of node '" + n.Name + "'", node: n.ID, spare: of.spare}
			if of.ifaceName == inventory.BMC {
				h.node = 0
			}
			put(of.networkID, n.Name, of.suffix, h)
		}
	}
	for _, s := range o.switches {
		put(s.Network, s.Name, "", host{addr: s.Addr, what: "switch '" + s.Name + "'"})
	}
	for _, d := range o.otherDevs {
		for network, a := range d.Connected {
			put(network, d.Name, "", host{addr: a, what: "otherdev '" + d.Name + "'"})
		}
	}
	for _, hosts := range all {
		slices.SortStableFunc(hosts, func(x, y host) int { return cmp.Compare(x.name, y.name) })
	}
	return all
}

// naming has everything that a group and a network contribute to the records of an interface.
type naming struct {
	iface, networkID           inventory.ID
	ifaceName, network, suffix string
	prefix                     netip.Prefix // of the address
	spare                      bool         // see host
}

func (of naming) address(n *inventory.Node) netip.Addr {
	if of.prefix.Addr().Is6() {
		return n.Interfaces[of.iface].V6
	}
	return n.Interfaces[of.iface].V4
}

// namings contains the namings of each group.
type namings map[inventory.ID][]naming

func namingsOf(inv *inventory.Inventory) namings {
	all, suffix := namings{}, map[placed]string{}
	for g := range inv.Groups() {
		nameInterfaces(g, suffix)
		var list []naming
		for _, i := range g.Interfaces {
			for _, id := range []inventory.ID{i.Network4, i.Network6} {
				if n, ok := inv.NetworkByID(id); ok {
					list = append(list, naming{i.ID, id, i.Name, n.Name, suffix[placed{g.ID, i.ID, id}], n.Prefix, false})
				}
			}
		}
		domain, _ := inv.NetworkByID(g.Domain)
		all[g.ID] = withPlainNames(list, domain)
	}
	return all
}

// withPlainNames adds the name without a suffix in each network in which the node has only names with suffixes, and in its
// domain. So the host name of a node always resolves. The name belongs to the boot interface, or else to the first
// interface. domain may be nil.
func withPlainNames(list []naming, domain *inventory.Network) []naming {
	system := slices.DeleteFunc(slices.Clone(list), func(of naming) bool { return of.ifaceName == inventory.BMC })
	if at := slices.IndexFunc(system, func(of naming) bool { return of.ifaceName == inventory.BootIF }); at > 0 {
		system = slices.Concat(system[at:], system[:at])
	}
	if domain != nil && len(system) > 0 {
		inDomain := system[0]
		inDomain.networkID, inDomain.network = domain.ID, domain.Name
		system = append(system, inDomain)
	}
	for _, of := range system {
		if !slices.ContainsFunc(list, func(has naming) bool { return has.networkID == of.networkID && has.suffix == "" }) {
			of.suffix, of.spare = "", true
			list = append(list, of)
		}
	}
	return list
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
		ns.addr = serverAddress(inv, n, ns.name)
		return ns, ""
	}
	ns.name = "ns"
	if h, ok := inv.HeadAt(n.NSIP); ok {
		if short, _, _ := strings.Cut(h.Name, "."); plain(short + ".") {
			ns.name = short
		}
	}
	return ns, fmt.Sprintf("network '%s' has no usable ns_hostname: its name server is called '%s'; set another with luna network set %s ns_hostname=NAME", n.Name, ns.name, n.Name)
}

// serverAddress returns the address for the name of a network's name server. The name of a head always leads to that head, although
// the defaults pair it with the last address of the network.
func serverAddress(inv *inventory.Inventory, n *inventory.Network, name string) netip.Addr {
	for h := range inv.Heads() {
		short, _, _ := strings.Cut(h.Name, ".")
		if strings.EqualFold(short, name) && !h.Has(n.NSIP) {
			return h.AddressFor(n.Prefix)
		}
	}
	return n.NSIP
}

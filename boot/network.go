package boot

import (
	"net/netip"
	"slices"
	"strings"

	"github.com/clustervision/luna/internal/lists"
	"github.com/clustervision/luna/internal/textfile"
	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/plan"
	"github.com/clustervision/luna/plan/netconf"
)

// NetworkConfig has the settings that a machine gets for a network. DHCP, the install plan and the exported
// configuration of dhcpd use the same settings.
type NetworkConfig struct {
	Gateway netip.Addr   // zero: the network has none
	DNS     []netip.Addr // at most maxNameServers
	Search  []string
	NTP     []netip.Addr
	MTU     int // 0: the default of the device
}

// maxNameServers is the number of name servers that the resolver of Linux uses (MAXNS in resolv.conf(5)).
const maxNameServers = 3

// NetworkConfig returns the settings of a machine for a network. No setting depends on a single head.
func (s Site) NetworkConfig(n *inventory.Network, mac inventory.MAC) NetworkConfig {
	c := NetworkConfig{DNS: n.DNS, NTP: n.NTP}
	for domain := range strings.FieldsSeq(n.Search) {
		c.Search = append(c.Search, strings.TrimSuffix(domain, ".")) // DHCP would encode the dot as a further, empty name
	}
	if n.Gateway != nil {
		c.Gateway = *n.Gateway
	}
	if n.MTU != nil {
		c.MTU = *n.MTU
	}
	if len(c.DNS) == 0 {
		c.DNS = s.nameServers(n, mac)
	}
	if len(c.Search) == 0 {
		c.Search = []string{n.Name}
	}
	return c
}

// nameServers returns the default name servers of a machine: heads that the machine can reach, live heads first, in an
// order that differs per machine. If the heads do not serve DNS, the name server is ns_ip.
func (s Site) nameServers(n *inventory.Network, mac inventory.MAC) (servers []netip.Addr) {
	if c, ok := s.Inventory.Cluster(); !ok || !c.DNS {
		if n.NSIP.IsValid() {
			servers = append(servers, n.NSIP)
		}
		return servers
	}
	heads, _, _ := s.hashed(mac, n.Prefix, nil) // files of nodes contain this order, so it must be the same in all releases
	for _, h := range heads {
		_, on := h.AddressIn(n.Prefix)
		switch {
		case h.Witness, !on && n.Gateway == nil:
		case on, n.ServesDHCP():
			servers = append(servers, h.AddressFor(n.Prefix))
		default: // the nodes boot from another network, and need not reach the heads in the family of this one
			servers = append(servers, h.Address)
		}
	}
	return servers[:min(len(servers), maxNameServers)]
}

// planInterfaces returns the network interfaces of the installed system.
func (s Site) planInterfaces(n *inventory.Node, g *inventory.Group) []plan.Interface {
	interfaces := []plan.Interface{}
	boot, _ := g.Interface(inventory.BootIF)
	bonded := boot.Network4+boot.Network6 == 0 // the bond of the boot interface has the network
	for _, i := range g.Interfaces {
		link := i.Resolve(i.Name)
		// Earlier releases stored any text as parent and as value of an option, and the installer writes the text into scripts.
		if i.Name == inventory.BMC || link.Parent != "" && inventory.CheckName("interface", link.Parent) != nil {
			continue
		}
		if usable, faults := netconf.ParseOptions(i.Options); faults != nil {
			i.Options = usable.String()
		}
		p := plan.Interface{
			Name: i.Name, Addresses: s.addresses(n, i), Params: textfile.Plain(i.Params), Members: i.Members, Options: i.Options, Routes: i.Routes,
			Type: link.Type, Parent: link.Parent, VLAN: link.VLAN,
		}
		if i.Name == inventory.BootIF {
			p.MAC = string(n.MAC)
		}
		for _, id := range []inventory.ID{i.Network4, i.Network6} {
			if network, ok := s.Inventory.NetworkByID(id); ok {
				addNetwork(&p, s.NetworkConfig(network, n.MAC), i.Name == inventory.BootIF || bonded || len(network.DNS) > 0)
			}
		}
		if i.MTU > 0 {
			p.MTU = i.MTU
		}
		interfaces = append(interfaces, p)
	}
	s.settleRoutes(interfaces)
	return interfaces
}

// SurplusNameServers returns the name servers that the networks of a group set, and for which the resolver of a node has no place.
func (s Site) SurplusNameServers(g *inventory.Group) []netip.Addr {
	var used []netip.Addr
	for _, p := range s.planInterfaces(&inventory.Node{}, g) {
		used = lists.AppendNew(used, p.DNS...)
	}
	used = used[:min(len(used), maxNameServers)]
	wanted := s.servers(g, func(n *inventory.Network) []netip.Addr { return n.DNS })
	return slices.DeleteFunc(wanted, func(a netip.Addr) bool { return slices.Contains(used, a) })
}

// timeServers returns the NTP servers of all networks of the installed system.
func (s Site) timeServers(g *inventory.Group) []netip.Addr {
	return s.servers(g, func(n *inventory.Network) []netip.Addr { return n.NTP })
}

// servers merges a field of all networks of the installed system.
func (s Site) servers(g *inventory.Group, field func(*inventory.Network) []netip.Addr) (servers []netip.Addr) {
	for _, i := range g.Interfaces {
		for _, id := range []inventory.ID{i.Network4, i.Network6} {
			network, ok := s.Inventory.NetworkByID(id)
			if !ok || i.Name == inventory.BMC {
				continue
			}
			servers = lists.AppendNew(servers, field(network)...)
		}
	}
	return servers
}

// addNetwork adds the settings of a network. An interface can have an IPv4 and an IPv6 network.
func addNetwork(p *plan.Interface, c NetworkConfig, withDNS bool) {
	switch {
	case !canUse(p.Addresses, c.Gateway):
	case c.Gateway.Is4():
		p.Gateway = c.Gateway
	default:
		p.Gateway6 = c.Gateway
	}
	if p.MTU == 0 || c.MTU > 0 && c.MTU < p.MTU {
		p.MTU = c.MTU
	}
	p.Search = lists.AppendNew(p.Search, c.Search...)
	for _, a := range c.DNS {
		if withDNS && len(p.DNS) < maxNameServers && !slices.Contains(p.DNS, a) {
			p.DNS = append(p.DNS, a)
		}
	}
}

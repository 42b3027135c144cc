package system

import (
	"cmp"
	"crypto/sha256"
	"net/netip"
	"slices"
	"strings"

	"github.com/clustervision/luna/installer/network"
	"github.com/clustervision/luna/plan"
	"github.com/clustervision/luna/plan/netconf"
)

// settings has the values of an interface for the templates.
type settings struct {
	plan.Interface
	UUID     string    // the same in each installation
	Device   string    // name in the kernel; "" if the boot interface is unknown
	ByMAC    bool      // identify the interface by its MAC, because the installed system may use a different name
	HWAddr   string    // MAC address to set; "": the default of the kernel
	DHCP     bool      // the node has no address in the plan
	Families [2]family // IPv4 and IPv6
	Static   []route   // static routes
	Bonding  []option  // options of a bond, with their defaults
	STP      bool      // of a bridge: use the spanning tree protocol
	Primary  bool      // preferred member of a bond

	Master *settings   // bond or bridge of the interface
	Ports  []*settings // members of a bond or bridge
	Lower  *settings   // parent of a VLAN or partition
	Upper  []*settings // VLANs and partitions of the interface
}

// family has the addresses of one address family.
type family struct {
	Name      string
	Addresses []netip.Prefix
	Gateways  []netip.Addr // at most one
	DNS       []netip.Addr
	Static    []route
}

// route is a static route.
type route struct {
	To  netip.Prefix
	Via netip.Addr
}

// option is an option of a bond with the name and the value of the kernel.
type option netconf.Option

// settingsOf returns the settings of all interfaces. An interface follows its members and its parent, because some
// managers configure interfaces in the order of the file.
func settingsOf(p plan.Plan, booted network.Interface) []*settings {
	all := linked(p, booted)
	for _, s := range all {
		if top := s.top(); top != s {
			top.takeFrom(s)
		}
	}
	var ordered []*settings
	var add func(s *settings)
	seen := map[*settings]bool{nil: true}
	add = func(s *settings) {
		if seen[s] {
			return
		}
		seen[s] = true
		for _, port := range s.Ports {
			add(port)
		}
		add(s.Lower)
		ordered = append(ordered, s)
	}
	for _, s := range all {
		add(s)
	}
	for _, s := range slices.Backward(ordered) {
		s.raiseParent()
	}
	for _, s := range all {
		s.DHCP = s.DHCP && len(s.Addresses) == 0
		s.MTU = cmp.Or(s.top().MTU, s.MTU)
		for _, text := range s.Routes {
			if prefix, router := netconf.ParseRoute(text); prefix.IsValid() && router.IsValid() {
				s.Static = append(s.Static, route{prefix, router})
			}
		}
		s.Families = [2]family{s.family("ipv4", netip.Addr.Is6), s.family("ipv6", netip.Addr.Is4)}
	}
	return ordered
}

// linked returns the settings of the interfaces in the plan, with pointers between bonds, members, VLANs and parents. A
// network card that a bond or a VLAN uses needs no entry in the plan.
func linked(p plan.Plan, booted network.Interface) []*settings {
	var all []*settings
	hasBootIF := slices.ContainsFunc(p.Interfaces, func(i plan.Interface) bool { return i.Name == bootif })
	find := func(name string) *settings {
		if name == booted.Name && hasBootIF {
			name = bootif
		}
		if at := slices.IndexFunc(all, func(s *settings) bool { return s.Name == name }); at >= 0 {
			return all[at]
		}
		s := newSettings(p.Node, plan.Interface{Name: name}, booted)
		all = append(all, s)
		return s
	}
	for _, i := range p.Interfaces {
		if i.Name == booted.Name && hasBootIF && len(i.Addresses) == 0 && i.Params == "" {
			continue // the same network card as BOOTIF
		}
		all = append(all, newSettings(p.Node, i, booted))
	}
	for _, s := range slices.Clone(all) {
		for _, member := range s.Members {
			if port := find(member); port.Master == nil && port.top() != s.top() {
				port.Master, s.Ports = s, append(s.Ports, port)
			}
		}
		for i, o := range s.Bonding {
			if o.Key == "primary" {
				port := find(o.Value)
				port.Primary, s.Bonding[i].Value = true, port.Device
			}
		}
		if s.Parent != "" {
			s.Lower = find(s.Parent)
			s.Lower.Upper = append(s.Lower.Upper, s)
		}
	}
	return all
}

func newSettings(node string, i plan.Interface, booted network.Interface) *settings {
	hash := sha256.Sum256([]byte("luna/" + node + "/" + i.Name))
	s := &settings{Interface: i, UUID: formatUUID(hash[:16], 8), Device: i.Name}
	s.Params = lines(i.Params)
	if i.Type == "" {
		s.Type = plan.TypeEthernet
		if strings.HasPrefix(i.Name, "ib") {
			s.Type = plan.TypeInfiniBand
		}
	}
	if i.Name == bootif {
		s.Device, s.DHCP = booted.Name, len(i.Addresses) == 0
		s.ByMAC = i.MAC != "" && !booted.InfiniBand // the MAC of an InfiniBand port is not in the plan
		if booted.InfiniBand {
			s.Type = plan.TypeInfiniBand
		}
	}
	switch options, _ := netconf.ParseOptions(i.Options); s.Type {
	case plan.TypeBond:
		s.Bonding = bondOptions(options)
	case plan.TypeBridge:
		s.STP = slices.Contains([]string{"yes", "on", "1"}, options.Get("stp"))
	}
	return s
}

// Created reports whether the manager must create the interface.
func (s *settings) Created() bool {
	return s.Type == plan.TypeBond || s.Type == plan.TypeBridge || s.Type == plan.TypeVLAN || s.Lower != nil
}

// Optional reports whether the network is complete without the link of the interface. Params can add an address.
func (s *settings) Optional() bool {
	return s.Master != nil || !s.DHCP && len(s.Addresses) == 0 && s.Params == ""
}

// top returns the bond or bridge that sends and receives the packets of the interface, or the interface itself.
func (s *settings) top() *settings {
	for s.Master != nil {
		s = s.Master
	}
	return s
}

// takeFrom moves the network settings of a member to its bond or bridge. In the inventory, the boot interface keeps the
// address of the node also as a member, because the firmware and the installer use the network card without the bond.
// The bond gets the MAC address of the boot interface, so the entries in the ARP caches of other machines remain valid.
func (s *settings) takeFrom(member *settings) {
	s.Addresses = slices.Concat(s.Addresses, member.Addresses)
	s.Routes = slices.Concat(s.Routes, member.Routes)
	s.DNS = slices.Concat(s.DNS, member.DNS)
	s.Search = slices.Concat(s.Search, member.Search)
	s.MTU = cmp.Or(s.MTU, member.MTU)
	s.DHCP = s.DHCP || member.DHCP
	s.Gateway, s.Gateway6 = cmp.Or(member.Gateway, s.Gateway), cmp.Or(member.Gateway6, s.Gateway6)
	if member.ByMAC {
		s.HWAddr = member.MAC
	}
	member.Addresses, member.Routes, member.DNS, member.Search, member.DHCP = nil, nil, nil, nil, false
	member.Gateway, member.Gateway6 = netip.Addr{}, netip.Addr{}
}

// raiseParent gives the MTU of a VLAN or a partition to a parent with a smaller MTU, because the kernel would refuse the
// value. The other VLANs of the parent keep their MTU, which they would inherit.
func (s *settings) raiseParent() {
	if s.Lower == nil {
		return
	}
	parent := s.Lower.top()
	before := cmp.Or(parent.MTU, netconf.DefaultMTU(s.Lower.Type))
	if s.top().MTU <= before {
		return
	}
	parent.MTU = s.top().MTU
	for _, other := range s.Lower.Upper {
		other.top().MTU = cmp.Or(other.top().MTU, before)
	}
}

// Gateways returns the routers for the default routes: at most one router of each address family.
func (s *settings) Gateways() []netip.Addr {
	return slices.DeleteFunc([]netip.Addr{s.Gateway, s.Gateway6}, func(a netip.Addr) bool { return !a.IsValid() })
}

// family returns the IPv4 or IPv6 settings of the interface. The function other selects the addresses to leave out.
func (s *settings) family(name string, other func(netip.Addr) bool) family {
	f := family{Name: name, DNS: slices.DeleteFunc(slices.Clone(s.DNS), other)}
	f.Addresses = slices.DeleteFunc(slices.Clone(s.Addresses), func(a netip.Prefix) bool { return other(a.Addr()) })
	f.Static = slices.DeleteFunc(slices.Clone(s.Static), func(r route) bool { return other(r.Via) })
	f.Gateways = slices.DeleteFunc(s.Gateways(), other)
	return f
}

// bondOptions returns the options of a bond. The defaults work with every switch and detect a link without carrier.
func bondOptions(given netconf.Options) []option {
	options := []option{{"mode", cmp.Or(given.Get("mode"), netconf.DefaultMode)}}
	for _, o := range given {
		if o.Key != "mode" {
			options = append(options, option(o))
		}
	}
	if given.Get("miimon")+given.Get("arp_interval") == "" {
		options = append(options, option{"miimon", "100"})
	}
	return options
}

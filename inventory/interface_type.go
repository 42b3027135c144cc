package inventory

import (
	"cmp"
	"fmt"
	"net/netip"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/clustervision/luna/plan"
)

// InterfaceSettings are the settings of a group interface that do not refer to networks.
type InterfaceSettings struct {
	Type    string   `json:"type,omitempty" doc:"ethernet, infiniband, bond, bridge or vlan; by default, the name determines the type, as in bond0, br0, eno1.100 (VLAN 100 of eno1) and ib0.80a1 (partition of ib0)"`
	Members []string `json:"members,omitempty" doc:"interfaces of the bond or bridge, such as BOOTIF,eno2"`
	Parent  string   `json:"parent,omitempty" doc:"interface that carries the VLAN"`
	VLAN    int      `json:"vlan,omitempty" minimum:"0" maximum:"4094" doc:"ID of the VLAN; for BMC, the tag that the BMC uses"`
	Options string   `json:"options,omitempty" words:" " doc:"options of the bond or bridge, such as mode=802.3ad miimon=100"`
	MTU     int      `json:"mtu,omitempty" minimum:"0" maximum:"65535" doc:"largest packet in bytes; 0: the MTU of the network"`
	Routes  []string `json:"routes,omitempty" doc:"static routes with their routers, such as 10.50.0.0/16=10.30.0.1"`
	Params  string   `json:"params,omitempty" text:"long" doc:"extra settings for the interface's configuration file"`
}

var (
	interfaceTypes = []string{plan.TypeEthernet, plan.TypeInfiniBand, plan.TypeBond, plan.TypeBridge, plan.TypeVLAN}
	bondRE         = regexp.MustCompile(`^bond[0-9]+$`)
	bridgeRE       = regexp.MustCompile(`^br[0-9]+$`)
)

// LinkOptions lists the supported options of bonds and bridges. The names are those of the kernel.
var LinkOptions = map[string][]string{
	plan.TypeBond: {
		"mode", "miimon", "updelay", "downdelay", "lacp_rate", "xmit_hash_policy", "min_links", "ad_select", "arp_interval", "arp_ip_target",
		"fail_over_mac", "primary", "primary_reselect",
	},
	plan.TypeBridge: {"stp"},
}

// Resolve returns the settings with the type, the parent and the ID that the name of the interface implies. Explicit
// settings have priority. For a partition of InfiniBand, VLAN is the p-key.
func (s InterfaceSettings) Resolve(name string) InterfaceSettings {
	base := 10
	if strings.HasPrefix(name, "ib") && s.Type == "" {
		s.Type = plan.TypeInfiniBand
	}
	if s.Type == plan.TypeInfiniBand {
		base = 16
	}
	parent, suffix := "", ""
	if dot := strings.LastIndexByte(name, '.'); dot > 0 {
		parent, suffix = name[:dot], name[dot+1:]
	}
	id, err := strconv.ParseUint(suffix, base, 31)
	switch {
	case s.Type != "":
	case err == nil || s.isStacked(name):
		s.Type = plan.TypeVLAN
	case bondRE.MatchString(name):
		s.Type = plan.TypeBond
	case bridgeRE.MatchString(name):
		s.Type = plan.TypeBridge
	default:
		s.Type = plan.TypeEthernet
	}
	if err == nil && (s.Type == plan.TypeVLAN || s.Type == plan.TypeInfiniBand) {
		s.Parent, s.VLAN = cmp.Or(s.Parent, parent), cmp.Or(s.VLAN, int(id))
	}
	return s
}

// isStacked reports whether an interface sends through another interface. A BMC adds the tag of its VLAN itself.
func (s InterfaceSettings) isStacked(name string) bool {
	return s.Parent != "" || s.VLAN != 0 && name != BMC
}

// check returns an error if the resolved settings are not valid for an interface with the name.
func (s InterfaceSettings) check(name string) error {
	_, grouped := LinkOptions[s.Type]
	stacked := s.isStacked(name)
	switch {
	case !slices.Contains(interfaceTypes, s.Type):
		return fmt.Errorf("'%s' is not a type: choose from %s", s.Type, strings.Join(interfaceTypes, ", "))
	case name == BMC && (grouped || stacked || s.Type == plan.TypeVLAN):
		return fmt.Errorf("%s is a network card and cannot be a bond, a bridge or a VLAN of another interface: for a tagged BMC, set only BMC.vlan", name)
	case name == BootIF && (grouped || stacked):
		return fmt.Errorf("%s is a network card and cannot be a bond, a bridge or a VLAN: add an interface with another name", name)
	case !grouped && len(s.Members) > 0:
		return fmt.Errorf("only a bond or a bridge has members: set its type")
	case !grouped && s.Options != "":
		return fmt.Errorf("only a bond or a bridge has options: set its type, or use params")
	case s.Type == plan.TypeVLAN && (s.Parent == "" || s.VLAN < 1 || s.VLAN > 4094):
		return fmt.Errorf("a VLAN needs a parent and an ID from 1 to 4094: use a name such as eno1.100, or set parent and vlan")
	case s.Type == plan.TypeInfiniBand && stacked && (s.VLAN <= 0x8000 || s.VLAN > 0xffff || name != fmt.Sprintf("%s.%04x", s.Parent, s.VLAN)):
		return fmt.Errorf("a partition has the name of its parent and the p-key, from ib0.8001 to ib0.ffff")
	case s.Type != plan.TypeVLAN && s.Type != plan.TypeInfiniBand && stacked:
		return fmt.Errorf("only a VLAN has a parent and an ID: set its type to vlan")
	}
	for option := range strings.FieldsSeq(s.Options) {
		key, value, _ := strings.Cut(option, "=")
		if value == "" || !slices.Contains(LinkOptions[s.Type], key) {
			return fmt.Errorf("'%s' is not an option of a %s: write KEY=VALUE, with a key from %s", option, s.Type, strings.Join(LinkOptions[s.Type], ", "))
		}
		if values := plan.LinkValues[key]; values != nil && !slices.Contains(values, value) {
			if n, err := strconv.Atoi(value); err != nil || n < 0 || n >= len(values) {
				return fmt.Errorf("'%s' is not a value of %s: choose from %s", value, key, strings.Join(values, ", "))
			}
		}
		if lacp := strings.Contains(s.Options, "mode=802.3ad") || strings.Contains(s.Options, "mode=4"); !lacp && (key == "lacp_rate" || key == "ad_select") {
			return fmt.Errorf("the option %s needs mode=802.3ad", key)
		}
		if key == "primary" && !slices.Contains(s.Members, value) {
			return fmt.Errorf("the option %s does not name a member: choose from %s", option, strings.Join(s.Members, ", "))
		}
	}
	for _, route := range s.Routes {
		to, via, _ := strings.Cut(route, "=")
		prefix, err := netip.ParsePrefix(to)
		router, err2 := netip.ParseAddr(via)
		if err != nil || err2 != nil || prefix.Masked() != prefix || prefix.Addr().Is4() != router.Is4() || router.Zone() != "" {
			return fmt.Errorf("'%s' is not a route: write NETWORK=ROUTER, such as 10.50.0.0/16=10.30.0.1", route)
		}
	}
	return nil
}

// CheckInterfaces returns an error if the interfaces of the group do not fit together. For example, a member of a bond
// must exist and cannot belong to a second bond.
//
// The state machine calls CheckInterfaces, so the rules are a part of the format: see fsm/DESIGN.md.
func (g *Group) CheckInterfaces() error {
	links, owner := map[string]InterfaceSettings{}, map[string]string{}
	for _, i := range g.Interfaces {
		links[i.Name] = i.Resolve(i.Name)
		for _, m := range i.Members {
			if owner[m] != "" {
				return g.faulty(i.Name, "'%s' is also a member of '%s': remove it from one of them", m, owner[m])
			}
			owner[m] = i.Name
		}
	}
	for _, i := range g.Interfaces {
		link := links[i.Name]
		if err := link.check(i.Name); err != nil {
			return g.faulty(i.Name, "%v", err)
		}
		for _, m := range link.Members {
			if _, ok := links[m]; !ok || m == BMC {
				return g.faulty(i.Name, "'%s' is not a network card of the group: add it without a network, by writing %[1]s= in the same command, or remove it from the members", m)
			}
		}
		if master := owner[i.Name]; master != "" && i.Name != BootIF && i.Network4+i.Network6 != 0 {
			return g.faulty(i.Name, "a member of '%s' cannot have a network: set the network of '%s' instead", master, master)
		}
		if link.Parent == "" {
			continue
		}
		master := owner[link.Parent]
		if links[master].Type == plan.TypeBond {
			return g.faulty(i.Name, "its parent '%s' is a member of '%s': use '%s' as parent", link.Parent, master, master)
		}
		below := InterfaceSettings{}.Resolve(link.Parent)
		if _, ok := links[link.Parent]; link.Parent == BMC || !ok && (below.Parent != "" || below.Type == plan.TypeBond || below.Type == plan.TypeBridge) {
			return g.faulty(i.Name, "its parent '%s' does not exist: add it to the group, as in %[1]s= or %[1]s.members=CARD,CARD", link.Parent)
		}
	}
	for _, i := range g.Interfaces {
		if usesItself(links, i.Name, i.Name, map[string]bool{}) {
			return g.faulty(i.Name, "a chain of members and parents leads back to '%s': change the members or the parent", i.Name)
		}
	}
	return nil
}

func (g *Group) faulty(name, format string, args ...any) error {
	return invalid(tGroup, g.Name, "interface '%s' of group '%s': %s", name, g.Name, fmt.Sprintf(format, args...))
}

// usesItself reports whether the members and the parent of the interface at lead to the interface start. seen has the
// visited interfaces.
func usesItself(links map[string]InterfaceSettings, start, at string, seen map[string]bool) bool {
	seen[at] = true
	return slices.ContainsFunc(append(slices.Clone(links[at].Members), links[at].Parent), func(next string) bool {
		return next == start || !seen[next] && usesItself(links, start, next, seen)
	})
}

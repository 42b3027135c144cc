package inventory

import (
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/clustervision/luna/plan"
)

func TestTypeOfInterface(t *testing.T) {
	for name, want := range map[string]InterfaceSettings{
		"BOOTIF":      {Type: plan.TypeEthernet},
		"eno1":        {Type: plan.TypeEthernet},
		"eth0.backup": {Type: plan.TypeEthernet},
		"bond0":       {Type: plan.TypeBond},
		"br12":        {Type: plan.TypeBridge},
		"eno1.100":    {Type: plan.TypeVLAN, Parent: "eno1", VLAN: 100},
		"bond0.7":     {Type: plan.TypeVLAN, Parent: "bond0", VLAN: 7},
		"ib0":         {Type: plan.TypeInfiniBand},
		"ibp65s0":     {Type: plan.TypeInfiniBand},
		"ib0.80a1":    {Type: plan.TypeInfiniBand, Parent: "ib0", VLAN: 0x80a1},
	} {
		if diff := cmp.Diff(want, InterfaceSettings{}.Resolve(name)); diff != "" {
			t.Errorf("%s (-want +got):\n%s", name, diff)
		}
	}
	for _, tt := range []struct {
		name      string
		set, want InterfaceSettings
	}{
		{"storage", InterfaceSettings{Parent: "eno1", VLAN: 7}, InterfaceSettings{Type: plan.TypeVLAN, Parent: "eno1", VLAN: 7}},
		{"eno1.7", InterfaceSettings{Parent: "bond0"}, InterfaceSettings{Type: plan.TypeVLAN, Parent: "bond0", VLAN: 7}},
		{"bond0", InterfaceSettings{Type: plan.TypeEthernet}, InterfaceSettings{Type: plan.TypeEthernet}},
		{"lan", InterfaceSettings{Type: plan.TypeBridge, MTU: 9000}, InterfaceSettings{Type: plan.TypeBridge, MTU: 9000}},
	} {
		if diff := cmp.Diff(tt.want, tt.set.Resolve(tt.name)); diff != "" {
			t.Errorf("%s with %+v (-want +got):\n%s", tt.name, tt.set, diff)
		}
	}
}

func TestCheckInterfaces(t *testing.T) {
	with := func(name string, s InterfaceSettings) Interface { return Interface{Name: name, InterfaceSettings: s} }
	card := func(name string) Interface { return Interface{Name: name} }
	boot := Interface{Name: BootIF, Network4: 1}
	bond := with("bond0", InterfaceSettings{Members: []string{BootIF, "eno2"}, Options: "mode=802.3ad miimon=100"})
	for _, tt := range []struct {
		name       string
		interfaces []Interface
		want       string // part of the error; "": valid
	}{
		{"cards", []Interface{boot, card(BMC), card("eno2"), card("ib0")}, ""},
		{"VLAN without more settings", []Interface{boot, card("eno1.100")}, ""},
		{"partition without more settings", []Interface{boot, card("ib0.80a1")}, ""},
		{"bond with a VLAN and a bridge", []Interface{
			boot, card("eno2"), bond, card("bond0.100"), with("br0", InterfaceSettings{Members: []string{"bond0.100"}, Options: "stp=yes"}),
		}, ""},
		{"bond of Luna 1.2, with parameters", []Interface{with("bond0", InterfaceSettings{Params: "BONDING_OPTS=mode=1"}), with("eno2", InterfaceSettings{Params: "MASTER=bond0"})}, ""},
		{"routes", []Interface{with("eno2", InterfaceSettings{Routes: []string{"10.50.0.0/16=10.30.0.1", "fd00::/48=fe80::1"}})}, ""},
		{"unknown member", []Interface{boot, bond}, "'bond0' of group 'compute': 'eno2' is not a network card of the group: add it without a network, by writing eno2= in"},
		{"BMC as member", []Interface{card(BMC), with("bond0", InterfaceSettings{Members: []string{BMC}})}, "'BMC' is not a network card"},
		{"member with a network", []Interface{boot, {Name: "eno2", Network6: 2}, bond}, "'eno2' of group 'compute': a member of 'bond0' cannot have a network: set the network of 'bond0'"},
		{"two bonds", []Interface{boot, card("eno2"), bond, with("bond1", InterfaceSettings{Members: []string{"eno2"}})}, "'eno2' is also a member of 'bond0'"},
		{"loop of members", []Interface{with("br0", InterfaceSettings{Members: []string{"br1"}}), with("br1", InterfaceSettings{Members: []string{"br0"}})}, "leads back to 'br0'"},
		{"loop through a parent", []Interface{with("br0", InterfaceSettings{Members: []string{"br0.5"}}), card("br0.5")}, "leads back to 'br0'"},
		{"VLAN of a member", []Interface{boot, card("eno2"), bond, card("eno2.100")}, "its parent 'eno2' is a member of 'bond0': use 'bond0'"},
		{"VLAN of a missing bond", []Interface{card("bond0.100")}, "its parent 'bond0' does not exist: add it to the group, as in bond0="},
		{"VLAN out of range", []Interface{card("eno1.4095")}, "an ID from 1 to 4094"},
		{"VLAN without parent", []Interface{with("storage", InterfaceSettings{VLAN: 7})}, "a VLAN needs a parent"},
		{"partition with a short key", []Interface{card("ib0.100")}, "from ib0.8001 to ib0.ffff"},
		{"unknown type", []Interface{with("x", InterfaceSettings{Type: "team"})}, "'team' is not a type: choose from ethernet, infiniband, bond, bridge, vlan"},
		{"BOOTIF as bond", []Interface{with(BootIF, InterfaceSettings{Type: plan.TypeBond})}, "BOOTIF is a network card"},
		{"members of a card", []Interface{boot, with("eno2", InterfaceSettings{Members: []string{BootIF}})}, "only a bond or a bridge has members"},
		{"options of a card", []Interface{with("eno2", InterfaceSettings{Options: "mode=1"})}, "only a bond or a bridge has options"},
		{"option without value", []Interface{with("bond0", InterfaceSettings{Options: "802.3ad"})}, "'802.3ad' is not an option of a bond: write KEY=VALUE, with a key from mode, miimon"},
		{"primary without membership", []Interface{boot, with("bond0", InterfaceSettings{Members: []string{BootIF}, Options: "primary=eno1"})}, "primary=eno1 does not name a member: choose from BOOTIF"},
		{"parent of a bond", []Interface{with("bond0", InterfaceSettings{Type: plan.TypeBond, Parent: "eno1"})}, "set its type to vlan"},
		{"route without router", []Interface{with("eno2", InterfaceSettings{Routes: []string{"10.50.0.0/16"}})}, "'10.50.0.0/16' is not a route"},
		{"route with host bits", []Interface{with("eno2", InterfaceSettings{Routes: []string{"10.50.0.1/16=10.30.0.1"}})}, "is not a route"},
		{"route of two families", []Interface{with("eno2", InterfaceSettings{Routes: []string{"10.50.0.0/16=fe80::1"}})}, "is not a route"},
	} {
		slices.SortFunc(tt.interfaces, func(a, b Interface) int { return strings.Compare(a.Name, b.Name) })
		err := (&Group{Name: "compute", Interfaces: tt.interfaces}).CheckInterfaces()
		if err == nil && tt.want != "" || err != nil && (tt.want == "" || !strings.Contains(err.Error(), tt.want)) {
			t.Errorf("%s: got error %v, want %q", tt.name, err, tt.want)
		}
	}
}

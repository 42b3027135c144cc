package fsm_test

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"testing"

	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/test/kit"
)

// addressesOn returns the addresses of the group's nodes on an interface.
func (s *site) addressesOn(t *testing.T, group, iface string) string {
	t.Helper()
	g, _ := s.View().Group(group)
	i, ok := g.Interface(iface)
	if !ok {
		t.Fatalf("there is no interface %s", iface)
	}
	var list []string
	for n := range s.View().NodesOf(g.ID) {
		a := n.Interfaces[i.ID]
		for _, a := range []netip.Addr{a.V4, a.V6} {
			if a.IsValid() {
				list = append(list, n.Name+"="+a.String())
			}
		}
	}
	slices.Sort(list)
	return strings.Join(list, " ")
}

// TestMoveInterface verifies the node addresses after an interface got a new network in one command.
func TestMoveInterface(t *testing.T) {
	del := func(network string) inventory.InterfaceChange {
		return inventory.InterfaceChange{Interface: "ib0", Action: inventory.InterfaceDelNet, Network: network}
	}
	set := func(network string) inventory.InterfaceChange {
		return inventory.InterfaceChange{Interface: "ib0", Action: inventory.InterfaceSetNet, Network: network}
	}
	const was = "n1=10.50.1.1 n1=fd00:50::1 n2=10.50.0.2 n2=fd00:50::2 n3=10.50.0.3 n3=fd00:50::3"
	for name, tc := range map[string]struct {
		do      []inventory.InterfaceChange
		prepare []inventory.Command
		want    string // unchanged if the command is refused
		refused string
	}{
		"the same network":        {do: []inventory.InterfaceChange{del("ib"), set("ib")}, want: was},
		"the same network of two": {do: []inventory.InterfaceChange{del(""), set("ib6")}, want: was},
		"the host part stays": {
			do:   []inventory.InterfaceChange{del("ib"), set("big")},
			want: "n1=10.60.1.1 n1=fd00:50::1 n2=10.60.0.2 n2=fd00:50::2 n3=10.60.0.3 n3=fd00:50::3",
		},
		"the network to leave follows from the family": {
			do:   []inventory.InterfaceChange{del(""), set("big")},
			want: "n1=10.60.1.1 n1=fd00:50::1 n2=10.60.0.2 n2=fd00:50::2 n3=10.60.0.3 n3=fd00:50::3",
		},
		"IPv6": {
			do:   []inventory.InterfaceChange{del("ib6"), set("big6")},
			want: "n1=10.50.1.1 n1=fd00:60::1 n2=10.50.0.2 n2=fd00:60::2 n3=10.50.0.3 n3=fd00:60::3",
		},
		"a host part that is taken, one in the range, one outside": {
			do: []inventory.InterfaceChange{del("ib"), set("small")},
			prepare: []inventory.Command{
				kit.ChangeNetwork{Name: "small", Reserve: []netip.Addr{addr("10.70.0.2")}},
				kit.SetRange{Network: "small", Range: addrRange("10.70.0.3", "10.70.0.4")},
			},
			want: "n1=10.70.0.1 n1=fd00:50::1 n2=10.70.0.5 n2=fd00:50::2 n3=10.70.0.6 n3=fd00:50::3",
		},
		"a network without enough addresses": {
			do:      []inventory.InterfaceChange{del("ib"), set("small")},
			prepare: []inventory.Command{kit.SetRange{Network: "small", Range: addrRange("10.70.0.1", "10.70.0.11")}},
			want:    was, refused: "network 'small' (10.70.0.0/28) has none left",
		},
		"a network that does not exist": {do: []inventory.InterfaceChange{del("ib"), set("nowhere")}, want: was, refused: "'nowhere'"},
		"without a new network of two":  {do: []inventory.InterfaceChange{del("")}, want: was, refused: "Need to specify network name"},
	} {
		t.Run(name, func(t *testing.T) {
			s := basicSite(t)
			for network, p := range map[string]string{"ib": "10.50.0.0/16", "ib6": "fd00:50::/64", "big": "10.60.0.0/16", "big6": "fd00:60::/64", "small": "10.70.0.0/28"} {
				s.must(t, kit.AddNetwork{Name: network, Prefix: prefix(p)})
			}
			s.must(t, inventory.UpdateHead{Name: "h1", Address: addr("10.30.255.254"), Addresses: []netip.Prefix{
				netip.MustParsePrefix("10.30.255.254/16"), netip.MustParsePrefix("10.70.0.14/28"), // a DHCP range needs a head in the network
			}})
			s.must(t, kit.AddNodes{Group: "compute", Names: []string{"n1", "n2", "n3"}},
				kit.ChangeGroup{Name: "compute", Interfaces: []inventory.InterfaceChange{{Interface: "ib0", Action: inventory.InterfaceAdd}, set("ib"), set("ib6")}},
				kit.ChangeNodes{Names: []string{"n1"}, Addresses: []kit.SetAddress{{Interface: "ib0", Addr: addr("10.50.1.1")}}})
			s.must(t, tc.prepare...)
			r := s.do(kit.ChangeGroup{Name: "compute", Interfaces: tc.do})
			switch {
			case tc.refused == "" && r.Error != nil:
				t.Fatal(r.Error)
			case tc.refused != "" && (r.Error == nil || !strings.Contains(r.Error.Text, tc.refused)):
				t.Errorf("it gives %v, want %q", r.Error, tc.refused)
			}
			if got := s.addressesOn(t, "compute", "ib0"); got != tc.want {
				t.Errorf("the addresses are\n%s, want\n%s", got, tc.want)
			}
			if tc.want == was && r.Entry != 0 {
				t.Errorf("it changed %s", s.changed(r.Entry))
			}
			s.checkState(t)
		})
	}
}

// TestMoveInterfaceByDocument verifies the node addresses after luna apply has changed the network of an interface.
func TestMoveInterfaceByDocument(t *testing.T) {
	s := basicSite(t)
	s.must(t, kit.AddNetwork{Name: "new", Prefix: prefix("10.60.0.0/16")}, kit.AddNodes{Group: "compute", Names: []string{"n1", "n2"}},
		kit.ChangeNodes{Names: []string{"n1"}, Addresses: []kit.SetAddress{{Interface: "BOOTIF", Addr: addr("10.30.1.1")}}})
	d := kit.Document(`{"groups": {"compute": {"interfaces": {"BOOTIF": {"4": "new"}}}}}`)
	s.apply(t, d, false)
	if got := s.addressesOn(t, "compute", "BOOTIF"); got != "n1=10.60.1.1 n2=10.60.0.2" {
		t.Errorf("the addresses are %s", got)
	}
}

// TestLosses verifies the warnings about lost and changed addresses of objects that the command does not name.
func TestLosses(t *testing.T) {
	first := inventory.MAC("52:54:00:00:00:01")
	none := inventory.MAC("")
	ib := func(actions ...inventory.InterfaceChange) inventory.Command {
		for i := range actions {
			actions[i].Interface = "BMC"
		}
		return kit.ChangeGroup{Name: "compute", Interfaces: actions}
	}
	for name, tc := range map[string]struct {
		do   inventory.Command
		want string
		sum  string
	}{
		"a MAC address of another node": {
			kit.ChangeNodes{Names: []string{"node002"}, MAC: &first},
			"52:54:00:00:00:01 was the MAC address of node001 and goes to node002: node001 has none now", "changed 2 nodes: node[001-002]",
		},
		"for a new node": {
			kit.AddNodes{Group: "compute", Names: []string{"x"}, MAC: first},
			"52:54:00:00:00:01 was the MAC address of node001 and goes to x: node001 has none now", "created node x, changed node node001",
		},
		"a MAC address that is erased": {kit.ChangeNodes{Names: []string{"node001"}, MAC: &none}, "", "changed node node001"},
		"nodes that are named":         {kit.Delete("node", "node001", "node002"), "", "deleted 2 nodes: node[001-002]"},
		"an address that is given":     {kit.ChangeNodes{Names: []string{"node001"}, Addresses: []kit.SetAddress{{Interface: "BOOTIF", Addr: addr("10.30.1.1")}}}, "", "changed node node001"},
		"the network of an interface": {
			ib(inventory.InterfaceChange{Action: inventory.InterfaceDelNet}),
			"2 nodes lose their address in network 'ipmi': node[001-002]", "changed group compute, 2 nodes: node[001-002]",
		},
		"an interface": {
			ib(inventory.InterfaceChange{Action: inventory.InterfaceDelete}),
			"2 nodes lose their address in network 'ipmi': node[001-002]", "changed group compute, 2 nodes: node[001-002]",
		},
		"another network for an interface": {
			ib(inventory.InterfaceChange{Action: inventory.InterfaceDelNet}, inventory.InterfaceChange{Action: inventory.InterfaceSetNet, Network: "away"}),
			"2 nodes get another address: node[001-002] (node001 gets 10.40.0.1 instead of 10.31.0.1)", "changed group compute, 2 nodes: node[001-002]",
		},
		"another prefix": {
			kit.ChangeNetwork{Name: "ipmi", Prefix: new(prefix("10.50.0.0/24"))},
			"settings move with network 'ipmi': ns_ip 10.31.0.254 becomes 10.50.0.254\n" +
				"2 nodes get another address: node[001-002] (node001 gets 10.50.0.1 instead of 10.31.0.1)\notherdev pdu gets the address 10.50.0.200 instead of 10.31.0.200\n" +
				"2 switches get another address: sw[1-2] (sw1 gets 10.50.0.100 instead of 10.31.0.100)",
			"changed network ipmi, 2 switches: sw[1-2], otherdev pdu, 2 nodes: node[001-002]",
		},
		"another group": {
			kit.ChangeNodes{Names: []string{"node001"}, Group: new("bare")},
			"node node001 loses its address 10.31.0.1 in network 'ipmi'\nnode node001 loses its address fd00:1::1 in network 'six'", "changed node node001",
		},
	} {
		t.Run(name, func(t *testing.T) {
			s := fullSite(t)
			s.must(t, kit.AddGroup{Name: "bare", OSImage: "compute", Network: "cluster"})
			do, err := kit.Translate(s.View(), tc.do)
			if err != nil {
				t.Fatal(err)
			}
			r := s.do(do)
			if r.Error != nil {
				t.Fatal(r.Error)
			}
			e, _ := s.View().Entry(r.Entry)
			if got := strings.Join(inventory.Losses(do, e.Changes, s.View()), "\n"); got != tc.want {
				t.Errorf("it says\n%s\nwant\n%s", got, tc.want)
			}
			if got := inventory.Summary(e.Changes, s.View()); got != tc.sum {
				t.Errorf("the summary is %q, want %q", got, tc.sum)
			}
			if !inventory.Undoable(e.Changes) {
				t.Error("it cannot be undone")
			}
		})
	}
}

// TestLossesOfMany verifies that one warning lists the nodes if a command takes many MAC addresses.
func TestLossesOfMany(t *testing.T) {
	s := basicSite(t)
	d := kit.Document(`{"nodes": {}}`)
	for i := range 5 {
		mac := inventory.MAC(fmt.Sprintf("52:54:00:00:00:%02x", i))
		s.must(t, kit.AddNodes{Group: "compute", Names: []string{fmt.Sprintf("old%d", i)}, MAC: mac})
		kit.Set(d.Nodes, fmt.Sprintf("new%d", i), "group", "compute", "mac", mac)
	}
	c := inventory.Apply{Document: d}
	r := s.apply(t, d, false)
	e, _ := s.View().Entry(r.Entry)
	want := "5 nodes have no MAC address now, because other nodes have theirs: old[0-4]"
	if got := strings.Join(inventory.Losses(c, e.Changes, s.View()), "\n"); got != want {
		t.Errorf("it says\n%s\nwant\n%s", got, want)
	}
}

package fsm_test

import (
	"fmt"
	"net/netip"
	"strings"
	"testing"

	"github.com/clustervision/luna/internal/soak"
	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/test/kit"
)

// TestPartialDocument verifies that interfaces and connections missing in the document stay, except in the modes
// Replace and Prune.
func TestPartialDocument(t *testing.T) {
	part := kit.Document(`{
		"groups": {"compute": {"interfaces": {"ib1": {}, "BOOTIF": {"params": "MTU=9000"}}}},
		"otherdevs": {"pdu": {"connected": {"away": "10.40.0.8"}}}
	}`)
	s := fullSite(t)
	nodes := inventory.DocumentOf(s.View()).Nodes
	s.apply(t, part, false)
	now := inventory.DocumentOf(s.View())
	if d := documentDiff(inventory.Document{Nodes: nodes}, inventory.Document{Nodes: now.Nodes}); d != "" {
		t.Errorf("the nodes changed:\n%s", d)
	}
	interfaces := now.Groups["compute"].Value.Interfaces
	if b := interfaces["BOOTIF"].Value; len(interfaces) != 4 || b.Network4 != "cluster" || b.Network6 != "six" || b.Params != "MTU=9000" {
		t.Errorf("the interfaces are %+v", interfaces)
	}
	if c := now.OtherDevs["pdu"].Value.Connected; len(c) != 2 || c["away"] != addr("10.40.0.8") || c["ipmi"] != addr("10.31.0.200") {
		t.Errorf("pdu is connected to %v", c)
	}
	part.Groups["compute"].Value.Interfaces["BOOTIF"] = new(inventory.Given(inventory.InterfaceSpec{}, "6"))
	s.apply(t, part, false)
	if got := inventory.DocumentOf(s.View()).Nodes["node001"].Value.Interfaces["BOOTIF"]; got != (inventory.Addresses{V4: addr("10.30.0.1")}) {
		t.Errorf("without the IPv6 network, BOOTIF has %+v", got)
	}
	c := inventory.Apply{Document: part, Mode: inventory.ModeReplace}
	s.must(t, c)
	s.checkState(t)
	now = inventory.DocumentOf(s.View())
	if len(now.Groups["compute"].Value.Interfaces) != 2 || len(now.OtherDevs["pdu"].Value.Connected) != 1 || len(now.Nodes) != 2 {
		t.Errorf("replaced: %+v, %+v", now.Groups["compute"].Value.Interfaces, now.OtherDevs["pdu"])
	}
}

// TestUndoOfAnUndoWarns verifies that the undo of an undo reports lost addresses like the first command.
func TestUndoOfAnUndoWarns(t *testing.T) {
	s := fullSite(t)
	const want = "2 nodes lose their address in network 'ipmi': node[001-002]"
	var next inventory.Command = kit.ChangeGroup{Name: "compute", Interfaces: []inventory.InterfaceChange{{Interface: "BMC", Action: inventory.InterfaceDelete}}}
	for i, want := range []string{want, "", want} {
		c, err := kit.Translate(s.View(), next)
		if err != nil {
			t.Fatal(err)
		}
		r := s.do(c)
		if r.Error != nil {
			t.Fatal(r.Error)
		}
		e, _ := s.View().Entry(r.Entry)
		if got := strings.Join(inventory.Losses(c, e.Changes, s.View()), "\n"); got != want {
			t.Errorf("step %d says %q, want %q", i, got, want)
		}
		next = inventory.UndoChange{Entry: r.Entry}
	}
}

// TestTooManyNodes verifies that the error message contains the exact number of free addresses.
func TestTooManyNodes(t *testing.T) {
	s := fullSite(t)
	s.must(t, kit.AddNetwork{Name: "small", Prefix: prefix("10.70.0.0/24")}, kit.ChangeNetwork{Name: "small", Reserve: []netip.Addr{addr("10.70.0.10")}},
		kit.AddGroup{Name: "small", OSImage: "compute", Network: "small"}, kit.AddNodes{Group: "small", Names: []string{"a"}})
	const free = 254 - 3 // without the reservation, the name server and node a
	for _, names := range []int{soak.Size(1000, 100_000), free + 1} {
		want := fmt.Sprintf("%d addresses are needed and 251 are free", names)
		if r := s.do(kit.AddNodes{Group: "small", Names: nodeNames(1, names)}); r.Error == nil || !strings.Contains(r.Error.Text, want) || !strings.Contains(r.Error.Text, "has none left") {
			t.Errorf("%d nodes: %v", names, r.Error)
		}
	}
	s.must(t, kit.AddNodes{Group: "small", Names: nodeNames(1, free)})
	s.checkState(t)
	r := s.do(kit.ChangeGroup{Name: "small", Interfaces: []inventory.InterfaceChange{
		{Interface: "eth1", Action: inventory.InterfaceAdd}, {Interface: "eth1", Action: inventory.InterfaceSetNet, Network: "away"},
	}})
	if r.Error != nil {
		t.Errorf("252 nodes in network away: %v", r.Error)
	}
	inv, left := s.View(), 0
	head, _ := inv.Head("h1")
	cluster, _ := inv.Network("cluster")
	for a, last := inventory.Hosts(cluster.Prefix); !last.Less(a); a = a.Next() {
		if _, owned := inv.Owner(a); !owned && !cluster.Range.Contains(a) && !head.Has(a) {
			left++
		}
	}
	r = s.do(kit.AddNodes{Group: "compute", Names: nodeNames(1000, 90_000)})
	if want := fmt.Sprintf("90000 addresses are needed and %d are free", left); r.Error == nil || !strings.Contains(r.Error.Text, want) {
		t.Errorf("%v, want %s", r.Error, want)
	}
	r = s.do(kit.ChangeNodes{Names: nodeNames(1, free), Group: new("compute")})
	if r.Error == nil || !strings.Contains(r.Error.Text, "251 addresses are needed") {
		t.Errorf("a change of the group: %v", r.Error)
	}
}

// TestNamesThatDifferOnlyInCase verifies that no command accepts a name that differs from an existing name only in
// case.
func TestNamesThatDifferOnlyInCase(t *testing.T) {
	s := fullSite(t)
	s.must(t, kit.AddNodes{Group: "compute", Names: []string{"Upper"}})
	nodes := func(names ...string) inventory.Command {
		d := kit.Document(`{"nodes": {}}`)
		for _, name := range names {
			kit.Set(d.Nodes, name, "group", "compute")
		}
		return inventory.Apply{Document: d}
	}
	for want, commands := range map[string][]inventory.Command{
		"node 'node001'": {kit.AddNodes{Group: "compute", Names: []string{"Node001"}}, nodes("NODE001"), inventory.Rename{Object: "node", Name: "node002", NewName: "Node001"}},
		"node 'Upper'":   {kit.AddNodes{Group: "compute", Names: []string{"upper"}}, nodes("UPPER")},
		"node 'X'":       {kit.AddNodes{Group: "compute", Names: []string{"X", "x"}}, nodes("X", "x")},
		"switch 'sw1'":   {kit.AddSwitches{Names: []string{"SW1"}, Network: "ipmi"}},
		"otherdev 'pdu'": {kit.AddOtherDevs{Names: []string{"PDU"}, Network: "ipmi", Addr: addr("10.31.0.201")}},
		"network 'away'": {kit.AddNetwork{Name: "Away", Prefix: prefix("10.80.0.0/24")}},
	} {
		for _, c := range commands {
			if r := s.do(c); r.Error == nil || r.Error.Text != want+" exists: names that differ only in case are the same name in DNS" {
				t.Errorf("%+v: %v", c, r.Error)
			}
		}
	}
	s.must(t, inventory.Rename{Object: "node", Name: "node001", NewName: "Node001"})
	r := s.do(kit.Delete("node", "Node001"))
	s.must(t, kit.AddNodes{Group: "compute", Names: []string{"node001"}})
	if r := s.do(inventory.UndoChange{Entry: r.Entry}); r.Error == nil || !strings.Contains(r.Error.Text, "node 'node001' exists") {
		t.Errorf("undo: %v", r.Error)
	}
}

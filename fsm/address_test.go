package fsm_test

import (
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/test/kit"
)

// TestAddressOwners verifies that the table of owners matches the objects after changes of addresses, networks and
// heads.
func TestAddressOwners(t *testing.T) {
	head := func(name string, addresses ...string) inventory.UpdateHead {
		u := inventory.UpdateHead{Name: name, Address: addr("10.30.255.254")}
		for _, a := range addresses {
			u.Addresses = append(u.Addresses, prefix(a))
		}
		return u
	}
	twice := func(name string) []string { return []string{name, name} }
	for name, commands := range map[string][]inventory.Command{
		"a node named twice":   {kit.ChangeNodes{Names: twice("node001"), Addresses: []kit.SetAddress{{Interface: "BOOTIF", Addr: addr("10.30.9.1"), Increment: true}}}},
		"an interface twice":   {kit.ChangeNodes{Names: []string{"node001"}, Addresses: []kit.SetAddress{{Interface: "BOOTIF", Addr: addr("10.30.9.1")}, {Interface: "BOOTIF", Addr: addr("10.30.9.2")}}}},
		"a switch named twice": {kit.ChangeSwitches{Names: twice("sw1"), Addr: new(addr("10.31.0.50")), Increment: true}},
		"a device named twice": {kit.ChangeOtherDevs{Names: twice("pdu"), Network: "away", Addr: addr("10.40.0.50"), Increment: true}},
		"a head at a name server": {
			head("h1", "10.30.255.254/16", "10.31.0.254/24"),
			kit.ChangeNetwork{Name: "ipmi", NSIP: new(addr("10.31.0.253"))},
			head("h1", "10.30.255.254/16"),
		},
		"a head comes at a name server": {
			inventory.CreateInvite{Invite: inventory.Invite{ID: "i", Hash: strings.Repeat("ab", 32), Created: epoch, Expires: epoch.Add(time.Hour)}},
			inventory.AdmitHead{Invite: "i", Secret: strings.Repeat("ab", 32), Head: inventory.Head{Name: "h2", Key: "k", Address: addr("10.40.0.254")}},
			inventory.RemoveHead{Name: "h2"},
		},
		"a name server that leaves a head behind": {
			head("h1", "10.30.255.254/16", "10.40.0.254/24"),
			kit.ChangeNetwork{Name: "away", Prefix: new(prefix("10.41.0.0/24"))},
		},
		"a name server that comes to a head": {
			head("h1", "10.30.255.254/16", "10.41.0.254/24"),
			kit.ChangeNetwork{Name: "away", Prefix: new(prefix("10.41.0.0/24"))},
		},
		"a head's address out of the network": {
			kit.ChangeNetwork{Name: "ipmi", NSIP: new(addr("10.30.255.254"))},
			head("h1", "10.30.255.254/16"),
		},
		"a network grows": {
			kit.ChangeNetwork{Name: "ipmi", Prefix: new(prefix("10.31.0.0/16"))},
			kit.AddSwitches{Names: []string{"a"}, Network: "ipmi", Addr: addr("10.31.0.255")},
		},
		"nodes change groups": {
			kit.CloneGroup{Name: "compute", To: "other"},
			kit.ChangeGroup{Name: "other", Interfaces: []inventory.InterfaceChange{{Interface: "BMC", Action: inventory.InterfaceDelete}}},
			kit.ChangeNodes{Names: []string{"node001", "node002"}, Group: new("other")},
			kit.ChangeNodes{Names: []string{"node002", "node001"}, Group: new("compute")},
		},
		"released by force": {kit.ChangeNetwork{Name: "ipmi", Release: []netip.Addr{addr("10.31.0.2"), addr("10.31.0.1")}, Force: true}},
	} {
		t.Run(name, func(t *testing.T) {
			s := fullSite(t)
			for _, c := range commands {
				r := s.do(c)
				t.Logf("%s: %v", inventory.Verb(c), r.Error)
				s.checkState(t)
			}
		})
	}
}

// TestRemovedNameServer verifies that a remaining head becomes the name server after the name server was removed.
func TestRemovedNameServer(t *testing.T) {
	s := fullSite(t)
	s.must(t,
		inventory.CreateInvite{Invite: inventory.Invite{ID: "i", Hash: strings.Repeat("ab", 32), Created: epoch, Expires: epoch.Add(time.Hour)}},
		inventory.AdmitHead{Invite: "i", Secret: strings.Repeat("ab", 32), Head: inventory.Head{Name: "h2", Key: "k", Address: addr("10.30.255.253")}},
		kit.ChangeNetwork{Name: "cluster", NSIP: new(addr("10.30.255.253"))},
		inventory.RemoveHead{Name: "h2"},
	)
	if n, _ := s.View().Network("cluster"); n.NSIP != addr("10.30.255.254") {
		t.Errorf("the name server is %s, want h1", n.NSIP)
	}
	s.checkState(t)
}

// TestShrinkNetwork verifies that a network can shrink only if the name server is inside the new prefix.
func TestShrinkNetwork(t *testing.T) {
	s := fullSite(t)
	if r := s.do(kit.ChangeNetwork{Name: "away", Prefix: new(prefix("10.40.0.0/28"))}); r.Error == nil {
		t.Error("the name server is out of its network")
	}
	s.must(t, kit.ChangeNetwork{Name: "away", Prefix: new(prefix("10.40.0.0/28")), NSIP: new(addr("10.40.0.14"))})
	s.checkState(t)
}

func TestAddressConflicts(t *testing.T) {
	for name, tc := range map[string]struct {
		before []inventory.Command
		move   inventory.Command
		want   string
	}{
		"a range onto a head": {
			[]inventory.Command{inventory.UpdateHead{Name: "h1", Address: addr("10.30.255.254"), Addresses: []netip.Prefix{prefix("10.30.255.254/16"), prefix("10.60.128.7/16")}}},
			kit.ChangeNetwork{Name: "cluster", Prefix: new(prefix("10.60.0.0/16"))},
			"head 'h1'",
		},
		"a node onto the front end": {
			[]inventory.Command{kit.ChangeCluster{FrontendAddress: new(addr("10.60.0.1"))}},
			kit.ChangeNetwork{Name: "cluster", Prefix: new(prefix("10.60.0.0/16"))},
			"frontend",
		},
		"a switch onto a head": {
			[]inventory.Command{inventory.UpdateHead{Name: "h1", Address: addr("10.30.255.254"), Addresses: []netip.Prefix{prefix("10.60.0.100/16")}}},
			kit.ChangeNetwork{Name: "ipmi", Prefix: new(prefix("10.60.0.0/24"))},
			"head 'h1'",
		},
		"a range onto the front end": {
			[]inventory.Command{kit.ChangeCluster{FrontendAddress: new(addr("10.30.200.1"))}},
			kit.SetRange{Network: "cluster", Range: addrRange("10.30.200.0", "10.30.200.9")},
			"frontend",
		},
		"the front end into a range": {
			nil, kit.ChangeCluster{FrontendAddress: new(addr("10.30.128.1"))}, "DHCP range",
		},
		"the front end onto a node": {
			nil, kit.ChangeCluster{FrontendAddress: new(addr("10.30.0.1"))}, "node 'node001'",
		},
	} {
		t.Run(name, func(t *testing.T) {
			s := fullSite(t)
			s.must(t, tc.before...)
			before := dump(t, s.View())
			if r := s.do(tc.move); r.Error == nil || !strings.Contains(r.Error.Error(), tc.want) {
				t.Errorf("got %v, want %q", r.Error, tc.want)
			}
			if dump(t, s.View()) != before {
				t.Error("it changed something")
			}
			s.checkState(t)
		})
	}
}

// TestCommentOfSwitchWithConflict verifies that a switch can be changed after a head has taken the address of the
// switch.
func TestCommentOfSwitchWithConflict(t *testing.T) {
	s := fullSite(t)
	s.must(t,
		inventory.UpdateHead{Name: "h1", Address: addr("10.30.255.254"), Addresses: []netip.Prefix{prefix("10.31.0.100/24")}},
		kit.ChangeSwitches{Names: []string{"sw1"}, Comment: new("x")},
	)
}

// TestMoveNodesTogether verifies that a node keeps the address if a second node changes to the same group in the same
// command.
func TestMoveNodesTogether(t *testing.T) {
	s := fullSite(t)
	s.must(t,
		kit.AddGroup{Name: "plain", OSImage: "compute", Network: "away"},
		kit.AddGroup{Name: "mixed", OSImage: "compute", Network: "ipmi"},
		kit.AddNodes{Group: "plain", Names: []string{"p1"}},
		kit.ChangeNodes{Names: []string{"p1", "node001"}, Group: new("mixed")},
	)
	n, _ := s.View().Node("node001")
	for _, a := range n.Interfaces {
		if a.V4 != addr("10.31.0.1") {
			t.Errorf("node001 did not keep its address, it has %v", a)
		}
	}
	s.checkState(t)
}

// TestChangeGroupAndBack verifies that a node is unchanged after a change to a new group and back (check 47 in
// test/conformance/CHECKS.md).
func TestChangeGroupAndBack(t *testing.T) {
	s := fullSite(t)
	was, _ := s.View().Node("node001")
	s.must(t,
		kit.CloneGroup{Name: "compute", To: "other"},
		kit.ChangeNodes{Names: []string{"node001"}, Group: new("other")},
		kit.ChangeNodes{Names: []string{"node001"}, Group: new("compute")},
	)
	is, _ := s.View().Node("node001")
	if string(inventory.Record(was)) != string(inventory.Record(is)) {
		t.Errorf("it was %s\nand is %s", inventory.Record(was), inventory.Record(is))
	}
}

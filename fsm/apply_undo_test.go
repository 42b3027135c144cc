package fsm_test

import (
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/test/kit"
)

// TestUndoRestoresDocument verifies that an undo restores the exported document, and that the undo can be undone.
func TestUndoRestoresDocument(t *testing.T) {
	mac := inventory.MAC("52:54:00:00:00:01")
	document := func(d inventory.Document, mode inventory.Mode) inventory.Command {
		return inventory.Apply{Document: d, Mode: mode}
	}
	for name, c := range map[string]inventory.Command{
		"a MAC address that was taken":          kit.ChangeNodes{Names: []string{"node002"}, MAC: &mac},
		"a MAC address, from one before":        kit.ChangeNodes{Names: []string{"a"}, MAC: &mac},
		"another network":                       kit.ChangeNetwork{Name: "ipmi", Prefix: new(prefix("10.50.0.0/16"))},
		"networks that move up":                 document(kit.Document(`{"networks": {"ipmi": {"network": "10.40.0.0/24"}, "away": {"network": "10.41.0.0/24"}}}`), ""),
		"networks that move down":               document(kit.Document(`{"networks": {"away": {"network": "10.31.0.0/24"}, "ipmi": {"network": "10.25.0.0/24"}}}`), ""),
		"nodes":                                 kit.AddNodes{Group: "compute", Names: []string{"x", "y"}},
		"deleted nodes":                         kit.Delete("node", "node001", "node002"),
		"a name":                                inventory.Rename{Object: "group", Name: "compute", NewName: "other"},
		"a deleted cluster":                     inventory.DeleteCluster{Force: true},
		"a released reservation":                kit.ChangeNetwork{Name: "cluster", Release: []netip.Addr{addr("10.30.7.7")}},
		"an address taken by force":             kit.ChangeNetwork{Name: "ipmi", Release: []netip.Addr{addr("10.31.0.1")}, Force: true},
		"no range":                              kit.SetRange{Network: "cluster"},
		"switches that went to another network": kit.ChangeSwitches{Names: []string{"sw1", "sw2"}, Network: new("away")},
		"an empty document, pruning":            document(kit.Document("{}"), inventory.ModePrune),
		"a network that got another name":       nil, // created from the document below
	} {
		t.Run(name, func(t *testing.T) {
			s := fullSite(t)
			s.must(t, kit.AddNodes{Group: "compute", Names: []string{"a"}})
			was := inventory.DocumentOf(s.View())
			if c == nil {
				d := inventory.DocumentOf(s.View())
				renameNetwork(&d, "ipmi", "bmc")
				c = document(d, inventory.ModePrune)
			}
			r := s.do(c)
			if r.Error != nil || r.Entry == 0 {
				t.Fatalf("it gives %v and entry %d", r.Error, r.Entry)
			}
			s.checkState(t)
			then := inventory.DocumentOf(s.View())
			undone := s.do(inventory.UndoChange{Entry: r.Entry})
			if undone.Error != nil {
				t.Fatalf("undo: %v", undone.Error)
			}
			s.checkState(t)
			if diff := documentDiff(was, inventory.DocumentOf(s.View())); diff != "" {
				t.Errorf("undone, it is not what it was:\n%s", diff)
			}
			if e, _ := s.View().Entry(r.Entry); e.UndoneBy != undone.Entry {
				t.Errorf("the entry says it was undone by %d, not %d", e.UndoneBy, undone.Entry)
			}
			s.must(t, inventory.UndoChange{Entry: undone.Entry})
			if diff := documentDiff(then, inventory.DocumentOf(s.View())); diff != "" {
				t.Errorf("the undoing undone, it is not what it became:\n%s", diff)
			}
		})
	}
}

// renameNetwork renames a network in a document. For the state machine, the result is a new network with the same
// addresses.
func renameNetwork(d *inventory.Document, from, to string) {
	d.Networks[to] = d.Networks[from]
	delete(d.Networks, from)
	for name := range d.Switches {
		kit.Set(d.Switches, name, "network", to)
	}
	for _, o := range d.OtherDevs {
		o.Value.Connected[to] = o.Value.Connected[from]
		delete(o.Value.Connected, from)
	}
	for _, g := range d.Groups {
		kit.SetFields(g.Value.Interfaces["BMC"], "4", to)
	}
}

func TestUndoIsRefused(t *testing.T) {
	applying := func(document string) inventory.Command { return inventory.Apply{Document: kit.Document(document)} }
	for name, tc := range map[string]struct {
		do    inventory.Command
		since []inventory.Command
		want  string
	}{
		"changed since": {
			kit.ChangeNodes{Names: []string{"node001"}, Comment: new("x")},
			[]inventory.Command{kit.ChangeNodes{Names: []string{"node001"}, Comment: new("y")}},
			"node 'node001' was changed since by entry",
		},
		"address taken": {
			kit.Delete("node", "node001"),
			[]inventory.Command{kit.AddNodes{Group: "compute", Names: []string{"x"}}},
			"is taken by node 'x'",
		},
		"name taken": {
			inventory.Rename{Object: "bmcsetup", Name: "base", NewName: "other"},
			[]inventory.Command{kit.AddBMCSetup{Name: "base"}},
			"another bmcsetup is called 'base' now",
		},
		"MAC address taken": {
			kit.ChangeNodes{Names: []string{"node001"}, MAC: new(inventory.MAC(""))},
			[]inventory.Command{kit.ChangeNodes{Names: []string{"node002"}, MAC: new(inventory.MAC("52:54:00:00:00:01"))}},
			"is the MAC address of node 'node002' now",
		},
		"path taken": {
			kit.ChangeOSImage{Name: "compute", Path: new("/images/new")},
			[]inventory.Command{kit.AddOSImage{Name: "second", Path: "/images/compute"}},
			"Path belongs to osimage 'second'",
		},
		"in use": {
			kit.AddBMCSetup{Name: "second"},
			[]inventory.Command{kit.ChangeGroup{Name: "compute", BMCSetup: new("second")}},
			"would have a bmcsetup that does not exist",
		},
		"a group with a later node": {
			applying(`{"groups": {"x": {"osimage": "compute"}}}`),
			[]inventory.Command{applying(`{"nodes": {"x": {"group": "x"}}}`)},
			"node 'x' would have a group that does not exist",
		},
		"an interface with a later node": {
			applying(`{"groups": {"compute": {"interfaces": {"eth7": {"4": "away"}}}}}`),
			[]inventory.Command{applying(`{"nodes": {"x": {"group": "compute"}}}`)},
			"node 'x' would have an address on an interface that its group has not",
		},
		"a switch with a later node": {
			applying(`{"switches": {"x": {"network": "cluster"}}}`),
			[]inventory.Command{applying(`{"nodes": {"node001": {"switch": "x", "port": null}}}`)},
			"node 'node001' would have a switch that does not exist",
		},
		"a prefix with a later address": {
			kit.ChangeNetwork{Name: "away", Prefix: new(prefix("10.41.0.0/24"))},
			[]inventory.Command{applying(`{"otherdevs": {"x": {"connected": {"away": "10.41.0.77"}}}}`)},
			"10.41.0.77 of 'x' would be in no network",
		},
		"MAC address of a device taken": {
			applying(`{"otherdevs": {"y": {"mac": null}}}`),
			[]inventory.Command{applying(`{"nodes": {"node001": {"bmc_mac": "52:54:00:00:07:07"}}}`)},
			"would have the same MAC address 52:54:00:00:07:07",
		},
		"nodes in the range": {
			kit.SetRange{Network: "cluster"},
			[]inventory.Command{
				kit.AddNodes{Group: "compute", Names: []string{"x"}},
				kit.ChangeNodes{Names: []string{"x"}, Addresses: []kit.SetAddress{{Interface: "BOOTIF", Addr: addr("10.30.128.9")}}},
			},
			"10.30.128.9",
		},
		"the cluster is gone": {
			kit.AddBMCSetup{Name: "second"},
			[]inventory.Command{kit.Delete("bmcsetup", "second"), inventory.DeleteCluster{Force: true}},
			"was changed since",
		},
		"a network that overlaps": {
			kit.ChangeNetwork{Name: "away", Prefix: new(prefix("10.41.0.0/24"))},
			[]inventory.Command{kit.AddNetwork{Name: "second", Prefix: prefix("10.40.0.0/25")}},
			"overlaps",
		},
		"the front end in a range": {
			kit.ChangeCluster{FrontendAddress: new(addr("10.30.255.254"))},
			[]inventory.Command{kit.SetRange{Network: "cluster", Range: addrRange("10.30.200.0", "10.30.200.9")}},
			"lie in the DHCP range",
		},
	} {
		t.Run(name, func(t *testing.T) {
			s := fullSite(t)
			s.must(t, applying(`{"otherdevs": {"y": {"mac": "52:54:00:00:07:07"}}}`))
			if name == "the front end in a range" {
				s.must(t, kit.ChangeCluster{FrontendAddress: new(addr("10.30.200.5"))})
			}
			r := s.do(tc.do)
			if r.Error != nil {
				t.Fatal(r.Error)
			}
			s.must(t, tc.since...)
			before := dump(t, s.View())
			undone := s.do(inventory.UndoChange{Entry: r.Entry})
			if undone.Error == nil || !strings.Contains(undone.Error.Error(), tc.want) {
				t.Errorf("got %v, want %q", undone.Error, tc.want)
			}
			if dump(t, s.View()) != before {
				t.Error("it changed something")
			}
		})
	}
}

// TestUndoOfAGateway verifies that an undo cannot make a node the router, unless the node was the router before.
func TestUndoOfAGateway(t *testing.T) {
	apply := func(document string) inventory.Command { return inventory.Apply{Document: kit.Document(document)} }
	addNode := apply(`{"nodes": {"login": {"group": "compute", "interfaces": {"BOOTIF": {"4": "10.30.0.99"}}}}}`)
	for _, wasRouter := range []bool{true, false} {
		s := fullSite(t)
		s.must(t, apply(`{"networks": {"cluster": {"gateway": "10.30.0.99"}}}`))
		if wasRouter {
			s.must(t, addNode)
		}
		r := s.do(apply(`{"networks": {"cluster": {"gateway": null}}}`))
		if r.Error != nil {
			t.Fatal(r.Error)
		}
		if !wasRouter {
			s.must(t, addNode)
		}
		err := s.do(inventory.UndoChange{Entry: r.Entry}).Error
		if wasRouter && err != nil || !wasRouter && (err == nil || !strings.Contains(err.Error(), "the gateway of network 'cluster', is the address of node 'login' now")) {
			t.Errorf("the node was the router: %t, undo returns %v", wasRouter, err)
		}
	}
}

func TestUndoEndsLeases(t *testing.T) {
	s := fullSite(t)
	r := s.do(makedhcp("cluster", "10.30.129.0", "10.30.130.254"))
	s.must(t,
		inventory.LeaseAddress{Network: "cluster", MAC: "52:54:00:00:00:77", TTL: time.Hour}, // gets .129.0, which is in both ranges
		makedhcp("cluster", "10.30.130.0", "10.30.130.9"),
		inventory.LeaseAddress{Network: "cluster", MAC: "52:54:00:00:00:78", TTL: time.Hour},
	)
	for e := range s.View().Entries() {
		s.must(t, inventory.UndoChange{Entry: e.ID})
		break
	}
	s.must(t, inventory.UndoChange{Entry: r.Entry})
	s.checkState(t)
	for l := range s.View().Leases() {
		t.Errorf("%s is still leased", l.Addr)
	}
}

// TestUndoInDeletedCluster verifies that the deletion of an object cannot be undone after the deletion of the cluster.
func TestUndoInDeletedCluster(t *testing.T) {
	s := fullSite(t)
	s.must(t, kit.AddBMCSetup{Name: "second"})
	r := s.do(kit.Delete("bmcsetup", "second"))
	s.must(t, inventory.DeleteCluster{Force: true})
	if undone := s.do(inventory.UndoChange{Entry: r.Entry}); undone.Error == nil || !strings.Contains(undone.Error.Error(), "deleted") {
		t.Errorf("got %v", undone.Error)
	}
}

package fsm_test

import (
	"encoding/json"
	"fmt"
	"io"
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/clustervision/luna/fsm"
	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/test/kit"
)

func addr(s string) netip.Addr { return netip.MustParseAddr(s) }

func prefix(s string) netip.Prefix { return netip.MustParsePrefix(s) }

func addrRange(first, last string) inventory.AddrRange {
	return inventory.AddrRange{Start: addr(first), End: addr(last)}
}

// checkState fails the test if the state is inconsistent.
func (s *site) checkState(t *testing.T) {
	t.Helper()
	if err := fsm.Check(s.View()); err != nil {
		t.Errorf("Check: %v", err)
	}
	if err := consistent(s.View()); err != nil {
		t.Errorf("the state: %v", err)
	}
}

// apply applies a document and fails the test if the document is refused.
func (s *site) apply(t *testing.T, d inventory.Document, prune bool) inventory.Result {
	t.Helper()
	d.Luna = inventory.DocumentVersion
	mode := inventory.ModeApply
	if prune {
		mode = inventory.ModePrune
	}
	r := s.do(inventory.Apply{Document: d, Mode: mode})
	if r.Error != nil {
		t.Fatalf("apply: %v", r.Error)
	}
	s.checkState(t)
	return r
}

// changed returns the changes of a log entry as text.
func (s *site) changed(entry uint64) string {
	var b strings.Builder
	e, _ := s.View().Entry(entry)
	for _, c := range e.Changes {
		fmt.Fprintf(&b, "\n%s %s:\n\t%s\n\t%s", c.Object, c.Name, c.Before, c.After)
	}
	return b.String()
}

func documentDiff(was, is inventory.Document) string {
	text := func(d inventory.Document) string {
		b, err := json.MarshalIndent(d, "", " ")
		if err != nil {
			panic(err) // every document can be written
		}
		return string(b)
	}
	return cmp.Diff(text(was), text(is))
}

// fullSite returns a site with objects of every type.
func fullSite(t *testing.T) *site {
	t.Helper()
	s := basicSite(t)
	text := func(s string) *string { return &s }
	s.must(t,
		kit.AddNetwork{Name: "six", Prefix: prefix("fd00:1::/64")},
		kit.AddNetwork{Name: "away", Prefix: prefix("10.40.0.0/24"), NSHostname: "ns"},
		kit.SetRange{Network: "cluster", Range: addrRange("10.30.128.0", "10.30.129.254")},
		kit.AddBMCSetup{Name: "base"},
		kit.ChangeGroup{Name: "compute", BMCSetup: text("base"), Interfaces: []inventory.InterfaceChange{
			{Interface: "BOOTIF", Action: inventory.InterfaceSetNet, Network: "six"},
			{Interface: "BMC", Action: inventory.InterfaceSetNet, Network: "ipmi", Implicit: true},
			{Interface: "eth1", Action: inventory.InterfaceAdd},
			{Interface: "eth1", Action: inventory.InterfaceParams, Params: "MTU=9000"},
		}},
		kit.AddSwitches{Names: []string{"sw1", "sw2"}, Network: "ipmi", Addr: addr("10.31.0.100"), Increment: true},
		kit.AddOtherDevs{Names: []string{"pdu"}, Network: "ipmi", Addr: addr("10.31.0.200")},
		kit.ChangeOtherDevs{Names: []string{"pdu"}, Network: "away", Addr: addr("10.40.0.7")},
		kit.AddNodes{Group: "compute", Names: []string{"node001", "node002"}, Tags: []string{"new"}},
		kit.ChangeNodes{Names: []string{"node001"}, Switch: text("sw1"), Port: text("ge1"), MAC: new(inventory.MAC("52:54:00:00:00:01"))},
		kit.ChangeNetwork{Name: "cluster", Reserve: []netip.Addr{addr("10.30.7.7")}, Comment: text("ours")},
		kit.ChangeCluster{Path: text("/opt/luna"), Comment: text("the whole site")},
	)
	s.checkState(t)
	return s
}

func TestExportedDocumentChangesNothing(t *testing.T) {
	for name, restoreSite := range map[string]func(*testing.T) *site{
		"bare":  func(t *testing.T) *site { return newSite(t) },
		"usual": basicSite,
		"full":  fullSite,
		"no interfaces": func(t *testing.T) *site {
			s := basicSite(t)
			s.must(t, kit.ChangeGroup{Name: "compute", Interfaces: []inventory.InterfaceChange{{Interface: "BOOTIF", Action: inventory.InterfaceDelete}}})
			return s
		},
		"device at the front end": func(t *testing.T) *site {
			s := basicSite(t)
			s.must(t, kit.ChangeCluster{FrontendAddress: new(addr("10.31.0.9"))}, kit.AddOtherDevs{Names: []string{"balancer"}, Network: "ipmi", Addr: addr("10.31.0.9")})
			return s
		},
	} {
		t.Run(name, func(t *testing.T) {
			s := restoreSite(t)
			for _, prune := range []bool{false, true} {
				if r := s.apply(t, inventory.DocumentOf(s.View()), prune); r.Entry != 0 {
					t.Errorf("prune %t: it changed %s", prune, s.changed(r.Entry))
				}
			}
		})
	}
}

// TestOldValuesStayEditable verifies that an object can be changed although the name or an address is invalid in the
// present release. An earlier release has accepted the value.
func TestOldValuesStayEditable(t *testing.T) {
	s := fullSite(t)
	text := strings.NewReplacer(`"node001"`, `"x..y"`, "52:54:00:00:00:01", "01:54:00:00:00:02", `"BOOTIF"`, `"enp129s0f1np1.100"`).Replace(dump(t, s.View()))
	if err := s.Restore(io.NopCloser(strings.NewReader(text))); err != nil {
		t.Fatal(err)
	}
	d := inventory.DocumentOf(s.View())
	if mac := d.Nodes["x..y"].Value.MAC; mac == nil || *mac != "01:54:00:00:00:02" {
		t.Fatalf("the node has the MAC address %v", mac)
	}
	if r := s.apply(t, d, false); r.Entry != 0 {
		t.Errorf("its own document changed %s", s.changed(r.Entry))
	}
	kit.Set(d.Nodes, "x..y", "comment", "still here")
	entry := s.apply(t, d, false).Entry
	s.must(t, inventory.UndoChange{Entry: entry}, kit.ChangeNodes{Names: []string{"x..y"}, Port: new("7")},
		inventory.Rename{Object: "node", Name: "x..y", NewName: "xy"})
	other := kit.Document(`{"nodes": {"xy": {"mac": "01:54:00:00:00:03"}}}`)
	if r := s.do(inventory.Apply{Document: other}); r.Error == nil || !strings.Contains(r.Error.Text, "address of a group") {
		t.Errorf("a new one of that kind: %v", r.Error)
	}
}

func TestDocumentRestoresDeletedCluster(t *testing.T) {
	s := fullSite(t)
	was := inventory.DocumentOf(s.View())
	c, _ := s.View().Cluster()
	s.must(t, inventory.DeleteCluster{Force: true}, inventory.SetUpCluster{Cluster: *c})
	s.apply(t, was, false)
	if diff := documentDiff(was, inventory.DocumentOf(s.View())); diff != "" {
		t.Errorf("it is another cluster:\n%s", diff)
	}
}

// TestOnlyFinalStateCounts verifies documents whose changes depend on each other. No fixed order of single changes
// could apply the documents.
func TestOnlyFinalStateCounts(t *testing.T) {
	for name, edit := range map[string]func(d *inventory.Document){
		"a network gets another name": func(d *inventory.Document) {
			d.Networks["lan"] = d.Networks["cluster"]
			delete(d.Networks, "cluster")
			kit.Set(d.Groups, "compute", "domain", "lan")
			kit.SetFields(d.Groups["compute"].Value.Interfaces["BOOTIF"], "4", "lan")
		},
		"an osimage gets another name": func(d *inventory.Document) {
			d.OSImages["new"] = d.OSImages["compute"]
			delete(d.OSImages, "compute")
			kit.Set(d.Groups, "compute", "osimage", "new")
		},
		"a group gets another name": func(d *inventory.Document) {
			d.Groups["new"] = d.Groups["compute"]
			delete(d.Groups, "compute")
			for name := range d.Nodes {
				kit.Set(d.Nodes, name, "group", "new")
			}
		},
		"an interface gets another name": func(d *inventory.Document) {
			i := d.Groups["compute"].Value.Interfaces
			i["eth0"] = i["BMC"]
			delete(i, "BMC")
			for _, n := range d.Nodes {
				n.Value.Interfaces["eth0"] = n.Value.Interfaces["BMC"]
				delete(n.Value.Interfaces, "BMC")
			}
		},
		"nodes change places": func(d *inventory.Document) {
			one, two := d.Nodes["node001"].Value.Interfaces, d.Nodes["node002"].Value.Interfaces
			one["BOOTIF"], two["BOOTIF"] = two["BOOTIF"], one["BOOTIF"]
		},
		"a node takes over another's name": func(d *inventory.Document) {
			d.Nodes["node000"] = d.Nodes["node001"]
			delete(d.Nodes, "node001")
		},
		"networks change places": func(d *inventory.Document) {
			kit.Set(d.Networks, "away", "network", "10.31.0.0/24", "ns_ip", "10.31.0.254")
			kit.Set(d.Networks, "ipmi", "network", "10.40.0.0/24", "ns_ip", "10.40.0.254")
			kit.Set(d.Switches, "sw1", "ip", "10.40.0.100")
			kit.Set(d.Switches, "sw2", "ip", "10.40.0.101")
			kit.Set(d.OtherDevs, "pdu", "connected", map[string]string{"ipmi": "10.40.0.200", "away": "10.31.0.7"})
			d.Nodes["node001"].Value.Interfaces["BMC"] = inventory.Addresses{V4: addr("10.40.0.1")}
			d.Nodes["node002"].Value.Interfaces["BMC"] = inventory.Addresses{V4: addr("10.40.0.2")}
		},
		"a network shrinks under its name server": func(d *inventory.Document) {
			kit.Set(d.Networks, "away", "network", "10.40.0.0/28", "ns_ip", "10.40.0.14")
		},
		"osimages change paths": func(d *inventory.Document) {
			kit.Set(d.OSImages, "other", "path", "/images/compute")
			kit.Set(d.OSImages, "compute", "path", "/images/other")
		},
		"osimages swap paths": func(d *inventory.Document) {
			kit.Set(d.OSImages, "compute", "path", "/images/second")
			kit.Set(d.OSImages, "second", "path", "/images/compute")
		},
		"the name server takes a node's address": func(d *inventory.Document) {
			kit.Set(d.Networks, "ipmi", "ns_ip", "10.31.0.1")
			d.Nodes["node001"].Value.Interfaces["BMC"] = inventory.Addresses{V4: addr("10.31.0.254")}
		},
		"a reservation of what an interface leaves": func(d *inventory.Document) {
			delete(d.Groups["compute"].Value.Interfaces, "BMC")
			for _, n := range d.Nodes {
				delete(n.Value.Interfaces, "BMC")
			}
			kit.Set(d.Networks, "ipmi", "reservedips", []string{"10.31.0.1"})
		},
		"the front end takes a node's address": func(d *inventory.Document) {
			kit.SetFields(d.Cluster, "frontend_address", "10.30.0.1")
			d.Nodes["node001"].Value.Interfaces["BOOTIF"] = inventory.Addresses{V4: addr("10.30.0.9")}
		},
		"a range where nodes were": func(d *inventory.Document) {
			kit.Set(d.Networks, "cluster", "dhcp_range", "10.30.0.1-10.30.0.9")
			d.Nodes["node001"].Value.Interfaces["BOOTIF"] = inventory.Addresses{V4: addr("10.30.128.1"), V6: addr("fd00:1::1")}
			d.Nodes["node002"].Value.Interfaces["BOOTIF"] = inventory.Addresses{V4: addr("10.30.128.2"), V6: addr("fd00:1::2")}
		},
		"a switch makes place": func(d *inventory.Document) {
			kit.Set(d.Networks, "ipmi", "ns_ip", "10.31.0.100")
			delete(d.Switches, "sw1")
			kit.Set(d.Switches, "sw1", "network", "away")
		},
	} {
		t.Run(name, func(t *testing.T) {
			s := fullSite(t)
			s.must(t, kit.AddOSImage{Name: "second", Path: "/images/second"})
			want := inventory.DocumentOf(s.View())
			edit(&want)
			s.apply(t, want, true)
			if name == "an osimage gets another name" {
				if _, ok := s.View().OSImage("compute"); ok {
					t.Error("the old osimage is still there")
				}
			}
			r := s.apply(t, inventory.DocumentOf(s.View()), true)
			if r.Entry != 0 {
				t.Error("its own document changes it again")
			}
			if again := s.apply(t, want, true); again.Entry != 0 {
				t.Errorf("applied again, it changes %s", s.changed(again.Entry))
			}
		})
	}
}

func TestChangeOfGroupFreesAddress(t *testing.T) {
	s := basicSite(t)
	s.must(t,
		kit.CloneGroup{Name: "compute", To: "other"},
		kit.ChangeGroup{Name: "other", Interfaces: []inventory.InterfaceChange{{Interface: "BOOTIF", Action: inventory.InterfaceRename, NewName: "eth0"}}},
		kit.AddNodes{Group: "compute", Names: []string{"a", "b"}},
	)
	s.apply(t, kit.Document(`{"nodes": {
		"a": {"interfaces": {"BOOTIF": {"4": "10.30.0.2"}}},
		"b": {"group": "other", "interfaces": {"eth0": {"4": "10.30.0.9"}}}
	}}`), false)
	if got := addressOf(s.View(), "a") + " " + addressOf(s.View(), "b"); got != "10.30.0.2 10.30.0.9" {
		t.Errorf("they are at %s", got)
	}
}

// TestNetworkTakesPrefix verifies that a network can take the prefix of a deleted network. Nodes keep the host part of
// their addresses.
func TestNetworkTakesPrefix(t *testing.T) {
	s := fullSite(t)
	s.must(t, address("node001", "BMC", "10.31.0.77"), kit.Delete("otherdev", "pdu"))
	d := inventory.DocumentOf(s.View())
	delete(d.Networks, "away")
	delete(d.Networks, "ipmi")
	kit.Set(d.Networks, "ipmi", "network", "10.40.0.0/24")
	for name := range d.Nodes {
		delete(d.Nodes, name)
		kit.Set(d.Nodes, name, "comment", "moved")
	}
	for name := range d.Switches {
		d.Switches[name] = inventory.Patch[inventory.SwitchSpec]{}
	}
	s.apply(t, d, true)
	if got := s.at(t, "nodes.node001.interfaces.BMC.4"); got != `"10.40.0.77"` {
		t.Errorf("node001 is at %s, want 10.40.0.77", got)
	}
}

// TestPruneObjectInUse verifies that pruning an object in use returns an error and changes nothing.
func TestPruneObjectInUse(t *testing.T) {
	for name, edit := range map[string]func(d *inventory.Document){
		"by a group": func(d *inventory.Document) {
			delete(d.Networks, "ipmi")
			d.Groups["compute"] = d.Groups["compute"].Drop("interfaces")
			kit.Set(d.Nodes, "node003", "group", "compute")
		},
		"by a switch": func(d *inventory.Document) {
			delete(d.Networks, "away")
			kit.Set(d.Switches, "sw1", "network", "away", "ip", "10.40.0.1")
		},
		"by a switch as before": func(d *inventory.Document) {
			delete(d.Networks, "ipmi")
			delete(d.Switches, "sw1")
			kit.Set(d.Switches, "sw1", "ip", "10.31.0.50")
		},
		"by another device": func(d *inventory.Document) {
			delete(d.Networks, "away")
			delete(d.OtherDevs, "pdu")
			kit.Set(d.OtherDevs, "pdu", "comment", "x")
		},
		"a bmcsetup": func(d *inventory.Document) {
			delete(d.BMCSetups, "base")
			d.Groups["compute"] = d.Groups["compute"].Drop("bmcsetup")
		},
	} {
		t.Run(name, func(t *testing.T) {
			s := fullSite(t)
			before := dump(t, s.View())
			d := inventory.DocumentOf(s.View())
			edit(&d)
			if r := s.do(inventory.Apply{Document: d, Mode: inventory.ModePrune}); r.Error == nil {
				t.Error("it was accepted")
			}
			if dump(t, s.View()) != before {
				t.Error("it changed something")
			}
		})
	}
}

func TestDeletedRangeEndsLeases(t *testing.T) {
	s := fullSite(t)
	s.must(t, inventory.LeaseAddress{Network: "cluster", MAC: "52:54:00:00:00:77", TTL: time.Hour})
	s.apply(t, kit.Document(`{"networks": {"cluster": {"dhcp_range": null}}}`), false)
	for l := range s.View().Leases() {
		t.Errorf("the lease of %s is still there", l.Addr)
	}
}

// TestPathsAreCleaned verifies that two spellings of a path are equal, in every field and every command.
func TestPathsAreCleaned(t *testing.T) {
	const typed, want = "/opt//luna/../luna/", `"/opt/luna"`
	s := fullSite(t)
	s.must(t,
		kit.ChangeCluster{Path: new(typed), TorrentPidfile: new(typed), LwebPidfile: new(typed), NamedIncludeFile: new(typed), NamedZoneDir: new(typed)},
		kit.AddOSImage{Name: "new", Path: typed},
		kit.ChangeOSImage{Name: "compute", Path: new("/srv/./os//compute/")},
	)
	for _, field := range []string{
		"cluster.path", "cluster.torrent_pidfile", "cluster.lweb_pidfile", "cluster.named_include_file", "cluster.named_zone_dir", "osimages.new.path",
	} {
		if got := s.at(t, field); got != want {
			t.Errorf("%s is %s, want %s", field, got, want)
		}
	}
	if got := s.at(t, "osimages.compute.path"); got != `"/srv/os/compute"` {
		t.Errorf("the path of compute is %s", got)
	}
	if r := s.do(kit.AddOSImage{Name: "other", Path: "/opt/luna/."}); r.Error == nil || !strings.Contains(r.Error.Error(), "Path belongs to osimage 'new'") {
		t.Errorf("another osimage with the same path: %v", r.Error)
	}
	r := s.apply(t, kit.Document(`{"cluster": {"path": "`+typed+`", "named_zone_dir": "`+typed+`"}, "osimages": {"new": {"path": "`+typed+`"}}}`), false)
	if r.Entry != 0 {
		t.Errorf("other spellings of the same paths changed:%s", s.changed(r.Entry))
	}
}

// TestModeAbsent verifies that the mode "absent" deletes the named objects in one change and ignores their fields. If
// one object is in use, every object stays.
func TestModeAbsent(t *testing.T) {
	s := fullSite(t)
	before := inventory.DocumentOf(s.View())
	absent := func(d inventory.Document) inventory.Result {
		d.Luna = inventory.DocumentVersion
		return s.do(inventory.Apply{Document: d, Mode: inventory.ModeAbsent})
	}
	for name, d := range map[string]inventory.Document{
		"group":   kit.Document(`{"groups": {"compute": {}}}`),
		"osimage": kit.Document(`{"osimages": {"compute": {}}, "nodes": {"node001": {}}}`),
		"network": kit.Document(`{"networks": {"cluster": {}}}`),
		"cluster": kit.Document(`{"cluster": {}}`),
	} {
		if r := absent(d); r.Error == nil {
			t.Errorf("a %s in use was deleted", name)
		}
	}
	if d := documentDiff(before, inventory.DocumentOf(s.View())); d != "" {
		t.Errorf("refusals changed: %s", d)
	}
	all := before
	all.Cluster, all.Nodes = nil, kit.Document(`{"nodes": {"nosuch": {}}}`).Nodes
	for name := range before.Nodes {
		kit.Set(all.Nodes, name, "group", "nosuch")
	}
	r := absent(all)
	if r.Error != nil {
		t.Fatal(r.Error)
	}
	s.checkState(t)
	if left := inventory.DocumentOf(s.View()); len(left.Nodes)+len(left.Groups)+len(left.Networks)+len(left.OSImages)+len(left.Switches)+len(left.OtherDevs)+len(left.BMCSetups) > 0 {
		t.Errorf("there are still %+v", left)
	}
	if again := absent(all); again.Error != nil || again.Entry != 0 {
		t.Errorf("a second time: %+v", again)
	}
	s.must(t, inventory.UndoChange{Entry: r.Entry})
	if d := documentDiff(before, inventory.DocumentOf(s.View())); d != "" {
		t.Errorf("undone, this differs: %s", d)
	}
}

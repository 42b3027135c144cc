package fsm_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/hashicorp/raft"

	"github.com/clustervision/luna/fsm"
	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/plan"
	"github.com/clustervision/luna/test/kit"
)

// TestBootsLocally applies events to a node with root=disk. "begin" and "finish" are the reports of one run of the installer.
func TestBootsLocally(t *testing.T) {
	t.Parallel()
	const installed = "begin write finish "
	for events, want := range map[string]string{
		"":                                   "install",
		"begin write":                        "install",
		installed:                            "local",
		installed + "boot":                   "local",
		installed + "service":                "install",
		installed + "reinstall":              "install",
		installed + "reinstall " + installed: "local",
		installed + "reinstall begin cancel": "local",
		installed + "reinstall begin write boot cancel": "install",
		"begin write reinstall finish":                  "install",
		"begin write begin write late":                  "install",
		installed + "mac":                               "install",
		installed + "mac " + installed:                  "local",
		installed + "tmpfs":                             "install",
		installed + "tmpfs disk":                        "local",
		installed + "tmpfs begin write disk":            "install",
		"wipe begin write boot":                         "install with wipe",
		"wipe mac undo":                                 "install",
		"wipe cancel undo":                              "install",
		"wipe delete undo":                              "install",
		"wipe " + installed + "delete undo":             "local",
		installed + "reinstall cancel undo":             "local",
		installed + "reinstall tmpfs disk":              "local",
		"wipe begin write cancel wipe finish":           "install with wipe",
		"wipe mac":                                      "install",
		"wipe " + installed + "reinstall":               "install",
	} {
		s := fullSite(t)
		node := func() *inventory.Node { n, _ := s.View().Node("node001"); return n }
		g, _ := s.View().GroupByID(node().Group)
		apply := func(document string) { s.must(t, inventory.Apply{Document: kit.Document(document)}) }
		var run string
		var request uint64
		report := func(r inventory.Status) {
			r.Time, r.Head = epoch, "h1"
			s.must(t, inventory.RecordStatus{Statuses: []inventory.NodeStatus{{Name: "node001", Status: r}}})
		}
		apply(`{"nodes": {"node001": {"mac": "52:54:00:00:77:01", "localboot": false, "service": false}}}`)
		for event := range strings.FieldsSeq("disk " + events) {
			switch event {
			case "boot":
				report(inventory.Status{Stage: inventory.StageAddress})
			case "begin":
				run, request = run+"x", s.View().PendingReinstallation(node()).Request
				report(inventory.Status{Stage: plan.StageRequest, Run: run})
			case "write":
				report(inventory.Status{Stage: plan.StagePartScript, Run: run})
			case "finish", "late":
				of := map[string]string{"finish": run, "late": run[1:]}[event]
				report(inventory.Status{Stage: plan.StageSuccess, Run: of, Disks: inventory.DiskStatus{Request: request, MAC: node().MAC, Bootable: true}})
			case "reinstall", "wipe", "cancel":
				s.must(t, inventory.ReinstallNodes{Nodes: []string{"node001"}, Wipe: event == "wipe", Cancel: event == "cancel"})
			case "delete":
				s.must(t, kit.Delete("node", "node001"))
			case "undo":
				s.must(t, inventory.UndoChange{Entry: slices.Collect(s.View().Entries())[0].ID})
			case "mac":
				apply(`{"nodes": {"node001": {"mac": "52:54:00:00:77:02"}}}`)
			case "service":
				apply(`{"nodes": {"node001": {"service": true}}}`)
			default:
				apply(`{"groups": {"` + g.Name + `": {"root": "` + event + `"}}}`)
			}
			if err := consistent(s.View()); err != nil {
				t.Errorf("after %s in %q: %v", event, events, err)
			}
		}
		got := map[bool]string{true: "local", false: "install"}[s.View().BootsLocally(node())]
		if s.View().PendingReinstallation(node()).Wipe {
			got += " with wipe"
		}
		if got != want {
			t.Errorf("after %q: %s, want %s", events, got, want)
		}
	}
}

// TestDoubtStays has sequences that only long runs of the test of sequences find. An old installer would erase a finished system.
func TestDoubtStays(t *testing.T) {
	t.Parallel()
	for story, doubts := range map[string]func(inventory.DiskStatus) bool{
		"disk begin write tmpfs postscript address":                   func(d inventory.DiskStatus) bool { return d.Unsure },
		"disk reinstall begin write postscript begin postscript fail": func(d inventory.DiskStatus) bool { return d.Doubted > 0 },
	} {
		m := fsm.New()
		for i, data := range logOfStory(t, inventory.FormatVersion, story) {
			m.Apply(&raft.Log{Index: uint64(i + 1), Data: data})
		}
		n, _ := m.View().Node("n1")
		if d := m.View().StoredStatus(n.ID).Disks; !doubts(d) {
			t.Errorf("after %q, the heads have no doubt: %+v", story, d)
		}
	}
}

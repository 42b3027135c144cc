package fsm_test

import (
	"slices"
	"testing"
	"time"

	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/plan"
	"github.com/clustervision/luna/test/kit"
)

// TestStatusOrder verifies that a late report does not replace a newer status. Heads store reports with a delay, for
// example after a suspension.
func TestStatusOrder(t *testing.T) {
	type report struct {
		stage, run string
		number     int
	}
	done := report{"install.success", "first", 9}
	for name, test := range map[string]struct {
		reports     []report
		want        string
		wantsNumber int
	}{
		"in order":              {[]report{{"install.unpack", "first", 5}, done}, "install.success", 9},
		"told late":             {[]report{done, {"install.unpack", "first", 5}}, "install.success", 9},
		"told twice":            {[]report{done, done}, "install.success", 9},
		"installed anew":        {[]report{done, {"install.prescript", "second", 1}}, "install.prescript", 1},
		"seen by a head itself": {[]report{done, {"boot.request", "", 0}}, "boot.request", 0},
	} {
		t.Run(name, func(t *testing.T) {
			s := fullSite(t)
			for _, r := range test.reports {
				s.must(t, inventory.RecordStatus{Statuses: []inventory.NodeStatus{{
					Name:  "node001",
					Stage: r.stage, Time: epoch, Head: "h1", Run: r.run, Number: r.number,
				}}})
			}
			n, _ := s.View().Node("node001")
			got, _ := s.View().Status(n.ID)
			if got.Stage != test.want || got.Number != test.wantsNumber {
				t.Errorf("the node is at %s, word %d", got.Stage, got.Number)
			}
		})
	}
}

// TestReportsAfterOff verifies which reports end the state off, if they are stored after it.
func TestReportsAfterOff(t *testing.T) {
	off := epoch.Add(time.Hour)
	before, after := off.Add(-time.Second), off.Add(time.Second)
	for name, test := range map[string]struct {
		report   inventory.Status
		staysOff bool
	}{
		"an earlier stage":          {inventory.Status{Stage: plan.StageUnpack, Time: before}, true},
		"an earlier answer":         {inventory.Status{Up: true, UpSince: before}, true},
		"an earlier silence":        {inventory.Status{UpSince: before}, true},
		"a new boot":                {inventory.Status{Stage: inventory.StageAddress, Time: after}, false},
		"a later answer":            {inventory.Status{Up: true, UpSince: after}, false},
		"a start by a slower clock": {inventory.Status{SwitchedOn: before, UpSince: before}, false},
		"a clock that was set back": {inventory.Status{Stage: inventory.StageAddress, Time: epoch}, false},
	} {
		t.Run(name, func(t *testing.T) {
			s := fullSite(t)
			n, _ := s.View().Node("node001")
			for _, report := range []inventory.Status{{Stage: plan.StageSuccess, Time: epoch}, {Off: true, UpSince: off}, test.report} {
				s.must(t, inventory.RecordStatus{Statuses: []inventory.NodeStatus{{Name: n.Name, Status: report}}})
			}
			got := s.View().StoredStatus(n.ID)
			if got.Off != test.staysOff || got.Off && got.Up {
				t.Errorf("off is %t, and up is %t", got.Off, got.Up)
			}
			if test.report.Stage != "" && got.Stage != test.report.Stage {
				t.Errorf("the report is lost: the stage is %s", got.Stage)
			}
		})
	}
}

// TestProblemsLastUntilTheNextBoot verifies that reports of heads and scripts do not delete the problems of a boot.
// Only the installer knows the problems.
func TestProblemsLastUntilTheNextBoot(t *testing.T) {
	problems := []string{"postscript: line 3: false: exit 1"}
	installed := inventory.Status{Stage: "install.success", Run: "first", Number: 9, Problems: problems}
	for name, test := range map[string]struct {
		next inventory.Status
		want []string
	}{
		"a head's own word":            {inventory.Status{Stage: "install.request"}, problems},
		"a script that reports itself": {inventory.Status{Stage: "job.ready"}, problems},
		"told late":                    {inventory.Status{Stage: "install.unpack", Run: "first", Number: 5}, problems},
		"the installer knows of none":  {inventory.Status{Stage: "install.postscript", Run: "first", Number: 10}, nil},
		"the next boot":                {inventory.Status{Stage: "boot.request"}, nil},
		"installed anew":               {inventory.Status{Stage: "install.request", Run: "second", Number: 1}, nil},
	} {
		t.Run(name, func(t *testing.T) {
			s := fullSite(t)
			for _, status := range []inventory.Status{installed, test.next} {
				status.Time, status.Head = epoch, "h1"
				s.must(t, inventory.RecordStatus{Statuses: []inventory.NodeStatus{{Name: "node001", Status: status}}})
			}
			n, _ := s.View().Node("node001")
			if got, _ := s.View().Status(n.ID); !slices.Equal(got.Problems, test.want) {
				t.Errorf("the node has the problems %q, want %q", got.Problems, test.want)
			}
		})
	}
}

// TestOldBootTokensStayExpired verifies that the number of finished installations never decreases. Boot tokens expire
// by this number.
func TestOldBootTokensStayExpired(t *testing.T) {
	s := fullSite(t)
	n, _ := s.View().Node("node001")
	status := func(st inventory.Status) {
		t.Helper()
		st.Time, st.Head = epoch, "h1"
		s.must(t, inventory.RecordStatus{Statuses: []inventory.NodeStatus{{Name: "node001", Status: st}}})
	}
	status(inventory.Status{Stage: "install.success", Run: "first", Number: 9, FinishedBoots: 3})
	last := uint64(3)
	for range 2 {
		gone := s.do(kit.Delete("node", "node001"))
		s.must(t, inventory.UndoChange{Entry: gone.Entry})
		s.checkState(t)
		if _, ok := s.View().Status(n.ID); ok {
			t.Error("the node has a status that it did not report")
		}
		now := s.View().FinishedBoots(n.ID)
		if now <= last {
			t.Errorf("after an undo of the deletion, the node has finished %d installations, and %d before", now, last)
		}
		status(inventory.Status{Stage: "boot.request"})
		if got := s.View().FinishedBoots(n.ID); got != now {
			t.Errorf("after the next boot request, the node has finished %d installations, want %d", got, now)
		}
		last = now
	}
}

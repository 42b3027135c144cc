package state

import (
	"testing"
	"time"

	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/plan"
)

func TestRecordsEndWithTheirMachine(t *testing.T) {
	const mac, former = "52:54:00:00:00:02", "52:54:00:00:00:01"
	recorded := time.Date(2030, 1, 1, 0, 0, 0, 0, time.UTC)
	changed := func(later time.Duration) uint64 { return uint64(recorded.Add(later).UnixMilli()) }
	booted := func(later time.Duration) []inventory.Boot { return []inventory.Boot{{Start: recorded.Add(later)}} }
	for name, c := range map[string]struct {
		status              inventory.Status
		reportedBy          inventory.MAC
		hasHardware, others bool
	}{
		"first machine":             {inventory.Status{}, mac, true, true},
		"report from format 8":      {inventory.Status{}, "", true, true},
		"change before format 10":   {inventory.Status{}, former, false, true},
		"change before the records": {inventory.Status{Machine: changed(-time.Hour)}, mac, true, true},
		"change after the records":  {inventory.Status{Machine: changed(time.Hour)}, former, false, false},
		"change after format 8":     {inventory.Status{Machine: changed(time.Hour)}, "", false, false},
		"boot of the new machine":   {inventory.Status{Machine: changed(time.Hour), Boots: booted(2 * time.Hour)}, former, false, false},
		"undone change":             {inventory.Status{Machine: changed(time.Hour)}, mac, true, false},
		"clock that was ahead":      {inventory.Status{Machine: changed(time.Hour), Boots: booted(-time.Minute)}, mac, true, true},
	} {
		n := &inventory.Node{ID: 1, Name: "n1", MAC: mac}
		c.status.Node, c.status.FinishedBoots = n.ID, 1
		tx := inventory.Empty().Begin()
		tx.Put(&c.status)
		tx.Put(&inventory.HardwareRecord{Node: n.ID, MAC: c.reportedBy, Since: recorded})
		tx.Put(&inventory.Attempt{Node: n.ID, Failure: inventory.Failure{Reason: "no SSH", At: recorded}})
		inv := tx.Commit(1)
		if _, ok := Hardware(inv, n); ok != c.hasHardware {
			t.Errorf("%s: the node has hardware: %v", name, ok)
		}
		if f := Failure(inv, n); (f.Reason != "") != c.others {
			t.Errorf("%s: the failure is %q", name, f.Reason)
		}
		if f := BMCFacts(inv, n, &inventory.BMCFacts{Time: recorded}); (f != nil) != c.others {
			t.Errorf("%s: the facts of the BMC are %v", name, f)
		}
	}
}

func TestFactsSurviveTheFirstMAC(t *testing.T) {
	read := time.Date(2030, 1, 1, 0, 0, 0, 0, time.UTC)
	n := &inventory.Node{ID: 1, Name: "n1", MAC: "52:54:00:00:00:01"}
	installed := []inventory.Boot{{Start: read.Add(time.Hour), Stages: []inventory.BootStage{{Stage: plan.StageSuccess}}}}
	for _, s := range []inventory.Status{{}, {FinishedBoots: 1, Boots: installed}} {
		s.Node, s.Machine = n.ID, uint64(read.Add(time.Second).UnixMilli())
		tx := inventory.Empty().Begin()
		tx.Put(&s)
		if BMCFacts(tx.Commit(1), n, &inventory.BMCFacts{Time: read}) == nil {
			t.Errorf("the facts are gone after %d installations", s.FinishedBoots)
		}
	}
}

package metrics

import (
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	dto "github.com/prometheus/client_model/go"

	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/plan"
)

// TestCountBoots verifies that the end and the failure of a boot count once, and that the duration begins with the first stage.
func TestCountBoots(t *testing.T) {
	r := New(nil, nil, nil, nil)
	start := time.Date(2026, 6, 1, 0, 0, 0, 0, time.UTC)
	before := inventory.Empty()
	var last inventory.Status
	for i, stage := range []string{inventory.StageAddress, inventory.StageRequest, inventory.StageRequest, plan.StagePartScript, plan.StageSuccess} {
		report := inventory.Status{Node: 7, Stage: stage, Time: start.Add(time.Duration(i) * 10 * time.Second), Failed: i == 1 || i == 2}
		report.Boots = report.AddBoot(last)
		tx := inventory.Empty().Begin()
		tx.Put(&inventory.Node{ID: 7, Name: "node007"})
		tx.Put(&report)
		after := tx.Commit(1)
		r.CountBoots(before, after, []inventory.NodeStatus{{Name: "node007", Status: report}, {Name: "deleted", Status: report}})
		before, last = after, report
	}
	var m dto.Metric
	if err := prometheus.Metric(r.durations).Write(&m); err != nil {
		t.Fatal(err)
	}
	if r.finished.Load() != 1 || r.failed.Load() != 1 || m.Histogram.GetSampleCount() != 1 || m.Histogram.GetSampleSum() != 40 {
		t.Errorf("%d finished, %d failed, %v", r.finished.Load(), r.failed.Load(), m.Histogram)
	}
}

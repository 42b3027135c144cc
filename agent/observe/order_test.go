package observe

import (
	"context"
	"testing"
	"time"

	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/plan"
)

// TestOrderOfFastBoots: the rounded times in the history do not change the order of the steps.
func TestOrderOfFastBoots(t *testing.T) {
	steps := []api.Event{
		{Type: api.EventReport, Stage: inventory.StageAddress},
		{Type: api.EventDHCP},
		{Type: api.EventReport, Stage: inventory.StageRequest},
		{Type: api.EventFile, File: "/boot/v1/vmlinuz"},
		{Type: api.EventFile, File: "/boot/v1/initrd/TICKET"},
		{Type: api.EventReport, Stage: plan.StageRequest},
		{Type: api.EventReport, Stage: plan.StageSuccess},
	}
	for pause := time.Millisecond; pause < 120*time.Millisecond; pause += time.Millisecond {
		start := time.Now()
		var status inventory.Status
		var observed []api.Event
		for i := range steps {
			e := &steps[i]
			e.Node = "node001"
			e.MAC = macKnown
			e.Time = start.Add(time.Duration(i) * pause)
			if e.Type != api.EventReport {
				observed = append(observed, *e)
				continue
			}
			next := inventory.Status{Stage: e.Stage, Time: e.Time}
			next.Boots = next.AddBoot(status)
			status = next
		}
		o := testObserver(fixture(status))
		o.remote = func(context.Context, api.EventQuery) []api.Event { return observed }
		if got := text(o.Events(t.Context(), api.EventQuery{Node: "node001"})); got != text(steps) {
			t.Fatalf("with %v between the steps:\n%s", pause, got)
		}
	}
}

package diagnosis

import (
	"fmt"
	"testing"
	"time"

	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/node/state"
	"github.com/clustervision/luna/test/kit"
)

// setAll gives fields to the nodes n0, n1 and so on, in one log entry.
func (c *cluster) setAll(t *testing.T, ago time.Duration, nodes int, fields ...any) {
	d := kit.Document(`{"nodes": {}}`)
	for i := range nodes {
		kit.Set(d.Nodes, fmt.Sprint("n", i), fields...)
	}
	c.do(t, ago, inventory.Apply{Document: d})
}

// One command has moved all nodes to a group whose disks they refuse.
func TestCostOfAFindingForEachNode(t *testing.T) {
	allocations := func(nodes int) (first, repeated float64) {
		c := newCluster(t)
		c.change(t, 4*time.Hour, `{"groups": {"spare": {"osimage": "compute"}}}`)
		c.setAll(t, 3*time.Hour, nodes, "group", "spare")
		c.setAll(t, 2*time.Hour, nodes, "group", "compute")
		f := Facts{Now: now}
		var reports inventory.RecordStatus
		for i := range nodes {
			name := fmt.Sprint("n", i)
			f.States = append(f.States, state.NodeState{Name: name, State: state.Failed})
			for _, s := range refusedDisks("the kept /data is ext4. To permit this: luna node reinstall " + name + " --erase-kept") {
				s.Time = now.Add(-time.Minute)
				s.Version = firstVersion
				reports.Statuses = append(reports.Statuses, inventory.NodeStatus{Name: name, Status: s})
			}
		}
		c.do(t, time.Minute, reports)
		explain := func() {
			f.Inventory = c.View()
			if found := Explain(f); len(found) != nodes || found[0].Change == nil {
				t.Fatalf("%d nodes have the findings %+v", nodes, found)
			}
		}
		changes := 0
		first = testing.AllocsPerRun(1, func() {
			changes++
			c.change(t, 0, fmt.Sprintf(`{"groups": {"spare": {"comment": "%d"}}}`, changes))
			explain()
		})
		return first, testing.AllocsPerRun(1, explain)
	}
	few, _ := allocations(10)
	many, repeated := allocations(100)
	if ratio := many / few; ratio > 12 {
		t.Errorf("ten times the nodes need %.1f times the allocations", ratio)
	}
	if repeated > many/2 {
		t.Errorf("%.0f allocations after a change, and %.0f without: the log is searched again", many, repeated)
	}
}

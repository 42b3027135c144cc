package diagnosis

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/node/state"
	"github.com/clustervision/luna/plan"
)

// TestRelated verifies that distant nodes are compared if they have a problem or an effect on the cause, and that a
// finding names an incomplete comparison.
func TestRelated(t *testing.T) {
	for _, size := range []int{maxCompared, 3 * maxCompared} {
		tx, now := inventory.Empty().Begin(), time.Now()
		tx.Put(&inventory.Group{ID: 9000, Name: "g"})
		name := func(i int) string { return fmt.Sprintf("n%04d", i) }
		for i := 1; i <= size; i++ {
			port := fmt.Sprint(i % (size - 1)) // the first and the last node share a port
			tx.Put(&inventory.Node{ID: inventory.ID(i), Name: name(i), Group: 9000, Switch: 9001, Port: &port})
		}
		for i, s := range []inventory.Status{{Up: true, UpSince: now}, {UpSince: now}, {Stage: plan.StageSuccess}, {Stage: inventory.StageRequest, Failed: true}} {
			s.Node = inventory.ID(size - 1 - i)
			tx.Put(&s)
		}
		f := Facts{Now: now, Inventory: tx.Commit(1), Selected: []string{name(1)}}
		related := Related(f.Inventory, f.Selected)
		for _, i := range []int{1, 2, size - 4, size - 3, size - 2, size - 1, size} {
			if len(related) != maxCompared || !slices.Contains(related, name(i)) {
				t.Errorf("%d of %d nodes, want %d with %s", len(related), size, maxCompared, name(i))
			}
		}
		for _, name := range related {
			f.States = append(f.States, state.NodeState{Name: name, State: state.New})
		}
		evidence := Explain(f)[0].Evidence
		if slices.Contains(evidence, "1000 of 3000 nodes were compared: luna why lists all nodes with this problem") != (size > maxCompared) {
			t.Errorf("%d nodes: evidence %q", size, evidence)
		}
	}
}

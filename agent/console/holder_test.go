package console

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"testing"

	"github.com/clustervision/luna/inventory"
)

// TestHoldingsFollowChanges verifies that a head holds exactly its own consoles after random changes of nodes and of
// the possible holders.
func TestHoldingsFollowChanges(t *testing.T) {
	random, inv, h := rand.New(rand.NewPCG(1, 2)), inventory.Empty(), holdings{}
	candidates := map[inventory.ID][]string{}
	for step := range 300 {
		tx := inv.Begin()
		group, id := inventory.ID(1+random.IntN(3)), inventory.ID(10+random.IntN(12))
		tx.Put(&inventory.Group{ID: group, Name: fmt.Sprint("g", group)})
		if n, ok := tx.NodeByID(id); ok && random.IntN(4) == 0 {
			tx.Delete(n)
		} else {
			tx.Put(&inventory.Node{ID: id, Name: fmt.Sprint("n", id), Group: group})
		}
		inv, candidates = tx.Commit(1), maps.Clone(candidates)
		if random.IntN(3) == 0 {
			candidates[inventory.ID(1+random.IntN(3))] = []string{"h1", "h2", "h3"}[random.IntN(2):][:random.IntN(3)]
		}
		h.update(inv, candidates, "h1")
		want := map[inventory.ID]bool{}
		for n := range inv.Nodes() {
			if holder(n.ID, candidates[n.Group]) == "h1" {
				want[n.ID] = true
			}
		}
		if !maps.Equal(h.nodes, want) {
			t.Fatalf("step %d: holds %v, want %v", step, h.nodes, want)
		}
	}
}

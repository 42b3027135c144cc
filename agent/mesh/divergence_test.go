package mesh

import (
	"fmt"
	"strings"
	"testing"

	"github.com/clustervision/luna/inventory"
)

// TestJudge verifies that only heads outside of a majority report themselves.
func TestJudge(t *testing.T) {
	for _, tc := range []struct {
		heads, equal int
		others       []string
		damaged      bool
		want         string
	}{
		{3, 1, nil, false, ""},
		{3, 2, []string{"h3"}, false, ""},
		{3, 1, []string{"h2", "h3"}, false, "of h2, h3: run `luna leave` on 'h1'"},
		{3, 1, []string{"h2"}, false, "no majority"},
		{3, 3, nil, true, "checksum: run `luna leave` on 'h1'"},
		{1, 1, nil, true, "restart the agent"},
	} {
		err := judge("h1", tc.heads, tc.equal, tc.others, tc.damaged)
		if (err == nil) != (tc.want == "") || err != nil && !strings.Contains(err.Error(), tc.want) {
			t.Errorf("%+v: got %v", tc, err)
		}
	}
}

// TestHashSlowly verifies that the check of the records survives small changes, and releases a state that was replaced.
func TestHashSlowly(t *testing.T) {
	withNodes := func(inv *inventory.Inventory, count int, comment string) *inventory.Inventory {
		tx := inv.Begin()
		for i := range count {
			tx.Put(&inventory.Node{ID: inventory.ID(i + 1), Name: fmt.Sprint("n", i), NodeSettings: inventory.NodeSettings{Comment: &comment}})
		}
		return tx.Commit(inv.Index + 1)
	}
	inv := withNodes(inventory.Empty(), 5000, "old")
	for changed, want := range map[int]bool{0: true, 100: true, 5000: false} {
		present := withNodes(inv, changed, "new")
		sum, complete := hashSlowly(inv, func() *inventory.Inventory { return present }, func() bool { return true })
		if complete != want || complete && sum != inv.Checksum() {
			t.Errorf("after %d changes: checksum %x, complete %t", changed, sum, complete)
		}
	}
}

package mesh

import (
	"fmt"
	"slices"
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
		{3, 1, []string{"h2", "h3"}, false, "no majority"},
		{3, 0, []string{"h2", "h3"}, false, "of h2, h3: run `luna leave` on 'h1'"},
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
			tx.Put(&inventory.Node{ID: inventory.ID(i + 1), Name: fmt.Sprint("n", i), Comment: &comment})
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

func TestOutvoters(t *testing.T) {
	type ids = []inventory.ID
	for name, tc := range map[string]struct {
		before   ids
		compared []comparison
		damaged  bool
		want     ids
	}{
		"all agree":                         {nil, []comparison{{2, 0, false}, {3, 0, false}}, false, nil},
		"another head differs":              {nil, []comparison{{2, 0, false}, {3, 7, true}}, false, nil},
		"the others agree":                  {nil, []comparison{{2, 7, false}, {3, 7, false}}, false, ids{2, 3}},
		"all differ":                        {nil, []comparison{{2, 7, false}, {3, 8, false}}, false, nil},
		"one against one":                   {nil, []comparison{{2, 7, false}}, false, nil},
		"two against two":                   {nil, []comparison{{2, 0, false}, {3, 7, false}, {4, 7, false}}, false, nil},
		"the majority is silent":            {ids{2, 3}, nil, false, ids{2, 3}},
		"a head of the majority is removed": {ids{2}, []comparison{{2, 7, false}}, false, ids{2}},
		"a restart has repaired the state":  {ids{2, 3}, []comparison{{2, 0, false}}, false, nil},
		"more heads with the state return":  {ids{2, 3}, []comparison{{2, 7, false}, {3, 7, false}, {4, 0, false}, {5, 0, false}}, false, nil},
		"damaged memory":                    {nil, []comparison{{2, 0, false}}, true, ids{2}},
		"damaged memory on all heads":       {nil, []comparison{{2, 0, true}, {3, 0, true}}, true, nil},
	} {
		if got := outvoters(tc.before, tc.compared, tc.damaged); !slices.Equal(got, tc.want) {
			t.Errorf("%s: got %v, want %v", name, got, tc.want)
		}
	}
}

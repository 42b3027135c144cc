package inventory

import (
	"fmt"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/clustervision/luna/plan"
)

// stored returns the inventory with further objects.
func stored(inv *Inventory, objects ...any) *Inventory {
	tx := inv.Begin()
	for _, o := range objects {
		tx.Put(o)
	}
	return tx.Commit(inv.Index + 1)
}

// TestTopNumberOfAnyPrefix compares the index with a search in all names, also for numbers beyond 63 bits.
func TestTopNumberOfAnyPrefix(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		prefix, inv, want := rapid.StringMatching(`n?[019]{0,2}`).Draw(t, "prefix"), Empty(), uint64(0)
		for i, name := range rapid.SliceOfDistinct(rapid.StringMatching(`n?([019]{1,4}|[019]{18,22})(x1)?`), rapid.ID).Draw(t, "names") {
			inv = stored(inv, &Node{ID: ID(i + 1), Name: name})
			digits, ok := strings.CutPrefix(name, prefix)
			if number, err := strconv.ParseUint(digits, 10, 63); ok && err == nil {
				want = max(want, number)
			}
		}
		if got := inv.TopNumber(prefix); got != want {
			t.Fatalf("got %d, want %d", got, want)
		}
	})
}

// TestOwnedAddresses compares the logarithmic searches with a list of the gaps.
func TestOwnedAddresses(t *testing.T) {
	first, gaps, tx := netip.MustParseAddr("10.0.0.200"), []int{0, 7, 8, 56, 300, 400}, Empty().Begin()
	for i := range 400 {
		if !slices.Contains(gaps, i) {
			tx.Put(&Owner{Addr: After(first, i)})
		}
	}
	for i := range 401 {
		next, _ := slices.BinarySearch(gaps, i)
		if got, want := tx.NextUnowned(After(first, i)), After(first, gaps[next]); got != want {
			t.Errorf("from address %d: got %s, want %s", i, got, want)
		}
		passed, _ := slices.BinarySearch(gaps, i+1)
		if got := tx.CountOwned(first, After(first, i)); got != i+1-passed {
			t.Errorf("up to address %d: %d owners, want %d", i, got, i+1-passed)
		}
	}
}

// TestChangeDuringIteration verifies that an iteration yields the objects from its start.
func TestChangeDuringIteration(t *testing.T) {
	tx, seen := Empty().Begin(), 0
	for i := range 200 {
		tx.Put(&Node{ID: ID(i + 1), Name: fmt.Sprint("a", i)})
	}
	for n := range tx.Nodes() {
		tx.Put(Renamed(n, "b"+n.Name))
		seen++
	}
	if _, ok := tx.Node("ba199"); !ok || seen != 200 || len(tx.mutations()) != 200 {
		t.Errorf("%d nodes seen, %d changes, last node renamed: %t", seen, len(tx.mutations()), ok)
	}
}

func TestNodesChangedSince(t *testing.T) {
	start := stored(Empty(), &Node{ID: 1, Name: "a"}, &Node{ID: 2, Name: "b"})
	next := stored(stored(start, &Node{ID: 3, Name: "c"}), &Status{Node: 1}, &Status{Node: 3})
	var many []any
	for i := range journalLength {
		many = append(many, &Status{Node: ID(i + 1)})
	}
	for name, test := range map[string]struct {
		earlier, now *Inventory
		want         []ID
		known        bool
	}{
		"no change":     {start, stored(start, &Group{ID: 9}), nil, true},
		"two commands":  {start, next, []ID{1, 3}, true},
		"no state":      {nil, next, nil, false},
		"first nodes":   {Empty(), next, nil, false},
		"another state": {stored(start, &Status{Node: 2}), next, nil, false},
		"older state":   {next, start, nil, false},
		"many changes":  {start, stored(start, many...), nil, false},
	} {
		if got, known := test.now.NodesChangedSince(test.earlier); known != test.known || !slices.Equal(got, test.want) {
			t.Errorf("%s: got %v, %t", name, got, known)
		}
	}
}

// TestTraits verifies that the index follows the status and the group of a node.
func TestTraits(t *testing.T) {
	inv := stored(Empty(), &Node{ID: 1, Name: "a", Group: 7}, &Status{Node: 1, Stage: "install.unpack", Failed: true})
	check := func(trait Trait, group ID, want int) {
		t.Helper()
		if got := count(inv.NodesWith(trait, group)); got != want {
			t.Errorf("trait %d in group %d: %d nodes, want %d", trait, group, got, want)
		}
	}
	check(TraitTroubled, 7, 1)
	inv = stored(inv, &Node{ID: 1, Name: "a", Group: 8})
	check(TraitTroubled, 7, 0)
	check(TraitTroubled, 0, 1)
	inv = stored(inv, &Status{Node: 1, Stage: plan.StageSuccess})
	check(TraitTroubled, 0, 0)
	check(TraitInstalls, 8, 1)
}

package luna12

import (
	"slices"
	"testing"
)

// TestNamesThatDifferOnlyInCase checks that only the names of objects in DNS are changed.
func TestNamesThatDifferOnlyInCase(t *testing.T) {
	for object, want := range map[string][]string{
		"node":  {"node001", "Node001-2", "NODE001-3"},
		"group": {"node001", "Node001", "NODE001"},
	} {
		var reasons []string
		now := names(object, []string{"node001", "Node001", "NODE001"}, func(_ int, _, why string) { reasons = append(reasons, why) })
		if !slices.Equal(now, want) {
			t.Errorf("%s: the names are %q, want %q", object, now, want)
		}
		if object == "node" && (len(reasons) != 2 || reasons[0] != "another name differs only in case, and DNS ignores case") {
			t.Errorf("the reasons are %q", reasons)
		}
	}
}

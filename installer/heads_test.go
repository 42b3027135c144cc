package installer

import (
	"io"
	"slices"
	"testing"
)

// TestOrderOfThePlanStays receives the plan during a report. The first head of the plan serves the rack of the node, so the
// head that answers the report must not replace it.
func TestOrderOfThePlanStays(t *testing.T) {
	for dead, want := range map[string][]string{"": {"c", "a", "b"}, "a": {"c", "b", "a"}} {
		h := newHeads(Boot{Heads: []string{"a", "b", "c"}})
		err := h.walk(t.Context(), func(head string) error {
			if head == dead {
				return io.EOF
			}
			h.prefer("c", "a", "b")
			return nil
		})
		if got := h.list(); err != nil || !slices.Equal(got, want) {
			t.Errorf("dead head %q: got %v, %v, want %v", dead, got, err, want)
		}
	}
}

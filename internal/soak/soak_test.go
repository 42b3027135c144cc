package soak

import (
	"testing"
	"time"
)

// recorder notes a skip instead of ending the test.
type recorder struct {
	testing.TB
	skipped string
}

func (r *recorder) Skip(args ...any) { r.skipped = args[0].(string) }

func TestSettings(t *testing.T) {
	for _, test := range []struct {
		value, skipped string
		size, rounds   int
		length         time.Duration
	}{
		{"", "only in make soak: slow", 1, 1, time.Second},
		{"1", "", 100, 100, time.Hour},
		{"3", "", 100, 300, 3 * time.Hour},
		{"5m", "", 100, 100, 5 * time.Minute},
	} {
		t.Setenv("LUNA_SOAK", test.value)
		r := &recorder{TB: t}
		Only(r, "slow")
		if r.skipped != test.skipped {
			t.Errorf("%q: the skip is %q, want %q", test.value, r.skipped, test.skipped)
		}
		if got := Size(1, 100); got != test.size {
			t.Errorf("%q: the size is %d, want %d", test.value, got, test.size)
		}
		if got := Rounds(1, 100); got != test.rounds {
			t.Errorf("%q: got %d rounds, want %d", test.value, got, test.rounds)
		}
		if got := Duration(time.Second, time.Hour); got != test.length {
			t.Errorf("%q: the duration is %s, want %s", test.value, got, test.length)
		}
	}
}

package labtest

import (
	"cmp"
	"os"
	"testing"
	"time"
)

// Limit logs a measured time or amount of memory. A value above the limit is an error only in `make bench-limits`, because
// the value depends on the other programs on the machine.
func Limit[T cmp.Ordered](tb testing.TB, what string, measured, limit T) {
	tb.Helper()
	report := tb.Logf
	if measured > limit && os.Getenv("LUNA_LIMITS") != "" {
		report = tb.Errorf
	}
	report("%s: %v, the limit is %v", what, measured, limit)
}

// Outage is like [Limit], for the time until another head has taken over a service. A much longer outage is always an error,
// because then no head has taken over.
func Outage(tb testing.TB, what string, measured, limit time.Duration) {
	tb.Helper()
	const noTakeover = 15 * time.Second
	Limit(tb, what, measured, limit)
	if measured > noTakeover {
		tb.Errorf("%s: no head has taken over within %s", what, noTakeover)
	}
}

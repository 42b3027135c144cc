package mesh

import (
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
)

func TestWrongClocks(t *testing.T) {
	type clocks = map[string]ClockDifference
	at := func(d time.Duration) ClockDifference { return ClockDifference{d, time.Millisecond} }
	const ms = time.Millisecond
	for name, tt := range map[string]struct {
		clocks clocks
		want   map[string]string
	}{
		"one head":    {clocks{"h1": {}}, map[string]string{}},
		"synchronous": {clocks{"h1": {}, "h2": at(900 * ms), "h3": at(-900 * ms)}, map[string]string{}},
		"another head is ahead": {
			clocks{"h1": {}, "h2": at(2 * time.Hour), "h3": at(5 * ms)},
			map[string]string{"h2": "its clock is 2h0m0s ahead of the other heads: synchronize it (NTP)"},
		},
		"this head is ahead": {
			clocks{"h1": {}, "h2": at(-84 * time.Hour), "h3": at(-84*time.Hour + 3*ms)},
			map[string]string{"h1": "its clock is 84h0m0s ahead of the other heads: synchronize it (NTP)"},
		},
		"slightly above the tolerance": {
			clocks{"h1": {}, "h2": at(0), "h3": at(-2600 * ms)},
			map[string]string{"h3": "its clock is 3s behind the other heads: synchronize it (NTP)"},
		},
		"a slow answer has a large error": {clocks{"h1": {}, "h2": at(0), "h3": {3 * time.Second, 1500 * ms}}, map[string]string{}},
		"two heads": {
			clocks{"h2": at(time.Minute), "h1": {}},
			map[string]string{"h1": "the clocks of h[1-2] differ by up to 1m0s: synchronize them (NTP)"},
		},
	} {
		if diff := cmp.Diff(tt.want, WrongClocks(tt.clocks)); diff != "" {
			t.Errorf("%s (-want +got):\n%s", name, diff)
		}
	}
}

// TestMeasureClock: a clock is read in the middle between request and answer, with half of the time as the
// error.
func TestMeasureClock(t *testing.T) {
	c := Clocks{name: "h1"}
	asked := time.Date(2026, 9, 1, 12, 0, 0, 0, time.UTC)
	c.measure("h2", asked, asked.Add(200*time.Millisecond), asked.Add(time.Hour+100*time.Millisecond))
	want := map[string]ClockDifference{"h1": {}, "h2": {time.Hour, 100 * time.Millisecond}}
	if got := c.Of([]string{"h1", "h2", "h3"}); len(got) != 2 || got["h1"] != want["h1"] || got["h2"] != want["h2"] {
		t.Errorf("got %+v", got)
	}
}

func TestShifted(t *testing.T) {
	at := time.Date(2026, 9, 1, 12, 0, 0, 0, time.UTC)
	for ahead, want := range map[time.Duration]time.Duration{-30 * time.Millisecond: 0, clockTolerance: clockTolerance, -time.Hour: -time.Hour} {
		if got := shifted(at, ahead).Sub(at); got != want {
			t.Errorf("a difference of %s moves the time by %s, want %s", ahead, got, want)
		}
	}
}

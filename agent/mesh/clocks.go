package mesh

import (
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/clustervision/luna/inventory/hostlist"
)

const (
	// clockTolerance is the largest difference between the clocks of two heads without a warning.
	clockTolerance = 2 * time.Second
	// clockInterval is the time between two comparisons with the clocks and the checksums of remote heads.
	clockInterval = 10 * time.Second
)

// Clocks has the last measured difference between the clock of each remote head and the local clock.
type Clocks struct {
	name    string
	local   func() time.Time
	members *Members

	mu    sync.Mutex
	ahead map[string]ClockDifference
}

// ClockDifference tells how far a clock is ahead of the clock of the local head.
type ClockDifference struct {
	Ahead time.Duration
	err   time.Duration // largest measuring error
}

// agree reports whether two clocks may be within the tolerance.
func (d ClockDifference) agree(e ClockDifference) bool {
	return (d.Ahead - e.Ahead).Abs() <= clockTolerance+d.err+e.err
}

// measure stores the difference to the clock of a head. That clock was read at an unknown moment
// between the request and the answer.
func (c *Clocks) measure(head string, asked, answered, clock time.Time) {
	wait := answered.Sub(asked)
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.ahead == nil {
		c.ahead = map[string]ClockDifference{}
	}
	c.ahead[head] = ClockDifference{Ahead: clock.Sub(asked.Add(wait / 2)), err: wait / 2}
}

// Of returns the measured differences of the given heads, and the zero difference of the local head.
func (c *Clocks) Of(heads []string) map[string]ClockDifference {
	c.mu.Lock()
	defer c.mu.Unlock()
	known := map[string]ClockDifference{c.name: {}}
	for _, h := range heads {
		if d, ok := c.ahead[h]; ok {
			known[h] = d
		}
	}
	return known
}

// Now returns the time by the clocks of most heads. Reports of nodes are stored with Now. A single wrong clock
// then does not make reports look newer or older.
func (c *Clocks) Now() time.Time {
	now := c.local()
	right, ok := majorityClock(c.Of(slices.Collect(maps.Keys(c.members.Alive()))))
	if ok && !right.agree(ClockDifference{}) {
		return now.Add(right.Ahead)
	}
	return now
}

// At converts a time of the system clock to the clock of Now.
func (c *Clocks) At(t time.Time) time.Time { return shifted(t, time.Until(c.Now())) }

// shifted ignores a small difference, which is only the pause between the readings of two clocks. Such a difference would change the
// order of a report and the events around the report.
func shifted(t time.Time, ahead time.Duration) time.Time {
	if ahead.Abs() < clockTolerance/2 {
		return t
	}
	return t.Add(ahead)
}

// majorityClock returns the difference of a clock close to most clocks. Without such a clock, majorityClock
// returns false: the wrong clock is then unknown.
func majorityClock(all map[string]ClockDifference) (ClockDifference, bool) {
	var best ClockDifference
	most := 0
	for _, name := range slices.Sorted(maps.Keys(all)) {
		agree := 0
		for _, d := range all {
			if d.agree(all[name]) {
				agree++
			}
		}
		if agree > most {
			best, most = all[name], agree
		}
	}
	return best, 2*most > len(all)
}

// WrongClocks describes, for each head, a clock different from most clocks. Without a majority, a single
// description names the heads.
func WrongClocks(all map[string]ClockDifference) map[string]string {
	right, ok := majorityClock(all)
	if !ok {
		names := slices.Sorted(maps.Keys(all))
		return map[string]string{names[0]: fmt.Sprintf("the clocks of %s differ by up to %s: synchronize them (NTP)", hostlist.Compress(names), spread(all))}
	}
	wrong := map[string]string{}
	for name, d := range all {
		switch off := (d.Ahead - right.Ahead).Round(time.Second); {
		case d.agree(right):
		case off > 0:
			wrong[name] = fmt.Sprintf("its clock is %s ahead of the other heads: synchronize it (NTP)", off)
		default:
			wrong[name] = fmt.Sprintf("its clock is %s behind the other heads: synchronize it (NTP)", -off)
		}
	}
	return wrong
}

// spread returns the difference between the first and the last clock.
func spread(all map[string]ClockDifference) time.Duration {
	var ahead []time.Duration
	for _, d := range all {
		ahead = append(ahead, d.Ahead)
	}
	return (slices.Max(ahead) - slices.Min(ahead)).Round(time.Second)
}

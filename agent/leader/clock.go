package leader

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/clustervision/luna/agent/mesh"
	"github.com/clustervision/luna/inventory"
)

const (
	// clockInterval is the time between two steps of the clock while a lease or a token is valid. At the end
	// of a lease or a token, the leader advances the clock at once.
	clockInterval = 30 * time.Second
	// applyTimeout is how long the heads may take to apply a command, before the leader regards a head as
	// away.
	applyTimeout = 2 * time.Second
	// advanceTimeout bounds an attempt to advance the clock.
	advanceTimeout = 5 * time.Second
)

// clock advances the clock of the cluster. Leases, join tokens, retired addresses and deleted image versions
// expire by the clock. The clock is part of the replicated state, and does not run without a lease, a token or
// an address to expire.
//
// The clock is never faster than real time: each leader counts from the beginning of the term, and never
// repeats a step with an unknown outcome.
type clock struct {
	mesh *mesh.Mesh

	mu      sync.Mutex
	leads   bool
	running bool      // something depended on the clock at the last check
	counted time.Time // real time up to which the clock was advanced
	waiting time.Time // since when a head has not confirmed a retired address; zero if all have
	applied map[inventory.ID]uint64
	// confirmed is the index that every head has applied.
	confirmed uint64
}

// run advances the clock while the local head leads.
func (c *clock) run(ctx context.Context) error {
	c.start(true)
	defer c.start(false)
	for {
		changed := c.mesh.Changed()
		wait := c.update(ctx, c.mesh.View())
		if !c.waiting.IsZero() {
			changed = nil // update asks the heads, so changes must not trigger it
		}
		if !mesh.Wait(ctx, changed, wait) {
			return nil
		}
	}
}

func (c *clock) start(leads bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.leads, c.running, c.counted, c.waiting, c.applied = leads, false, time.Now(), time.Time{}, map[inventory.ID]uint64{}
	c.confirmed = 0
}

// update advances the clock if a step is due, and returns the time until the next call.
func (c *clock) update(ctx context.Context, inv *inventory.Inventory) time.Duration {
	c.mu.Lock()
	defer c.mu.Unlock()
	var retired []*inventory.Retired
	for r := range inv.RetiredAddresses() {
		retired = append(retired, r)
	}
	ends, now := ends(inv), time.Now()
	if !c.running {
		c.counted = now
	}
	c.running = len(retired) > 0 || len(ends) > 0
	isUnconfirmed := func(r *inventory.Retired) bool { return r.Index > c.confirmed }
	if slices.ContainsFunc(retired, isUnconfirmed) {
		c.confirmed = c.appliedByAll(ctx, inv)
	}
	waits := slices.ContainsFunc(retired, isUnconfirmed)
	switch {
	case !waits:
		c.waiting = time.Time{}
	case c.waiting.IsZero():
		c.waiting = now
	}
	next := inventory.Advance{Elapsed: min(now.Sub(c.counted), inventory.MaxAdvance), Held: waits && now.Sub(c.waiting) > applyTimeout}
	due := c.running && next.Elapsed >= clockInterval || next.Held != inv.Held()
	for _, at := range ends {
		due = due || at.Before(inv.Clock().Add(next.Elapsed))
	}
	if len(retired) > 0 {
		next.Applied = c.confirmed
		for _, r := range retired {
			due = due || r.Index <= next.Applied && !inv.Clock().Before(r.Until)
		}
	}
	if due {
		c.advance(ctx, now, next)
	}
	switch {
	case !c.running:
		return clockInterval
	case waits && now.Sub(c.waiting) < applyTimeout:
		return 50 * time.Millisecond
	}
	return time.Second
}

// catchUp advances the clock to the present time if the local head leads.
func (c *clock) catchUp(ctx context.Context) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if now := time.Now(); c.leads && c.running {
		c.advance(ctx, now, inventory.Advance{Elapsed: min(now.Sub(c.counted), inventory.MaxAdvance), Held: c.mesh.View().Held()})
	}
}

// advance proposes a step of the clock up to now.
func (c *clock) advance(ctx context.Context, now time.Time, step inventory.Advance) {
	proposing, cancel := context.WithTimeout(ctx, advanceTimeout)
	defer cancel()
	if err := c.mesh.ApplyOnce(proposing, step); err != nil && ctx.Err() == nil {
		c.mesh.Log.Warn("clock of the cluster not advanced", "err", err)
	}
	c.counted = now
}

// ends returns the future expiry times of leases, join tokens, uploads and deleted image versions, by the clock of the
// cluster.
func ends(inv *inventory.Inventory) (list []time.Time) {
	now := inv.Clock()
	for l := range inv.Leases() {
		if l.Expires.After(now) {
			list = append(list, l.Expires)
		}
	}
	for i := range inv.Invites() {
		if i.UsedBy == "" && !i.Expires.Before(now) {
			list = append(list, i.Expires)
		}
	}
	for _, u := range inv.UnusedUploads() {
		if u.Until.After(now) {
			list = append(list, u.Until)
		}
	}
	for v := range inv.DeletedVersions() {
		if v.Until.After(now) {
			list = append(list, v.Until)
		}
	}
	return list
}

// appliedByAll returns the highest log index applied by every head, except witnesses. A head reports only log
// entries safe against a power cut. For a silent head, the last report counts.
func (c *clock) appliedByAll(ctx context.Context, inv *inventory.Inventory) uint64 {
	answers := c.mesh.AskAll(ctx)
	lowest := min(c.mesh.Peer.SyncApplied(), inv.Index) // inv may lack heads that have joined later
	for h := range inv.Heads() {
		if h.Name == c.mesh.Name || h.Witness {
			continue
		}
		if s, ok := answers[h.Name]; ok {
			c.applied[h.ID] = max(c.applied[h.ID], s.SyncedIndex)
		}
		lowest = min(lowest, c.applied[h.ID])
	}
	return lowest
}

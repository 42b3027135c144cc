package canary

import (
	"slices"

	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/node/state"
)

// This file has one rule: only a healthy node can condemn a change. A node that a change has damaged stands for the healthy node
// that it was. Every other node is unwell: it goes last, and its failure concerns only itself.

// isUnwell reports whether a failure in the next turn of a node would say nothing about a change.
func (l *Ledger) isUnwell(w TurnWish, f Facts) bool {
	a := l.attempt(f.ID)
	stillFailsTest := a.Failure.Check != "" && a.Failure.Reported.Equal(f.State.Reported)
	switch {
	case f.State.Maintenance != "":
		return true
	case l.isDamaged(a):
		return false
	case stillFailsTest, f.State.State == state.Looping:
		return true
	case f.State.State == state.Off:
		return !f.RanWell
	}
	h := healthBefore(a, w, f)
	runs := w.SSH || f.State.State == state.Up || f.State.State == state.Booted
	lacksSSH := (h.SSH || w.PeerSSH) && !w.SSH
	lacksLogin := h.Login && !w.Login
	return !runs || lacksSSH || lacksLogin
}

// isDamaged reports whether a node was healthy before a turn whose change has failed on it, or that has no result.
func (l *Ledger) isDamaged(a inventory.Attempt) bool {
	hasOnlyWaited := !a.Restart && a.Failure.Reason != "" && a.Failure.System == inventory.System{} // for the boot of an earlier turn
	if a.Open || hasOnlyWaited {
		return !a.Unwell
	}
	trial := l.trial(a.Failure.System)
	c := canaryIn(trial, a.Node)
	if c == nil || a.Failure.Reason == "" || a.Failure.NoBoot {
		return false
	}
	return l.counts(trial, *c) && c.Failure.Change != ""
}

// counts reports whether a canary still speaks against its system, or may do so when it has a result.
func (l *Ledger) counts(t inventory.Trial, c inventory.Canary) bool {
	isOutvoted := c.Minor && t.BackAndHealthy && !hasFailedWithValues(t, c)
	return !isOutvoted && !l.isExcused(c)
}

// hasFailedWithValues reports whether a canary has failed with a proven system after a change of its own values.
func hasFailedWithValues(t inventory.Trial, c inventory.Canary) bool {
	return c.Minor && t.BackAndHealthy && c.Failure.Change == inventory.ChangesValues
}

// isExcused reports whether the machine of a canary is broken, so that the canary says nothing about its system. A verdict against a
// change stays.
func (l *Ledger) isExcused(c inventory.Canary) bool {
	a := l.attempt(c.Node)
	if c.Failure.Reason == "" {
		return (a.Unwell || l.inMaintenance(c)) && !IsBusy(a, l.Now)
	}
	return l.isDead(c) || (l.inMaintenance(c) && c.Failure.Change == "")
}

func (l *Ledger) inMaintenance(c inventory.Canary) bool {
	n, exists := l.inv.NodeByID(c.Node)
	return exists && n.InMaintenance()
}

// isDead reports whether a canary has not even begun a boot, long after its restart or before its machine was replaced.
func (l *Ledger) isDead(c inventory.Canary) bool {
	n, exists := l.inv.NodeByID(c.Node)
	if !exists || !c.Failure.NoBoot || l.attempt(c.Node).Open {
		return false
	}
	if state.PrecedesMachine(l.inv, n, c.Since) {
		return true
	}
	s, ok := l.inv.Status(c.Node)
	return ok && s.Time.Equal(c.Failure.Reported) && state.HasMissedStart(s, l.Now)
}

// dueWishes returns the wishes that may get a turn now. Unwell nodes wait until no other node is left, unless the others wait for
// them.
func (l *Ledger) dueWishes(r TurnRequest) []TurnWish {
	canWait := func(w TurnWish) bool {
		f, _ := l.facts(w.Node)
		if !l.isUnwell(w, f) || l.attempt(f.ID).Rollout == r.Rollout {
			return false
		}
		isOwn := func(b blocker) bool { return b.Node == f.ID && !l.isUnwellCanary(b) }
		return !slices.ContainsFunc(l.blockers(f), isOwn)
	}
	if due := slices.DeleteFunc(slices.Clone(r.Wishes), canWait); len(due) > 0 {
		return due
	}
	return r.Wishes
}

// isUnwellCanary reports whether a blocker is an unwell node in its turn. Only other unwell nodes wait for its result.
func (l *Ledger) isUnwellCanary(b blocker) bool {
	return b.Failure.Reason == "" && l.attempt(b.Node).Unwell
}

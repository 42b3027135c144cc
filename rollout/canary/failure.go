package canary

import (
	"cmp"
	"slices"
	"time"

	"github.com/clustervision/luna/internal/lists"
	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/node/state"
)

const (
	// trustLimit is the number of failed nodes that can end the trust in a proven system.
	trustLimit = 3
	// maxBatchFailures limits the failed nodes that a trial records besides its canaries.
	maxBatchFailures = 100
)

// recordFailure changes the trials for a failed node, and returns its new record.
func (l *Ledger) recordFailure(a inventory.Attempt, f Facts, r TurnRequest, result TurnResult) inventory.Attempt {
	change := a.Change
	if a.Upgrades {
		change = inventory.ChangesVersion
	} else if change == "" && a.Failure.System.Version == a.System.Version { // a further try has what the last one had
		change = a.Failure.Change
	}
	a.Failure = inventory.Failure{
		System: failedSystem(a, f, result), Reason: cmp.Or(state.OneLine(result.Reason), "no reason was given"), Check: result.Test,
		At: l.Now, Since: cmp.Or(a.Failure.Since, l.Now), Reported: f.State.Reported, Group: f.Group, Own: f.Sent.Own,
	}
	a.Failure.NoBoot = isOwnBoot(a, result) && !hasReported(a, f) && !result.Kexec
	wasCanary := canaryIn(l.trial(a.System), f.ID) != nil
	condemnsNothing := a.Unwell || f.Refuses
	if condemnsNothing || a.Failure.System != a.System {
		l.release(a)
	}
	if condemnsNothing || a.Failure.System == (inventory.System{}) {
		return a
	}
	if !a.Failure.NoBoot {
		a.Failure.Change = change
	}
	isProven := covers(l.trial(a.Failure.System), healthOf(a), r) && !l.isDraft(f) // a draft is proven for one group at a time
	t := l.editTrial(a.Failure.System)
	switch c := canaryIn(*t, a.Node); {
	case c != nil:
		c.Failure = afterRetry(*c, a)
		c.Minor = c.Minor || isProven
	case t.BackAndHealthy && (!a.WasWell || a.Failure.NoBoot): // the machine has not even tried the proven system, or was damaged before
		return a
	default:
		if change == inventory.ChangesValues { // only a canary holds back other nodes with new values
			a.Failure.Change = inventory.ChangesSettings
		}
		addFailed(t, inventory.Canary{Node: a.Node, Name: result.Node, Rollout: a.Rollout, Since: a.Began, Minor: !wasCanary || t.BackAndHealthy, Failure: a.Failure})
	}
	if l.hasLostTrust(a.Failure.System) {
		l.editTrial(a.Failure.System).BackAndHealthy = false // the failed nodes become its canaries
		if a.Failure.Change == inventory.ChangesVersion && !f.IsPinned {
			l.rollbacks = lists.AppendNew(l.rollbacks, inventory.GroupVersion{Group: f.Group, Version: a.Failure.System.Version})
		}
	}
	return a
}

// failedSystem returns the system with which a node has failed, or the zero System if the failure says nothing about a system.
func failedSystem(a inventory.Attempt, f Facts, result TurnResult) inventory.System {
	if a.System == (inventory.System{}) {
		return a.System
	}
	if isOwnBoot(a, result) {
		if loaded, ok := loadedSystem(a, f); ok {
			return loaded
		}
		return a.System
	}
	if cmp.Or(f.State.Version, f.Sent.Version) == f.Target.Version && !state.IsInFirmware(f.State) {
		return f.Target // also with older settings: the node keeps its place, and tries again
	}
	return inventory.System{}
}

// afterRetry returns the failure of a canary. It keeps what earlier failures have shown.
func afterRetry(c inventory.Canary, a inventory.Attempt) inventory.Failure {
	earlier, failure := c.Failure, a.Failure
	if earlier.Reason != "" && (failure.Check == "" || failure.Check == TestLogin) {
		failure.Check = cmp.Or(earlier.Check, failure.Check)
	}
	if failure.NoBoot && c.Rollout != a.Rollout && !earlier.NoBoot { // the system may have killed the node earlier
		failure.NoBoot = false
		failure.Change = earlier.Change
	}
	return failure
}

// addFailed adds a failed node to a trial. In a full trial, the node replaces the oldest node from a batch.
func addFailed(t *inventory.Trial, c inventory.Canary) {
	oldest := slices.IndexFunc(t.Canaries, func(c inventory.Canary) bool { return c.Minor && c.Failure.Reason != "" })
	if len(t.Canaries) >= maxBatchFailures && oldest >= 0 {
		t.Canaries = slices.Delete(t.Canaries, oldest, oldest+1)
	}
	t.Canaries = append(t.Canaries, c)
}

// hasLostTrust reports whether the failures with a proven system are too many for defective machines: trustLimit nodes in a row, or
// at least as many as have returned. The start of a turn decides the order, because a failure takes longer than a success.
func (l *Ledger) hasLostTrust(s inventory.System) bool {
	returned := 0
	var lastReturned time.Time
	for a := range l.allAttempts() {
		if a.System == s && isHealthy(a) {
			returned++
			if a.Began.After(lastReturned) {
				lastReturned = a.Began
			}
		}
	}
	failed, inARow := 0, 0
	for _, c := range l.trial(s).Canaries {
		if c.Failure.Reason == "" || c.Failure.NoBoot || l.isExcused(c) {
			continue
		}
		failed++
		if c.Since.After(lastReturned) {
			inARow++
		}
	}
	return inARow >= trustLimit || failed >= max(trustLimit, returned)
}

// acquitVersion notes that a version works in a group, if a node has passed the tests that canaries with other settings have failed.
func (l *Ledger) acquitVersion(s inventory.System, group inventory.ID, passed []string) {
	for _, t := range l.proof(s.Version).Trials {
		for i, c := range t.Canaries {
			hasPassedTest := c.Failure.Check == "" || slices.Contains(passed, c.Failure.Check)
			if t.Settings != s.Settings && c.Failure.Group == group && c.Failure.Change == inventory.ChangesVersion && hasPassedTest {
				t.Canaries[i].Failure.Change = inventory.ChangesSettings
			}
		}
	}
}

// failsVersion reports whether a canary has failed with a version that was new to it. Single nodes do not count against a proven system.
func failsVersion(t inventory.Trial, c inventory.Canary) bool {
	return c.Failure.Change == inventory.ChangesVersion && (!c.Minor || !t.BackAndHealthy)
}

// HasFailed reports whether a version has failed on a canary of a group.
func HasFailed(p inventory.Proof, group inventory.ID) bool {
	return slices.ContainsFunc(p.Trials, func(t inventory.Trial) bool {
		return slices.ContainsFunc(t.Canaries, func(c inventory.Canary) bool { return failsVersion(t, c) && c.Failure.Group == group })
	})
}

// worksFor reports whether a version that has failed elsewhere counts as good for a group.
func worksFor(inv *inventory.Inventory, p inventory.Proof, g *inventory.Group) bool {
	hasReturned := func(n *inventory.Node) bool {
		a := inv.Attempt(n.ID)
		return a.System.Version == p.Version && isHealthy(a)
	}
	return !HasFailed(p, g.ID) && (IsProven(p) || slices.ContainsFunc(slices.Collect(inv.NodesOf(g.ID)), hasReturned))
}

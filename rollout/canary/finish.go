package canary

import (
	"cmp"
	"slices"
	"time"

	"github.com/clustervision/luna/internal/lists"
	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/node/filesync"
	"github.com/clustervision/luna/node/state"
	"github.com/clustervision/luna/rollout/drafts"
	"github.com/clustervision/luna/rollout/outdated"
)

// maxRemembered limits the passed tests and the digests of groups in a trial. What the heads forget needs a canary again.
const maxRemembered = 10

// finish records the result of a turn.
func (l *Ledger) finish(r TurnRequest, f Facts, result TurnResult) {
	a := l.attempt(f.ID)
	if a.Rollout != r.Rollout { // the test of a current node needs no turn
		hasPassed := result.Outcome == OutcomeHealthy && !result.Restarted
		hasLostCard := len(common(a.Interfaces, filesync.MissingCards(l.inv, f.ID))) > 0 // which a rollout without a login cannot see
		hadFailed := !a.Open && a.Failure.Reason != ""
		if hadFailed && hasPassed && !hasLostCard {
			l.forgetBatchFailure(a.Failure.System, f.ID)
			a.Failure = inventory.Failure{}
			l.attempts[f.ID] = a
		}
		return
	}
	mayHaveUsedKexec := result.Kexec || (a.Kexec && !result.Restarted)
	if mayHaveUsedKexec && f.ByFirmware && result.Outcome == OutcomeHealthy && result.NoKexec == "" { // somebody has reset the node
		result.Kexec = true
		result.NoKexec = "the node has returned through its firmware"
	}
	if result.NoKexec != "" && canaryIn(l.trial(a.System), f.ID) != nil {
		l.refuseKexec(a, result)
	}
	switch result.Outcome {
	case OutcomeRunning, OutcomeInterrupted:
		// A rollout that takes the turn over needs the test that the canary has not passed so far.
		if c := canaryIn(l.trial(a.System), a.Node); c != nil && c.Failure.Reason == "" {
			c.Failure.Check = cmp.Or(result.Test, c.Failure.Check)
		}
	case OutcomeUntouched:
		l.release(a)
		a.System = inventory.System{} // the node has not tried it
	case OutcomeHealthy:
		a = l.recordReturn(a, f, r, result)
	case OutcomeFailed:
		a = l.recordFailure(a, f, r, result)
	}
	if result.Outcome == OutcomeRunning {
		l.hold(a)
		return
	}
	if a.Files != nil && result.Outcome != OutcomeInterrupted {
		l.finishFiles(a, f, result)
		a.Files = nil
	}
	a.Open, a.Holds, a.Rollout = result.Outcome == OutcomeInterrupted, false, ""
	l.attempts[f.ID] = a
}

// isOwnBoot reports whether the rollout, or the one before it, has restarted the node. Otherwise the boot began before the turn.
func isOwnBoot(a inventory.Attempt, result TurnResult) bool { return a.Restart || result.Restarted }

// loadedSystem returns the system that a node has loaded in its turn. It differs from the system of the turn if something has changed
// while the node was in its firmware. ok is false if the system is unknown.
func loadedSystem(a inventory.Attempt, f Facts) (_ inventory.System, ok bool) {
	hasBootedFromDisk := a.System == inventory.System{}
	if hasBootedFromDisk || !hasReported(a, f) {
		return inventory.System{}, false
	}
	if f.Sent.At.After(a.Began) {
		s := inventory.System{Version: cmp.Or(f.State.Version, f.Sent.Version), Settings: f.Sent.Shared}
		return s, s.Version != "" && s.Settings != ""
	}
	// The record is lost, or the cluster has an old format.
	return a.System, a.System == f.Target && a.System.Version == f.State.Version
}

// recordReturn changes the trials for a healthy node, and returns its new record.
func (l *Ledger) recordReturn(a inventory.Attempt, f Facts, r TurnRequest, result TurnResult) inventory.Attempt {
	a.Healthy, a.Failure = l.Now, inventory.Failure{}
	a.SSH = result.SSH
	a.Login = result.Login
	if result.Login {
		a.Keys = r.Keys
	}
	a.Problems = state.SetupProblems(f.State)
	wasCanary := canaryIn(l.trial(a.System), a.Node) != nil
	l.release(a)
	loaded, isKnown := loadedSystem(a, f)
	if !isKnown || !isOwnBoot(a, result) {
		return a
	}
	l.prove(loaded, a, f, r, result)
	if wasCanary && l.isDraft(f) && loaded.Version == f.Target.Version {
		l.promote(a, f)
	}
	a.System = loaded
	return a
}

// prove records that a node has returned healthy with a system.
func (l *Ledger) prove(s inventory.System, a inventory.Attempt, f Facts, r TurnRequest, result TurnResult) {
	t := l.editTrial(s)
	t.Canaries = slices.DeleteFunc(t.Canaries, func(c inventory.Canary) bool {
		return c.Node == a.Node || (l.isExcused(c) && c.Rollout != a.Rollout)
	})
	l.proveValues(t, a, f)
	if t.BackAndHealthy {
		t.Problems = common(t.Problems, a.Problems)
	} else {
		t.Problems = a.Problems
	}
	t.BackAndHealthy = true
	t.SSH = t.SSH || result.SSH
	t.Kexec = t.Kexec || (result.Kexec && result.NoKexec == "")
	passed := r.tests(result.Login)
	for _, test := range passed {
		t.Checks = remember(t.Checks, test)
	}
	l.acquitVersion(s, f.Group, passed)
}

// proveValues records that the values of all nodes in a group count as tried: see isProvenFor. A node whose own values have not
// changed proves only what the files say about other nodes.
func (l *Ledger) proveValues(t *inventory.Trial, a inventory.Attempt, f Facts) {
	hasTriedNothing := t.BackAndHealthy && a.Change == ""
	if hasTriedNothing {
		return
	}
	hasTriedOnlyLists := t.BackAndHealthy && a.Change == inventory.ChangesLists
	if !hasTriedOnlyLists && !l.onlyListChanged(t.LogEntry) { // otherwise each node of a batch would change the record
		t.LogEntry = max(t.LogEntry, lastEntry(l.inv, a.Began))
	}
	if f.Need != outdated.Current {
		return
	}
	digest := l.settingsWith(f.Files).Group(f.Group)
	if digest == "" || slices.Contains(t.Groups, digest) {
		return
	}
	if hasTriedOnlyLists {
		digest = listsOf(digest)
	}
	t.Groups = remember(t.Groups, digest)
}

// listsOf returns the entry of inventory.Trial.Groups that covers only the lists of nodes.
func listsOf(digest string) string { return inventory.ChangesLists + ":" + digest }

// lastEntry returns the ID of the newest entry of the log at a time.
func lastEntry(inv *inventory.Inventory, at time.Time) uint64 {
	for e := range inv.Entries() {
		if !e.At.After(at) {
			return e.ID
		}
	}
	return 0
}

// remember adds a text to a list, and forgets the oldest texts.
func remember(list []string, text string) []string {
	if slices.Contains(list, text) {
		return list
	}
	kept := list[max(0, len(list)+1-maxRemembered):]
	return append(slices.Clone(kept), text)
}

// common returns the texts that are in both lists.
func common(a, b []string) []string {
	return lists.Filter(a, func(text string) bool { return slices.Contains(b, text) })
}

// release gives up the place of a canary whose turn says nothing against its system. A place from an earlier rollout stays.
func (l *Ledger) release(a inventory.Attempt) {
	l.deleteCanaries(a.System, func(c inventory.Canary) bool {
		return c.Node == a.Node && c.Rollout == a.Rollout && c.Failure.Reason == ""
	})
}

// forgetBatchFailure no longer counts a node against a proven system.
func (l *Ledger) forgetBatchFailure(s inventory.System, node inventory.ID) {
	if l.trial(s).BackAndHealthy {
		l.deleteCanaries(s, func(c inventory.Canary) bool { return c.Node == node && c.Minor })
	}
}

func (l *Ledger) deleteCanaries(s inventory.System, condition func(inventory.Canary) bool) {
	if slices.ContainsFunc(l.trial(s).Canaries, condition) {
		t := l.editTrial(s)
		t.Canaries = slices.DeleteFunc(t.Canaries, condition)
	}
}

// refuseKexec records the failed kexec of a canary.
func (l *Ledger) refuseKexec(a inventory.Attempt, result TurnResult) {
	t := l.editTrial(a.System)
	isOneVersion := t.NoKexec == "" || t.NoKexecFrom == a.From
	t.NoKexec = state.OneLine("it has failed on the canary " + result.Node + ": " + result.NoKexec)
	t.NoKexecFrom = ""
	if !result.Kexec && isOneVersion { // the cause is probably in the old system
		t.NoKexecFrom = a.From
	}
}

// overrule forgets the failures of a node and of its target system. The turns of running rollouts stay.
func (l *Ledger) overrule(f Facts, chosen Drafts) {
	n, _ := l.inv.NodeByID(f.ID) // the facts are about this node
	if g, _ := l.inv.GroupByID(f.Group); chosen.newestFile(g) != 0 {
		l.files.Overrule(drafts.IDs(l.files.For(n)))
	}
	isIdle := func(c inventory.Canary) bool { return !IsBusy(l.attempt(c.Node), l.Now) }
	for _, b := range append(l.blockers(f), blocker{system: f.Target}) {
		l.deleteCanaries(b.system, isIdle)
		if l.trial(b.system).NoKexec != "" {
			t := l.editTrial(b.system)
			t.NoKexec = ""
			t.NoKexecFrom = ""
		}
	}
	if last := l.attempt(f.ID); !IsBusy(last, l.Now) {
		l.attempts[f.ID] = inventory.Attempt{Node: f.ID, Revision: last.Revision, Seen: l.Now, Healthy: last.Healthy, Problems: state.SetupProblems(f.State)}
	}
}

package canary

import (
	"cmp"
	"slices"

	"github.com/clustervision/luna/internal/node/nodestate"
	"github.com/clustervision/luna/inventory"
)

const (
	// maxChecks limits the passed checks of a trial. A forgotten check needs a canary again.
	maxChecks = 10
	// maxMinor limits the failed nodes that a trial records from batches without a canary.
	maxMinor = 10
)

// finish records the result of a turn.
func (l *Ledger) finish(r TurnRequest, f Facts, result TurnResult) {
	a := l.attempt(f.ID)
	if a.Rollout != r.Rollout {
		if result.Outcome == Healthy && !result.Restarted && !a.Open && a.Failure.Reason != "" { // a current node has recovered
			a.Failure = inventory.Failure{}
			l.attempts[f.ID] = a
		}
		return
	}
	isCanary := canaryIn(l.trial(a.System), f.ID) != nil
	if isCanary && result.NoKexec != "" {
		l.refuseKexec(a, result)
	}
	// A boot that began before the turn may have older settings.
	isOwnBoot := a.Restart || result.Restarted
	hasBooted := !f.State.Reported.Equal(a.Reported)
	switch result.Outcome {
	case Running:
		a.Seen = l.Now
		l.attempts[f.ID] = a
		return
	case Untouched:
		l.release(a)
	case Healthy:
		a.Healthy = l.Now
		a.SSH = result.SSH
		a.Problems = nodestate.SetupProblems(f.State)
		a.Failure = inventory.Failure{}
		if isOwnBoot && hasBooted && f.Exact && f.Wanted == a.System {
			l.prove(a, r.Check, result, a.Problems)
		} else {
			l.release(a)
		}
	case Failed:
		a.Failure = inventory.Failure{
			System: blamed(a, f, isOwnBoot), Reason: cmp.Or(nodestate.OneLine(result.Reason), "no reason was given"),
			At: l.Now, Since: cmp.Or(a.Failure.Since, l.Now), Reported: f.State.Reported, NoBoot: isOwnBoot && !hasBooted && !result.Kexec,
		}
		if result.ByCheck {
			a.Failure.Check = r.Check
		}
		l.fail(a, result.Node, isCanary)
	}
	a.Open = result.Outcome == Interrupted
	a.Rollout = ""
	l.attempts[f.ID] = a
}

// blamed returns the system with which a node has failed, or the zero System if it is unknown.
func blamed(a inventory.Attempt, f Facts, isOwnBoot bool) inventory.System {
	hasLoaded := f.State.Version == f.Wanted.Version && !nodestate.IsInFirmware(f.State) && (!isOwnBoot || !f.State.Reported.Equal(a.Reported))
	switch {
	case a.System == inventory.System{}:
	case hasLoaded && (f.Exact || f.Wanted.Version != a.System.Version):
		return f.Wanted // the wanted system can change while a node is in its firmware
	case isOwnBoot:
		return a.System
	case hasLoaded, f.Exact && f.State.Stage == inventory.StageRequest: // the boot script records no version
		return f.Wanted // the node keeps its place, and tries again
	}
	return inventory.System{}
}

// prove records that a node has returned healthy with the system of its turn.
func (l *Ledger) prove(a inventory.Attempt, check string, result TurnResult, problems []string) {
	t := l.editTrial(a.System)
	t.Canaries = slices.DeleteFunc(t.Canaries, func(c inventory.Canary) bool { return c.Node == a.Node || l.isDead(c) && c.Rollout != a.Rollout })
	if t.Returned {
		problems = common(t.Problems, problems)
	}
	t.Problems = problems
	t.Returned = true
	t.SSH = t.SSH || result.SSH
	t.Kexec = t.Kexec || result.Kexec && result.NoKexec == ""
	if check != "" && !slices.Contains(t.Checks, check) {
		t.Checks = append(t.Checks[max(0, len(t.Checks)+1-maxChecks):], check)
	}
}

// common returns the texts that are in both lists.
func common(a, b []string) []string {
	return slices.DeleteFunc(slices.Clone(a), func(text string) bool { return !slices.Contains(b, text) })
}

// release gives up the place of a canary whose turn says nothing about the system. The doubt from an earlier rollout stays.
func (l *Ledger) release(a inventory.Attempt) {
	isOwn := func(c inventory.Canary) bool {
		return c.Node == a.Node && c.Rollout == a.Rollout && c.Failure.Reason == ""
	}
	if slices.ContainsFunc(l.trial(a.System).Canaries, isOwn) {
		t := l.editTrial(a.System)
		t.Canaries = slices.DeleteFunc(t.Canaries, isOwn)
	}
}

// fail adds the failure of a node to the trial of the blamed system.
func (l *Ledger) fail(a inventory.Attempt, name string, isCanary bool) {
	if a.Failure.System != a.System {
		l.release(a)
	}
	if a.Failure.System == (inventory.System{}) {
		return
	}
	t := l.editTrial(a.Failure.System)
	if c := canaryIn(*t, a.Node); c != nil {
		failure := a.Failure
		failure.Check = cmp.Or(failure.Check, c.Failure.Check)
		failure.NoBoot = failure.NoBoot && (c.Rollout == a.Rollout || c.Failure.NoBoot) // the system may have killed the node earlier
		c.Failure = failure
	} else if !t.Returned && len(t.Canaries) < maxMinor {
		t.Canaries = append(t.Canaries, inventory.Canary{Node: a.Node, Name: name, Rollout: a.Rollout, Since: l.Now, Minor: !isCanary, Failure: a.Failure})
	}
}

// refuseKexec records the failed kexec of a canary.
func (l *Ledger) refuseKexec(a inventory.Attempt, result TurnResult) {
	t := l.editTrial(a.System)
	isOneVersion := t.NoKexec == "" || t.NoKexecFrom == a.From
	t.NoKexec = nodestate.OneLine("it has failed on the canary " + result.Node + ": " + result.NoKexec)
	t.NoKexecFrom = ""
	if !result.Kexec && isOneVersion { // the cause is probably in the old system
		t.NoKexecFrom = a.From
	}
}

// overrule forgets the failures of a node and of its wanted system. The turns of running rollouts stay.
func (l *Ledger) overrule(f Facts) {
	isIdle := func(c inventory.Canary) bool { return !IsBusy(l.attempt(c.Node), l.Now) }
	for _, d := range append(l.doubts(f), doubt{system: f.Wanted}) {
		if known := l.trial(d.system); len(known.Canaries) == 0 && known.NoKexec == "" {
			continue
		}
		t := l.editTrial(d.system)
		t.Canaries = slices.DeleteFunc(t.Canaries, isIdle)
		t.NoKexec = ""
		t.NoKexecFrom = ""
	}
	if a := l.attempt(f.ID); !IsBusy(a, l.Now) {
		l.attempts[f.ID] = inventory.Attempt{Node: f.ID, Revision: a.Revision, Seen: l.Now, Healthy: a.Healthy, Problems: nodestate.SetupProblems(f.State)}
	}
}

package canary

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/clustervision/luna/internal/lists"
	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/node/history"
	"github.com/clustervision/luna/node/state"
	"github.com/clustervision/luna/plan"
	"github.com/clustervision/luna/rollout/outdated"
)

const (
	// trustLimit is the number of failed nodes that can end the trust in a proven system.
	trustLimit = 3
	// maxBatchFailures limits the failed nodes that a trial records besides its canaries.
	maxBatchFailures = 100
)

// recordFailure changes the trials for a failed node, and returns its new record.
func (l *Ledger) recordFailure(a inventory.Attempt, f Facts, r TurnRequest, result TurnResult) inventory.Attempt {
	earlierChanges := a.Failure.Changes
	a.Failure = inventory.Failure{
		System: failedSystem(a, f, result), Reason: cmp.Or(state.OneLine(result.Reason), "no reason was given"), Check: r.failedTest(result),
		At: l.Now, Since: cmp.Or(a.Failure.Since, l.Now), Reported: f.State.Reported, Group: f.Group, Own: f.Sent.Own,
	}
	a.Failure.NoBoot = isOwnBoot(a, result) && !hasReported(a, f) && !result.Kexec
	wasCanary := canaryIn(l.trial(a.System), f.ID) != nil
	condemnsNothing := a.Unwell || f.Refuses
	if condemnsNothing || a.Failure.System != a.System {
		l.release(a)
	}
	if a.Failure.System == (inventory.System{}) {
		return a
	}
	isProven := l.hasGroupProven(a, f, r)
	suspect := l.suspect(a, f, r, result)
	if !condemnsNothing || suspect == inventory.SuspectMachine {
		a.Failure.Suspect = suspect
	}
	if condemnsNothing {
		return a
	}
	if a.Failure.Suspect == inventory.SuspectSettings {
		a.Failure.Changes = l.nameChanges(f, earlierChanges)
	}
	t := l.editTrial(a.Failure.System)
	switch c := canaryIn(*t, a.Node); {
	case c != nil:
		c.Failure = afterRetry(*c, a)
		c.Minor = c.Minor || isProven
	case t.BackAndHealthy && (!a.WasWell || a.Failure.NoBoot): // the machine has not even tried the proven system, or was damaged before
		return a
	default:
		addFailed(t, inventory.Canary{Node: a.Node, Name: result.Node, Rollout: a.Rollout, Since: a.Began, Minor: !wasCanary || t.BackAndHealthy, Failure: a.Failure})
	}
	if t.BackAndHealthy && l.hasLostTrust(a.Failure.System) {
		l.endTrust(a, f)
	}
	return a
}

// hasGroupProven reports whether other nodes have passed all tests of a failed node with its system. A draft is proven only for the
// groups whose canaries have promoted it.
func (l *Ledger) hasGroupProven(a inventory.Attempt, f Facts, r TurnRequest) bool {
	return covers(l.trial(a.Failure.System), healthOf(a), r) && !l.isDraft(f)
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
		if hasReported(a, f) && f.State.Version == f.Target.Version && f.Target.Version != a.System.Version {
			return f.Target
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
		failure.Suspect = earlier.Suspect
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

// suspect returns the probable cause of the failure in a. The version is suspected unless something shows that it works.
func (l *Ledger) suspect(a inventory.Attempt, f Facts, r TurnRequest, result TurnResult) inventory.Suspect {
	trial := l.trial(a.Failure.System)
	entry := canaryIn(trial, f.ID)
	hadNewSettings := entry != nil && entry.Failure.Suspect == inventory.SuspectSettings
	hasNewValues := entry != nil && a.Change == changesValues
	hasNewSettings := a.Change == changesSettings || a.Change == changesValues || hadNewSettings
	mayHaveOnlyNewSettings := a.Change == changesUnknown && a.From == a.Failure.System.Version
	version := l.evidenceFor(a, f, r, result)
	switch {
	case a.Failure.NoBoot, f.Refuses, l.hasGroupProven(a, f, r) && !hasNewValues && !hadNewSettings:
		return inventory.SuspectMachine
	case hasNewSettings && (version.worksInGroup || version.isEstablished):
		return inventory.SuspectSettings
	case version.worksInGroup && !mayHaveOnlyNewSettings:
		return inventory.SuspectMachine
	case version.worksInGroup, version.isEstablished:
		return ""
	case version.worksElsewhere:
		return inventory.SuspectVersionInGroup
	}
	return inventory.SuspectVersion
}

// evidence is what speaks for the version of a failure.
type evidence struct {
	worksInGroup, worksElsewhere bool
	// The node and most of its group ran the version before, and their settings have worked with no other version. So the settings
	// or the test may be the cause as well.
	isEstablished bool
}

func (l *Ledger) evidenceFor(a inventory.Attempt, f Facts, r TurnRequest, result TurnResult) (e evidence) {
	system := a.Failure.System
	proof := l.proof(system.Version)
	passes := func(t inventory.Trial) bool { return covers(t, healthOf(a), r) }
	hasPassedAnywhere := slices.ContainsFunc(proof.Trials, passes)

	keepsVersion := a.From == system.Version
	failsNewTest := a.Failure.Check != "" && a.Failure.Check != TestLogin && !hasPassedAnywhere // the old system may have failed it, too
	ranItWell := keepsVersion && a.WasWell && !failsNewTest

	// Answers to pings show that other nodes get through their installation. They do not show that these nodes pass a test.
	pingsCount := f.State.Stage != plan.StageSuccess
	others := l.survey(system.Version, f.Group)
	e.worksInGroup = ranItWell || passes(l.trial(system)) || result.GoodPeer != "" || (pingsCount && others.inGroup > 0)
	e.worksElsewhere = hasPassedAnywhere || (pingsCount && others.elsewhere > 0)

	isUsual := keepsVersion && others.inGroup >= others.withOtherVersion
	e.isEstablished = isUsual && !proof.HasFailed(f.Group) && !l.workedBefore(system, passes)
	return e
}

// nameChanges names the settings that differ between the present boot of a node and its last installation, after those of its earlier
// failures.
func (l *Ledger) nameChanges(f Facts, earlier string) string {
	const separator = ", "
	n, exists := l.inv.NodeByID(f.ID)
	before, isKnown := l.inv.StoredStatus(f.ID).SentFor(f.Sent.Boot - 1)
	if !exists || !isKnown {
		return earlier
	}
	names := slices.DeleteFunc(strings.Split(earlier, separator), func(name string) bool { return name == "" })
	changed := outdated.Names(l.inv, n, before.At, f.Sent.At, outdated.Boot, outdated.Files, outdated.Accounts)
	names = lists.AppendNew(names, changed...)
	return state.OneLine(strings.Join(names, separator))
}

// workedBefore reports whether the settings of a system have passed with another version.
func (l *Ledger) workedBefore(s inventory.System, passes func(inventory.Trial) bool) bool {
	for p := range l.inv.Proofs() {
		if p.Version != s.Version && passes(l.trial(inventory.System{Version: p.Version, Settings: s.Settings})) {
			return true
		}
	}
	return false
}

// countRunners counts the nodes that have come up. The nodes of open and failed turns do not count.
func countRunners(inv *inventory.Inventory) map[inventory.GroupVersion]int {
	counts := map[inventory.GroupVersion]int{}
	for n := range inv.Nodes() {
		if version := history.RanWell(inv, n); version != "" {
			counts[inventory.GroupVersion{Group: n.Group, Version: version}]++
		}
	}
	return counts
}

// others counts the nodes that have come up, besides a failed node.
type others struct {
	inGroup, elsewhere int // with the version of the failure
	withOtherVersion   int // in the group
}

func (l *Ledger) survey(version string, group inventory.ID) (count others) {
	for ran, nodes := range l.runners() {
		switch {
		case ran.Version == version && ran.Group == group:
			count.inGroup += nodes
		case ran.Version == version:
			count.elsewhere += nodes
		case ran.Group == group:
			count.withOtherVersion += nodes
		}
	}
	return count
}

// hasLostTrust reports whether the failures with a proven system are too many for defective machines: trustLimit nodes in a row, or
// at least as many as have returned. The start of a turn decides the order, because a failure takes longer than a success.
func (l *Ledger) hasLostTrust(s inventory.System) bool {
	returned := 0
	var lastReturned time.Time
	for a := range l.allAttempts() {
		if a.System == s && storedState(a) == Healthy {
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

// endTrust makes the system of a failure unproven. Its failed nodes become its canaries.
func (l *Ledger) endTrust(last inventory.Attempt, f Facts) {
	s := last.Failure.System
	t := l.editTrial(s)
	t.BackAndHealthy = false
	var suspect inventory.Suspect
	var changes string
	switch {
	case last.From != s.Version && l.survey(s.Version, last.Failure.Group).elsewhere > 0:
		suspect = inventory.SuspectVersionInGroup
	case last.From != s.Version:
		suspect = inventory.SuspectVersion
	case last.Change != "":
		suspect = inventory.SuspectSettings
		changes = l.nameChanges(f, "")
	}
	for i, c := range t.Canaries {
		if c.Failure.Reason != "" {
			t.Canaries[i].Failure.Suspect = suspect
			t.Canaries[i].Failure.Changes = changes
		}
	}
}

// acquitVersion takes the suspicion from a version with which a node of a group has returned. The node must have passed the test that
// the suspect has failed.
func (l *Ledger) acquitVersion(s inventory.System, group inventory.ID, hasSSH bool, passed []string) {
	for _, t := range l.proof(s.Version).Trials {
		for i, c := range t.Canaries {
			hasPassedTest := c.Failure.Check == "" || slices.Contains(passed, c.Failure.Check)
			isAsHealthy := hasSSH || !l.attempt(c.Node).SSH
			if !c.Failure.BlamesVersion(group) || !hasPassedTest || !isAsHealthy {
				continue
			}
			failure := &t.Canaries[i].Failure
			switch {
			case t.Settings == s.Settings:
				failure.Suspect = inventory.SuspectMachine
			case failure.Group == group || failure.Group == 0: // 0: from an earlier format
				failure.Suspect = inventory.SuspectSettings
			default:
				failure.Suspect = inventory.SuspectVersionInGroup
			}
		}
	}
}

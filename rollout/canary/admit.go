package canary

import (
	"cmp"
	"slices"

	"github.com/clustervision/luna/internal/lists"
	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/node/state"
	"github.com/clustervision/luna/rollout/outdated"
)

// verdict is the answer for one node. An answer of the heads has only turns with one verdict, and an earlier verdict goes first.
type verdict int

const (
	repeatAnswer verdict = iota // the rollout has the turn, but has missed the answer
	takeOver                    // the rollout gets the open turn of another rollout, and only waits for the node
	asCanary
	inBatch
	refuse // with obstacles, or because the rollout has to read the node again
)

// decision is a verdict with its details.
type decision struct {
	verdict   verdict
	onlyKexec bool   // the canary tries only kexec: see inventory.Canary.Minor
	noKexec   string // why the restart may not use kexec
	obstacles []TurnObstacle
}

// admit answers the wishes of a request.
func (l *Ledger) admit(r TurnRequest) Turns {
	r.Wishes = l.dueWishes(r)
	for v := range refuse {
		if turns := l.grantAll(r, v); turns != nil {
			return Turns{Turns: turns}
		}
	}
	var answer Turns
	for _, w := range r.Wishes {
		f, _ := l.facts(w.Node)
		answer.Obstacles = lists.AppendNew(answer.Obstacles, l.decide(r, w, f).obstacles...)
	}
	return answer
}

// grantAll grants the turns with a verdict, up to the size of a batch. Each turn can change the verdicts of later nodes.
func (l *Ledger) grantAll(r TurnRequest, v verdict) (turns []Turn) {
	limit := len(r.Wishes)
	if r.Batch > 0 && v == asCanary {
		limit = max(r.Batch, r.Canaries)
	} else if r.Batch > 0 && v == inBatch {
		limit = r.Batch
	}
	for _, w := range r.Wishes {
		if len(turns) == limit {
			break
		}
		f, _ := l.facts(w.Node)
		if d := l.decide(r, w, f); d.verdict == v {
			turns = append(turns, l.grant(r, w, f, d))
		}
	}
	return turns
}

// decide answers whether a node may restart. The state of the node comes first, and then the canaries of its target system.
func (l *Ledger) decide(r TurnRequest, w TurnWish, f Facts) decision {
	a := l.attempt(f.ID)
	state := l.state(f)
	hasMovedOn := w.Restart && !w.Reported.Equal(f.State.Reported)
	resumes := state == Unverified && !w.Restart
	switch {
	case a.Rollout == r.Rollout:
		return decision{verdict: repeatAnswer, noKexec: noKexec(l.trial(a.System), a.From)}
	case state == Restarting:
		return decision{verdict: refuse, obstacles: []TurnObstacle{{Node: w.Node, Wait: true}}}
	case w.System != f.Target, hasMovedOn:
		return decision{verdict: refuse}
	case f.Local && !resumes: // a boot from the disk tries nothing
		return decision{verdict: inBatch}
	}
	blockers := l.blockers(f)
	if !l.isUnwell(w, f) {
		blockers = slices.DeleteFunc(blockers, l.isUnwellCanary)
	}
	obstacles := l.obstacles(blockers, r)
	isOwn := func(o TurnObstacle) bool { return o.Node == w.Node }
	own := slices.IndexFunc(obstacles, isOwn)
	trial := l.trial(f.Target)
	isProven := l.isProvenFor(trial, f, healthBefore(a, w, f), r)
	if l.isDraft(f) || l.triesFiles(f) { // only a canary gets a draft, and only a canary of this group promotes a version
		isProven = false
		r.Canaries = max(1, r.Canaries)
	}
	d := decision{noKexec: noKexec(trial, f.State.Version)}
	switch {
	case own >= 0 && lacksTest(obstacles[own], state):
		d.verdict = refuse
	case resumes:
		return decision{verdict: takeOver}
	case obstacles == nil && isProven:
		return l.decideKexec(r, w, trial, d.noKexec)
	case own >= 0 && l.hasRoom(trial, f.ID, r.Canaries): // a canary tries again
		d.verdict = asCanary
	case slices.ContainsFunc(obstacles, TurnObstacle.hasFailed):
		d.verdict = refuse
	case obstacles == nil && r.Canaries == 0:
		d.verdict = inBatch
	case len(obstacles) < r.Canaries && !isProven:
		d.verdict = asCanary
	default: // the canaries have no result yet
		d.verdict = refuse
	}
	if d.verdict == asCanary && l.triesFiles(f) && l.hasFileCanaries(f, r.Canaries) { // with another system
		d.verdict = refuse
	}
	if d.verdict == refuse {
		d.obstacles = obstacles
	}
	return d
}

// lacksTest reports whether a canary has to pass a test that the rollout cannot make. Slurm does not reboot a node that it has
// rejected, so any rollout may bring the correction to such a node.
func lacksTest(own TurnObstacle, state State) bool {
	bringsCorrection := own.Test == TestScheduler && state == Retryable
	return own.Test != "" && !bringsCorrection
}

func (o TurnObstacle) hasFailed() bool { return o.Failure != "" }

// isProvenFor reports whether canaries have returned with everything that a node would get, and with everything that it can lose.
func (l *Ledger) isProvenFor(t inventory.Trial, f Facts, h state.Health, r TurnRequest) bool {
	hasAdmitted := r.Keys != "" && l.attempt(f.ID).Keys == r.Keys
	if hasAdmitted && !f.State.Up { // the rollout cannot log in now, but will demand it
		h.SSH = true
		h.Login = true
	}
	if !covers(t, h, r) {
		return false
	}
	if f.Change == "" {
		return true
	}
	// The digest of a system leaves out the values of single nodes. A change of these values needs a canary, too.
	if l.onlyListChanged(t.LogEntry) {
		return true
	}
	digest := l.settingsWith(f.Files).Group(f.Group)
	return slices.Contains(t.Groups, digest) || (f.Change == inventory.ChangesLists && slices.Contains(t.Groups, listsOf(digest)))
}

// covers reports whether canaries have passed all tests that a node has to pass.
func covers(t inventory.Trial, h state.Health, r TurnRequest) bool {
	isUntried := func(test string) bool { return !slices.Contains(t.Checks, test) }
	hasSSH := t.SSH || !h.SSH
	hasNoNewProblem := h.NewProblem(t.Problems) == ""
	return t.BackAndHealthy && hasSSH && hasNoNewProblem && !slices.ContainsFunc(r.tests(h.Login), isUntried)
}

// hasRoom reports whether a canary can try again. A batch can leave more failed nodes than a system has canaries.
func (l *Ledger) hasRoom(t inventory.Trial, node inventory.ID, canaries int) bool {
	others := 0
	for _, c := range t.Canaries {
		if c.Minor || l.isExcused(c) {
			continue
		}
		if c.Node == node {
			return true
		}
		others++
	}
	return others < max(1, canaries)
}

// decideKexec decides about a proven system. Its first start by kexec needs a canary, too.
func (l *Ledger) decideKexec(r TurnRequest, w TurnWish, t inventory.Trial, noKexec string) decision {
	wantsKexec := r.Kexec && w.Restart && noKexec == ""
	if !wantsKexec || t.Kexec || r.Canaries == 0 {
		return decision{verdict: inBatch, noKexec: noKexec}
	}
	if !w.SSH { // if the SSH server starts late, the node must not use kexec without a canary
		return decision{verdict: inBatch, noKexec: "the SSH server has not answered"}
	}
	for _, c := range t.Canaries {
		if IsBusy(l.attempt(c.Node), l.Now) {
			return decision{verdict: refuse, obstacles: []TurnObstacle{{Node: nameOf(l.inv, c), Wait: true}}}
		}
		if c.Failure.Reason == "" && !l.isExcused(c) {
			return decision{verdict: inBatch, noKexec: "the kexec of the canary " + nameOf(l.inv, c) + " has no result"}
		}
	}
	return decision{verdict: asCanary, onlyKexec: true}
}

// noKexec returns why a node with a running version may not use kexec, or "".
func noKexec(t inventory.Trial, running string) string {
	if t.NoKexecFrom != "" && t.NoKexecFrom != running {
		return ""
	}
	return t.NoKexec
}

// healthBefore returns what a node must not lose in its turn. What it had earlier counts only if a peer shows that the machine of the
// administrator has a route and a key.
func healthBefore(a inventory.Attempt, w TurnWish, f Facts) state.Health {
	h := state.Health{Problems: a.Problems, Interfaces: w.Interfaces, FailedUnits: w.FailedUnits}
	if w.FailedUnits == nil || (a.IsUnsettled() && a.FailedUnits != nil) {
		h.FailedUnits = a.FailedUnits
	}
	wasLockedOut := a.Failure.Check == TestLogin
	h.Login = w.Login || (a.Login && w.PeerLogin) || wasLockedOut
	if a.IsUnsettled() {
		h.SSH = w.SSH || a.SSH
		h.Interfaces = slices.Compact(slices.Sorted(slices.Values(slices.Concat(a.Interfaces, w.Interfaces))))
		return h
	}
	h.SSH = w.SSH || (a.SSH && w.PeerSSH)
	if w.Restart && !state.NeedsHead(f.State) {
		h.Problems = state.SetupProblems(f.State)
	}
	return h
}

// grant records a turn.
func (l *Ledger) grant(r TurnRequest, w TurnWish, f Facts, d decision) Turn {
	a := l.attempt(f.ID)
	if d.verdict == asCanary || d.verdict == inBatch {
		l.noticeLostKexec(a, w)
		a = l.newAttempt(a, r, w, f, d)
	}
	if d.verdict == asCanary {
		l.enter(a.System, inventory.Canary{Node: f.ID, Name: w.Node, Rollout: r.Rollout, Since: l.Now, Minor: d.onlyKexec})
	}
	if d.verdict == asCanary && l.triesFiles(f) {
		l.beginFiles(&a, f)
	}
	a.Rollout = r.Rollout
	l.hold(a)
	turn := Turn{Node: w.Node, Kexec: a.Kexec, Files: l.files.Names(a.Files), Health: healthOf(a)}
	turn.Canary = d.verdict != inBatch && canaryIn(l.trial(a.System), f.ID) != nil
	turn.Resumed = a.Restart && !w.Restart
	if r.Kexec {
		turn.NoKexec = d.noKexec
	}
	return turn
}

func healthOf(a inventory.Attempt) state.Health {
	return state.Health{SSH: a.SSH, Login: a.Login, Problems: a.Problems, Interfaces: a.Interfaces, FailedUnits: a.FailedUnits}
}

// newAttempt returns the record of a turn that begins now. An earlier failure stays until the node is healthy.
func (l *Ledger) newAttempt(last inventory.Attempt, r TurnRequest, w TurnWish, f Facts, d decision) inventory.Attempt {
	h := healthBefore(last, w, f)
	isOverruled := isHealthy(last) && last.Began.IsZero()
	wasNeverHealthy := last.Healthy.IsZero() && !isOverruled
	if d.verdict == asCanary && wasNeverHealthy { // the node may have lost them in a boot outside of a rollout
		h.SSH = h.SSH || w.PeerSSH
		h.Login = h.Login || (w.PeerLogin && !w.SSH)
	}
	a := inventory.Attempt{
		Node: f.ID, Revision: last.Revision, Healthy: last.Healthy, Keys: last.Keys, Failure: last.Failure,
		Began: l.Now, Reported: f.State.Reported, From: cmp.Or(f.State.Version, f.Restored), Restart: w.Restart, Change: f.Change,
		SSH: h.SSH, Login: h.Login, Problems: h.Problems, Interfaces: h.Interfaces, FailedUnits: h.FailedUnits, Unwell: l.isUnwell(w, f),
	}
	if w.Login {
		a.Keys = r.Keys
	}
	a.WasWell = !l.isUnwell(w, f) && !last.IsUnsettled()
	if !f.Local {
		a.System = f.Target
		a.Upgrades = f.Upgrades || (last.Upgrades && last.IsUnsettled() && last.System.Version == f.Target.Version)
		a.Kexec = r.Kexec && w.Restart && d.noKexec == ""
	}
	return a
}

// noticeLostKexec records the failed kexec of a canary whose rollout has ended before it could do so.
func (l *Ledger) noticeLostKexec(last inventory.Attempt, w TurnWish) {
	hasLostSSH := last.SSH && !w.SSH
	wasCanary := canaryIn(l.trial(last.System), last.Node) != nil
	if last.Open && last.Kexec && hasLostSSH && wasCanary {
		l.refuseKexec(last, TurnResult{Node: w.Node, Kexec: true, NoKexec: "the node had not returned at its next turn"})
	}
}

// enter adds a canary to the trial of a system. A canary that tries again keeps its failure.
func (l *Ledger) enter(s inventory.System, c inventory.Canary) {
	t := l.editTrial(s)
	known := canaryIn(*t, c.Node)
	if known == nil {
		t.Canaries = append(t.Canaries, c)
		return
	}
	known.Minor = c.Minor
	known.Since = c.Since
}

// plan returns the turns of a rollout in which every node returns. The command divides their rounds into batches.
func (l *Ledger) plan(r TurnRequest) (all Turns) {
	r.Batch = 0
	for round := 0; ; round++ {
		answer := l.admit(r)
		if len(answer.Turns) == 0 {
			all.Obstacles = answer.Obstacles
			return all
		}
		isDone := map[string]bool{}
		for _, turn := range answer.Turns {
			turn.Round = round
			all.Turns = append(all.Turns, turn)
			isDone[turn.Node] = true
			l.assumeReturn(r, turn)
		}
		r.Wishes = slices.DeleteFunc(r.Wishes, func(w TurnWish) bool { return isDone[w.Node] })
	}
}

func (l *Ledger) assumeReturn(r TurnRequest, turn Turn) {
	f, _ := l.facts(turn.Node)
	a := l.attempt(f.ID)
	a.Problems = nil
	f.Need = outdated.Current
	l.prove(a.System, a, f, r, TurnResult{SSH: true, Login: true, Kexec: turn.Kexec})
	if l.isDraft(f) && !f.Local {
		l.promote(inventory.Attempt{Rollout: r.Rollout}, f)
	}
	l.files.Promote(a.Files)
	l.attempts[f.ID] = inventory.Attempt{Node: f.ID}
}

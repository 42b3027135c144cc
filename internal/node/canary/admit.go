package canary

import (
	"cmp"
	"slices"

	"github.com/clustervision/luna/internal/node/nodestate"
	"github.com/clustervision/luna/inventory"
)

// The classes of turns. An answer has only turns of one class, and an earlier class goes first.
const (
	repeated = iota // the rollout has missed the answer with this turn
	resumed
	canary
	batch
	blocked
)

// decision is the result of the rules for a wish.
type decision struct {
	class     int
	minor     bool // see inventory.Canary
	noKexec   string
	obstacles []TurnObstacle
}

// admit answers the wishes of a request.
func (l *Ledger) admit(r TurnRequest) (answer Turns) {
	for class := repeated; class <= blocked && len(answer.Turns) == 0; class++ {
		limit := len(r.Wishes)
		if r.Batch > 0 && class == canary {
			limit = max(r.Batch, r.Canaries)
		} else if r.Batch > 0 && class == batch {
			limit = r.Batch
		}
		isListed := map[TurnObstacle]bool{}
		for _, w := range r.Wishes {
			f, ok := l.facts(w.Node)
			if !ok {
				continue
			}
			d := l.decide(r, w, f)
			if d.class != class {
				continue
			}
			if class != blocked {
				answer.Turns = append(answer.Turns, l.grant(r, w, f, d))
			}
			for _, o := range d.obstacles {
				if !isListed[o] {
					isListed[o] = true
					answer.Obstacles = append(answer.Obstacles, o)
				}
			}
			if len(answer.Turns) == limit {
				break
			}
		}
	}
	return answer
}

// decide has the rules for one wish.
func (l *Ledger) decide(r TurnRequest, w TurnWish, f Facts) decision {
	a := l.attempt(f.ID)
	switch {
	case a.Rollout == r.Rollout:
		return decision{class: repeated, noKexec: noKexec(l.trial(a.System), a.From)}
	case IsBusy(a, l.Now):
		return decision{class: blocked, obstacles: []TurnObstacle{{Node: w.Node, Wait: true}}}
	case w.System != f.Wanted, w.Restart && !w.Reported.Equal(f.State.Reported):
		return decision{class: blocked} // the wish is out of date
	case !w.Restart && isResumable(a, f):
		return decision{class: resumed}
	case f.Local:
		return decision{class: batch}
	}
	t := l.trial(f.Wanted)
	d := decision{class: batch, noKexec: noKexec(t, f.State.Version)}
	doubts := l.doubts(f)
	isCovered := covers(t, healthBefore(a, w, f), r.Check)
	if len(doubts) == 0 && isCovered {
		if r.Kexec && r.Canaries > 0 && w.Restart && !t.Kexec && d.noKexec == "" {
			return l.decideKexec(t, w)
		}
		return d
	}
	obstacles := l.obstacles(doubts, r)
	isOwn := func(o TurnObstacle) bool { return o.Node == w.Node }
	switch {
	case slices.ContainsFunc(obstacles, func(o TurnObstacle) bool { return isOwn(o) && o.ByCheck }):
	case slices.ContainsFunc(obstacles, isOwn) && l.hasRoom(t, f.ID, r.Canaries):
		d.class = canary
		return d
	case slices.ContainsFunc(obstacles, func(o TurnObstacle) bool { return o.Failure != "" }):
	case r.Canaries == 0 && len(obstacles) == 0:
		return d
	case len(obstacles) < r.Canaries && !isCovered:
		d.class = canary
		return d
	}
	return decision{class: blocked, obstacles: obstacles}
}

// hasRoom reports whether a node with a doubt can try again. A batch can leave more such nodes than a system has canaries.
func (l *Ledger) hasRoom(t inventory.Trial, node inventory.ID, canaries int) bool {
	others := 0
	for _, c := range t.Canaries {
		if c.Minor || l.isDead(c) {
			continue
		}
		if c.Node == node {
			return true
		}
		others++
	}
	return others < max(1, canaries)
}

// decideKexec decides about a proven system that no node has started by kexec yet.
func (l *Ledger) decideKexec(t inventory.Trial, w TurnWish) decision {
	if !w.SSH { // if the SSH server starts late, the node must not use kexec without a canary
		return decision{class: batch, noKexec: "the SSH server has not answered"}
	}
	for _, c := range t.Canaries {
		if IsBusy(l.attempt(c.Node), l.Now) {
			return decision{class: blocked, obstacles: []TurnObstacle{{Node: l.nameOf(c), Wait: true}}}
		}
		if c.Failure.Reason == "" {
			return decision{class: batch, noKexec: "the kexec of the canary " + l.nameOf(c) + " has no result"}
		}
	}
	return decision{class: canary, minor: true}
}

// noKexec returns why a node with a running version may not use kexec, or "".
func noKexec(t inventory.Trial, running string) string {
	if t.NoKexecFrom != "" && t.NoKexecFrom != running {
		return ""
	}
	return t.NoKexec
}

// covers reports whether canaries have returned with everything that a node can lose.
func covers(t inventory.Trial, h nodestate.Health, check string) bool {
	isChecked := check == "" || slices.Contains(t.Checks, check)
	return t.Returned && isChecked && (t.SSH || !h.SSH) && h.NewProblem(t.Problems) == ""
}

// isResumable reports whether a node has begun the boot of a turn without a result, and the system of the turn is still wanted.
func isResumable(a inventory.Attempt, f Facts) bool {
	hasBegun := !f.State.Reported.Equal(a.Reported) || f.State.State == nodestate.Booting
	return a.Open && hasBegun && (a.System == f.Wanted || a.System == inventory.System{} && f.Local)
}

// healthBefore returns what a node must not lose in its turn. The present system counts only if no earlier turn may have damaged it.
func healthBefore(a inventory.Attempt, w TurnWish, f Facts) nodestate.Health {
	if isUnsettled(a) {
		return nodestate.Health{SSH: a.SSH || w.SSH, Problems: a.Problems}
	}
	// If no peer answers, the machine of the administrator may have no route to the nodes.
	h := nodestate.Health{SSH: w.SSH || a.SSH && w.PeerSSH, Problems: a.Problems}
	if w.Restart && !nodestate.NeedsHead(f.State) {
		h.Problems = nodestate.SetupProblems(f.State)
	}
	return h
}

// grant records a turn.
func (l *Ledger) grant(r TurnRequest, w TurnWish, f Facts, d decision) Turn {
	a := l.attempt(f.ID)
	if d.class == canary || d.class == batch {
		if a.Open && a.Kexec && a.SSH && !w.SSH && canaryIn(l.trial(a.System), f.ID) != nil {
			l.refuseKexec(a, TurnResult{Node: w.Node, Kexec: true, NoKexec: "the node had not returned at its next turn"})
		}
		h := healthBefore(a, w, f)
		a = inventory.Attempt{
			Node: f.ID, Revision: a.Revision, Healthy: a.Healthy, Failure: a.Failure,
			Open: true, Reported: f.State.Reported, From: f.State.Version, Restart: w.Restart,
			Kexec: r.Kexec && w.Restart && !f.Local && d.noKexec == "", SSH: h.SSH || d.class == canary && w.PeerSSH && a.Seen.IsZero(), Problems: h.Problems,
		}
		if !f.Local {
			a.System = f.Wanted
		}
	}
	if d.class == canary {
		t := l.editTrial(a.System)
		if c := canaryIn(*t, f.ID); c != nil {
			c.Minor = d.minor
			c.Since = l.Now
		} else {
			t.Canaries = append(t.Canaries, inventory.Canary{Node: f.ID, Name: w.Node, Rollout: r.Rollout, Since: l.Now, Minor: d.minor})
		}
	}
	a.Rollout = r.Rollout
	a.Seen = l.Now
	l.attempts[f.ID] = a
	turn := Turn{
		Node: w.Node, Canary: d.class != batch && canaryIn(l.trial(a.System), f.ID) != nil, Resumed: a.Restart && !w.Restart,
		Kexec: a.Kexec, Health: nodestate.Health{SSH: a.SSH, Problems: a.Problems},
	}
	if r.Kexec {
		turn.NoKexec = d.noKexec
	}
	return turn
}

// plan returns the turns of a rollout in which every node returns.
func (l *Ledger) plan(r TurnRequest) (all Turns) {
	size := cmp.Or(r.Batch, len(r.Wishes))
	r.Batch = 0
	r.Wishes = slices.Clone(r.Wishes)
	for round := 0; ; {
		answer := l.admit(r)
		if len(answer.Turns) == 0 {
			all.Obstacles = answer.Obstacles
			return all
		}
		isDone := map[string]bool{}
		for i, turn := range answer.Turns {
			if i > 0 && i%size == 0 && !turn.Canary {
				round++
			}
			turn.Round = round
			all.Turns = append(all.Turns, turn)
			isDone[turn.Node] = true
			f, _ := l.facts(turn.Node)
			l.prove(l.attempt(f.ID), r.Check, TurnResult{SSH: true, Kexec: turn.Kexec}, nil)
			l.attempts[f.ID] = inventory.Attempt{Node: f.ID}
		}
		round++
		r.Wishes = slices.DeleteFunc(r.Wishes, func(w TurnWish) bool { return isDone[w.Node] })
	}
}

package canary

import (
	"cmp"
	"slices"

	"github.com/clustervision/luna/internal/node/nodestate"
	"github.com/clustervision/luna/inventory"
)

// doubt is a canary that has not returned healthy with a system.
type doubt struct {
	inventory.Canary
	system inventory.System
}

// doubts returns the canaries that keep a node from its wanted system. The canary of another system counts if it tries the same
// unproven version, or the same unproven settings of a group.
func (l *Ledger) doubts(f Facts) (all []doubt) {
	p := l.proof(f.Wanted.Version)
	isSibling := func(t inventory.Trial) bool { return shared(t.Settings) == shared(f.Wanted.Settings) }
	isVersionProven := IsProven(*p)
	isGroupProven := slices.ContainsFunc(p.Trials, func(t inventory.Trial) bool { return isSibling(t) && hasPassed(t) })
	isTried := l.trial(f.Wanted).Returned
	for _, t := range p.Trials {
		for _, c := range t.Canaries {
			d := doubt{c, inventory.System{Version: p.Version, Settings: t.Settings}}
			switch {
			case c.Minor && t.Returned, l.isDead(c):
			case d.system == f.Wanted, !isVersionProven, isSibling(t) && !isGroupProven:
				all = append(all, d)
			case !isTried && !isSibling(t) && l.isUnrepaired(d, f.Group):
				all = append(all, d) // the changes since its failure may be unrelated
			}
		}
	}
	return all
}

// isUnrepaired reports whether a canary is in the group, and has not been healthy since its turn.
func (l *Ledger) isUnrepaired(d doubt, group inventory.ID) bool {
	n, ok := l.inv.NodeByID(d.Node)
	a := l.attempt(d.Node)
	return ok && n.Group == group && isUnsettled(a) && !a.Healthy.After(d.Since)
}

// isDead reports whether a canary has not even begun a boot, long after its restart. Such a machine says nothing about a system.
func (l *Ledger) isDead(c inventory.Canary) bool {
	s, ok := l.inv.Status(c.Node)
	if !ok || !c.Failure.NoBoot || l.attempt(c.Node).Open {
		return false
	}
	return s.Time.Equal(c.Failure.Reported) && nodestate.HasMissedStart(s, l.Now)
}

func (l *Ledger) nameOf(c inventory.Canary) string {
	if n, ok := l.inv.NodeByID(c.Node); ok {
		return n.Name
	}
	return c.Name
}

// obstacles describes the doubts about a system, with one entry for each node.
func (l *Ledger) obstacles(doubts []doubt, r TurnRequest) (all []TurnObstacle) {
	patience := shortPatience
	if r.Patient {
		patience = longPatience
	}
	position := map[inventory.ID]int{}
	for _, c := range doubts {
		s := c.system
		if _, ok := position[c.Node]; !ok {
			position[c.Node] = len(all)
			all = append(all, TurnObstacle{Node: l.nameOf(c.Canary), Version: s.Version})
		}
		o := &all[position[c.Node]]
		a := l.attempt(c.Node)
		f, exists := l.facts(o.Node)
		o.Wait = wasSeen(a, l.Now, patience) && a.System.Version == s.Version
		o.Failure = cmp.Or(c.Failure.Reason, o.Failure)
		o.ByCheck = o.ByCheck || c.Failure.Check != "" && c.Failure.Check != r.Check
		o.Retry = exists && f.ID == c.Node && !f.Local && f.Wanted.Version == s.Version && (f.Wanted == s || isUnsettled(a) || !IsProven(*l.proof(s.Version)))
	}
	return all
}

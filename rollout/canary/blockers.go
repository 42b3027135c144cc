package canary

import (
	"cmp"
	"slices"

	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/rollout/outdated"
)

// blocker is a canary that has not returned healthy with a system, and so keeps other nodes from restarting.
type blocker struct {
	inventory.Canary
	system inventory.System
}

// blockers returns the canaries that keep a node from its target system.
func (l *Ledger) blockers(f Facts) (all []blocker) {
	p := l.proof(f.Target.Version)
	hasGroupSettings := func(t inventory.Trial) bool {
		return outdated.GroupPart(t.Settings) == outdated.GroupPart(f.Target.Settings)
	}
	isVersionProven := IsProven(*p)
	isGroupProven := slices.ContainsFunc(p.Trials, func(t inventory.Trial) bool { return hasGroupSettings(t) && hasPassed(t) })
	isUntried := !l.trial(f.Target).BackAndHealthy
	blocks := func(t inventory.Trial, c inventory.Canary) bool {
		switch {
		case failsVersion(t, c) && c.Failure.Group == f.Group:
			return true
		case !l.counts(t, c): // the machine is the probable cause
			return false
		case hasFailedWithValues(t, c):
			return t.Settings == f.Target.Settings && f.Change == inventory.ChangesValues && l.isStillBroken(c, f.Group)
		case l.inMaintenance(c) && !hasGroupSettings(t): // another node tries the correction
			return false
		case t.BackAndHealthy && l.promotesElsewhere(c, f):
			return false
		case t.Settings == f.Target.Settings, !isVersionProven:
			return true
		case hasGroupSettings(t):
			return !isGroupProven
		}
		return isUntried && l.isStillBroken(c, f.Group) // the changes since its failure may be unrelated
	}
	for _, t := range p.Trials {
		for _, c := range t.Canaries {
			if blocks(t, c) {
				all = append(all, blocker{c, inventory.System{Version: p.Version, Settings: t.Settings}})
			}
		}
	}
	return all
}

// serves reports whether a canary is still in a group, and in service.
func (l *Ledger) serves(c inventory.Canary, group inventory.ID) bool {
	n, exists := l.inv.NodeByID(c.Node)
	return exists && n.Group == group && !n.InMaintenance()
}

// isStillBroken reports whether a canary serves a group, and has not been healthy since a change has damaged it.
func (l *Ledger) isStillBroken(c inventory.Canary, group inventory.ID) bool {
	a := l.attempt(c.Node)
	hasRecovered := !a.IsUnsettled() || a.Healthy.After(c.Since)
	return l.serves(c, group) && !c.Failure.NoBoot && !hasRecovered
}

// nameOf returns the present name of a canary, or the last name of a deleted one.
func nameOf(inv *inventory.Inventory, c inventory.Canary) string {
	if n, ok := inv.NodeByID(c.Node); ok {
		return n.Name
	}
	return c.Name
}

// obstacles describes the blockers for a rollout, with one entry for each node.
func (l *Ledger) obstacles(blockers []blocker, r TurnRequest) (all []TurnObstacle) {
	patience := shortPatience
	if r.Patient {
		patience = longPatience
	}
	position := map[inventory.ID]int{}
	for _, b := range blockers {
		if _, ok := position[b.Node]; !ok {
			position[b.Node] = len(all)
			all = append(all, TurnObstacle{Node: nameOf(l.inv, b.Canary), Version: b.system.Version})
		}
		o := &all[position[b.Node]]
		a := l.attempt(b.Node)
		o.Wait = wasSeen(a, l.Now, patience) && a.System.Version == b.system.Version
		o.Failure = cmp.Or(b.Failure.Reason, o.Failure)
		o.Retry = l.canRetry(b)
		if test := b.Failure.Check; test != "" && !r.hasTest(test) {
			o.Test = test
		}
	}
	return all
}

// canRetry reports whether a restart of a blocker would try what it blocks.
func (l *Ledger) canRetry(b blocker) bool {
	f, exists := l.facts(nameOf(l.inv, b.Canary))
	if !exists || f.ID != b.Node || f.Local || l.inMaintenance(b.Canary) || f.Target.Version != b.system.Version {
		return false
	}
	p := l.proof(b.system.Version)
	triesVersion := !IsProven(*p) || HasFailed(*p, f.Group)
	return f.Target == b.system || triesVersion || l.attempt(b.Node).IsUnsettled()
}

package drafts

import (
	"maps"
	"slices"
	"time"

	"github.com/clustervision/luna/internal/lists"
	"github.com/clustervision/luna/inventory"
)

// maxTrials limits the stored trials. Those without a present draft go first.
const maxTrials = 100

// Begin records that a node gets drafts. version is its image version, if that is new to the node as well.
func (l *Ledger) Begin(n *inventory.Node, ids []inventory.ID, version string, now time.Time) {
	t := inventory.FileTrial{Node: n.ID, Name: n.Name, At: now, Version: version, Drafts: map[string]string{}}
	for _, d := range l.withIDs(ids) {
		t.Drafts[l.sums()[d.ID]] = l.result(d, n)
	}
	trials := append(slices.Clone(l.trials), t)
	if len(trials) > maxTrials {
		oldest := max(0, slices.IndexFunc(trials, func(t inventory.FileTrial) bool { return l.draftsOf(t) == nil }))
		trials = slices.Delete(trials, oldest, oldest+1)
	}
	l.store(trials)
}

func (l *Ledger) store(trials []inventory.FileTrial) {
	l.trials = slices.DeleteFunc(trials, func(t inventory.FileTrial) bool { return len(t.Drafts) == 0 })
	l.hasChanged = true
	clear(l.usual)
}

// Release ends the newest trial of a node, which has shown nothing. It returns that trial.
func (l *Ledger) Release(node inventory.ID) (_ inventory.FileTrial, exists bool) {
	for i, t := range slices.Backward(l.trials) {
		if t.Node == node && t.Failure == "" {
			l.store(slices.Delete(slices.Clone(l.trials), i, i+1))
			return t, true
		}
	}
	return inventory.FileTrial{}, false
}

// Fail ends the newest trial of a node with a failure of all its drafts, apart from those that cannot be the cause.
func (l *Ledger) Fail(node inventory.ID, reason string, innocent []inventory.ID) {
	if t, exists := l.Release(node); exists {
		t.Failure = reason
		l.store(append(l.trials, l.without(t, innocent)))
	}
}

// Pass ends the trials of a node with some drafts. It promotes these, unless one has changed, or another node has not passed with it.
func (l *Ledger) Pass(node inventory.ID, ids []inventory.ID) (isPromoted bool) {
	l.Release(node)
	l.forget(ids, func(t inventory.FileTrial) bool { return t.Node == node })
	present := l.withIDs(ids)
	if len(present) < len(ids) || slices.ContainsFunc(present, func(d inventory.FileDraft) bool { return l.isIn(d, l.trials...) }) {
		return false
	}
	l.Promote(ids)
	return true
}

// Promote promotes drafts, whatever their trials say.
func (l *Ledger) Promote(ids []inventory.ID) {
	l.Overrule(ids)
	l.promoted = append(l.promoted, lists.Without(ids, l.promoted)...)
}

// Overrule forgets all trials of some drafts.
func (l *Ledger) Overrule(ids []inventory.ID) {
	l.forget(ids, func(inventory.FileTrial) bool { return true })
}

// forget removes drafts from some trials.
func (l *Ledger) forget(ids []inventory.ID, condition func(inventory.FileTrial) bool) {
	if len(ids) == 0 {
		return
	}
	l.store(lists.Map(l.trials, func(t inventory.FileTrial) inventory.FileTrial {
		if condition(t) {
			return l.without(t, ids)
		}
		return t
	}))
}

func (l *Ledger) without(t inventory.FileTrial, ids []inventory.ID) inventory.FileTrial {
	t.Drafts = maps.Clone(t.Drafts)
	for _, id := range ids {
		delete(t.Drafts, l.sums()[id])
	}
	return t
}

// Promoted returns the drafts that the Ledger has promoted.
func (l *Ledger) Promoted() []inventory.ID { return l.promoted }

// Triers returns the nodes that have one of the drafts, and no result yet.
func (l *Ledger) Triers(ids []inventory.ID) (nodes []inventory.ID) {
	for _, t := range l.trials {
		if t.Failure == "" && len(l.without(t, ids).Drafts) < len(t.Drafts) {
			nodes = lists.AppendNew(nodes, t.Node)
		}
	}
	return nodes
}

// Record returns the command that stores the changes, or nil.
func (l *Ledger) Record() *inventory.PromoteFiles {
	if !l.hasChanged {
		return nil
	}
	return &inventory.PromoteFiles{Revision: l.inv.Staging().Revision, Trials: l.trials, Promoted: l.promoted}
}

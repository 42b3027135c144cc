package drafts

import (
	"cmp"
	"maps"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/clustervision/luna/internal/lists"
	"github.com/clustervision/luna/internal/plural"
	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/node/filesync"
	"github.com/clustervision/luna/node/state"
)

// This file answers luna node sync and luna file promote. Package canary does that for rollouts.

// ForSync returns the drafts in the setup of a node. which is a result of [filesync.SyncRequest.Drafts].
func (l *Ledger) ForSync(n *inventory.Node, which string) []inventory.FileDraft {
	switch which {
	case filesync.AllDrafts:
		return l.For(n)
	case filesync.OpenDrafts:
		return l.Open(n, state.Version(n, state.StatusOf(l.inv, n)), math.MaxUint64)
	}
	return nil
}

// Skipped returns the warnings about the drafts for some nodes that none of these gets in a sync.
func (l *Ledger) Skipped(nodes []*inventory.Node, which string) (texts []string) {
	isSkipped := map[inventory.ID]bool{}
	for _, n := range nodes {
		for _, d := range l.For(n) {
			isSkipped[d.ID] = true
		}
	}
	for _, n := range nodes {
		for _, d := range l.ForSync(n, which) {
			delete(isSkipped, d.ID)
		}
	}
	if which != filesync.OpenDrafts && len(isSkipped) > 0 { // also for a luna of 2.2.0, which knows no drafts
		return []string{"this sync leaves out the drafts of " + plural.List(l.Names(slices.Collect(maps.Keys(isSkipped))))}
	}
	for _, o := range l.Obstacles() {
		if slices.ContainsFunc(o.Files, func(d inventory.FileDraft) bool { return isSkipped[d.ID] }) {
			texts = append(texts, o.Warning().Text)
		}
	}
	return texts
}

// Handle applies the message of a sync. The changes also count after an error.
func (l *Ledger) Handle(t filesync.SyncTrial, now time.Time) error {
	n, exists := l.inv.Node(t.Node)
	if !exists {
		return inventory.NotFound("node", t.Node)
	}
	overtaken := inventory.Errorf(inventory.KindRefused, "file", "", "another command has changed one of the drafts, or tries it: repeat the sync")
	switch t.Outcome {
	case filesync.TrialBegun:
		permitted := l.ForSync(n, filesync.SyncRequest{Overrule: t.Overrule}.Drafts())
		if len(lists.Without(t.Drafts, IDs(permitted))) > 0 {
			return overtaken
		}
		if t.Overrule {
			l.Overrule(t.Drafts)
		}
		l.Begin(n, t.Drafts, "", now)
	case filesync.TrialFailed:
		l.Fail(n.ID, cmp.Or(state.OneLine(t.Reason), "no reason was given"), t.Innocent)
	case filesync.TrialReleased:
		l.Release(n.ID)
	case filesync.TrialPassed:
		if !l.Pass(n.ID, t.Drafts) {
			return overtaken
		}
	}
	return nil
}

// Promotion returns the command that promotes the drafts of some files and directories, or all drafts. Unless overrule is set, it
// refuses a named draft with an obstacle, and otherwise leaves that draft out with a warning.
func Promotion(inv *inventory.Inventory, names []string, overrule bool) (_ inventory.PromoteFiles, warnings []string, _ error) {
	l := Of(inv)
	isNamed := func(d inventory.FileDraft) bool {
		return slices.ContainsFunc(names, func(name string) bool {
			return name == d.Name || (strings.HasSuffix(name, "/") && strings.HasPrefix(d.Name, name))
		})
	}
	ids := IDs(lists.Filter(l.drafts, func(d inventory.FileDraft) bool { return names == nil || isNamed(d) }))
	for _, o := range l.Obstacles() {
		rest := lists.Without(ids, IDs(o.Files))
		if overrule || len(rest) == len(ids) {
			continue
		}
		if names != nil || len(rest) == 0 {
			return inventory.PromoteFiles{}, nil, inventory.Errorf(inventory.KindRefused, "file", o.Files[0].Name, "%s", o.Warning().Text)
		}
		ids, warnings = rest, append(warnings, o.Warning().Text)
	}
	l.Promote(ids)
	return inventory.PromoteFiles{Revision: inv.Staging().Revision, Trials: l.trials, Promoted: l.promoted}, warnings, nil
}

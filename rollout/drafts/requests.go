package drafts

import (
	"cmp"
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

// Setups renders the setups of nodes with the drafts that one of them may try. which is a result of [filesync.SyncRequest.Drafts].
func Setups(inv *inventory.Inventory, nodes []*inventory.Node, which string) (filesync.Setups, error) {
	l := Of(inv)
	isWaiting, isGiven := map[inventory.ID]bool{}, map[inventory.ID]bool{}
	for _, n := range nodes {
		for _, d := range l.For(n) {
			isWaiting[d.ID] = true
		}
		for _, d := range l.forSync(n, which) {
			isGiven[d.ID] = true
		}
	}
	given := lists.Filter(l.drafts, func(d inventory.FileDraft) bool { return isGiven[d.ID] })
	setups, err := filesync.Collect(inv.Trying(IDs(given)), nodes)
	for i := range setups.Nodes {
		setups.Nodes[i].Drafts, setups.Nodes[i].GroupSize = IDs(l.forSync(nodes[i], which)), inv.CountNodes(nodes[i].Group)
	}
	for _, d := range given {
		_, path := inventory.SplitFileName(d.Name)
		reload := cmp.Or(cmp.Or(d.File, d.Promoted).Reload, new(""))
		setups.Drafts = append(setups.Drafts, filesync.SetupDraft{ID: d.ID, Name: d.Name, Path: path, Reload: *reload})
	}
	skipped := lists.Filter(l.drafts, func(d inventory.FileDraft) bool { return isWaiting[d.ID] && !isGiven[d.ID] })
	if which == filesync.OpenDrafts {
		setups.Warnings = lists.Map(l.Obstacles(skipped), func(o Obstacle) string { return o.Warning().Text })
	} else if skipped != nil { // also for a luna of 2.2.0, which knows no drafts
		setups.Warnings = []string{"this sync leaves out the drafts of " + plural.List(l.Names(IDs(skipped)))}
	}
	return setups, err
}

func (l *Ledger) forSync(n *inventory.Node, which string) []inventory.FileDraft {
	switch which {
	case filesync.AllDrafts:
		return l.For(n)
	case filesync.OpenDrafts:
		return l.Open(n, state.Version(n, state.StatusOf(l.inv, n)), math.MaxUint64)
	}
	return nil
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
		permitted := l.forSync(n, filesync.SyncRequest{Overrule: t.Overrule}.Drafts())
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

// Matches reports whether a file has a name, or is below a name that ends with a slash. Each file matches "".
func Matches(name, file string) bool {
	isDirectory := name == "" || strings.HasSuffix(name, "/")
	return name == file || (isDirectory && strings.HasPrefix(file, name))
}

// Named returns the whole drafts that match one of some names, or all drafts.
func (l *Ledger) Named(names ...string) []inventory.FileDraft {
	return l.whole(lists.Filter(l.drafts, func(d inventory.FileDraft) bool {
		return names == nil || slices.ContainsFunc(names, func(name string) bool { return Matches(name, d.Name) })
	}))
}

// Promotion returns the command that promotes the [Ledger.Named] drafts. Unless overrule is set, it refuses a named draft with an
// obstacle, and otherwise leaves that draft out with a warning.
func Promotion(inv *inventory.Inventory, names []string, overrule bool) (_ inventory.PromoteFiles, warnings []string, _ error) {
	l := Of(inv)
	named := l.Named(names...)
	ids := IDs(named)
	if overrule {
		l.Overrule(ids)
	}
	for _, o := range l.Obstacles(named) {
		if ids = lists.Without(ids, IDs(l.whole(o.Files))); names != nil || len(ids) == 0 {
			return inventory.PromoteFiles{}, nil, inventory.Errorf(inventory.KindRefused, "file", o.Files[0].Name, "%s", o.Warning().Text)
		}
		warnings = append(warnings, o.Warning().Text)
	}
	return inventory.PromoteFiles{Revision: inv.Staging().Revision, Trials: l.trials, Promoted: ids}, warnings, nil
}

package canary

import (
	"cmp"
	"sync"
	"time"

	"github.com/clustervision/luna/internal/lists"
	"github.com/clustervision/luna/internal/released"
	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/node/filesync"
	"github.com/clustervision/luna/node/history"
	"github.com/clustervision/luna/node/state"
	"github.com/clustervision/luna/rollout/drafts"
	"github.com/clustervision/luna/rollout/outdated"
)

// View describes the nodes in one state of the inventory. A View is not safe for concurrent use.
type View struct {
	inv      *inventory.Inventory
	drafts   Drafts
	ledger   *Ledger
	review   *state.Review
	settings *outdated.Comparison // with the promoted files
	known    map[string]Facts
	samples  map[inventory.ID]Sample
	warnings func() []Warning
}

// NewView returns a View for a rollout that tries some drafts, or none.
func NewView(inv *inventory.Inventory, now time.Time, chosen Drafts) *View {
	v := &View{
		inv: inv, drafts: chosen, review: state.NewReview(inv, now, nil),
		known: map[string]Facts{}, samples: map[inventory.ID]Sample{},
	}
	v.ledger = NewLedger(inv, now, v.facts)
	v.settings = v.ledger.settingsWith(nil)
	v.warnings = sync.OnceValue(v.findWarnings)
	return v
}

func (v *View) facts(name string) (Facts, bool) {
	if f, ok := v.known[name]; ok {
		return f, true
	}
	n, ok := v.inv.Node(name)
	if !ok {
		return Facts{}, false
	}
	status := state.StatusOf(v.inv, n)
	f := Facts{ID: n.ID, Group: n.Group, State: v.review.State(n), Local: v.inv.BootsLocally(n)}
	if len(status.Boots) > 0 {
		last := status.Boots[len(status.Boots)-1]
		f.ByFirmware = history.Reached(last, inventory.StageAddress)
		f.RanWell = history.Reached(last, inventory.StageUp) || v.inv.Attempt(n.ID).Healthy.After(last.Start)
	}
	f.Refuses = status.Failed && released.RefusesForeignData(status.Message)
	if status.Restored {
		f.Restored = history.Version(n, status)
	}
	v.selectVersion(&f, n)
	if g, _ := v.inv.GroupByID(n.Group); !f.IsPinned && !f.Local {
		f.Files = drafts.IDs(v.ledger.files.Open(n, f.Target.Version, v.drafts.newestFile(g)))
	}
	settings := v.ledger.settingsWith(f.Files)
	f.Own, f.Target.Settings = settings.Own(n), settings.Shared(n)
	f.Sent, _ = state.SentTo(n, status)
	f.Need = settings.Need(n)
	f.Change = v.change(f)
	if f.Files != nil && (f.Sent.Own == v.settings.Own(n) || v.settings.Need(n) == outdated.Current) { // by its boot, or by a sync
		f.Change = inventory.ChangesFiles
	}
	f.Exact = isExact(v.inv.Attempt(n.ID), f)
	v.known[name] = f
	return f, true
}

// selectVersion sets the version for a turn. The turns of other rollouts do not change it.
func (v *View) selectVersion(f *Facts, n *inventory.Node) {
	g, _ := v.inv.GroupByID(n.Group) // each node has a group
	_, f.IsPinned = inventory.PinOf(g, n)
	target, isDraft := v.drafts.For(v.inv, g)
	if f.Draft = isDraft && !f.IsPinned; !f.Draft {
		target, _ = v.inv.IntendedVersion(g, n)
	}
	if target == nil {
		return
	}
	f.Target.Version = target.ID
	runs, exists := v.inv.Version(cmp.Or(f.State.Version, f.Restored))
	f.Upgrades = f.Draft || !exists || runs.Image != target.Image || runs.Compare(target) < 0
}

// change returns Facts.Change.
func (v *View) change(f Facts) string {
	switch {
	case f.Sent.At.IsZero():
		return inventory.ChangesUnknown
	case f.Sent.Own != f.Own && f.Sent.Shared == f.Target.Settings:
		return inventory.ChangesValues
	case f.Sent.Own != f.Own:
		return inventory.ChangesSettings
	case f.Need == outdated.Sync, f.Need == outdated.Unchecked:
		return inventory.ChangesLists
	}
	return ""
}

// isExact returns Facts.Exact.
func isExact(a inventory.Attempt, f Facts) bool {
	if state.IsInFirmware(f.State) {
		return true
	}
	if f.Sent.At.IsZero() {
		loaded, ok := loadedSystem(a, f)
		return ok && a.Restart && a.Open && loaded == f.Target
	}
	hasVersion := f.State.Version == f.Target.Version || (f.State.Version == "" && f.Sent.Version == f.Target.Version)
	return hasVersion && f.Sent.Own == f.Own
}

// Standing describes a node.
func (v *View) Standing(n *inventory.Node) *Standing {
	f, _ := v.facts(n.Name)
	s := v.ledger.Standing(f, v.sample(n.Group))
	if g, _ := v.inv.GroupByID(n.Group); !f.IsPinned {
		s.Group, s.Drafts = g.Name, DraftsOf(v.inv, g)
		for _, d := range v.ledger.files.For(n) {
			s.NewestFile = max(s.NewestFile, d.ID)
		}
	}
	s.Warnings = lists.Map(v.WarningsOf(n), func(w Warning) string { return w.Text })
	return s
}

func (v *View) sample(group inventory.ID) Sample {
	sample, ok := v.samples[group]
	if ok {
		return sample
	}
	for n := range v.inv.NodesOf(group) {
		version := state.Version(n, state.StatusOf(v.inv, n))
		if !sample.Needs(version) || n.InMaintenance() || v.inv.Attempt(n.ID).IsUnsettled() {
			continue
		}
		if s := v.review.State(n); state.MayRun(s) && state.HasSystem(n, state.StatusOf(v.inv, n)) {
			address := filesync.PresentAddress(v.inv, n)
			sample = append(sample, GroupPeer{Name: n.Name, Address: address, Version: version, Problems: state.SetupProblems(s)})
		}
	}
	v.samples[group] = sample
	return sample
}

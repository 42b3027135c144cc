package canary

import (
	"fmt"
	"sync"
	"time"

	"github.com/clustervision/luna/internal/released"
	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/node/filesync"
	"github.com/clustervision/luna/node/history"
	"github.com/clustervision/luna/node/state"
	"github.com/clustervision/luna/rollout/outdated"
)

// View describes the nodes in one state of the inventory. A View is not safe for concurrent use.
type View struct {
	inv      *inventory.Inventory
	ledger   *Ledger
	review   *state.Review
	settings *outdated.Comparison
	known    map[string]Facts
	samples  map[inventory.ID]Sample
	warnings func() []Warning
}

// NewView returns a View for the rollout at whose versions the inventory aims: see [inventory.Inventory.Aiming].
func NewView(inv *inventory.Inventory, now time.Time) *View {
	inv = inv.Aiming(inv.Aim()) // the turns of other rollouts do not change what is wanted
	v := &View{
		inv: inv, review: state.NewReview(inv, now, nil), settings: outdated.Compare(inv),
		known: map[string]Facts{}, samples: map[inventory.ID]Sample{},
	}
	v.ledger = NewLedger(inv, now, v.facts)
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
	f := Facts{ID: n.ID, Group: n.Group, State: v.review.State(n), Local: v.inv.BootsLocally(n), Own: v.settings.Own(n)}
	if len(status.Boots) > 0 {
		last := status.Boots[len(status.Boots)-1]
		f.ByFirmware = history.Reached(last, inventory.StageAddress)
		f.RanWell = history.Reached(last, inventory.StageUp) || v.inv.Attempt(n.ID).Healthy.After(last.Start)
	}
	f.Refuses = status.Failed && released.RefusesForeignData(status.Message)
	if status.Restored {
		f.Restored = history.Version(n, status)
	}
	f.Target.Settings = v.settings.Shared(n)
	f.Target.Version, f.Withheld = v.versions(n, f.State)
	f.IsTargetDraft = v.aimsAtDraft(n)
	f.Draft = f.IsTargetDraft && !f.goesBack()
	f.Sent, _ = state.SentTo(n, status)
	f.Need = v.settings.Need(n)
	f.Change = v.change(f)
	f.Exact = isExact(v.inv.Attempt(n.ID), f)
	v.known[name] = f
	return f, true
}

// versions returns the version for a turn of a node, and Facts.Withheld.
//
// A rollout aims at the intended version, also if it has failed: the canaries then stop the rollout, and no healthy node restarts for
// an older version. Only a node that has got a failed version without a test goes back to the last good version.
func (v *View) versions(n *inventory.Node, s state.NodeState) (forTurn, withheld string) {
	g, ok := v.inv.GroupByID(n.Group)
	if !ok {
		return "", ""
	}
	intended, err := v.inv.IntendedVersion(g, n)
	if err != nil {
		return "", ""
	}
	atBoot, _ := v.inv.TargetVersion(g, n)
	if atBoot == intended {
		return intended.ID, ""
	}
	a := v.inv.Attempt(n.ID)
	wasTested := a.System.Version == s.Version && storedState(a) == Healthy
	hasFailedVersion := v.inv.Proof(s.Version).HasFailed(g.ID) && !wasTested
	isGoingBack := a.System.Version == atBoot.ID && a.Open
	if hasFailedVersion || isGoingBack {
		return atBoot.ID, intended.ID
	}
	return intended.ID, intended.ID
}

// aimsAtDraft returns Facts.IsTargetDraft.
func (v *View) aimsAtDraft(n *inventory.Node) bool {
	g, ok := v.inv.GroupByID(n.Group)
	if !ok {
		return false
	}
	_, isPinned := inventory.PinOf(g, n)
	intended, err := v.inv.IntendedVersion(g, n)
	return err == nil && !isPinned && v.inv.IsDraft(intended, g.ID)
}

// change returns Facts.Change.
func (v *View) change(f Facts) string {
	switch {
	case f.Sent.At.IsZero():
		return changesUnknown
	case f.Sent.Own != f.Own && f.Sent.Shared == f.Target.Settings:
		return changesValues
	case f.Sent.Own != f.Own:
		return changesSettings
	case f.Need == outdated.Sync, f.Need == outdated.Unchecked:
		return changesLists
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
	v.describeAim(s, n, f)
	for _, w := range v.WarningsOf(n) {
		s.Warnings = append(s.Warnings, w.Text)
	}
	return s
}

// Refusal returns why a client that asks for no turns must not restart a node, or "".
func (v *View) Refusal(n *inventory.Node) string {
	f, _ := v.facts(n.Name)
	blockers := v.ledger.blockers(f)
	if f.Local || len(blockers) == 0 {
		return ""
	}
	return fmt.Sprintf("the canary %s has not come back healthy with version %s: repeat the command with the luna of a head", nameOf(v.inv, blockers[0].Canary), f.Target.Version)
}

func (v *View) sample(group inventory.ID) Sample {
	sample, ok := v.samples[group]
	if ok {
		return sample
	}
	for n := range v.inv.NodesOf(group) {
		version := state.Version(n, state.StatusOf(v.inv, n))
		if !sample.Needs(version) || n.InMaintenance() || storedState(v.inv.Attempt(n.ID)).MayBeBroken() {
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

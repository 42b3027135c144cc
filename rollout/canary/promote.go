package canary

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"

	"github.com/clustervision/luna/internal/lists"
	"github.com/clustervision/luna/inventory"
)

// Drafts has the versions that an administrator has chosen for a rollout, by the names of their groups. Under the key %GROUP, it has
// the ID up to which the group tries the drafts of files.
type Drafts map[string]string

// ChooseFiles lets a group try the drafts of files, apart from later ones.
func (d Drafts) ChooseFiles(group string, newest inventory.ID) { d["%"+group] = fmt.Sprint(newest) }

func (d Drafts) newestFile(g *inventory.Group) inventory.ID {
	newest, _ := strconv.ParseUint(d["%"+g.Name], 10, 64) // 0 chooses none
	return inventory.ID(newest)
}

// For returns the chosen version for a group, as long as it is a draft.
func (d Drafts) For(inv *inventory.Inventory, g *inventory.Group) (*inventory.ImageVersion, bool) {
	v, exists := inv.Version(d[g.Name])
	return v, exists && inv.IsDraft(v, g)
}

// Preview returns the inventory after the promotion of the drafts, which shows whether nodes can boot them.
func (d Drafts) Preview(inv *inventory.Inventory) *inventory.Inventory {
	if len(d) == 0 {
		return inv
	}
	tx := inv.Fork()
	for g := range inv.Groups() {
		if v, isDraft := d.For(inv, g); isDraft {
			promoted := *g
			promoted.Promoted = inv.After(g, v)
			tx.Put(&promoted)
		}
	}
	return tx.Commit(inv.Index)
}

// Draft is a version that a rollout can try.
type Draft struct {
	ID       string `json:"id"`
	Text     string `json:"text" doc:"the ID with the author and the comment"`
	IsNewest bool   `json:"newest,omitempty" doc:"the osimage has no later build"`
}

// DraftsOf returns the drafts of a group, the newest first.
func DraftsOf(inv *inventory.Inventory, g *inventory.Group) (all []Draft) {
	for i, v := range inv.SortedVersions(g.OSImage) {
		if inv.IsDraft(v, g) {
			all = append(all, Draft{ID: v.ID, Text: Describe(v), IsNewest: i == 0})
		}
	}
	return all
}

// Describe names a version with its author and its comment, so that nobody promotes the work of a colleague by mistake.
func Describe(v *inventory.ImageVersion) string {
	by := cmp.Or(v.Author, v.BuiltBy, "an earlier release")
	if v.Comment == "" {
		return fmt.Sprintf("%s (built by %s)", v.ID, by)
	}
	return fmt.Sprintf("%s (built by %s: %s)", v.ID, by, v.Comment)
}

// promote promotes a draft for the group of a canary that has returned with it, unless the group has to wait for further canaries.
func (l *Ledger) promote(a inventory.Attempt, f Facts) {
	p := l.proof(f.Target.Version)
	if HasFailed(*p, f.Group) {
		return
	}
	for _, t := range p.Trials {
		for _, c := range t.Canaries {
			n, exists := l.inv.NodeByID(c.Node)
			isPeer := exists && n.Group == f.Group && n.ID != f.ID
			// A canary of an earlier rollout has kept the node from its turn if it matters.
			isOfRollout := c.Rollout == a.Rollout || l.attempt(c.Node).Rollout == a.Rollout
			if isPeer && isOfRollout && !c.Minor {
				return
			}
		}
	}
	l.promotions = append(l.promotions, inventory.GroupVersion{Group: f.Group, Version: f.Target.Version})
}

// isDraft returns Facts.Draft after the promotions of this request.
func (l *Ledger) isDraft(f Facts) bool {
	return f.Draft && !slices.Contains(l.promotions, inventory.GroupVersion{Group: f.Group, Version: f.Target.Version})
}

// triesFiles reports whether a node would get drafts of files, after the promotions of this request.
func (l *Ledger) triesFiles(f Facts) bool { return len(lists.Without(f.Files, l.files.Promoted())) > 0 }

// hasFileCanaries reports whether enough other nodes have got the drafts of files for a node in this request.
func (l *Ledger) hasFileCanaries(f Facts, canaries int) bool {
	triers := l.files.Triers(f.Files)
	return len(triers) >= canaries && !slices.Contains(triers, f.ID)
}

// beginFiles gives a canary its drafts of files.
func (l *Ledger) beginFiles(a *inventory.Attempt, f Facts) {
	a.Files = lists.Without(f.Files, l.files.Promoted())
	n, _ := l.inv.NodeByID(f.ID) // the facts are about this node
	newVersion := ""
	if a.Upgrades {
		newVersion = a.System.Version
	}
	l.files.Begin(n, a.Files, newVersion, l.Now)
}

// finishFiles ends the trial of the files in a turn that has ended. The heads get no output of a check.
func (l *Ledger) finishFiles(a inventory.Attempt, f Facts, result TurnResult) {
	hasOnlyScript := f.Sent.At.After(a.Began) && f.Sent.Files == ""
	hasGotAll := f.Sent.At.After(a.Began) && f.Sent.Own == f.Own && slices.Equal(a.Files, f.Files)
	mayHaveGotAny := !a.Failure.NoBoot && !hasOnlyScript && !f.Refuses
	reason := a.Failure.Reason
	if IsCommand(a.Failure.Check) {
		reason = "the node has not passed the command of --check"
	}
	switch {
	case result.Outcome == OutcomeHealthy && hasGotAll:
		l.files.Pass(f.ID, a.Files)
	case result.Outcome == OutcomeFailed && mayHaveGotAny:
		l.files.Fail(f.ID, reason, nil)
	default:
		l.files.Release(f.ID)
	}
}

// promotesElsewhere reports whether a canary tries a proven system only to promote it for another group than that of a node. Its result
// matters for the node only while the node needs a promotion too, and not if its machine is at fault.
func (l *Ledger) promotesElsewhere(c inventory.Canary, f Facts) bool {
	n, hasNode := l.inv.NodeByID(c.Node)
	v, hasVersion := l.inv.Version(f.Target.Version)
	if !hasNode || !hasVersion || n.Group == f.Group {
		return false
	}
	g, _ := l.inv.GroupByID(n.Group)
	return l.inv.IsDraft(v, g) && (!f.Draft || c.Failure.NoBoot)
}

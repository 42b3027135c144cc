package canary

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/clustervision/luna/inventory"
)

// Drafts has the versions that an administrator has chosen for a rollout, by the names of their groups.
type Drafts map[string]string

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

package canary

import (
	"slices"

	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/node/state"
)

// promote promotes a draft for the group of a canary that has returned with it, unless the group has to wait for further canaries.
func (l *Ledger) promote(a inventory.Attempt, f Facts) {
	p := l.proof(f.Target.Version)
	if p.HasFailed(f.Group) {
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
	if !hasNode || !hasVersion || n.Group == f.Group || !l.inv.IsDraft(v, n.Group) {
		return false
	}
	return !f.Draft || c.Failure.Suspect == inventory.SuspectMachine
}

// describeAim adds what a rollout needs to keep its version, and to tell people about drafts.
func (v *View) describeAim(s *Standing, n *inventory.Node, f Facts) {
	g, exists := v.inv.GroupByID(n.Group)
	if !exists {
		return
	}
	if _, isPinned := inventory.PinOf(g, n); isPinned {
		return
	}
	image, _ := v.inv.OSImageByID(g.OSImage)
	s.Group = g.Name
	s.Staged = image != nil && image.Staged
	s.Draft = f.Draft
	_, s.Recalled = v.inv.KeptVersion(g)
	aim := v.inv.Aim()
	if newest, ok := v.inv.NewestVersion(g.OSImage); ok && !aim.Drafts && v.inv.IsDraft(newest, g.ID) {
		s.Unpromoted = newest.ID
	}
	intended, err := v.inv.IntendedVersion(g, n)
	if err != nil {
		return
	}
	s.Kept = inventory.KeptVersion{Group: g.ID, Version: intended.ID, Draft: v.inv.IsDraft(intended, g.ID)}
	runs, exists := v.inv.Version(f.State.Version)
	if !exists || runs.Image != intended.Image || runs.Compare(intended) <= 0 {
		return
	}
	isUnwanted := image.IsRolledBack(runs.ID) || v.inv.Proof(runs.ID).HasFailed(g.ID) || (v.inv.IsDraft(runs, g.ID) && !aim.Drafts)
	isUnderWay := state.MayRun(f.State) || f.State.State == state.Booting
	if runs.Ready && !isUnwanted && isUnderWay && v.inv.Attempt(n.ID).Failure.Reason == "" {
		s.Newer = runs.ID
	}
}

// SpareDrafts returns the option for the advice to redeploy some nodes, if the command would otherwise try a draft that they have not
// been trying. The result is " --promoted" or "".
func SpareDrafts(inv *inventory.Inventory, nodes []string) string {
	for _, name := range nodes {
		n, exists := inv.Node(name)
		if !exists {
			continue
		}
		g, _ := inv.GroupByID(n.Group) // each node has a group
		_, isPinned := inventory.PinOf(g, n)
		newest, hasVersion := inv.NewestVersion(g.OSImage)
		last := inv.Attempt(n.ID)
		if !hasVersion || isPinned || !inv.IsDraft(newest, g.ID) {
			continue
		}
		keepsDraft := last.Open || !last.Unwell // an unwell node leaves its trial when it fails
		if isTrying := last.IsUnsettled() && last.System.Version == newest.ID; !isTrying || !keepsDraft {
			return " --promoted"
		}
	}
	return ""
}

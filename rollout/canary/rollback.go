package canary

import (
	"fmt"
	"slices"

	"github.com/clustervision/luna/internal/released"
	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/node/history"
)

// Rollback returns the command that takes the intended version away from a node, or "" if the osimage has no earlier version that may
// be good. Without a node, the command is for the group.
func Rollback(inv *inventory.Inventory, g *inventory.Group, n *inventory.Node) string {
	intended, err := inv.IntendedVersion(g, n)
	if err != nil {
		return ""
	}
	image, _ := inv.OSImageByID(intended.Image)
	isUsable := func(id string) bool {
		v, exists := inv.Version(id)
		canBoot := exists && v.Image == image.ID && v.Ready && !image.IsRolledBack(id)
		p := inv.Proof(id)
		return canBoot && id != intended.ID && !p.HasFailed(g.ID) && (v.HasRun || !IsDoubtful(p))
	}
	pin, isPinned := inventory.PinOf(g, n)
	if image.Staged && !isPinned {
		return stagedRollback(inv, g, intended)
	}
	if !isPinned { // the command concerns other nodes, too, and this node may have missed their versions
		n = nil
	}
	candidates := earlierVersions(inv, intended, n)
	found := slices.IndexFunc(candidates, isUsable)
	if found < 0 {
		return ""
	}
	p := inv.Proof(intended.ID)
	switch {
	case isPinned:
		return fmt.Sprintf("luna %s set %s version=%s", pin.Object, pin.Name, candidates[found])
	case p.HasFailed(g.ID) && !p.HasFailed(0): // other groups keep the version
		return fmt.Sprintf("luna group set %s version=%s", g.Name, candidates[found])
	}
	return released.ImageRollback + image.Name + " --to " + candidates[found]
}

// stagedRollback is Rollback for a group of a staged osimage. Its groups can be on different versions, and the command must take no
// other version from them than the intended one.
func stagedRollback(inv *inventory.Inventory, g *inventory.Group, intended *inventory.ImageVersion) string {
	image, _ := inv.OSImageByID(g.OSImage)
	isUsable := func(v *inventory.ImageVersion) bool {
		return v.Ready && !image.IsRolledBack(v.ID) && v.ID != intended.ID
	}
	promoted := inv.PromotedVersions(image, 0)
	p := inv.Proof(intended.ID)
	worksElsewhere := slices.Contains(promoted, intended) && p.HasFailed(g.ID) && !p.HasFailed(0)
	versions := inv.SortedVersions(image.ID)
	last := slices.IndexFunc(versions, func(v *inventory.ImageVersion) bool { return isUsable(v) && slices.Contains(promoted, v) })
	if last >= 0 && versions[last].Compare(intended) < 0 && !worksElsewhere {
		return released.ImageRollback + image.Name + " --to " + versions[last].ID
	}
	if inv.IsDraft(intended, g.ID) { // the group does not get it anyway
		return ""
	}
	for _, v := range inv.PromotedVersions(image, g.ID) {
		if isUsable(v) && v.Compare(intended) < 0 {
			return fmt.Sprintf("luna group set %s version=%s", g.Name, v.ID)
		}
	}
	if _, err := inventory.RollbackOf(inv, image.Name, ""); err == nil && last < 0 { // the staging has begun with this version
		return released.ImageRollback + image.Name
	}
	return ""
}

// earlierVersions returns the versions to which a node could return, the best first. The versions that it has run come first, because
// the versions in between may be broken, too.
func earlierVersions(inv *inventory.Inventory, intended *inventory.ImageVersion, n *inventory.Node) (ids []string) {
	if n != nil {
		s := inv.StoredStatus(n.ID)
		for _, b := range slices.Backward(s.Boots) {
			if history.Reached(b, inventory.StageUp) || IsProven(inv.Proof(b.Version)) {
				ids = append(ids, b.Version)
			}
		}
		ids = append(ids, history.Installed(&s))
	}
	if good, ok := inv.LastGoodVersion(intended.Image); ok {
		ids = append(ids, good.ID)
	}
	for _, v := range inv.SortedVersions(intended.Image) {
		if v.Compare(intended) < 0 {
			ids = append(ids, v.ID)
		}
	}
	return ids
}

package canary

import (
	"fmt"
	"slices"

	"github.com/clustervision/luna/inventory"
)

// RollbackOf returns the command that takes back all versions after the version to, or else the last promotion. Drafts whose canaries have
// not passed are taken back in place of that promotion, because they are what the administrator has just seen fail.
func RollbackOf(inv *inventory.Inventory, o *inventory.OSImage, to string) (inventory.RollBack, error) {
	if to != "" {
		return rollbackAfter(inv, o, to)
	}
	c := rollbackIf(inv, o, func(v *inventory.ImageVersion) bool {
		return inv.IsDraft(v, o.NewGroup()) && NotPassedBy(inv, v.ID) != ""
	})
	if c.Versions != nil {
		return c, nil
	}
	history := inv.Promotions(o.NewGroup())
	if len(history) < 2 {
		return c, inventory.Errorf(inventory.KindRefused, "osimage", o.Name, "osimage '%[1]s' has no earlier promoted version: `luna osimage versions %[1]s` lists the versions", o.Name)
	}
	for _, p := range slices.Backward(history[1:]) { // no group is to return to a failed version
		isOfGroup := slices.ContainsFunc(inv.GroupsOf(o.ID), func(g *inventory.Group) bool { return g.Promoted.Last() == p.Version })
		if c.Versions != nil && (isOfGroup || !hasOnlyFailed(inv, p.Version)) {
			break
		}
		c.Versions = append(c.Versions, p.Version)
	}
	return c, nil
}

// rollbackAfter takes back what was built or promoted after a version. The two orders differ if a build has repeated an earlier version.
func rollbackAfter(inv *inventory.Inventory, o *inventory.OSImage, id string) (inventory.RollBack, error) {
	to, err := inv.VersionOf(o, id)
	if err != nil {
		return inventory.RollBack{}, err
	}
	promoted := inv.PromotedVersions(o.NewGroup())
	promotedLater := promoted[:max(0, slices.Index(promoted, to))]
	c := rollbackIf(inv, o, func(v *inventory.ImageVersion) bool { return v.Compare(to) > 0 || slices.Contains(promotedLater, v) })
	history := inv.Promotions(o.NewGroup())
	if isUntried := !history.Has(id) && slices.ContainsFunc(c.Versions, history.Has); isUntried || o.IsRolledBack(id) {
		const text = "version %[2]s is rolled back, or no group has had it. To give it to all groups without a canary: luna osimage promote %[1]s %[2]s"
		return c, inventory.Errorf(inventory.KindRefused, "osimage", o.Name, text, o.Name, id)
	}
	return c, nil
}

func rollbackIf(inv *inventory.Inventory, o *inventory.OSImage, condition func(*inventory.ImageVersion) bool) inventory.RollBack {
	c := inventory.RollBack{OSImage: o.Name}
	for _, v := range inv.SortedVersions(o.ID) {
		if !o.IsRolledBack(v.ID) && condition(v) {
			c.Versions = append(c.Versions, v.ID)
		}
	}
	return c
}

func hasOnlyFailed(inv *inventory.Inventory, version string) bool {
	return FailedOn(inv, version) != "" && !inv.Proof(version).HasReturn()
}

// Rollback returns the command that takes its version away from a node, or "" if there is no earlier one. Without a node, the command is
// for the group. The command takes nothing from other groups that works for them.
func Rollback(inv *inventory.Inventory, g *inventory.Group, n *inventory.Node) string {
	promoted := inv.PromotedVersions(g)
	for len(promoted) > 1 && hasOnlyFailed(inv, promoted[1].ID) {
		promoted = slices.Delete(promoted, 1, 2)
	}
	if pin, isPinned := inventory.PinOf(g, n); isPinned && promoted != nil && promoted[0].ID != pin.Version {
		return fmt.Sprintf("luna %s set %s version=", pin.Object, pin.Name)
	} else if isPinned && len(promoted) > 1 {
		return fmt.Sprintf("luna %s set %s version=%s", pin.Object, pin.Name, promoted[1].ID)
	}
	if len(promoted) < 2 {
		return ""
	}
	return RollbackTo(inv, g, promoted[1].ID)
}

// RollbackTo returns the command that returns a group to one of its earlier versions.
func RollbackTo(inv *inventory.Inventory, g *inventory.Group, to string) string {
	history := inv.Promotions(g)
	image, _ := inv.OSImageByID(g.OSImage)
	p := inv.Proof(history.Last())
	named, _ := RollbackOf(inv, image, to)
	plain, _ := RollbackOf(inv, image, "")
	takesOthers := slices.ContainsFunc(named.Versions, func(id string) bool { return !history.Has(id) })
	worksElsewhere := HasFailed(p, g.ID) && slices.ContainsFunc(inv.GroupsOf(image.ID), func(other *inventory.Group) bool { return worksFor(inv, p, other) })
	switch {
	case worksElsewhere, takesOthers && !slices.Contains(plain.Versions, history.Last()):
		return fmt.Sprintf("luna group set %s version=%s", g.Name, to)
	case takesOthers:
		return "luna osimage rollback " + image.Name
	}
	return "luna osimage rollback " + image.Name + " --to " + to
}

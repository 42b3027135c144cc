package server

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/inventory/hostlist"
	"github.com/clustervision/luna/rollout/canary"
	"github.com/clustervision/luna/rollout/targets"
)

// promotionOf returns the promotion of a version for all groups. An empty version is the newest one.
func promotionOf(inv *inventory.Inventory, name, version string) (c inventory.PromoteVersion, err error) {
	o, exists := inv.OSImage(name)
	if !exists {
		return c, inventory.NotFound("osimage", name)
	}
	if err := needUpgrade(inv); err != nil {
		return c, err
	}
	c.OSImage = name
	if version != "" {
		c.Version, err = inv.ExpandVersion(version)
		return c, err
	}
	newest, exists := inventory.NewestVersion(inv, o)
	if !exists {
		return c, inventory.Errorf(inventory.KindRefused, "osimage", name, "osimage '%[1]s' has no version to promote: luna osimage build %[1]s", name)
	}
	if isAbandoned := newest != inv.SortedVersions(o.ID)[0] && !inv.Promotions(o.NewGroup()).Has(newest.ID); isAbandoned {
		return c, inventory.Errorf(inventory.KindRefused, "osimage", name, "the newest build is rolled back. Name the version: luna osimage promote %s VERSION", name)
	}
	if failedOn := canary.FailedOn(inv, newest.ID); failedOn != "" {
		return c, inventory.Errorf(inventory.KindRefused, "osimage", name, "the newest version has failed on %s. To promote it anyway: luna osimage promote %s %s", failedOn, name, newest.ID)
	}
	c.Version = newest.ID
	return c, nil
}

// rollbackOf returns the rollback of an osimage to a version. A version that is rolled back itself needs a promotion.
func rollbackOf(inv *inventory.Inventory, o *inventory.OSImage, to string) (inventory.Command, error) {
	id, err := inv.ExpandVersion(to)
	if err := cmp.Or(needUpgrade(inv), err); err != nil {
		return nil, err
	}
	if o.IsRolledBack(id) {
		return promotionOf(inv, o.Name, id)
	}
	return canary.RollbackOf(inv, o, id)
}

// needUpgrade refuses to change the version of a group while the heads of the previous release would not follow.
func needUpgrade(inv *inventory.Inventory) error {
	if inv.Format() >= inventory.FormatGroupVersions {
		return nil
	}
	return inventory.Errorf(inventory.KindRefused, "osimage", "", "promotions and rollbacks wait until all heads run this release: finish the upgrade, or pin a version")
}

// describePromotion adds who gets the version.
func describePromotion(w *api.Written, inv *inventory.Inventory, c inventory.PromoteVersion) {
	v, exists := inv.Version(c.Version)
	if !exists {
		return
	}
	text := fmt.Sprintf("version %s is promoted: %s", canary.Describe(v), targets.Audience(inv, v))
	if w.Entry == 0 {
		text = "after this change, " + text
	}
	w.Notice = strings.TrimSpace(text + "\n" + w.Notice)
}

// setState sets the state of a version, and the groups for which it is promoted now.
func setState(w *api.Version, inv *inventory.Inventory, o *inventory.OSImage, v *inventory.ImageVersion) {
	var groups []string
	for _, g := range inv.GroupsOf(o.ID) {
		if promoted, _ := inv.PromotedVersion(g); promoted == v {
			groups = append(groups, g.Name)
		}
	}
	w.PromotedGroups = hostlist.Compress(groups)
	wasPromoted := inv.Promotions(o.NewGroup()).Has(v.ID) && !inv.IsDraft(v, o.NewGroup())
	switch {
	case o.IsRolledBack(v.ID):
		w.State = api.VersionRolledBack
	case w.FailedOn != "":
		w.State = api.VersionFailed
	case groups == nil && w.PinnedGroups+w.PinnedNodes != "":
		w.State = api.VersionPinned
	case groups != nil, wasPromoted:
		w.State = api.VersionPromoted
	default:
		w.State = api.VersionDraft
	}
}

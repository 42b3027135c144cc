package server

import (
	"fmt"
	"slices"
	"strings"

	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/inventory/hostlist"
	"github.com/clustervision/luna/rollout/targets"
)

// promotionOf returns the promotion of a version for all groups. An empty version is the newest one.
func promotionOf(inv *inventory.Inventory, name, version string) (c inventory.PromoteVersion, err error) {
	o, exists := inv.OSImage(name)
	if !exists {
		return c, inventory.NotFound("osimage", name)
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
	c.Version = newest.ID
	return c, nil
}

// describePromotion adds who gets the version, and the newer build that the next rollout would try.
func describePromotion(w *api.Written, inv *inventory.Inventory, c inventory.PromoteVersion) {
	v, exists := inv.Version(c.Version)
	if !exists {
		return
	}
	text := fmt.Sprintf("version %s is promoted: %s", v.ID, targets.Audience(inv, v))
	if w.Entry == 0 {
		text = "after this change, " + text
	}
	if newest, _ := inv.NewestVersion(v.Image); newest != nil && newest.ID != v.ID {
		text += fmt.Sprintf("\nluna node redeploy tries the newer version %s, unless you add --promoted, or run: luna osimage rollback %s --to %s", newest.ID, c.OSImage, v.ID)
	}
	w.Notice = strings.TrimSpace(text + "\n" + w.Notice)
}

// setPromotions sets the fields about the promotions of a version.
func setPromotions(w *api.Version, inv *inventory.Inventory, o *inventory.OSImage, v *inventory.ImageVersion) {
	if !o.Staged {
		return
	}
	w.Promoted = slices.Contains(inv.PromotedVersions(o, 0), v)
	var groups []string
	for g := range inv.Groups() {
		unpinned := inventory.Group{ID: g.ID, OSImage: g.OSImage}
		if intended, err := inv.IntendedVersion(&unpinned, nil); err == nil && intended == v {
			groups = append(groups, g.Name)
		}
	}
	w.PromotedGroups = hostlist.Compress(groups)
	w.Draft = groups == nil && inv.AwaitsCanary(v, &inventory.Group{OSImage: o.ID})
}

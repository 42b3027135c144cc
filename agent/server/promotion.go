package server

import (
	"context"
	"strings"

	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/inventory/hostlist"
	"github.com/clustervision/luna/rollout/canary"
	"github.com/clustervision/luna/rollout/targets"
)

// promotionOf returns the promotion of a version for all groups. An empty version is the newest one.
func promotionOf(inv *inventory.Inventory, o *inventory.OSImage, version string) (inventory.Command, error) {
	if version == "" {
		newest, exists := inventory.NewestVersion(inv, o)
		switch {
		case !exists:
			return nil, refuseFor(o, "osimage '%[1]s' has no version to promote: luna osimage build %[1]s", o.Name)
		case newest != inv.SortedVersions(o.ID)[0] && !inv.Promotions(o.NewGroup()).Has(newest.ID): // an abandoned draft
			return nil, refuseFor(o, "the newest build is rolled back. Name the version: luna osimage promote %s VERSION", o.Name)
		case canary.NotPassedBy(inv, newest.ID) != "":
			const text = "the newest version has failed on %s, or has no result there. To promote it anyway: luna osimage promote %s %s"
			return nil, refuseFor(o, text, canary.NotPassedBy(inv, newest.ID), o.Name, newest.ID)
		}
		version = newest.ID
	}
	return inventory.PromoteVersion{OSImage: o.Name, Version: version}, nil
}

func refuseFor(o *inventory.OSImage, format string, args ...any) error {
	return inventory.Errorf(inventory.KindRefused, "osimage", o.Name, format, args...)
}

func rollbackOf(inv *inventory.Inventory, o *inventory.OSImage, version string) (inventory.Command, error) {
	return canary.RollbackOf(inv, o, version)
}

// changeVersion writes the promotion or the rollback that commandOf returns, and describes its effect.
func (s *Server) changeVersion(ctx context.Context, image, version string, commandOf func(*inventory.Inventory, *inventory.OSImage, string) (inventory.Command, error)) (*api.Written, error) {
	before := s.Mesh.View()
	o, exists := before.OSImage(image)
	if !exists {
		return nil, inventory.NotFound("osimage", image)
	}
	if before.Format() < inventory.FormatGroupVersions { // the heads of the previous release would not follow
		return nil, refuseFor(o, "promotions and rollbacks wait until all heads run this release: finish the upgrade, or pin a version")
	}
	id, err := before.ExpandVersion(version)
	if err != nil {
		return nil, err
	}
	c, err := commandOf(before, o, id)
	if err != nil {
		return nil, err
	}
	_, _, after, _ := s.Mesh.Preview(caller(ctx).Asker(), c)
	w, err := s.write(ctx, c)
	if err != nil {
		return nil, err
	}
	if hasChanged := w.Entry != 0 || len(w.Changes) > 0; !hasChanged || after == nil {
		return w, nil
	}
	text := describeVersions(before, after, o.ID, c)
	if w.Entry == 0 {
		text = "after this change, " + text
	}
	w.Notice = strings.TrimSpace(text + "\n" + w.Notice)
	return w, nil
}

// describeVersions says what groups get after a promotion or a rollback, and which nodes still run the rolled-back versions.
func describeVersions(before, after *inventory.Inventory, image inventory.ID, c inventory.Command) string {
	text := targets.Moves(before, after, image)
	if p, isPromotion := c.(inventory.PromoteVersion); isPromotion {
		v, _ := after.Version(p.Version)
		return "version " + canary.Describe(v) + " is promoted: " + text
	}
	text += ". The image directory does not change"
	uses := usesOf(after, image)
	for _, id := range c.(inventory.RollBack).Versions {
		text += "\nversion " + id + " is rolled back"
		if nodes := hostlist.Compress(uses[id].Outdated); nodes != "" {
			text += ", and stays on these nodes until their next installation: " + nodes
		}
	}
	o, _ := after.OSImageByID(image)
	if draft, exists := after.Draft(o.NewGroup()); exists {
		text += "\nversion " + canary.Describe(draft) + " stays a draft, which the redeployment of a whole group tries unless you add --promoted"
	}
	return text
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

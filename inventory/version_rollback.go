package inventory

import (
	"slices"
	"strings"
)

// Rollback is a change of the boot version of an osimage. Its stored result is the field withdrawn of the osimage. So a later
// build takes effect as usual, and an undo reverts the rollback.
type Rollback struct {
	Image      *OSImage
	To         *ImageVersion // the boot version after the rollback
	RolledBack []string      // IDs of the newer versions that are not rolled back yet

	promotion *Promotion // for the groups of a staged osimage that would not get To
}

// RollbackOf returns the rollback of an osimage to a version. to is an ID or its beginning. An empty text selects the newest earlier
// version that has run, or else that has not failed.
func RollbackOf(inv *Inventory, osimage, to string) (Rollback, error) {
	image, ok := inv.OSImage(osimage)
	if !ok {
		return Rollback{}, NotFound(tOSImage, osimage)
	}
	versions := inv.SortedVersions(image.ID)
	id, err := inv.ExpandVersion(to)
	if to == "" {
		id, err = previousVersion(inv, image)
	}
	if err != nil {
		return Rollback{}, err
	}
	at := slices.IndexFunc(versions, func(v *ImageVersion) bool { return v.ID == id })
	switch {
	case at < 0:
		return Rollback{}, Errorf(KindNotFound, tVersion, shorten(to), "osimage '%[1]s' has no version '%[2]s': `luna osimage versions %[1]s` lists the versions", osimage, shorten(to))
	case !versions[at].Ready:
		return Rollback{}, Errorf(KindRefused, tOSImage, osimage, "version %s cannot be booted yet: %d of %d heads have fetched it", id, len(versions[at].Holders), inv.Replicas())
	}
	r := Rollback{Image: image, To: versions[at]}
	for _, v := range versions[:at] {
		if !image.IsRolledBack(v.ID) {
			r.RolledBack = append(r.RolledBack, v.ID)
		}
	}
	if image.Staged {
		r.promotion = r.missingPromotion(inv, to != "")
	}
	return r, nil
}

// missingPromotion returns the promotion that a rollback needs, or nil. A group that loses its version returns to its own earlier one,
// unless it has none, or the administrator has named a version that was never promoted.
func (r Rollback) missingPromotion(inv *Inventory, isNamed bool) *Promotion {
	after := *r.Image
	after.RolledBack = r.rolledBack()
	isChosen := isNamed && !slices.Contains(inv.PromotedVersions(r.Image, 0), r.To)
	var needy []ID
	for _, group := range append(inv.OtherGroups(after.ID), 0) {
		was, _ := inv.promoted(r.Image, group, anyVersion)
		is, hasVersion := inv.promoted(&after, group, anyVersion)
		if !hasVersion || (isChosen && is != was) {
			needy = append(needy, group)
		}
	}
	if needy == nil {
		return nil
	}
	return &Promotion{Version: r.To.ID, Except: inv.OtherGroups(after.ID, needy...)}
}

// previousVersion returns the ID of the version that is to replace the newest version. It skips failed versions, and prefers one that
// has run.
func previousVersion(inv *Inventory, image *OSImage) (string, error) {
	versions := slices.DeleteFunc(inv.SortedVersions(image.ID), func(v *ImageVersion) bool { return image.IsRolledBack(v.ID) })
	promoted := inv.PromotedVersions(image, 0)
	isUntried := func(v *ImageVersion) bool { return !slices.Contains(promoted, v) && inv.Proof(v.ID).Trials == nil }
	for image.Staged && len(versions) > 2 && isUntried(versions[0]) { // no node has got this draft, so the administrator means an older version
		versions = versions[1:]
	}
	ready := slices.DeleteFunc(slices.Clone(versions), func(v *ImageVersion) bool { return !v.Ready })
	switch {
	case len(ready) > 0 && !versions[0].Ready: // the user may mean either version
		return "", Errorf(KindRefused, tOSImage, image.Name, "nodes boot version %[2]s, and the heads are still fetching version %[3]s. Name the good version: luna osimage rollback %[1]s --to VERSION", image.Name, ready[0].ID, versions[0].ID)
	case len(ready) < 2:
		return "", Errorf(KindRefused, tOSImage, image.Name, "osimage '%[1]s' has no earlier version that nodes can boot: `luna osimage versions %[1]s` lists the versions", image.Name)
	}
	// The first of the conditions that a version fulfills decides.
	wasPromoted := func(v *ImageVersion) bool { return image.Staged && slices.Contains(promoted, v) }
	ran := func(v *ImageVersion) bool { return hasRun(v, inv.Proof(v.ID)) }
	isPresent := func(v *ImageVersion) bool { return wasPromoted(v) && inv.IsDraft(ready[0], 0) }
	ranPromoted := func(v *ImageVersion) bool { return wasPromoted(v) && ran(v) }
	for _, condition := range []func(*ImageVersion) bool{isPresent, ranPromoted, ran, wasPromoted, anyVersion} {
		for _, v := range ready[1:] {
			if condition(v) && !inv.Proof(v.ID).HasFailed(0) {
				return v.ID, nil
			}
		}
	}
	return "", Errorf(KindRefused, tOSImage, image.Name, "all earlier versions of osimage '%[1]s' have failed on their canaries: build a corrected version, or name a version with --to", image.Name)
}

// rolledBack returns the field withdrawn of the osimage after the rollback.
func (r Rollback) rolledBack() string {
	ids := strings.FieldsFunc(r.Image.RolledBack, func(c rune) bool { return c == ',' })
	ids = slices.DeleteFunc(append(ids, r.RolledBack...), func(id string) bool { return id == r.To.ID })
	return strings.Join(ids, ",")
}

// Command returns the change of the field withdrawn.
func (r Rollback) Command() Apply {
	p := Given(OSImageSettings{RolledBack: r.rolledBack()}, "withdrawn")
	return Apply{Document: Document{Luna: DocumentVersion, OSImages: Objects[OSImageSettings]{r.Image.Name: p}}, Mode: ModeChange}
}

// Change returns the whole rollback. This is [Rollback.Command], unless a staged osimage also needs a promotion.
func (r Rollback) Change() Command {
	if r.promotion == nil {
		return r.Command()
	}
	return PromoteVersion{OSImage: r.Image.Name, Promotion: *r.promotion, RolledBack: new(r.rolledBack())}
}

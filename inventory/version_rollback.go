package inventory

import (
	"slices"
	"strings"
)

// Rollback is a change of the boot version of an osimage. The only stored result is the field withdrawn of the osimage. So a later
// pack takes effect as usual, and an undo reverts the rollback.
type Rollback struct {
	Image     *OSImage
	To        *ImageVersion // the boot version after the rollback
	Withdrawn []string      // IDs of the newer versions that are not withdrawn yet
}

// RollbackOf returns the rollback of an osimage to a version. to is an ID or its beginning. An empty text selects the newest earlier
// version that has not failed.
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
		if !image.IsWithdrawn(v.ID) {
			r.Withdrawn = append(r.Withdrawn, v.ID)
		}
	}
	return r, nil
}

// previousVersion returns the ID of the version that is to replace the newest version. It skips failed versions.
func previousVersion(inv *Inventory, image *OSImage) (string, error) {
	versions := slices.DeleteFunc(inv.SortedVersions(image.ID), func(v *ImageVersion) bool { return image.IsWithdrawn(v.ID) })
	ready := slices.DeleteFunc(slices.Clone(versions), func(v *ImageVersion) bool { return !v.Ready })
	switch {
	case len(ready) > 0 && !versions[0].Ready: // the user may mean either version
		return "", Errorf(KindRefused, tOSImage, image.Name, "nodes boot version %[2]s, and the heads are still fetching version %[3]s. Name the good version: luna osimage rollback %[1]s --to VERSION", image.Name, ready[0].ID, versions[0].ID)
	case len(ready) < 2:
		return "", Errorf(KindRefused, tOSImage, image.Name, "osimage '%[1]s' has no earlier version that nodes can boot: `luna osimage versions %[1]s` lists the versions", image.Name)
	}
	if good := inv.inPlaceOf(ready[0], 0); good != ready[0] { // nodes already boot this version
		return good.ID, nil
	}
	for _, v := range ready[1:] {
		if !inv.Proof(v.ID).HasFailed(0) {
			return v.ID, nil
		}
	}
	return "", Errorf(KindRefused, tOSImage, image.Name, "all earlier versions of osimage '%[1]s' have failed on their canaries: build a corrected version, or name a version with --to", image.Name)
}

// Command returns the change of the osimage.
func (r Rollback) Command() Apply {
	ids := strings.FieldsFunc(r.Image.Withdrawn, func(c rune) bool { return c == ',' })
	ids = slices.DeleteFunc(append(ids, r.Withdrawn...), func(id string) bool { return id == r.To.ID })
	p := Given(OSImageSettings{Withdrawn: strings.Join(ids, ",")}, "withdrawn")
	return Apply{Document: Document{Luna: DocumentVersion, OSImages: Objects[OSImageSettings]{r.Image.Name: p}}, Mode: ModeChange}
}

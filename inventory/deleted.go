package inventory

import (
	"iter"
	"slices"
	"time"
)

// DeletedVersion is a version of a deleted osimage. The heads keep the artifacts until the time Until. If an
// administrator undoes the deletion, nodes can boot the osimage again.
type DeletedVersion struct {
	ImageVersion
	Until time.Time `json:"until"` // by the clock of the cluster
}

// DeletedFor is the time for which heads keep the artifacts of a deleted osimage.
const DeletedFor = 7 * 24 * time.Hour

func deletedKey(image ID, version string) []byte { return append(idKey(image), version...) }

// DeletedVersions returns the versions of all deleted osimages.
func (inv *Inventory) DeletedVersions() iter.Seq[*DeletedVersion] {
	return each[DeletedVersion](inv, tDeleted, "id")
}

// DeletedVersionsOf returns the versions of a deleted osimage.
func (inv *Inventory) DeletedVersionsOf(image ID) iter.Seq[*DeletedVersion] {
	return each[DeletedVersion](inv, tDeleted, "image", idKey(image)...)
}

// FollowImages stores the versions of osimages that the Tx deletes, and restores the versions of osimages that the
// Tx creates again. Only an undo creates an osimage again, because IDs are never reused. FollowImages reads the
// recorded changes of the Tx and so works for every command.
func (tx *Tx) FollowImages() {
	for _, m := range tx.mutations() {
		switch m.Table {
		case tVersion:
			v, ok := m.Before.(*ImageVersion)
			if !ok || m.After != nil || len(v.Holders) == 0 {
				continue
			}
			if _, stays := tx.OSImageByID(v.Image); !stays {
				// The clock of the cluster can be late by MaxAdvance.
				tx.put(tDeleted, &DeletedVersion{*v, tx.Clock().Add(DeletedFor + MaxAdvance)})
			}
		case tOSImage:
			if o, ok := m.After.(*OSImage); ok && m.Before == nil {
				restoreVersions(tx, o.ID)
			}
		}
	}
}

func restoreVersions(tx *Tx, image ID) {
	for _, d := range slices.Collect(tx.DeletedVersionsOf(image)) {
		if _, taken := tx.Version(d.ID); !taken { // an osimage with the same content may have been built since
			v := d.ImageVersion
			tx.put(tVersion, &v)
		}
		tx.drop(tDeleted, d)
	}
}

// ForgetDeleted removes the expired deleted versions.
func (tx *Tx) ForgetDeleted() {
	for _, d := range slices.Collect(tx.DeletedVersions()) {
		if !tx.Clock().Before(d.Until) {
			tx.drop(tDeleted, d)
		}
	}
}

// KeepHolders removes heads from the holders of a deleted version, or of all deleted versions if version is empty.
// keep reports whether a head remains a holder. A version without holders is removed.
func (tx *Tx) KeepHolders(version string, keep func(head ID) bool) {
	for _, old := range slices.Collect(tx.DeletedVersions()) {
		if version != "" && old.ID != version {
			continue
		}
		d := *old
		d.Holders = slices.DeleteFunc(slices.Clone(old.Holders), func(id ID) bool { return !keep(id) })
		switch {
		case len(d.Holders) == 0:
			tx.drop(tDeleted, old)
		case len(d.Holders) < len(old.Holders):
			tx.put(tDeleted, &d)
		}
	}
}

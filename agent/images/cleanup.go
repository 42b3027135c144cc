package images

import (
	"context"
	"errors"
	"os"
	"slices"
	"time"

	"github.com/clustervision/luna/inventory"
)

// unknownFor is how long an artifact without a version stays on disk. The version may be in preparation, or
// unknown to the local head.
const unknownFor = 10 * time.Minute

// cleanUp stops seeding and removes unneeded artifacts.
func (k *keeper) cleanUp(ctx context.Context) {
	inv := k.mesh.View()
	needed := neededBy(inv)
	for id := range k.warned {
		if _, ok := inv.Version(id); !ok {
			k.mesh.Warnings.Set(warningOf(id), nil)
			delete(k.warned, id)
		}
	}
	for v := range k.parsed {
		if present, _ := inv.Version(v.ID); present != v {
			delete(k.parsed, v)
		}
	}
	for hash, sum := range k.seeded {
		if !needed[sum] {
			k.stopSeeding(hash)
			k.tracked.Delete(hash)
		}
	}
	k.removeFiles(ctx)
}

// storedFiles returns the artifacts of a version, and its package list.
func storedFiles(v *inventory.ImageVersion) []inventory.Artifact {
	if v.PackageList == "" {
		return v.Artifacts()
	}
	return append(v.Artifacts(), inventory.Artifact{SHA256: v.PackageList})
}

// neededBy returns the artifacts of all versions.
func neededBy(inv *inventory.Inventory) map[string]bool {
	sums := map[string]bool{}
	for v := range inv.Versions() {
		for _, a := range storedFiles(v) {
			sums[a.SHA256] = true
		}
	}
	return sums
}

// removeFiles removes unneeded artifacts. The artifacts of deleted osimages stay for inventory.DeletedFor,
// unless the disk is nearly full. Only a head with the newest inventory removes files. After a start, and
// during a join or a restore, the inventory may have no versions yet.
func (k *keeper) removeFiles(ctx context.Context) {
	if !k.mesh.State().Rights().Newest {
		return
	}
	inv := k.mesh.View() // after the check
	if _, listed := inv.Head(k.mesh.Name); !listed {
		return // the log of a new cluster is still empty
	}
	k.removeDamaged(neededBy(inv))
	k.freeSpace(ctx, inv)
	needed := k.needed(inv)
	if len(k.unneeded(needed)) == 0 || !k.storeMu.TryLock() {
		return
	}
	defer k.storeMu.Unlock()
	for _, sum := range k.unneeded(needed) {
		if err := k.store.Remove(sum); err != nil {
			k.mesh.Log.Warn("cannot remove an artifact", "file", sum, "err", err)
			continue
		}
		k.mesh.Log.Info("artifact without image version removed", "file", sum)
	}
}

// unneeded returns old artifacts without a need.
func (k *keeper) unneeded(needed map[string]bool) (old []string) {
	all, err := k.store.List()
	if err != nil {
		k.mesh.Log.Warn("cannot list the artifacts", "err", err)
	}
	for _, sum := range all {
		st, err := os.Stat(k.store.Path(sum))
		if !needed[sum] && err == nil && time.Since(st.ModTime()) >= unknownFor {
			old = append(old, sum)
		}
	}
	return old
}

// removeDamaged removes unneeded damaged files.
func (k *keeper) removeDamaged(needed map[string]bool) {
	all, err := k.store.Aside()
	for _, sum := range all {
		if !needed[sum] {
			err = errors.Join(err, k.store.RemoveAside(sum))
		}
	}
	if err != nil {
		k.mesh.Log.Warn("cannot remove a damaged artifact", "err", err)
	}
}

// freeSpace removes artifacts of deleted osimages before their time, the oldest first, if the disk has no
// space for a second copy of the largest version.
func (i *Images) freeSpace(ctx context.Context, inv *inventory.Inventory) {
	var largest int64
	for v := range inv.Versions() {
		size := int64(0)
		for _, a := range v.Artifacts() {
			size += a.Size
		}
		largest = max(largest, size)
	}
	enough := func() bool { return i.store.HasRoom(largest) == nil }
	if len(i.deletedVersions()) == 0 || enough() || !i.storeMu.TryLock() {
		return
	}
	defer i.storeMu.Unlock()
	i.removeDeleted(ctx, enough)
}

// deletedVersions returns the locally held versions of deleted osimages, the oldest first.
func (i *Images) deletedVersions() (held []*inventory.DeletedVersion) {
	inv := i.mesh.View()
	self, ok := inv.Head(i.mesh.Name)
	for v := range inv.DeletedVersions() {
		if ok && slices.Contains(v.Holders, self.ID) {
			held = append(held, v)
		}
	}
	slices.SortStableFunc(held, func(a, b *inventory.DeletedVersion) int { return a.Until.Compare(b.Until) })
	return held
}

// needed returns the artifacts of the present versions, the uploads, and the artifacts kept for an undo.
func (i *Images) needed(inv *inventory.Inventory) map[string]bool {
	sums := neededBy(inv)
	for u := range inv.Uploads() {
		sums[u.SHA256] = true
	}
	for _, v := range i.deletedVersions() {
		for _, a := range storedFiles(&v.ImageVersion) {
			sums[a.SHA256] = true
		}
	}
	return sums
}

// removeDeleted removes artifacts of deleted osimages until the disk has enough space, and reports whether a
// file was removed. The inventory first gets the news about the loss of the version. The caller holds the lock
// for building, because a build may use an old artifact from the store.
func (i *Images) removeDeleted(ctx context.Context, enough func() bool) (removed bool) {
	log := i.mesh.Log
	for _, v := range i.deletedVersions() {
		if enough() {
			break
		}
		// After a second build of the same image directory, a new version has the same ID and artifacts. The local head
		// must keep the new version.
		if _, exists := i.mesh.View().Version(v.ID); exists {
			continue
		}
		if err := i.recordCopy(ctx, v.ID, false); err != nil {
			log.Warn("cannot remove a deleted image version from a nearly full disk yet", "image", v.ID, "err", err)
			break
		}
		needed := i.needed(i.mesh.View()) // an undo may have restored the version
		for _, a := range storedFiles(&v.ImageVersion) {
			if needed[a.SHA256] {
				continue
			}
			if err := i.store.Remove(a.SHA256); err != nil {
				log.Warn("cannot remove an artifact", "file", a.SHA256, "err", err)
				continue
			}
			removed = true
		}
		log.Warn("deleted image version removed from a nearly full disk, an undo cannot restore it here", "image", v.ID)
	}
	return removed
}

package fsm

import (
	"slices"
	"sync"

	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/inventory/hostlist"
	"github.com/clustervision/luna/node/history"
)

// This file decides which versions of an osimage the heads keep.

// versionsKept is the number of versions older than the boot version that stay for each osimage. Nodes may still be
// booting an older version.
const versionsKept = 2

// waysBackKept is the number of proven versions that stay: the present one, and the one for a rollback.
const waysBackKept = 2

// deleteOldVersions deletes the versions older than the boot version. The newest versionsKept that nodes can boot stay, and so do
// the ways back, the last good version and the versions that are pinned or running.
func deleteOldVersions(tx *inventory.Tx, o *inventory.OSImage) {
	boot, ok := tx.BootVersion(o.ID)
	if o.Staged { // otherwise the drafts would pile up
		boot, ok = tx.NewestVersion(o.ID)
	}
	if !ok {
		return
	}
	var older []*inventory.ImageVersion
	for v := range tx.VersionsOf(o.ID) {
		if v.ID != boot.ID && v.Compare(boot) < 0 {
			older = append(older, v)
		}
	}
	slices.SortFunc(older, func(a, b *inventory.ImageVersion) int { return b.Compare(a) })
	uses := sync.OnceValue(func() map[string]history.Use { return usesOf(tx) })
	waysBack := waysBackOf(tx, o.ID)
	kept := 0
	for _, v := range older {
		if kept < versionsKept && !o.IsRolledBack(v.ID) {
			if v.Ready || isFormat1(tx) {
				kept++
			}
		} else if !slices.Contains(waysBack, v) && !isLastGood(tx, v) && !uses()[v.ID].IsUsed() {
			tx.Delete(v)
		}
	}
}

// waysBackOf returns the last versions that were proven or promoted, or else that have run. Groups advance at different times, so each
// group of a staged osimage adds its own.
func waysBackOf(tx *inventory.Tx, image inventory.ID) (all []*inventory.ImageVersion) {
	if predates(tx, formatStaging) {
		return nil
	}
	o, _ := tx.OSImageByID(image)
	add := func(versions []*inventory.ImageVersion, group inventory.ID) {
		count := 0
		for _, v := range versions {
			if count == waysBackKept || o.IsRolledBack(v.ID) {
				continue
			}
			all = append(all, v) // a failed version may still pass, and after a restore its files may return
			if v.Ready && !tx.Proof(v.ID).HasFailed(group) {
				count++
			}
		}
	}
	promoted := tx.PromotedVersions(o, 0)
	var proven, ran []*inventory.ImageVersion
	for _, v := range tx.SortedVersions(o.ID) {
		if isBackAndHealthy(tx.Proof(v.ID)) || slices.Contains(promoted, v) {
			proven = append(proven, v)
		} else if v.HasRun {
			ran = append(ran, v)
		}
	}
	add(slices.Concat(proven, ran), 0)
	if !o.Staged {
		return all
	}
	for _, group := range append(tx.OtherGroups(o.ID), 0) {
		add(tx.PromotedVersions(o, group), group)
	}
	return all
}

// isBackAndHealthy reports whether a node has returned healthy with a version.
func isBackAndHealthy(p inventory.Proof) bool {
	return slices.ContainsFunc(p.Trials, func(t inventory.Trial) bool { return t.BackAndHealthy })
}

// usesOf returns the uses that protect versions. The function reads all nodes.
func usesOf(tx *inventory.Tx) map[string]history.Use {
	if isFormat1(tx) {
		return nil
	}
	return history.Uses(&tx.Inventory, tx.Nodes())
}

func deleteVersion(tx *inventory.Tx, c inventory.DeleteVersion) error {
	v, ok := tx.Version(c.Version)
	if !ok {
		return inventory.NotFound("version", c.Version)
	}
	if boot, ok := tx.BootVersion(v.Image); ok && boot.ID == v.ID {
		return inventory.Errorf(inventory.KindInUse, "version", c.Version, "version %s is the one that nodes boot: build the image anew first", c.Version)
	}
	switch use := usesOf(tx)[v.ID]; {
	case use.Pins() != "":
		return inventory.Errorf(inventory.KindInUse, "version", v.ID, "version %s is pinned by %.200s: unset their field version first", v.ID, use.Pins())
	case use.IsUsed():
		return inventory.Errorf(inventory.KindInUse, "version", v.ID, "version %s runs on %.200s: install a different version on these nodes first", v.ID, hostlist.Compress(slices.Concat(use.Running, use.Restored)))
	case bootingGroup(tx, v) != "":
		return inventory.Errorf(inventory.KindInUse, "version", v.ID, "version %s is promoted for group '%s': promote another version first", v.ID, bootingGroup(tx, v))
	case isLastGood(tx, v):
		return inventory.Errorf(inventory.KindInUse, "version", v.ID, "version %s is the last good version, which nodes boot if a newer one fails: redeploy a node with a newer version first", v.ID)
	}
	tx.Delete(v)
	return nil
}

// bootingGroup returns the name of a group whose nodes boot a version of a staged osimage, or "".
func bootingGroup(tx *inventory.Tx, v *inventory.ImageVersion) string {
	if o, exists := tx.OSImageByID(v.Image); !exists || !o.Staged {
		return ""
	}
	for g := range tx.Groups() {
		if target, err := tx.TargetVersion(g, nil); err == nil && target.ID == v.ID {
			return g.Name
		}
	}
	return ""
}

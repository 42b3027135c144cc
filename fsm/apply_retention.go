package fsm

import (
	"slices"
	"sync"

	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/inventory/hostlist"
	"github.com/clustervision/luna/node/history"
)

// This file decides which versions of an osimage the heads keep.

// versionsKept is the number of the newest builds that stay, and of the latest versions in the history of each group.
const versionsKept = 3

// deleteOldVersions deletes the versions that are neither recent, nor pinned, nor running.
func deleteOldVersions(tx *inventory.Tx, o *inventory.OSImage) {
	kept := recentVersions
	if predates(tx, formatGroupVersions) {
		kept = keptBefore12
	}
	recent := kept(tx, o)
	uses := sync.OnceValue(func() map[string]history.Use { return usesOf(tx) })
	for _, v := range tx.SortedVersions(o.ID) {
		if !slices.Contains(recent, v) && !uses()[v.ID].IsUsed() {
			tx.Delete(v)
		}
	}
}

// recentVersions returns the newest builds and the last versions of each group. A version that lacks copies stays, but does not count.
func recentVersions(tx *inventory.Tx, o *inventory.OSImage) (recent []*inventory.ImageVersion) {
	add := func(latestFirst []*inventory.ImageVersion) {
		ready := 0
		for _, v := range latestFirst {
			if ready < versionsKept {
				recent = append(recent, v)
			}
			if v.Ready {
				ready++
			}
		}
	}
	add(tx.SortedVersions(o.ID))
	for _, g := range withNewGroup(tx, o.ID) {
		var promoted []*inventory.ImageVersion
		for _, p := range slices.Backward(tx.Promotions(g)) {
			v, _ := tx.Version(p.Version)
			promoted = append(promoted, v)
		}
		add(promoted)
	}
	return recent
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
	o, _ := tx.OSImageByID(v.Image) // its versions are deleted with it
	if versionOf(tx, o, o.NewGroup()) == v {
		return inventory.Errorf(inventory.KindInUse, "version", c.Version, "version %s is the one that nodes boot: build the image anew first", c.Version)
	}
	groups := tx.GroupsOf(o.ID)
	booting := slices.IndexFunc(groups, func(g *inventory.Group) bool { return versionOf(tx, o, g) == v })
	switch use := usesOf(tx)[v.ID]; {
	case use.Pins() != "":
		return inventory.Errorf(inventory.KindInUse, "version", v.ID, "version %s is pinned by %.200s: unset their field version first", v.ID, use.Pins())
	case use.IsUsed():
		return inventory.Errorf(inventory.KindInUse, "version", v.ID, "version %s runs on %.200s: install a different version on these nodes first", v.ID, hostlist.Compress(slices.Concat(use.Running, use.Restored)))
	case booting >= 0:
		return inventory.Errorf(inventory.KindInUse, "version", v.ID, "version %s is promoted for group '%s': promote another version first", v.ID, groups[booting].Name)
	case predates(tx, formatGroupVersions) && isLastGood(tx, o, v):
		return inventory.Errorf(inventory.KindInUse, "version", v.ID, "version %s is the last good version, which nodes boot if a newer one fails: redeploy a node with a newer version first", v.ID)
	}
	tx.Delete(v)
	return nil
}

// versionOf returns the version that a group needs, or nil.
func versionOf(tx *inventory.Tx, o *inventory.OSImage, g *inventory.Group) *inventory.ImageVersion {
	if !predates(tx, formatGroupVersions) {
		v, _ := tx.PromotedVersion(g)
		return v
	}
	if g.ID != 0 && (!o.Staged || g.Version != nil) {
		return nil
	}
	return before12(tx).Target(o, g.ID)
}

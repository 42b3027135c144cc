package fsm

import (
	"maps"
	"slices"

	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/node/history"
)

// This file keeps the facts from which the heads select the last good version of an osimage.

// noteVersionsThatRan sets HasRun for the versions that nodes run well. Answers to pings are weak evidence, so a version does not
// count while more nodes have yet to leave an older one. The function reads all nodes.
func noteVersionsThatRan(tx *inventory.Tx) {
	if predates(tx, formatFailedVersions) {
		return
	}
	runners := map[string]int{}
	withoutPin := map[string]int{}
	for n := range tx.Nodes() {
		version := history.RanWell(&tx.Inventory, n)
		runners[version]++
		g, _ := tx.GroupByID(n.Group)
		if _, isPinned := inventory.PinOf(g, n); !isPinned {
			withoutPin[version]++
		}
	}
	for _, id := range slices.Sorted(maps.Keys(runners)) {
		old, exists := tx.Version(id)
		if !exists || old.HasRun {
			continue
		}
		hasMoreNodes := func(other *inventory.ImageVersion) bool {
			return other.Compare(old) < 0 && withoutPin[other.ID] > runners[id]
		}
		if !slices.ContainsFunc(tx.SortedVersions(old.Image), hasMoreNodes) {
			v := *old
			v.HasRun = true
			tx.Put(&v)
		}
	}
}

func isLastGood(tx *inventory.Tx, v *inventory.ImageVersion) bool {
	good, exists := tx.LastGoodVersion(v.Image)
	return exists && good.ID == v.ID && !predates(tx, formatFailedVersions)
}

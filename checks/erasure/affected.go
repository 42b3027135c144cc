package erasure

import (
	"reflect"
	"slices"

	"github.com/clustervision/luna/boot/method"
	"github.com/clustervision/luna/inventory"
)

// sharedObjects are the types of objects that decide about the boots of several groups.
var sharedObjects = []string{"osimage", "version", "netboot"}

// affected returns the nodes whose outlook may differ, including the deleted ones.
func affected(before, after *inventory.Inventory) []inventory.ID {
	ids, areFew := after.NodesChangedSince(before)
	hasChanged := func(object string) bool { return before.Revision(object) != after.Revision(object) }
	concernsAll := !areFew || slices.ContainsFunc(sharedObjects, hasChanged)
	for _, inv := range []*inventory.Inventory{before, after} {
		for g := range inv.Groups() {
			if !concernsAll && treatsDisksAlike(before, after, g.ID) {
				continue
			}
			for n := range inv.NodesOf(g.ID) {
				ids = append(ids, n.ID)
			}
		}
	}
	slices.Sort(ids)
	return slices.Compact(ids)
}

// treatsDisksAlike reports whether a group differs at most in fields that are known to have no effect on disks.
func treatsDisksAlike(before, after *inventory.Inventory, group inventory.ID) bool {
	was, existed := before.GroupByID(group)
	is, exists := after.GroupByID(group)
	if was == is || !existed || !exists {
		return was == is
	}
	changed := *was
	changed.Comment = is.Comment
	changed.Vars = is.Vars
	if sets, _ := method.DiskSets(was.GroupSettings); sets == nil { // otherwise an interface can need a newer installer, for which an erasure waits
		changed.Interfaces = is.Interfaces
	}
	return reflect.DeepEqual(&changed, is)
}

package templates

import (
	"iter"
	"reflect"
	"regexp"
	"slices"

	"github.com/clustervision/luna/inventory"
)

// Reach has the nodes whose setups can differ between two inventories.
type Reach struct {
	// All means that unchanged nodes can have other setups too.
	All bool

	after   *inventory.Inventory
	changed []*inventory.Node // in a way that templates can see
	deleted bool
}

// ReachOf compares two inventories without rendering. The cost of a change of a few nodes does not depend on the size of the cluster.
// before can be nil.
func ReachOf(before, after *inventory.Inventory) Reach {
	r := Reach{after: after}
	ids, areFew := after.NodesChangedSince(before)
	isOtherChange := func(object string) bool { return object != "node" && before.Revision(object) != after.Revision(object) }
	if !areFew || slices.ContainsFunc(Sources[:], isOtherChange) {
		r.All = true
		return r
	}
	earlier := New(before)
	later := New(after)
	for _, id := range ids {
		was, existed := before.NodeByID(id)
		is, exists := after.NodeByID(id)
		switch {
		case !exists:
			r.deleted = true
		case !existed || !lookAlike(earlier, later, was, is):
			r.changed = append(r.changed, is)
		}
	}
	r.All = !r.IsEmpty() && listsNodes(after)
	return r
}

// ManyNodesDiffer reports whether nodes have changed, and the journal no longer tells which. No earlier result is useful then.
func ManyNodesDiffer(before, after *inventory.Inventory) bool {
	if before.Revision("node") == after.Revision("node") {
		return false
	}
	_, areFew := after.NodesChangedSince(before)
	return !areFew
}

// IsEmpty reports whether templates see no difference between the inventories.
func (r Reach) IsEmpty() bool { return !r.All && !r.deleted && len(r.changed) == 0 }

// Nodes returns the nodes of the later inventory.
func (r Reach) Nodes() iter.Seq[*inventory.Node] {
	if r.All {
		return r.after.Nodes()
	}
	return slices.Values(r.changed)
}

// MayDiffer reports whether the files of a node can differ in two inventories. It renders nothing.
func MayDiffer(before, after *inventory.Inventory) bool {
	if before.Count("file")+after.Count("file") == 0 {
		return false
	}
	if !slices.ContainsFunc(Sources[:], func(object string) bool { return before.Revision(object) != after.Revision(object) }) {
		return false
	}
	for range ReachOf(before, after).Nodes() {
		return true
	}
	return false
}

// lookAlike reports whether templates see no difference between the two forms of a node.
func lookAlike(before, after *Renderer, was, is *inventory.Node) bool {
	return was == is || reflect.DeepEqual(before.site.node(was), after.site.node(is))
}

// nodeLists matches the ways in which a template reads other nodes.
var nodeLists = regexp.MustCompile(`\b(Nodes|Groups|nodes)\b`)

// listsNodes reports whether a template may read other nodes than its own.
func listsNodes(inv *inventory.Inventory) bool {
	return slices.ContainsFunc(slices.Collect(inv.Files()), readsLists)
}

func readsLists(f *inventory.File) bool {
	if !f.Template {
		return false
	}
	content, _ := f.Bytes() // an invalid content reads nothing
	return nodeLists.Match(content)
}

// ListReaders returns one node for each template that may read other nodes, if a node gets the template.
func ListReaders(inv *inventory.Inventory) (readers []*inventory.Node) {
	for f := range inv.Files() {
		if !readsLists(f) {
			continue
		}
		for n := range inv.Nodes() {
			if Gets(inv, n, f) {
				readers = append(readers, n)
				break
			}
		}
	}
	return readers
}

package outdated

import (
	"slices"

	"github.com/clustervision/luna/inventory"
)

// index has the positions of the changes in a log entry. One entry can change all nodes, and a request can have a query for each node.
type index struct {
	changes []inventory.Change
	general []int                  // of other objects than nodes
	byNode  map[inventory.ID][]int // without the creation of the node
}

func (l *Log) indexOf(e *inventory.Entry) index {
	if known, ok := l.indexes[e]; ok {
		return known
	}
	x := index{changes: e.Changes, byNode: map[inventory.ID][]int{}}
	for i, c := range e.Changes {
		switch {
		case c.Stage == inventory.Drafted: // reaches the nodes with its promotion
		case c.Object != "node":
			x.general = append(x.general, i)
		case c.Before != nil:
			x.byNode[c.ID] = append(x.byNode[c.ID], i)
		}
	}
	l.indexes[e] = x
	return x
}

// ofOtherNodes returns the changes of all nodes but one.
func (x index) ofOtherNodes(node inventory.ID) (positions []int) {
	for i, c := range x.changes {
		if c.Object == "node" && c.ID != node {
			positions = append(positions, i)
		}
	}
	return positions
}

// rest returns the changes that ofOtherNodes leaves out, apart from the creation of the node.
func (x index) rest(node inventory.ID) []int {
	positions := slices.Concat(x.general, x.byNode[node])
	slices.Sort(positions)
	return positions
}

package inventory

import (
	"iter"
	"slices"
	"sync/atomic"
)

// journalLength is the number of changes of nodes that an Inventory remembers for NodesChangedSince.
const journalLength = 4096

// journalKeys counts the entries of all journals. So only an Inventory and its successors have common entries.
var journalKeys atomic.Uint64

// changedNodes returns the nodes with a changed object, status or used address, sorted by ID.
func changedNodes(changes []mutation) []ID {
	var nodes []ID
	for _, m := range changes {
		o := m.After
		if o == nil {
			o = m.Before
		}
		switch o := o.(type) {
		case *Node:
			nodes = append(nodes, o.ID)
		case *Status:
			nodes = append(nodes, o.Node)
		case *UsedAddress:
			nodes = append(nodes, o.Holder)
		}
	}
	slices.Sort(nodes)
	return slices.Compact(nodes)
}

// Changed returns the objects of a type that the Tx has changed so far: each before the Tx and now. A missing object is nil.
func Changed[T any](tx *Tx) iter.Seq2[*T, *T] {
	return func(yield func(before, after *T) bool) {
		for _, m := range tx.mutations() {
			before, _ := m.Before.(*T)
			after, _ := m.After.(*T)
			if (before != nil || after != nil) && !yield(before, after) {
				return
			}
		}
	}
}

// addToJournal records changed nodes, and forgets the oldest records.
func (s *store) addToJournal(nodes []ID) {
	for _, id := range nodes[max(0, len(nodes)-journalLength):] {
		journal := s.writable(indexOf(tDerived, "journal").position)
		journal.Set(item{string(idKey(ID(journalKeys.Add(1)))), id})
		if journal.Len() > journalLength {
			journal.PopMin()
		}
	}
}

// NodesChangedSince returns the nodes that were added, changed or deleted after an earlier inventory, and the nodes with
// a new status. ok is false if the changes are unknown: after many changes, after a snapshot has replaced the state,
// or if earlier is nil. The caller must then read all nodes.
func (inv *Inventory) NodesChangedSince(earlier *Inventory) (nodes []ID, ok bool) {
	if earlier == nil {
		return nil, false
	}
	last, ok := earlier.tree(tDerived, "journal").Max()
	if !ok {
		return nil, inv.tree(tDerived, "journal").Len() == 0
	}
	if inv.first(tDerived, "journal", []byte(last.key)) == nil {
		return nil, false
	}
	for id := range inv.ascend(tDerived, "journal", nameKey(last.key), nil) {
		nodes = append(nodes, id.(ID))
	}
	slices.Sort(nodes)
	return slices.Compact(nodes), true
}

// ChangedNodes returns the existing nodes that may have changed between two states. After many changes, these are all nodes.
func ChangedNodes(before, after *Inventory) (nodes []*Node) {
	ids, areFew := after.NodesChangedSince(before)
	if !areFew {
		return slices.Collect(after.Nodes())
	}
	for _, id := range ids {
		if n, exists := after.NodeByID(id); exists {
			nodes = append(nodes, n)
		}
	}
	return nodes
}

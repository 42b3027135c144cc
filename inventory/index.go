package inventory

import (
	"fmt"
	"iter"
	"slices"
	"sort"
	"strings"

	"github.com/tidwall/btree"
)

// item is an entry of an index.
type item struct {
	key    string
	object any
}

// tree contains the entries of an index, sorted by key. A copy of a tree shares all unchanged parts with the original.
type tree = btree.BTreeG[item]

// mutation is the change of an object in a Tx. Before is nil for a new object, and After is nil for a deleted object.
type mutation struct {
	Table         string
	Before, After any
}

// store contains the indexes of all tables.
type store struct {
	trees []*tree // by index.position

	// The following fields are nil outside of a Tx.
	private []bool               // by index.position: the tree has no other reader, so a change needs no copy
	changes []mutation           // in the order of the last change of each object; earlier changes are zero
	changed map[changedKey]int32 // position in changes
}

// changedKey identifies an object by the position of the index "id", and by the key in the index.
type changedKey struct {
	position int
	key      string
}

func emptyStore() store {
	s := store{trees: make([]*tree, indexCount)}
	for i := range s.trees {
		s.trees[i] = btree.NewBTreeGOptions(func(a, b item) bool { return a.key < b.key }, btree.Options{Degree: 16, NoLocks: true})
	}
	return s
}

// open returns a copy of the store that accepts changes.
func (s *store) open() store {
	clear(s.private)
	return store{trees: slices.Clone(s.trees), private: make([]bool, len(s.trees)), changed: map[changedKey]int32{}}
}

func (s *store) tree(table, index string) *tree { return s.trees[indexOf(table, index).position] }

// writable returns a tree that the caller may change.
func (s *store) writable(position int) *tree {
	if !s.private[position] {
		shared := *s.trees[position] // Copy writes to its receiver
		s.trees[position], s.private[position] = shared.Copy(), true
	}
	return s.trees[position]
}

// put stores an object.
func (s *store) put(table string, o any) { s.replace(table, o, o) }

// drop deletes an object. A missing object is a bug, and the state of the head would differ from the remaining heads.
func (s *store) drop(table string, o any) {
	if s.replace(table, o, nil) == nil {
		panic(fmt.Sprintf("inventory: a deleted %s does not exist", table))
	}
}

// replace replaces the object with the ID of o in all indexes, and returns the former object.
func (s *store) replace(table string, o, after any) (before any) {
	primary := indexOf(table, "id")
	id := primary.keyOf(o, "")
	old, _ := s.trees[primary.position].Get(item{key: id})
	for _, i := range indexes[table] {
		was, is := i.keyOf(old.object, id), i.keyOf(after, id)
		if was != "" && was != is {
			s.writable(i.position).Delete(item{key: was})
		}
		for _, alias := range i.aliasesOf(old.object) {
			s.writable(i.position).Delete(item{key: string(alias)})
		}
		if is != "" {
			s.writable(i.position).Set(item{is, after})
		}
		for _, alias := range i.aliasesOf(after) {
			s.writable(i.position).Set(item{string(alias), after})
		}
	}
	m, key := mutation{table, old.object, after}, changedKey{primary.position, id}
	if at, ok := s.changed[key]; ok {
		m.Before, s.changes[at] = s.changes[at].Before, mutation{}
	}
	s.changed[key] = int32(len(s.changes))
	s.changes = append(s.changes, m)
	return old.object
}

// mutations returns the changes of the Tx, with one entry for each object.
func (s *store) mutations() []mutation {
	all := make([]mutation, 0, len(s.changed))
	for _, m := range s.changes {
		if m.Before != nil || m.After != nil {
			all = append(all, m)
		}
	}
	return all
}

// first returns the object with the key in a unique index, or nil.
func (s *store) first(table, index string, key []byte) any {
	found, _ := s.tree(table, index).Get(item{key: string(key)})
	return found.object
}

// read calls f with a tree. Changes during the call do not alter this tree.
func (s *store) read(table, index string, f func(*tree)) {
	at := indexOf(table, index).position
	if s.private == nil || !s.private[at] {
		f(s.trees[at])
		return
	}
	s.private[at] = false
	f(s.trees[at])
	s.private[at] = true
}

// scan yields the objects whose keys begin with the prefix.
func (s *store) scan(table, index string, prefix []byte) iter.Seq[any] {
	return s.ascend(table, index, prefix, prefix)
}

// ascend yields the objects from a key upwards, while the keys begin with the prefix.
func (s *store) ascend(table, index string, from, prefix []byte) iter.Seq[any] {
	return s.walk(table, index, (*tree).Ascend, string(from), string(prefix))
}

// descend yields the objects from a key downwards, while the keys begin with the prefix.
func (s *store) descend(table, index string, from, prefix []byte) iter.Seq[any] {
	return s.walk(table, index, (*tree).Descend, string(from), string(prefix))
}

func (s *store) walk(table, index string, direction func(*tree, item, func(item) bool), from, prefix string) iter.Seq[any] {
	return func(yield func(any) bool) {
		s.read(table, index, func(t *tree) {
			direction(t, item{key: from}, func(i item) bool { return strings.HasPrefix(i.key, prefix) && yield(i.object) })
		})
	}
}

// typed converts the objects of a table to their type.
func typed[T any](all iter.Seq[any]) iter.Seq[*T] {
	return func(yield func(*T) bool) { all(func(o any) bool { return yield(o.(*T)) }) }
}

// rank returns the number of entries with a lower key.
func rank(t *tree, key []byte) int {
	return sort.Search(t.Len(), func(i int) bool {
		found, _ := t.GetAt(i)
		return found.key >= string(key)
	})
}

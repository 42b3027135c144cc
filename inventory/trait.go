package inventory

import (
	"iter"
	"slices"
	"strings"
)

// Trait is a property of the status of a node. The inventory has an index of the nodes with each trait.
type Trait byte

// The traits of nodes.
const (
	TraitInstalls Trait = iota // the last report is from the installer or from the operating system
	TraitWasUp                 // the node has answered a ping in one of its last boots
	TraitUp                    // the node answers pings
	TraitDown                  // the node no longer answers pings
	TraitTroubled              // the node is down, or its boot is unfinished or had problems
)

// traitKeys returns the keys of a node in the index of traits.
func (inv *Inventory) traitKeys(node ID) (keys []string) {
	s, ok := inv.Status(node)
	if !ok {
		return nil
	}
	n, ok := inv.NodeByID(node)
	if !ok {
		return nil
	}
	last, pinged := s.Reported().Stage, !s.Off && !s.Failed && !s.UpSince.IsZero()
	for trait, has := range [...]bool{
		TraitInstalls: last != "" && !strings.HasPrefix(last, "boot."),
		TraitWasUp:    slices.ContainsFunc(s.Boots, func(b Boot) bool { _, up := b.At(StageUp); return up }),
		TraitUp:       pinged && s.Up,
		TraitDown:     pinged && !s.Up,
		TraitTroubled: pinged && !s.Up || s.Failed || !s.MayRun() || len(s.Problems) > 0,
	} {
		if has {
			keys = append(keys, string(slices.Concat([]byte{byte(trait)}, idKey(n.Group), idKey(node))))
		}
	}
	return keys
}

// updateTraits updates the index of traits for the changed nodes of a Tx.
func updateTraits(tx *Tx, nodes []ID) {
	position := indexOf(tDerived, "trait").position
	for _, id := range nodes {
		was, is := tx.base.traitKeys(id), tx.traitKeys(id)
		if slices.Equal(was, is) {
			continue
		}
		for _, key := range was {
			tx.writable(position).Delete(item{key: key})
		}
		for _, key := range is {
			tx.writable(position).Set(item{key, id})
		}
	}
}

// NodesWith returns the nodes of a group that have the trait. Group 0 means all groups. In a Tx, the result has the
// traits from before the Tx.
func (inv *Inventory) NodesWith(trait Trait, group ID) iter.Seq[*Node] {
	prefix := []byte{byte(trait)}
	if group != 0 {
		prefix = append(prefix, idKey(group)...)
	}
	return func(yield func(*Node) bool) {
		for id := range inv.scan(tDerived, "trait", prefix) {
			if n, ok := inv.NodeByID(id.(ID)); ok && !yield(n) {
				return
			}
		}
	}
}

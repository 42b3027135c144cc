package nodestate

import (
	"cmp"
	"fmt"
	"iter"
	"maps"
	"slices"
	"time"

	"github.com/clustervision/luna/internal/node/boothistory"
	"github.com/clustervision/luna/inventory"
)

const (
	// changesAge limits the changes that can separate two boots of a loop: the history has ten boots.
	changesAge = 10 * loopTime
	// maxEntries limits the log entries that Reached examines.
	maxEntries = 1000
)

// Changes finds the logged changes that reach a node. A change reaches a node if the settings that the node gets differ before and
// after the change. Changes reads the log at the first request, and is not safe for concurrent use.
type Changes struct {
	inv   *inventory.Inventory
	since time.Time
	past  *past
}

// NewChanges returns the Changes of the whole log.
func NewChanges(inv *inventory.Inventory) *Changes { return &Changes{inv: inv} }

// Effect is the change of one setting of a node.
type Effect struct {
	Setting
	Templates []string // paths of the files that can read a variable
	// Only Reached sets Entry and Object.
	Entry  *inventory.Entry
	Object string // TYPE/NAME of the object that Entry has changed

	was, is sourced
	edited  inventory.ID // of Object
}

// IsNew reports whether the setting had no value before.
func (e Effect) IsNew() bool { return e.was.value == nil }

func (c *Changes) log() *past {
	if c.past == nil {
		c.past = readPast(c.inv, c.since)
	}
	return c.past
}

// between reports whether a node gets different settings or a new version at the end of a period.
func (c *Changes) between(n *inventory.Node, from, to time.Time) bool {
	for range c.Differences(n, from, to) {
		return true
	}
	return false
}

// Differences returns the settings of a node that differ between two times, in no order.
func (c *Changes) Differences(n *inventory.Node, from, to time.Time) iter.Seq[Effect] {
	p := c.log()
	first := p.momentAt(from)
	last := p.momentAt(to)
	if first >= last {
		return slices.Values([]Effect{})
	}
	key, isShared := p.likeness(n, first, last)
	if effects, known := p.shared[key]; known {
		return effects
	}
	final := p.settingsOf(n.ID, last)
	effects := p.effects(first, last, differences(p.settingsOf(n.ID, first).values, final.values), final)
	if isShared {
		p.shared[key] = effects
	}
	return effects
}

// likeness returns a key for the nodes with the same differences in a period. A node with its own changes or files has no key.
func (p *past) likeness(n *inventory.Node, first, last int) (key string, ok bool) {
	if len(during(p.byObject[n.ID], first, len(p.entries))) > 0 || len(p.files[n.Name]) > 0 || len(p.filesIn(n.Name, last)) > 0 {
		return "", false
	}
	return fmt.Sprint(first, last, n.Group, n.Tags, n.Version == nil, slices.Sorted(maps.Keys(n.Vars))), true
}

// Reached returns the changes that have led from the settings of a good boot to the settings at a later time, the oldest first. The
// time good is zero if no good boot is known. Changes that were reverted or hidden within the period are left out.
func (c *Changes) Reached(n *inventory.Node, good, to time.Time) []Effect {
	p := c.log()
	last := p.momentAt(to)
	first := max(p.momentAt(good), last-maxEntries)
	final := p.settingsOf(n.ID, last)
	before := p.settingsOf(n.ID, first)
	chains := map[Setting][]Effect{}
	for moment := first; moment < last; moment++ {
		after := before
		if !p.changesOthers(n, moment) {
			after = p.settingsOf(n.ID, moment+1)
		}
		for e := range p.effects(moment, moment+1, differences(before.values, after.values), final) {
			if e.Field != FieldPack || after.follows == final.follows {
				chains[e.Setting] = c.extend(chains, p.attribute(e, moment, after), n, !good.IsZero())
			}
		}
		before = after
	}
	var all []Effect
	for _, chain := range chains {
		for _, e := range chain {
			if !e.isHiddenBy(chain[len(chain)-1]) {
				all = append(all, e)
			}
		}
	}
	slices.SortFunc(all, func(a, b Effect) int { return cmp.Compare(a.Entry.ID, b.Entry.ID) })
	return all
}

// extend adds an effect to the earlier effects on its setting. The return to an earlier value removes the effects since that value.
// The return itself counts if the node has booted in between, unless the value is known to be good. The return of a variable
// also counts if a template that reads the variable has changed in between.
func (c *Changes) extend(chains map[Setting][]Effect, e Effect, n *inventory.Node, startsGood bool) []Effect {
	chain := chains[e.Setting]
	i := slices.IndexFunc(chain, func(earlier Effect) bool { return earlier.was.value == e.is.value })
	switch {
	case i < 0:
		return append(chain, e)
	case hasChangedSince(chains, e.Templates, chain[i].Entry): // the return counts
	case i == 0 && startsGood, !c.hasBooted(n, chain[i].Entry.At, e.Entry.At):
		return chain[:i]
	}
	return append(chain[:i], e)
}

// hasChangedSince reports whether one of the files has changed with an entry or later.
func hasChangedSince(chains map[Setting][]Effect, paths []string, entry *inventory.Entry) bool {
	return slices.ContainsFunc(paths, func(path string) bool {
		chain := chains[Setting{Field: FieldFiles, Item: path}]
		return len(chain) > 0 && chain[len(chain)-1].Entry.ID >= entry.ID
	})
}

func (c *Changes) hasBooted(n *inventory.Node, from, to time.Time) bool {
	s, ok := c.inv.Status(n.ID)
	return ok && slices.ContainsFunc(boothistory.Boots(s), func(b inventory.Boot) bool {
		return Configured(b).After(from) && Configured(b).Before(to)
	})
}

// isHiddenBy reports whether e has set a value of an object from which the node no longer gets the setting.
func (e Effect) isHiddenBy(last Effect) bool {
	return e.is.isFrom(e.edited) && !last.is.isFrom(e.edited)
}

func (s sourced) isFrom(object inventory.ID) bool {
	if s.source == nil {
		return false
	}
	_, id, _ := inventory.Identify(s.source)
	return id == object
}

// effects returns the differences in the settings of a node between two moments, together with the packs, the accounts and the
// variables of other objects. The settings final decide which packs and variables count.
func (p *past) effects(from, to int, own []Effect, final *settings) iter.Seq[Effect] {
	return func(yield func(Effect) bool) {
		for _, e := range during(p.byType["version"], from, to) {
			pack := Effect{Setting: Setting{Field: FieldPack, Item: e.Name}, is: sourced{value: e.moment}}
			if e.packed != 0 && e.packed == final.follows && !yield(pack) {
				return
			}
		}
		for _, e := range during(p.byType["account"], from, to) {
			account := Effect{Setting: Setting{Field: FieldAccounts, Item: e.Name}, was: p.account(e.ID, from), is: p.account(e.ID, to)}
			if account.was.value != account.is.value && !yield(account) {
				return
			}
		}
		lists := [][]Effect{own}
		if final.readsOthers() {
			lists = append(lists, p.changedVars(from, to))
		}
		for _, list := range lists {
			for _, e := range list {
				if e.Field == FieldVars {
					e.Templates = final.readers(e.Setting)
				}
				if (e.Field != FieldVars || len(e.Templates) > 0) && !yield(e) {
					return
				}
			}
		}
	}
}

func differences(before, after map[Setting]sourced) (list []Effect) {
	for setting, is := range after {
		if before[setting].value != is.value {
			list = append(list, Effect{Setting: setting, was: before[setting], is: is})
		}
	}
	for setting, was := range before {
		if _, stays := after[setting]; !stays {
			list = append(list, Effect{Setting: setting, was: was})
		}
	}
	return list
}

// attribute adds the entry and its object to an effect. If no source of the value has changed, the group or the node has selected a
// different source.
func (p *past) attribute(e Effect, moment int, s *settings) Effect {
	e.Entry = p.entries[moment]
	if e.Field == FieldPack {
		e.Object = "version/" + e.Item
		return e
	}
	for _, o := range []any{e.is.source, e.was.source, s.group, s.node} {
		if changed := p.editOf(o, moment); changed != nil {
			e.Object = changed.Object + "/" + changed.Name
			e.edited = changed.ID
			break
		}
	}
	return e
}

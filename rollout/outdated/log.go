package outdated

import (
	"cmp"
	"slices"
	"time"

	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/node/history"
	"github.com/clustervision/luna/node/state"
)

const (
	maxEntries = 1000 // examined entries before a boot
	maxFound   = 30   // see search.limit
	maxOthers  = 3    // the same for changes of other nodes: each new node changes a list of nodes
	// logPatience limits the time for templates in one request.
	logPatience = 3 * time.Second
)

// Log finds the logged changes that have reached a node. It restores the inventory of a boot from the log. A change has reached the
// node if the node would have got another boot script, plan or file without this change. So it needs no list of settings.
//
// A Log answers the queries of one request, and is not safe for concurrent use.
type Log struct {
	inv      *inventory.Inventory
	edits    map[*inventory.Change][]Edit
	indexes  map[*inventory.Entry]index
	deadline time.Time

	hasSearched bool
}

// NewLog returns the Log of an inventory.
func NewLog(inv *inventory.Inventory) *Log {
	return &Log{inv: inv.Promoted(), edits: map[*inventory.Change][]Edit{}, indexes: map[*inventory.Entry]index{}, deadline: time.Now().Add(logPatience)}
}

// Query describes the changes that can have caused a problem.
type Query struct {
	Node      *inventory.Node
	Good, Bad time.Time // at which the node got its settings; Good is zero if no good boot is known
	// Fields names what can have the observed effect. For a part of the result, such as kernopts or files, each change counts that
	// alters this part. Any other name is a field that can act outside of the result, such as dhcp_range. It counts if its object
	// belongs to the node.
	Fields    []string
	Paths     []string // if set, only these files count
	OnlyNamed bool     // no field counts that is missing in Fields
}

func (q Query) names(field string) bool { return slices.Contains(q.Fields, field) }

// Reached returns the edits that have led from the good settings to the bad settings, the oldest first.
func (l *Log) Reached(q Query) []Edit {
	period, later := l.entries(q)
	key := l.keyOf(q, period, later)
	if edits, isKnown := answers.get(l.inv, key); isKnown {
		return edits
	}
	edits := l.search(q, period, later)
	if !l.hasSearched || time.Now().Before(l.deadline) { // otherwise the next request has more time for this query
		answers.put(l.inv, key, edits)
	}
	l.hasSearched = true
	return edits
}

func (l *Log) search(q Query, period, later []*inventory.Entry) []Edit {
	ofOtherNodes := func(e *inventory.Entry) []int { return l.indexOf(e).ofOtherNodes(q.Node.ID) }
	rest := func(e *inventory.Entry) []int { return l.indexOf(e).rest(q.Node.ID) }
	bad := q.resultIn(without(l.inv, l.editsIn(later, rest)))
	var others []Edit
	comparesTemplates := q.names(Files) && time.Now().Before(l.deadline)
	if comparesTemplates && bad.setup.ListsNodes() {
		bad = q.resultIn(without(bad.inv, l.editsIn(later, ofOtherNodes)))
		others = l.withoutReturns(q, l.editsIn(q.sinceCreation(period), ofOtherNodes))
		others = slices.DeleteFunc(others, func(e Edit) bool {
			return e.field.Index != nil && bad.setup.LookAlike(e.before.(*inventory.Node), e.after.(*inventory.Node))
		})
	}
	edits := l.editsIn(period, rest)
	all := q.builds(bad, edits)
	var candidates []Edit
	own := objectsOf(bad.inv, q.Node.ID)
	for _, e := range l.withoutReturns(q, edits) {
		_, isPart := bad.parts[e.Field]
		switch {
		case e.Field == Build, own[e.ID] && e.Before == nil, q.OnlyNamed && !q.names(e.Field):
		case own[e.ID] && q.names(e.Field) && !isPart:
			all = append(all, e)
		default:
			candidates = append(candidates, e)
		}
	}
	all = append(all, l.find(q, bad, candidates, maxFound)...)
	all = append(all, l.find(q, bad, others, maxOthers)...)
	slices.SortStableFunc(all, func(a, b Edit) int { return cmp.Compare(a.Entry.ID, b.Entry.ID) })
	return all
}

// entries returns the entries of the period and all later entries, the oldest first.
func (l *Log) entries(q Query) (period, later []*inventory.Entry) {
	for e := range l.inv.Entries() {
		if e.Forgotten || !e.At.After(q.Good) || len(period) == maxEntries {
			break
		}
		if period == nil && e.At.After(q.Bad) {
			later = append(later, e)
		} else {
			period = append(period, e)
		}
	}
	slices.Reverse(period)
	slices.Reverse(later)
	return period, later
}

func (q Query) addsNode(c inventory.Change) bool { return c.ID == q.Node.ID && c.Before == nil }

// sinceCreation returns the entries after the creation of the node. The older nodes are a part of the first setup.
func (q Query) sinceCreation(entries []*inventory.Entry) []*inventory.Entry {
	return entries[1+slices.IndexFunc(entries, func(e *inventory.Entry) bool { return slices.ContainsFunc(e.Changes, q.addsNode) }):]
}

func (l *Log) editsIn(entries []*inventory.Entry, selected func(*inventory.Entry) []int) (all []Edit) {
	for _, entry := range entries {
		for _, i := range selected(entry) {
			c := &entry.Changes[i]
			if l.edits[c] == nil {
				l.edits[c] = editsOf(entry, c)
			}
			all = append(all, l.edits[c]...)
		}
	}
	return all
}

// objectsOf returns the objects that belong to a node. The network of the BMC has no part in a boot.
func objectsOf(inv *inventory.Inventory, node inventory.ID) map[inventory.ID]bool {
	const cluster = 0
	n, _ := inv.NodeByID(node)
	own := map[inventory.ID]bool{cluster: true, n.ID: true, n.Group: true}
	g, ok := inv.GroupByID(n.Group)
	if !ok {
		return own
	}
	own[g.OSImage] = true
	own[g.BMCSetup] = true
	for _, i := range g.Interfaces {
		if i.Name != inventory.BMC {
			own[i.Network4] = true
			own[i.Network6] = true
		}
	}
	return own
}

// builds returns the builds since the node has followed the osimage of its bad boot.
func (q Query) builds(bad result, edits []Edit) (all []Edit) {
	if !q.names(Build) {
		return nil
	}
	then := bad
	for i, e := range slices.Backward(edits) {
		if e.Field != Build || history.BuiltImage(*e.Change) != bad.follows {
			continue
		}
		then = q.resultIn(without(then.inv, edits[i:]))
		edits = edits[:i]
		if then.follows == bad.follows {
			all = append(all, e)
		}
	}
	return all
}

// withoutReturns removes the edits that were taken back. The return to an earlier value removes the edits since that value. The return
// itself counts if the node has booted in between, unless the value is known to be good. The return of a variable also counts if a
// template has changed in between, because the new text may need the variable.
func (l *Log) withoutReturns(q Query, edits []Edit) (kept []Edit) {
	chains := map[setting][]int{} // indexes of edits
	lastTemplate := -1
	for i, e := range edits {
		if f, ok := l.inv.WithID(e.Object, e.ID).(*inventory.File); ok && f.Template {
			lastTemplate = i
		}
		key := e.setting()
		chain := chains[key]
		at := slices.IndexFunc(chain, func(earlier int) bool { return edits[earlier].was == e.is })
		switch {
		case at < 0:
			chains[key] = append(chain, i)
		case e.Field == Vars && lastTemplate > chain[at]:
			chains[key] = append(chain[:at], i)
		case at == 0 && !q.Good.IsZero(), !l.hasBooted(q.Node, edits[chain[at]].Entry.At, e.Entry.At):
			chains[key] = chain[:at]
		default:
			chains[key] = append(chain[:at], i)
		}
	}
	for i, e := range edits {
		if _, stays := slices.BinarySearch(chains[e.setting()], i); stays {
			kept = append(kept, e)
		}
	}
	return kept
}

func (l *Log) hasBooted(n *inventory.Node, from, to time.Time) bool {
	return slices.ContainsFunc(history.Boots(state.StatusOf(l.inv, n)), func(b inventory.Boot) bool {
		return state.Configured(b).After(from) && state.Configured(b).Before(to)
	})
}

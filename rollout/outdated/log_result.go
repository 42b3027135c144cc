package outdated

import (
	"reflect"
	"slices"
	"time"

	"github.com/clustervision/luna/boot"
	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/node/templates"
)

// The names in Query.Fields and Edit.Field that are no plain fields of an object.
const (
	Files    = "files"
	Accounts = "accounts"
	Vars     = "vars" // have an effect only through the files
	Build    = "pack"
	Promoted = "promoted" // the version of the group, after a promotion or a rollback
	Boot     = "boot"     // the whole boot script and the whole plan, apart from the BMC
)

// result is what a node gets in one state of the inventory.
type result struct {
	inv     *inventory.Inventory
	parts   map[string]any // of the boot script, the plan and the version, by their names in Query.Fields
	setup   templates.Sample
	follows inventory.ID // osimage whose builds reach the node; 0 with a pin
}

func (q Query) resultIn(inv *inventory.Inventory) result {
	n, _ := inv.NodeByID(q.Node.ID) // the creation of the node is never reverted
	o := boot.OutlineOf(inv, n)
	r := result{inv: inv, setup: templates.NewSample(inv, n, q.Paths)}
	var pin inventory.Pin
	var promoted string
	if g, ok := inv.GroupByID(n.Group); ok {
		pin, _ = inventory.PinOf(g, n)
		if image, ok := inv.OSImageByID(g.OSImage); ok && pin.Version == "" {
			r.follows = image.ID
			promoted = g.Promoted.Last()
		}
	}
	whole := o.Plan
	whole.BMC = nil
	whole.Group = "" // a new name breaks nothing
	whole.OSImage = ""
	r.parts = map[string]any{
		Boot: []any{o.Script(), whole}, "kernopts": o.Args, "interfaces": o.Plan.Interfaces, "version": pin.Version, Promoted: promoted,
		"prescript": o.Plan.PreScript, "partscript": o.Plan.PartScript, "postscript": o.Plan.PostScript,
		Files: nil, Accounts: nil, Vars: nil, Build: nil, // are compared in other ways
	}
	return r
}

// differs reports whether two results differ in a part that the query names.
func (q Query) differs(a, b result, deadline time.Time) bool {
	if slices.ContainsFunc(q.Fields, func(part string) bool { return !reflect.DeepEqual(a.parts[part], b.parts[part]) }) {
		return true
	}
	if q.names(Accounts) && !a.setup.HasSameAccounts(b.setup) {
		return true
	}
	return q.names(Files) && !a.setup.HasSameFiles(b.setup, deadline)
}

// search finds the edits without which a node has a different result. A template that lists nodes takes long, so the search reverts
// many edits at once, and divides them only if they have an effect.
type search struct {
	Query
	deadline time.Time
	limit    int                      // of the found entries, and of the found edits in each entry
	found    map[*inventory.Entry]int // number of edits
}

// find returns the newest edits that have an effect.
func (l *Log) find(q Query, with result, edits []Edit, limit int) []Edit {
	s := search{q, l.deadline, limit, map[*inventory.Entry]int{}}
	return s.effective(with, edits, s.firstCut(edits))
}

// firstCut tries the last few edits first, because often each edit has an effect.
func (s search) firstCut(edits []Edit) int { return max(len(edits)/2, len(edits)-s.limit) }

// cutOf returns the cut for a part of the edits. The search in a single entry begins like the whole search, so the number of renderings
// does not grow with the nodes that one command has changed.
func (s search) cutOf(part, all []Edit) int {
	if isOneEntry(part) && !isOneEntry(all) {
		return s.firstCut(part)
	}
	return len(part) / 2
}

func isOneEntry(edits []Edit) bool { return edits[0].Entry == edits[len(edits)-1].Entry }

// effective returns the newest edits that have an effect on a result, in the order of the log. It divides them near the
// index cut.
func (s search) effective(with result, edits []Edit, cut int) []Edit {
	if len(edits) == 0 || s.hasEnough(edits[0].Entry) {
		return nil
	}
	if !s.differs(with, s.resultIn(without(with.inv, edits)), s.deadline) {
		return nil
	}
	if len(edits) == 1 {
		s.found[edits[0].Entry]++
		return edits
	}
	older, newer := divide(edits, cut)
	inNewer := s.effective(with, newer, s.cutOf(newer, edits))
	inOlder := s.effective(s.uncover(with, older, newer), older, s.cutOf(older, edits))
	if inOlder == nil && inNewer == nil { // each half is enough for the effect, as with two nodes that break the same template
		return s.effective(s.resultIn(without(with.inv, newer)), older, s.cutOf(older, edits))
	}
	return slices.Concat(inOlder, inNewer)
}

// uncover reverts the newer edits that have replaced a value of the older edits. So each edit is judged by its own value.
func (s search) uncover(with result, older, newer []Edit) result {
	isOlder := map[setting]bool{}
	for _, e := range older {
		isOlder[e.setting()] = true
	}
	covering := slices.DeleteFunc(slices.Clone(newer), func(e Edit) bool { return !isOlder[e.setting()] })
	if len(covering) == 0 {
		return with
	}
	return s.resultIn(without(with.inv, covering))
}

func (s search) hasEnough(next *inventory.Entry) bool {
	if s.found[next] == 0 {
		return len(s.found) >= s.limit
	}
	return s.found[next] >= s.limit
}

// divide cuts between two entries if possible. The edits of one entry can cancel each other, as in a rename.
func divide(edits []Edit, cut int) (older, newer []Edit) {
	if first := edits[0].Entry; !isOneEntry(edits) {
		cut = slices.IndexFunc(edits, func(e Edit) bool { return e.Entry != first && e.Entry.ID >= edits[cut].Entry.ID })
	}
	return edits[:cut], edits[cut:]
}

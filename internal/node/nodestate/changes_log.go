package nodestate

import (
	"bytes"
	"encoding/json"
	"iter"
	"maps"
	"slices"
	"sort"
	"time"

	"github.com/clustervision/luna/internal/node/boothistory"
	"github.com/clustervision/luna/inventory"
)

// past has the earlier forms of objects, from the log. A moment is the number of entries that were applied.
type past struct {
	inv      *inventory.Inventory
	entries  []*inventory.Entry        // the oldest first
	byObject map[inventory.ID][]*edit  // the oldest first
	byType   map[string][]*edit        // the oldest first
	files    map[string][]inventory.ID // changed files, by each scope that they have had
	fields   map[any]map[string]string
	uses     map[*inventory.File]varUse
	vars     map[[2]int][]Effect         // results of changedVars
	shared   map[string]iter.Seq[Effect] // results of Differences, by likeness
}

// edit is the change of an object that has ended a moment.
type edit struct {
	*inventory.Change
	moment  int
	packed  inventory.ID // osimage of a new version
	was, is any
}

func readPast(inv *inventory.Inventory, since time.Time) *past {
	p := &past{
		inv: inv, byObject: map[inventory.ID][]*edit{}, byType: map[string][]*edit{}, files: map[string][]inventory.ID{},
		fields: map[any]map[string]string{}, uses: map[*inventory.File]varUse{}, vars: map[[2]int][]Effect{},
		shared: map[string]iter.Seq[Effect]{},
	}
	for e := range inv.Entries() {
		if e.At.Before(since) || e.Forgotten {
			break
		}
		p.entries = append(p.entries, e)
	}
	slices.Reverse(p.entries)
	for moment, e := range p.entries {
		for i, c := range e.Changes {
			p.add(&edit{Change: &e.Changes[i], moment: moment, packed: boothistory.PackedImage(c)})
		}
	}
	for scope, ids := range p.files {
		slices.Sort(ids)
		p.files[scope] = slices.Compact(ids)
	}
	return p
}

func (p *past) add(e *edit) {
	p.byType[e.Object] = append(p.byType[e.Object], e)
	if e.ID != 0 || e.Object == "cluster" { // versions have no ID
		p.byObject[e.ID] = append(p.byObject[e.ID], e)
	}
	if e.Object != "file" {
		return
	}
	was, is := e.objects()
	for _, o := range []any{was, is} {
		if f, ok := o.(*inventory.File); ok {
			scope, _ := inventory.SplitFileName(f.Name)
			p.files[scope] = append(p.files[scope], f.ID)
		}
	}
}

func (e *edit) objects() (was, is any) {
	if e.was == nil && e.is == nil {
		e.was, e.is, _ = e.Objects()
	}
	return e.was, e.is
}

func (p *past) momentAt(t time.Time) int {
	return sort.Search(len(p.entries), func(i int) bool { return p.entries[i].At.After(t) })
}

// during returns the edits between two moments.
func during(edits []*edit, from, to int) []*edit {
	edits = edits[sort.Search(len(edits), func(i int) bool { return edits[i].moment >= from }):]
	return edits[:sort.Search(len(edits), func(i int) bool { return edits[i].moment >= to })]
}

// object returns an object at a moment, or nil. Only the creation of a file or an account changes a node. All other objects have
// their first form before their creation.
func (p *past) object(kind string, id inventory.ID, moment int) any {
	later := during(p.byObject[id], moment, len(p.entries))
	if len(later) == 0 || later[0].Object != kind {
		return p.inv.WithID(kind, id)
	}
	was, is := later[0].objects()
	if was == nil && kind != "file" && kind != "account" {
		return is
	}
	return was
}

// filesIn returns the files of a scope at a moment, by path.
func (p *past) filesIn(scope string, moment int) map[string]*inventory.File {
	ids := slices.Clone(p.files[scope])
	for f := range p.inv.FilesIn(scope) {
		ids = append(ids, f.ID)
	}
	files := map[string]*inventory.File{}
	for _, id := range ids {
		f, exists := p.object("file", id, moment).(*inventory.File)
		if !exists {
			continue
		}
		if in, path := inventory.SplitFileName(f.Name); in == scope {
			files[path] = f
		}
	}
	return files
}

// fieldsOf returns the fields of an object as JSON, without the fields that are null.
func (p *past) fieldsOf(o any) map[string]string {
	if p.fields[o] == nil {
		var raw map[string]json.RawMessage
		_ = json.Unmarshal(inventory.Record(o), &raw) // a record is a JSON object
		maps.DeleteFunc(raw, func(_ string, v json.RawMessage) bool { return bytes.Equal(v, []byte("null")) })
		p.fields[o] = map[string]string{}
		for name, v := range raw {
			p.fields[o][name] = string(v)
		}
	}
	return p.fields[o]
}

// editOf returns the change of an object at the end of a moment, or nil.
func (p *past) editOf(o any, moment int) *edit {
	if o == nil {
		return nil
	}
	_, id, _ := inventory.Identify(o)
	edits := during(p.byObject[id], moment, moment+1)
	if len(edits) == 0 {
		return nil
	}
	return edits[0]
}

// changesOthers reports whether the entry at the end of a moment changes only other nodes. The changes of an entry are sorted by type.
func (p *past) changesOthers(n *inventory.Node, moment int) bool {
	all := p.entries[moment].Changes
	return len(all) == 0 || all[0].Object == "node" && all[len(all)-1].Object == "node" && p.editOf(n, moment) == nil
}

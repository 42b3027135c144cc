package inventory

import (
	"cmp"
	"reflect"
	"slices"
	"strings"
	"sync"
)

// The table of files has the drafts, so documents, checks and undo know nothing of staging. A second table has the promoted state of
// each file that differs from it.

// PromotedFile is what nodes get in place of a draft.
type PromotedFile struct {
	Draft ID     `json:"draft"`           // each change of the draft has a higher number
	Group ID     `json:"group,omitempty"` // so the record survives a rename of its group, and an undone deletion
	Name  string `json:"name"`            // without the group
	File  *File  `json:"file,omitempty"`  // nil if the draft adds the file
}

// place identifies the name of a file that can have a draft.
type place struct {
	group ID
	name  string
}

func (p PromotedFile) place() place { return place{p.Group, p.Name} }

func (p place) key() []byte { return append(idKey(p.group), nameKey(p.name)...) }

// placeOf fails for the file of a node, and if the group does not exist.
func (inv *Inventory) placeOf(name string) (_ place, ok bool) {
	scope, path := SplitFileName(name)
	if group, isOfGroup := strings.CutPrefix(scope, "%"); isOfGroup {
		if g, exists := inv.Group(group); exists {
			return place{g.ID, path}, true
		}
	}
	return place{name: name}, scope == "" || scope[0] == '@'
}

// nameAt reverses placeOf.
func (inv *Inventory) nameAt(p place) (name string, ok bool) {
	if g, exists := inv.GroupByID(p.group); exists {
		return FileName("%"+g.Name, p.name), true
	}
	return p.name, p.group == 0
}

// FileDraft is a change of a file that booting nodes do not get yet.
type FileDraft struct {
	ID       ID // see PromotedFile.Draft
	Name     string
	File     *File // nil if the draft deletes the file
	Promoted *File // nil if the draft adds the file
}

// FileDraft returns the draft of a file. Without one, both states are the file itself, or nil.
func (inv *Inventory) FileDraft(name string) (d FileDraft, exists bool) {
	d.Name = name
	d.File, _ = inv.File(name)
	p, _ := inv.placeOf(name)
	stored, exists := get[PromotedFile](inv, tPromoted, "id", p.key())
	if !exists {
		d.Promoted = d.File
		return d, false
	}
	d.ID = stored.Draft
	if stored.File != nil {
		d.Promoted = &File{ID: cmp.Or(d.File, stored.File).ID, Name: name, FileSettings: stored.File.FileSettings}
	}
	return d, true
}

// FileDrafts returns all drafts, sorted by name.
func (inv *Inventory) FileDrafts() (all []FileDraft) {
	for stored := range each[PromotedFile](inv, tPromoted, "id") {
		if name, ok := inv.nameAt(stored.place()); ok {
			d, _ := inv.FileDraft(name)
			all = append(all, d)
		}
	}
	slices.SortFunc(all, func(a, b FileDraft) int { return strings.Compare(a.Name, b.Name) })
	return all
}

// promotedView keeps the files of [Inventory.Promoted]. Inventories share it while these stay the same, so caches see one revision.
type promotedView struct {
	once  sync.Once
	trees map[int]*tree // by index.position
}

// Promoted returns the inventory as nodes get it: with the promoted files in place of the drafts.
func (inv *Inventory) Promoted() *Inventory {
	if inv.tree(tPromoted, "id").Len() == 0 {
		return inv
	}
	if inv.promoted == nil { // in a Tx
		return inv.withPromoted(nil)
	}
	inv.promoted.once.Do(func() {
		view := inv.withPromoted(nil)
		inv.promoted.trees = map[int]*tree{}
		for _, i := range slices.Concat(indexes[tFile], indexes[tPromoted]) {
			inv.promoted.trees[i.position] = view.trees[i.position]
		}
	})
	view := *inv
	view.trees = slices.Clone(inv.trees)
	for position, t := range inv.promoted.trees {
		view.trees[position] = t
	}
	return &view
}

// Trying is [Inventory.Promoted] for a canary, which gets some drafts.
func (inv *Inventory) Trying(drafts []ID) *Inventory {
	if len(drafts) == 0 {
		return inv.Promoted()
	}
	return inv.withPromoted(drafts)
}

// HeldFiles returns the drafts that a node gets if it boots now.
func (inv *Inventory) HeldFiles(n *Node) []ID {
	if a := inv.Attempt(n.ID); a.Holds {
		return a.Files
	}
	return nil
}

func (inv *Inventory) withPromoted(tried []ID) *Inventory {
	tx := inv.Fork()
	withheld := slices.DeleteFunc(inv.FileDrafts(), func(d FileDraft) bool { return slices.Contains(tried, d.ID) })
	for stored := range each[PromotedFile](inv, tPromoted, "id") {
		tx.drop(tPromoted, stored)
	}
	for _, d := range withheld {
		if d.File != nil {
			tx.drop(tFile, d.File)
		}
	}
	for _, d := range withheld {
		if d.Promoted == nil {
			continue
		}
		if tx.WithID(tFile, d.Promoted.ID) != nil { // the file is there under its new name too
			d.Promoted.ID = d.ID
		}
		tx.put(tFile, d.Promoted)
	}
	tx.Abort()
	return &tx.Inventory
}

// promotedViewAfter returns the field promoted for the result of a Tx.
func promotedViewAfter(tx *Tx) *promotedView {
	differs := func(table string) bool { return tx.Revision(table) != tx.base.Revision(table) }
	if slices.ContainsFunc([]string{tFile, tPromoted, tGroup}, differs) {
		return new(promotedView)
	}
	return tx.base.promoted
}

// sameOnNodes reports whether two files, which may be nil, differ at most in their names and comments.
func sameOnNodes(a, b *File) bool {
	if a == nil || b == nil {
		return a == b
	}
	settings := a.FileSettings
	settings.Comment = b.Comment
	return reflect.DeepEqual(settings, b.FileSettings)
}

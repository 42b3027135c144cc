package inventory

import (
	"cmp"
	"slices"
	"strings"
	"time"
)

// This file has the rules that make and promote the drafts of files. The state machine uses them, so a different result needs a new
// format.

// FormatFileDrafts is the first format in which files have drafts.
const FormatFileDrafts = 12

// Staging has the records about drafts that belong to no file.
type Staging struct {
	Groups   []ID        `json:"groups,omitempty"` // in which a node has come up
	Revision uint64      `json:"revision"`         // of the trials
	Trials   []FileTrial `json:"trials,omitempty"` // the newest last
}

// FileTrial records that a node has got drafts, and has not passed with them. Package rollout/drafts has the rules.
type FileTrial struct {
	Node ID        `json:"node"`
	Name string    `json:"name"` // for messages about a deleted node
	At   time.Time `json:"at"`
	// Drafts maps a digest of each draft to a digest of its result for the node.
	Drafts  map[string]string `json:"drafts"`
	Version string            `json:"version,omitempty"` // image version, if that was new to the node as well
	Failure string            `json:"failure,omitempty"` // empty while the trial has no result
}

// PromoteFiles promotes drafts, and replaces the trials. It fails with KindInUse if the trials or one of these drafts have changed.
type PromoteFiles struct {
	Revision uint64      `json:"revision"`
	Trials   []FileTrial `json:"trials,omitempty"`
	Promoted []ID        `json:"promoted,omitempty"`
}

func (c PromoteFiles) Validate() error { return nil }

// Staging returns the records about drafts.
func (inv *Inventory) Staging() Staging {
	if s, ok := get[Staging](inv, tStaging, "id", nameKey("general")); ok {
		return *s
	}
	return Staging{}
}

// PromoteFiles applies the command.
func (tx *Tx) PromoteFiles(c PromoteFiles) error {
	s := tx.Staging()
	promoted := 0
	for stored := range each[PromotedFile](&tx.Inventory, tPromoted, "id") {
		if slices.Contains(c.Promoted, stored.Draft) {
			tx.drop(tPromoted, stored)
			promoted++
		}
	}
	if s.Revision != c.Revision || promoted != len(c.Promoted) {
		return Errorf(KindInUse, tFile, "", "another command has just changed the drafts: see luna file diff, and try again")
	}
	s.Revision++
	s.Trials = c.Trials
	tx.Put(&s)
	return nil
}

// MarkGroupInUse records that a node has come up in a group.
func (tx *Tx) MarkGroupInUse(group ID) {
	if s := tx.Staging(); !slices.Contains(s.Groups, group) {
		s.Groups = append(slices.Clone(s.Groups), group)
		tx.Put(&s)
	}
}

// isStaged reports whether the files of a scope are for a group in which a node has come up, or for a node that has done so elsewhere.
func (inv *Inventory) isStaged(scope string) bool {
	inUse := inv.Staging().Groups
	isOfGroup := func(g *Group) bool { return scope == "" || scope == "%"+g.Name }
	for g := range inv.Groups() {
		if isOfGroup(g) && slices.Contains(inUse, g.ID) {
			return true
		}
		for n := range inv.NodesOf(g.ID) {
			hasTag := strings.HasPrefix(scope, "@") && slices.Contains(n.Tags, scope[1:])
			if !isOfGroup(g) && !hasTag {
				continue
			}
			s := inv.StoredStatus(n.ID)
			wasInstalled := s.FinishedBoots > 0 && s.Stage != "" // an undone deletion raises the number too
			if s.Up || wasInstalled || slices.Contains(inUse, g.ID) {
				return true
			}
		}
	}
	return false
}

// FollowFiles keeps the promoted states of the files that the Tx has changed.
func (tx *Tx) FollowFiles() {
	if c, exists := tx.Cluster(); exists && c.Deleted {
		for stored := range each[PromotedFile](&tx.Inventory, tPromoted, "id") {
			tx.Delete(stored)
		}
		return
	}
	if tx.Revision(tFile) == tx.base.Revision(tFile) && tx.Revision(tAccount) == tx.base.Revision(tAccount) {
		return
	}
	followOwners := tx.followAccounts()
	var places []place
	add := func(inv *Inventory, f *File) {
		if f == nil {
			return
		}
		if p, ok := inv.placeOf(f.Name); ok {
			places = append(places, p)
		}
	}
	for was, is := range Changed[File](tx) {
		add(tx.base, was)
		add(&tx.Inventory, is)
	}
	slices.SortFunc(places, func(a, b place) int { return slices.Compare(a.key(), b.key()) })
	staged := map[string]bool{}
	for _, p := range slices.Compact(places) {
		oldName, existed := tx.base.nameAt(p)
		name, exists := tx.nameAt(p)
		if !existed || !exists { // the files come and go with their group
			continue
		}
		was, _ := tx.base.File(oldName)
		was = followOwners(was)
		d, hasDraft := tx.FileDraft(name)
		if !hasDraft {
			d.Promoted = was
		}
		scope, _ := SplitFileName(name)
		if _, isKnown := staged[scope]; !isKnown {
			staged[scope] = tx.isStaged(scope) && tx.base.isStaged("") // an undo can bring all groups back
		}
		if !sameOnNodes(was, d.File) && (hasDraft || staged[scope]) {
			tx.setPromoted(d)
		}
	}
}

// followAccounts gives the owners of the promoted states the new names of their accounts. The result does that for another file.
func (tx *Tx) followAccounts() func(*File) *File {
	var renames []func(*File) *File
	for was, is := range Changed[Account](tx) {
		if was != nil && is != nil && was.Name != is.Name {
			renames = append(renames, func(f *File) *File { return f.WithOwnerRenamed(was, is.Name) })
		}
	}
	follow := func(f *File) *File {
		for _, rename := range renames {
			f = rename(f)
		}
		return f
	}
	for stored := range each[PromotedFile](&tx.Inventory, tPromoted, "id") {
		if f := follow(stored.File); f != stored.File {
			tx.Put(&PromotedFile{stored.Draft, stored.Group, stored.Name, f})
		}
	}
	return follow
}

// setPromoted stores the promoted state of a new draft. The mark secret never waits, but an old secret stays one.
func (tx *Tx) setPromoted(d FileDraft) {
	if was, is := d.Promoted, d.File; was != nil && is != nil && was.Link == nil {
		takesMark := was.Secret != is.Secret && (is.Secret || is.Content == was.Content)
		if takesMark {
			marked := *was
			marked.Secret, marked.Mode, marked.Owner = is.Secret, is.Mode, is.Owner
			d.Promoted = &marked
		}
	}
	p, _ := tx.placeOf(d.Name)
	stored := &PromotedFile{Group: p.group, Name: p.name, File: d.Promoted}
	switch {
	case !sameOnNodes(d.Promoted, d.File):
		stored.Draft = tx.NewID()
		tx.Put(stored)
	case d.ID != 0:
		tx.Delete(stored)
	}
}

// UndoPromotion returns to the promoted state before a change. It fails if nodes no longer get the state after the change.
func (tx *Tx) UndoPromotion(c Change) (ok bool) {
	before, after, _ := c.Objects()
	is, _ := after.(*File)
	d, _ := tx.FileDraft(c.Name)
	if _, hasPlace := tx.placeOf(c.Name); !hasPlace || !sameOnNodes(d.Promoted, is) {
		return false
	}
	d.Promoted, _ = before.(*File)
	tx.setPromoted(d)
	return true
}

// The values of Change.Stage.
const (
	Drafted    = "drafted"    // booting nodes do not get the change
	Promoted   = "promoted"   // Before and After are promoted states, and the file has not changed
	Unpromoted = "unpromoted" // the same, for the undo of a promotion
)

// IsPromotion reports whether a change concerns only the promoted state of a file.
func (c Change) IsPromotion() bool { return c.Stage == Promoted || c.Stage == Unpromoted }

// staged returns a mutation as the log shows it, with its Change.Stage.
func (tx *Tx) staged(m mutation) (_ mutation, stage string) {
	switch m.Table {
	case tFile:
		_, _, name := Identify(cmp.Or(m.After, m.Before))
		_, hadDraft := tx.base.FileDraft(name)
		if _, hasDraft := tx.FileDraft(name); hadDraft || hasDraft {
			return m, Drafted
		}
	case tPromoted:
		name, _ := tx.nameAt(cmp.Or(m.After, m.Before).(*PromotedFile).place())
		was, _ := tx.base.FileDraft(name)
		is, hasDraft := tx.FileDraft(name)
		if was.File != is.File || was.ID == is.ID { // the change of the file or of its owner has the entry
			break
		}
		stage = Promoted
		if hasDraft {
			stage = Unpromoted
		}
		return mutation{tFile, fileOrNil(was.Promoted), fileOrNil(is.Promoted)}, stage
	}
	return m, ""
}

func fileOrNil(f *File) any {
	if f == nil {
		return nil
	}
	return f
}

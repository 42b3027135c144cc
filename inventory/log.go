package inventory

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"iter"
	"math"
	"reflect"
	"slices"
	"strings"
	"time"

	"github.com/clustervision/luna/inventory/hostlist"
)

// Entry is an entry of the audit log: a command with the changed objects of administrators.
type Entry struct {
	ID   uint64    `json:"id"` // 1, 2, 3, ...
	At   time.Time `json:"at"` // by the clock of the head that received the command
	Verb string    `json:"verb"`
	Asker
	// Objects are the changed objects, as in "node/node[001-100]".
	Objects []string `json:"objects"`
	Changes []Change `json:"changes,omitempty"`
	Size    int      `json:"size"` // size of Changes in bytes; 0 if Forgotten
	// Forgotten is set when Changes was deleted to limit the size of the log.
	Forgotten bool   `json:"forgotten,omitempty"`
	UndoneBy  uint64 `json:"undone_by,omitempty"` // ID of the entry that reverted the changes
}

// Change is an object before and after a command, in the form of the state. References are IDs and remain valid
// after a rename.
type Change struct {
	Object string          `json:"object"` // type: "node", "group", ...
	ID     ID              `json:"id"`     // 0 for the cluster
	Name   string          `json:"name"`   // name after the change; for a deleted object, the last name
	Before json.RawMessage `json:"before,omitempty"`
	After  json.RawMessage `json:"after,omitempty"`
	Stage  string          `json:"stage,omitempty" since:"12"` // for files: see Drafted
}

// logEntries limits the number of entries in the log. logBytes limits the total size of Changes, in bytes. Beyond
// logBytes, Changes is deleted from the oldest entries.
const (
	logEntries = 10_000
	logBytes   = 32 << 20
)

// logged lists the tables with objects of administrators. Objects refer to objects in earlier tables only.
var logged = []string{tCluster, tNetwork, tOSImage, tVersion, tBMCSetup, tNetboot, tGroup, tSwitch, tOtherDev, tNode, tAccount, tFile, tHead, tCredential}

// recorded returns the part of an object for the log. Secrets of the heads and automatic changes are left out.
func recorded(o any) any {
	switch o := o.(type) {
	case *Cluster:
		c := *o
		c.Secrets, c.Generation = Secrets{}, 0
		c.BMCNumbers = PasswordNumbers{}
		return c
	case *Network:
		n := *o
		n.Duty = Duty{}
		return n
	case *Switch:
		s := *o
		s.Duty = Duty{}
		return s
	case *ImageVersion:
		return struct {
			Image   ID        `json:"image"`
			Created time.Time `json:"created"`
			KernVer string    `json:"kernver"`
		}{o.Image, o.Created, o.KernVer}
	case *Head:
		return struct {
			Address string `json:"address"`
			Drained bool   `json:"drained,omitempty"`
			Witness bool   `json:"witness,omitempty"`
			Weight  int    `json:"weight,omitempty"`
		}{o.Address.String(), o.Drained, o.Witness, o.Weight}
	case *Credential:
		return struct {
			Role    string    `json:"role"`
			Expires time.Time `json:"expires"`
		}{o.Role, o.Expires}
	}
	return o
}

// Record returns the JSON of the logged fields of an object, in the newest format.
func Record(o any) json.RawMessage {
	b, err := json.Marshal(recorded(o))
	if err != nil {
		panic(err) // a bug: plain structs have a JSON form
	}
	return b
}

// Changes returns the changes of the Tx to objects of administrators. Referenced objects come first, and objects of
// the same type are sorted by name.
func (tx *Tx) Changes() []Change {
	var list []Change
	all, created := tx.mutations(), map[ID]bool{}
	for _, m := range all {
		if o, ok := m.After.(*OSImage); ok && m.Before == nil {
			created[o.ID] = true
		}
	}
	for _, m := range all {
		m, stage := tx.staged(m)
		if !slices.Contains(logged, m.Table) || m.Table == tVersion && !logsVersion(tx, m, created) {
			continue
		}
		c := Change{Object: m.Table, Stage: stage}
		if m.Before != nil {
			_, c.ID, c.Name = Identify(m.Before)
			c.Before = tx.Marshal(recorded(m.Before))
		}
		if m.After != nil {
			_, c.ID, c.Name = Identify(m.After)
			c.After = tx.Marshal(recorded(m.After))
		}
		if !bytes.Equal(c.Before, c.After) && !tx.isConversion(m) {
			list = append(list, c)
		}
	}
	slices.SortFunc(list, func(a, b Change) int {
		return cmp.Or(
			cmp.Compare(slices.Index(logged, a.Object), slices.Index(logged, b.Object)),
			strings.Compare(a.Name, b.Name), cmp.Compare(a.ID, b.ID))
	})
	return list
}

// logsVersion reports whether the log records the change of an image version. The log records only added and
// deleted versions of an existing osimage. If a command deletes or restores the osimage too, the change of the
// osimage is sufficient.
func logsVersion(tx *Tx, m mutation, created map[ID]bool) bool {
	if m.Before == nil {
		return !created[m.After.(*ImageVersion).Image]
	}
	_, stays := tx.OSImageByID(m.Before.(*ImageVersion).Image)
	return m.After == nil && stays
}

// Log adds the changes of the Tx to the audit log, and returns the ID of the entry. Without changes, Log returns 0.
func (tx *Tx) Log(e Envelope) uint64 {
	changes := tx.Changes()
	if len(changes) == 0 {
		return 0
	}
	s := tx.sequence()
	s.Entry++
	entry := &Entry{ID: s.Entry, At: e.At, Verb: action(e.Command), Asker: e.Asker, Objects: objects(changes), Changes: changes}
	for _, c := range changes {
		entry.Size += len(c.Before) + len(c.After) + len(c.Name)
	}
	s.LogSize += entry.Size
	tx.put(tLog, entry)
	for s.LogSize > logBytes && s.LogFull < s.Entry {
		s.LogFull++
		if old, ok := tx.Entry(s.LogFull); ok {
			s.LogSize -= old.Size
			tx.put(tLog, old.forget())
		}
	}
	if old, ok := tx.Entry(s.Entry - logEntries); ok && s.Entry > logEntries {
		s.LogSize -= old.Size
		s.LogFull = max(s.LogFull, old.ID)
		tx.drop(tLog, old)
	}
	tx.put(tSequence, &s)
	return entry.ID
}

// PromotedByCanary is Entry.Verb for drafts of files that have passed on a node.
const PromotedByCanary = "promote-tried-files"

// action returns the name of a command for the log, such as "change node" for an Apply that changes nodes.
func action(c Command) string {
	if request, ok := c.(ReinstallNodes); ok && request.KeepSystem {
		return "adopt-disks"
	}
	switch r, isRollout := c.(RecordRollout); { // it changes no other object
	case r.Rollbacks != nil:
		return Verb(RollBack{})
	case r.Promotions != nil:
		return Verb(PromoteVersion{})
	case isRollout:
		return PromotedByCanary
	}
	apply, ok := c.(Apply)
	if !ok || apply.Mode == ModeApply || apply.Mode == ModeReplace || apply.Mode == ModePrune {
		return Verb(c)
	}
	verb := string(apply.Mode)
	for object, s := range apply.Document.sections() {
		if len(s.Names()) > 0 {
			verb += " " + object
		}
	}
	return verb
}

func (e *Entry) forget() *Entry {
	f := *e
	f.Changes, f.Size, f.Forgotten = nil, 0, true
	return &f
}

// objectsShown limits the size of a hostlist in the log and in messages, in bytes.
const objectsShown = 1000

// objects returns the names of the changed objects, with one line for each type.
func objects(changes []Change) []string {
	var lines []string
	for len(changes) > 0 {
		object := changes[0].Object
		var names []string
		for len(changes) > 0 && changes[0].Object == object {
			names = append(names, changes[0].Name)
			changes = changes[1:]
		}
		lines = append(lines, object+"/"+shortHostlist(names))
	}
	return lines
}

// shortHostlist returns the names as a hostlist. For a very long hostlist, it returns the first name and the
// number of names.
func shortHostlist(names []string) string {
	text := hostlist.Compress(names)
	if len(text) > objectsShown {
		return fmt.Sprintf("%s,... (%d)", names[0], len(names))
	}
	return text
}

// Touches reports whether the entry changed an object. An empty type or name matches every type or name.
func (e *Entry) Touches(object, name string) bool {
	if !e.Forgotten {
		return slices.ContainsFunc(e.Changes, func(c Change) bool {
			return (object == "" || c.Object == object) && (name == "" || c.Name == name)
		})
	}
	for _, line := range e.Objects {
		of, list, _ := strings.Cut(line, "/")
		if object != "" && of != object {
			continue
		}
		if name == "" || list == name {
			return true
		}
		if names, err := hostlist.Expand(list); err == nil && slices.Contains(names, name) {
			return true
		}
	}
	return false
}

// MarkUndone records that the entry by reverted the entry id.
func (tx *Tx) MarkUndone(id, by uint64) {
	if e, ok := tx.Entry(id); ok {
		m := *e
		m.UndoneBy = by
		tx.put(tLog, &m)
	}
}

// Entry returns a log entry by ID.
func (inv *Inventory) Entry(id uint64) (*Entry, bool) {
	return get[Entry](inv, tLog, "id", idKey(ID(id)))
}

// Entries returns the log entries, newest first.
func (inv *Inventory) Entries() iter.Seq[*Entry] {
	return typed[Entry](inv.descend(tLog, "id", idKey(math.MaxUint64), nil))
}

// Objects returns the object before and after the change as a pointer, such as *Node. A missing object is nil. ok
// is false for heads, credentials and image versions, because the log contains only parts of these objects.
func (c Change) Objects() (before, after any, ok bool) {
	read := func(raw json.RawMessage) any {
		if raw == nil {
			return nil
		}
		o := reflect.New(tables[c.Object]).Interface()
		if err := json.Unmarshal(raw, o); err != nil {
			panic(fmt.Sprintf("inventory: a record of the log cannot be read: %v", err)) // a bug: Record wrote the JSON
		}
		return o
	}
	if specs[c.Object] == nil {
		return nil, nil, false
	}
	return read(c.Before), read(c.After), true
}

// Docs returns the object before and after the change in the form of a document. A missing object is nil. A
// reference to a deleted object is "#" and the ID.
func (c Change) Docs(before, after *Inventory) (was, is any) {
	b, a, whole := c.Objects()
	if !whole {
		return rawOrNil(c.Before), rawOrNil(c.After)
	}
	was, is = patchOf(before, b), patchOf(after, a)
	if old, ok := b.(*Node); ok && a != nil && old.Reinstall != a.(*Node).Reinstall {
		was, is = withRequest(was, old.Reinstall), withRequest(is, a.(*Node).Reinstall)
	}
	if old, ok := b.(*Node); ok && a != nil && old.NetbootOnce != a.(*Node).NetbootOnce {
		was = extended{was, "netboot_once", ref(before, tNetboot, old.NetbootOnce)}
		is = extended{is, "netboot_once", ref(after, tNetboot, a.(*Node).NetbootOnce)}
	}
	if old, ok := b.(*Group); ok && a != nil && old.Promoted.Last() != a.(*Group).Promoted.Last() {
		was, is = extended{was, "promoted", old.Promoted.Last()}, extended{is, "promoted", a.(*Group).Promoted.Last()}
	}
	if old, ok := b.(*OSImage); ok && a != nil {
		image := a.(*OSImage)
		if old.Promoted.Last() != image.Promoted.Last() {
			was, is = extended{was, "promoted", old.Promoted.Last()}, extended{is, "promoted", image.Promoted.Last()}
		}
		if old.RolledBack != image.RolledBack {
			was, is = extended{was, "rolled_back", old.RolledBack}, extended{is, "rolled_back", image.RolledBack}
		}
	}
	return was, is
}

// extended is the document of an object, with a value that documents lack.
type extended struct {
	object any
	name   string
	value  any
}

func (e extended) MarshalJSON() ([]byte, error) {
	b, err := json.Marshal(e.object)
	if err != nil {
		return nil, err
	}
	var fields map[string]any
	if err := json.Unmarshal(b, &fields); err != nil {
		return nil, err
	}
	fields[e.name] = e.value
	return json.Marshal(fields)
}

// rawOrNil returns an untyped nil for empty JSON.
func rawOrNil(raw json.RawMessage) any {
	if raw == nil {
		return nil
	}
	return raw
}

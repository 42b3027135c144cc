package outdated

import (
	"bytes"
	"cmp"
	"encoding/json"
	"maps"
	"reflect"
	"slices"
	"strings"
	"sync"

	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/node/history"
)

// Edit is the smallest part of a log entry: the change of a field or a variable, or an added or deleted object.
type Edit struct {
	Entry *inventory.Entry
	*inventory.Change
	Field string // Files or Accounts for these objects; otherwise empty for an added or deleted object
	Item  string // path of a file; name of an account, a variable or a version

	field         reflect.StructField // zero for a whole object
	before, after any                 // the object, or nil
	was, is       string              // the values; empty if there is none
}

// IsNew reports whether there was no value before.
func (e Edit) IsNew() bool { return e.was == "" }

// setting is equal for the edits of the same value.
type setting struct{ object, name, field, item string }

func (e Edit) setting() setting { return setting{e.Object, e.Name, e.field.Name, e.Item} }

// editsOf splits the change of an object.
func editsOf(entry *inventory.Entry, c *inventory.Change) []Edit {
	e := Edit{Entry: entry, Change: c}
	switch {
	case history.BuiltImage(*c) != 0:
		e.Field = Build
		e.Item = c.Name
		return []Edit{e}
	case c.Object == "file":
		e.Field = Files
		_, e.Item = inventory.SplitFileName(c.Name)
	case c.Object == "account":
		e.Field = Accounts
		e.Item = c.Name
	}
	before, after, isComplete := c.Objects()
	if !isComplete {
		return nil
	}
	e.before = before
	e.after = after
	if before != nil && after != nil {
		return e.byField(reflect.ValueOf(before).Elem(), reflect.ValueOf(after).Elem())
	}
	e.was = withoutID(c.Before)
	e.is = withoutID(c.After)
	return []Edit{e}
}

// withoutID removes the first field of a record. So a file that was deleted and added again has its old value.
func withoutID(record []byte) string {
	_, rest, _ := bytes.Cut(record, []byte(","))
	return string(rest)
}

// knownFields has the results of fieldsOf.
var knownFields sync.Map

func fieldsOf(t reflect.Type) []reflect.StructField {
	fields, ok := knownFields.Load(t)
	if !ok {
		fields = reflect.VisibleFields(t)
		knownFields.Store(t, fields)
	}
	return fields.([]reflect.StructField)
}

// byField returns a copy of the edit for each field and each variable that differs.
func (e Edit) byField(before, after reflect.Value) (all []Edit) {
	label := e.Field
	for _, f := range fieldsOf(before.Type()) {
		was := before.FieldByIndex(f.Index)
		is := after.FieldByIndex(f.Index)
		name, _, _ := strings.Cut(f.Tag.Get("json"), ",")
		e.Field = cmp.Or(label, name)
		e.field = f
		switch {
		case name == "", name == Promoted && e.Entry.Verb == "publish-version": // the build stands for its promotion
		case e.Field == Vars:
			all = append(all, e.byVariable(was.Interface().(inventory.Vars), is.Interface().(inventory.Vars))...)
		case !reflect.DeepEqual(was.Interface(), is.Interface()):
			e.was = textOf(was)
			e.is = textOf(is)
			all = append(all, e)
		}
	}
	return all
}

func (e Edit) byVariable(before, after inventory.Vars) (all []Edit) {
	names := slices.AppendSeq(slices.Collect(maps.Keys(before)), maps.Keys(after))
	slices.Sort(names)
	for _, name := range slices.Compact(names) {
		e.Item = name
		e.was = before[name]
		e.is = after[name]
		if e.was != e.is {
			all = append(all, e)
		}
	}
	return all
}

func textOf(v reflect.Value) string {
	if v.IsZero() {
		return ""
	}
	text, _ := json.Marshal(v.Interface()) //nolint:errchkjson // the value comes from JSON
	return string(text)
}

// without returns the inventory with the old values of the edits, which are in the order of the log.
func without(inv *inventory.Inventory, edits []Edit) *inventory.Inventory {
	if len(edits) == 0 {
		return inv
	}
	tx := inv.Fork()
	for _, e := range slices.Backward(edits) {
		present := tx.WithID(e.Object, e.ID)
		switch {
		case present == nil && e.After != nil: // a build, or the object was deleted later
		case e.field.Index != nil:
			tx.Put(e.withOldValue(present))
		case e.before != nil:
			tx.Put(e.before)
		default:
			tx.Delete(present)
		}
	}
	return tx.Commit(inv.Index)
}

// withOldValue returns a copy of an object in which the field or the variable has its old value.
func (e Edit) withOldValue(object any) any {
	changed := reflect.New(reflect.TypeOf(object).Elem())
	changed.Elem().Set(reflect.ValueOf(object).Elem())
	field := changed.Elem().FieldByIndex(e.field.Index)
	if e.Field != Vars {
		field.Set(reflect.ValueOf(e.before).Elem().FieldByIndex(e.field.Index))
		return changed.Interface()
	}
	vars := inventory.Vars{}
	maps.Copy(vars, field.Interface().(inventory.Vars))
	vars[e.Item] = e.was
	if e.IsNew() {
		delete(vars, e.Item)
	}
	field.Set(reflect.ValueOf(vars))
	return changed.Interface()
}

package inventory

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"reflect"
	"strconv"
	"strings"
	"sync"
)

// FormatVersion is the newest format that this release supports. A format defines the commands, the rules for applying
// commands, and the stored fields. The heads use the newest format that every head supports: see [Inventory.Format].
// A number is never used again.
//
//	1: release 033978d
//	2: release e94f7f4, which is older than format 1. Its backups are converted to format 1
//	3 to 7: no release has stored these formats
//	8: release 0b8a2b7; the fields with the tags since:"3" to since:"8"; files and accounts; large commands are compressed
//	9: release 2.0.0; the fields with the tag since:"9"; ssh_keys+ and ssh_keys-; the records of rollouts and of image tests
//	10: release 2.1.0; the fields with the tag since:"10"; the settings that nodes have booted with; failed and good image versions
//	11: release 2.2.0; the fields with the tag since:"11"; staged images; the heads keep the versions that were proven last
//	12: the fields with the tag since:"12"; image versions contain no installer; each group stores its version; files have drafts
//
// A released format never changes. After the release of format 12, a change of a stored field, a command or a rule needs format 13.
const FormatVersion = 12

// PreviousFormat is the format of the previous release. Heads of that release are upgraded one at a time.
const PreviousFormat = 11

// ObsoleteFormat is the format of release e94f7f4. No cluster of a later release has this format.
const ObsoleteFormat = 2

// ErrFormat is the error for data of a format that this release does not have. The text of the error has the remedy.
var ErrFormat = errors.New("this release cannot read the data")

// checkFormat returns an error if this release cannot read data of the format.
func checkFormat(format int) error {
	switch {
	case format == ObsoleteFormat:
		return fmt.Errorf("%w: format %d belongs to release e94f7f4: make a backup with that release, and restore the backup with this release", ErrFormat, format)
	case format > FormatVersion:
		return fmt.Errorf("%w: format %d is newer than this agent's %d: upgrade luna on this head", ErrFormat, format, FormatVersion)
	}
	return nil
}

// Marshal returns the JSON of a stored value in the format of the cluster. Every release returns the same bytes,
// because fields of later formats are left out.
func (inv *Inventory) Marshal(v any) json.RawMessage {
	b, _, err := marshalFormat(v, inv.Format())
	if err != nil {
		panic(fmt.Sprintf("inventory: %T has no JSON form: %v", v, err)) // a bug: stored values come from JSON
	}
	return b
}

// marshalFormat returns the JSON of v without the fields of later formats, at any depth. lost is the name of a later
// field that has a value, NAME=VALUE for a later choice, or "".
func marshalFormat(v any, format int) (b []byte, lost string, err error) {
	if b, err = json.Marshal(v); err != nil {
		return nil, "", err
	}
	f := formatFilter{format: format}
	b, err = f.filter(b, reflect.TypeOf(v))
	return b, f.lost, err
}

// formatFilter removes the fields of later formats from JSON. The remaining bytes do not change.
type formatFilter struct {
	format int
	lost   string
}

// filter returns the filtered JSON of a value of type t. The JSON must be valid and compact.
func (f *formatFilter) filter(value []byte, t reflect.Type) ([]byte, error) {
	if newestField(t) <= f.format || value[0] != '{' && value[0] != '[' {
		return value, nil
	}
	t = jsonType(t)
	out := append(make([]byte, 0, len(value)), value[0])
	for key, member := range elements(value) {
		field, err := memberField(t, key)
		if err != nil {
			return nil, err
		}
		if field.Since > f.format {
			v := reflect.New(field.Type)
			isUnset := json.Unmarshal(member, v.Interface()) == nil && field.normal(v.Elem()).IsZero()
			if !isUnset {
				f.lost = cmp.Or(f.lost, field.Name)
			}
			continue
		}
		if field.keysSince > f.format && bytes.ContainsAny(key, "+-") {
			f.lost = cmp.Or(f.lost, strings.Trim(string(key), `"`))
		}
		for choice, since := range field.choiceSince {
			if since > f.format && string(member) == strconv.Quote(choice) {
				f.lost = cmp.Or(f.lost, field.Name+"="+choice)
			}
		}
		if member, err = f.filter(member, field.Type); err != nil {
			return nil, err
		}
		if len(out) > 1 {
			out = append(out, ',')
		}
		if key != nil {
			out = append(append(out, key...), ':')
		}
		out = append(out, member...)
	}
	return append(out, value[len(value)-1]), nil
}

// memberField describes the member with a quoted key in a value of type t.
func memberField(t reflect.Type, key []byte) (Field, error) {
	if t.Kind() != reflect.Struct {
		return Field{Type: t.Elem()}, nil
	}
	table := fieldsOf(t)
	name := bytes.Trim(key, `"+-`) // a Patch has keys such as "tags+"
	i, ok := table.byName[string(name)]
	if !ok {
		return Field{}, fmt.Errorf("field %s of %s has no tag json", name, t)
	}
	return table.fields[i], nil
}

// jsonType returns the type that defines the JSON of t: T for *T and for Patch[T].
func jsonType(t reflect.Type) reflect.Type {
	if t.Kind() == reflect.Pointer {
		t = t.Elem()
	}
	if p, ok := reflect.Zero(t).Interface().(interface{ valueType() reflect.Type }); ok {
		return p.valueType()
	}
	return t
}

func (Patch[T]) valueType() reflect.Type { return reflect.TypeFor[T]() }

var newestFields sync.Map // reflect.Type to int

// newestField returns the newest format of a field or a choice in a type, at any depth.
func newestField(t reflect.Type) int {
	if known, ok := newestFields.Load(t); ok {
		return known.(int)
	}
	newest := 0
	switch t := jsonType(t); t.Kind() {
	case reflect.Slice, reflect.Map:
		newest = newestField(t.Elem())
	case reflect.Struct:
		for _, f := range fieldsOf(t).fields {
			newest = max(newest, f.Since, f.keysSince, newestField(f.Type))
			for _, since := range f.choiceSince {
				newest = max(newest, since)
			}
		}
	}
	newestFields.Store(t, newest)
	return newest
}

// wholeIn is [Whole] without the fields that are newer than the format of the cluster. During an upgrade, every head
// then exports the same document.
func wholeIn[T any](inv *Inventory, v T) Patch[T] {
	p := Whole(v)
	for i, f := range p.table().fields {
		if f.Hidden && inv.Format() < FormatGroupVersions {
			p.given |= 1 << i
		}
		if f.Since > 0 && f.Since > inv.Format() {
			p = p.Drop(f.Name)
		}
	}
	return p
}

package inventory

import (
	"encoding/json"
	jsonv2 "encoding/json/v2"
	"errors"
	"fmt"
	"net/netip"
	"reflect"
	"slices"
	"strconv"
	"strings"

	"github.com/clustervision/luna/internal/released"
	"github.com/clustervision/luna/plan/kernopts"
)

// Patch contains values for some fields of an object of type T. The remaining fields of the object keep their
// values. In a new object, the remaining fields get their defaults.
//
// In JSON, a Patch is an object with the given fields. null unsets a field. For lists, a '+' or '-' after the name
// adds or removes elements: {"tags+": ["gpu"], "tags-": ["spare"]}.
type Patch[T any] struct {
	Value T            // missing fields are zero
	given uint64       // bit i: field i of T is given
	lists []listChange // in the order of the fields
}

// listChange adds elements to a list or removes elements.
type listChange struct {
	field  int
	remove bool
	items  any // same type as the field
}

func (p *Patch[T]) table() *fieldTable { return fieldsOf(reflect.TypeFor[T]()) }

// Whole returns a patch with every field of v. Fields with a value that a document cannot contain are left out,
// such as a setting without a value after init.
func Whole[T any](v T) Patch[T] {
	p := Patch[T]{Value: v}
	value := reflect.ValueOf(v)
	for i, f := range p.table().fields {
		if !f.Hidden && f.isWritable(value.FieldByIndex(f.index)) {
			p.given |= 1 << i
		}
	}
	return p
}

// Given returns a patch with the named fields and all non-zero fields of v.
func Given[T any](v T, names ...string) Patch[T] {
	p := Patch[T]{Value: v}
	value := reflect.ValueOf(v)
	for i, f := range p.table().fields {
		if slices.Contains(names, f.Name) || !value.FieldByIndex(f.index).IsZero() {
			p.given |= 1 << i
		}
	}
	return p
}

// Has reports whether the patch sets the field. A patch that only adds or removes elements does not set the field.
func (p Patch[T]) Has(name string) bool {
	i, ok := p.table().byName[name]
	if !ok {
		panic(fmt.Sprintf("inventory: %T has no field %q", p.Value, name)) // a bug: misspelt name
	}
	return p.given&(1<<i) != 0
}

// Names returns the names of the fields that the patch sets or changes.
func (p Patch[T]) Names() []string {
	var names []string
	for i, f := range p.table().fields {
		if p.changes(i) {
			names = append(names, f.Name)
		}
	}
	return names
}

// Changes reports whether the patch sets the field, or adds or removes elements.
func (p Patch[T]) Changes(name string) bool {
	return p.Has(name) || p.changes(p.table().byName[name])
}

func (p Patch[T]) changes(field int) bool {
	return p.given&(1<<field) != 0 || slices.ContainsFunc(p.lists, func(l listChange) bool { return l.field == field })
}

// Drop returns the patch without the named fields.
func (p Patch[T]) Drop(names ...string) Patch[T] {
	value := reflect.ValueOf(&p.Value).Elem()
	p.lists = slices.DeleteFunc(slices.Clone(p.lists), func(l listChange) bool { return slices.Contains(names, p.table().fields[l.field].Name) })
	for _, name := range names {
		if p.Has(name) {
			i := p.table().byName[name]
			p.given &^= 1 << i
			value.FieldByIndex(p.table().fields[i].index).SetZero()
		}
	}
	return p
}

// Or returns the patch p with additional fields of other. Fields in p have priority.
func (p Patch[T]) Or(other Patch[T]) Patch[T] {
	value, more := reflect.ValueOf(&p.Value).Elem(), reflect.ValueOf(other.Value)
	for i, f := range p.table().fields {
		if other.given&(1<<i) != 0 && p.given&(1<<i) == 0 {
			p.given |= 1 << i
			value.FieldByIndex(f.index).Set(more.FieldByIndex(f.index))
		}
	}
	return p
}

// Check returns an error if no object can have the values. name is the name of the object for the error.
func (p Patch[T]) Check(name string) error { return p.check(objectOf(reflect.TypeFor[T]()), name) }

// Into copies the given fields to the fields with the same name in dst. dst points to a struct. Fields that are
// missing in dst are ignored.
func (p Patch[T]) Into(dst any) { p.into(dst, true) }

func (p Patch[T]) into(dst any, ordersKernopts bool) {
	from, to := reflect.ValueOf(&p.Value).Elem(), reflect.ValueOf(dst).Elem()
	target := fieldsOf(to.Type())
	for i, f := range p.table().fields {
		at, ok := target.byName[f.Name]
		if !ok {
			continue
		}
		field := to.FieldByIndex(target.fields[at].index)
		if p.given&(1<<i) != 0 {
			field.Set(f.normal(from.FieldByIndex(f.index)))
		}
		if f.Name == "kernopts" && ordersKernopts {
			if added, removed := p.KernoptsChange(); added != "" || removed != "" {
				field.SetString(kernopts.Change(field.String(), added, removed))
			}
			continue
		}
		for _, l := range p.lists {
			if l.field == i {
				field.Set(f.normal(reflect.ValueOf(l.apply(f, field.Interface()))))
			}
		}
	}
}

// apply returns the list after the change.
func (l listChange) apply(f Field, list any) any {
	switch list := list.(type) {
	case []string:
		return changed(list, l.items.([]string), l.remove)
	case []netip.Addr:
		return changed(list, l.items.([]netip.Addr), l.remove)
	case []MAC:
		return changed(list, l.items.([]MAC), l.remove)
	case Vars:
		return list.with(l.items.(Vars), l.remove)
	case *string:
		return changedKeys(list, l.items.(*string), l.remove)
	case string:
		words := func(s string) []string {
			return strings.FieldsFunc(s, func(r rune) bool { return strings.ContainsRune(f.Words, r) })
		}
		return strings.Join(changed(words(list), words(l.items.(string)), l.remove), f.Words)
	}
	panic(fmt.Sprintf("inventory: field %s is not a list", f.Name)) // a bug: Set refuses the change
}

// changed returns the list with the items appended or removed.
func changed[T comparable](list, items []T, remove bool) []T {
	list = slices.DeleteFunc(slices.Clone(list), func(item T) bool { return slices.Contains(items, item) })
	if remove {
		return list
	}
	return append(list, items...)
}

// Elements returns the added and the removed elements of a list of addresses.
func (p Patch[T]) Elements(name string) (added, removed []netip.Addr) {
	for _, l := range p.lists {
		if items, ok := l.items.([]netip.Addr); ok && l.field == p.table().byName[name] {
			if l.remove {
				removed = append(removed, items...)
			} else {
				added = append(added, items...)
			}
		}
	}
	return added, removed
}

// words returns the added and the removed texts of a list.
func (p Patch[T]) words(name string) []string {
	var words []string
	for _, l := range p.lists {
		if l.field == p.table().byName[name] {
			switch items := l.items.(type) {
			case []string:
				words = append(words, items...)
			case string:
				words = append(words, items)
			case *string:
				if items != nil {
					words = append(words, *items)
				}
			}
		}
	}
	return words
}

// without returns the patch without the fields that have the same value in known.
func (p Patch[T]) without(known Patch[T]) Patch[T] {
	is, has := reflect.ValueOf(&p.Value).Elem(), reflect.ValueOf(known.Value)
	for i, f := range p.table().fields {
		if reflect.DeepEqual(is.FieldByIndex(f.index).Interface(), has.FieldByIndex(f.index).Interface()) {
			p.given &^= 1 << i
			is.FieldByIndex(f.index).SetZero()
		}
	}
	return p
}

// check returns an error if no object can have the values.
func (p Patch[T]) check(object, name string) error {
	value := reflect.ValueOf(p.Value)
	for i, f := range p.table().fields {
		if p.given&(1<<i) != 0 {
			if err := f.check(object, name, value.FieldByIndex(f.index)); err != nil {
				return err
			}
		}
	}
	for _, l := range p.lists {
		if err := p.table().fields[l.field].check(object, name, reflect.ValueOf(l.items)); err != nil {
			return err
		}
	}
	return p.checkRules(name)
}

// MarshalJSON writes the given fields in order.
func (p Patch[T]) MarshalJSON() ([]byte, error) {
	out := []byte{'{'}
	put := func(name string, v any) error {
		if r := reflect.ValueOf(v); r.Kind() == reflect.Slice && r.IsNil() && KindOf(r.Type()) == "list" {
			v = []string{}
		}
		b, err := json.Marshal(v)
		if len(out) > 1 {
			out = append(out, ',')
		}
		out = append(append(append(out, '"'), name...), '"', ':')
		out = append(out, b...)
		return err
	}
	value := reflect.ValueOf(&p.Value).Elem()
	for i, f := range p.table().fields {
		if p.given&(1<<i) != 0 {
			if err := put(f.Name, value.FieldByIndex(f.index).Interface()); err != nil {
				return nil, err
			}
		}
	}
	for _, l := range p.lists {
		if err := put(p.table().fields[l.field].Name+map[bool]string{false: "+", true: "-"}[l.remove], l.items); err != nil {
			return nil, err
		}
	}
	return append(out, '}'), nil
}

// UnmarshalJSON returns an error for unknown fields, so a misspelt name is not ignored.
func (p *Patch[T]) UnmarshalJSON(b []byte) error {
	fields, err := membersOf(b, make([]member, 0, 16))
	if err != nil {
		return errors.New(jsonError(err))
	}
	*p = Patch[T]{}
	for _, f := range fields {
		if err := p.Set(f.key, f.value); err != nil {
			return err
		}
	}
	slices.SortStableFunc(p.lists, func(a, b listChange) int { return a.field - b.field })
	return nil
}

// Set sets a field to a JSON value. A name with a '+' or '-' at the end adds or removes elements of a list.
func (p *Patch[T]) Set(name string, value json.RawMessage) error {
	base := strings.TrimRight(name, "+-")
	i, ok := p.table().byName[base]
	if !ok || len(name) > len(base)+1 {
		return errors.New(released.UnknownField(name))
	}
	f := p.table().fields[i]
	if name != base {
		if !f.IsList() {
			return fmt.Errorf("field '%s': '%s' is not a list", name, base)
		}
		items := reflect.New(f.Type)
		if err := readValue(value, items); err != nil {
			return fmt.Errorf("field '%s': %w", name, err)
		}
		p.lists = append(p.lists, listChange{i, strings.HasSuffix(name, "-"), items.Elem().Interface()})
		return nil
	}
	to := reflect.ValueOf(&p.Value).Elem().FieldByIndex(f.index)
	to.SetZero()
	if err := readValue(value, to.Addr()); err != nil {
		return fmt.Errorf("field '%s': %w", name, err)
	}
	p.given |= 1 << i
	return nil
}

// strict has the rules of encoding/json, with which the logs of all releases were read, and refuses unknown fields.
var strict = jsonv2.JoinOptions(json.DefaultOptionsV1(), jsonv2.RejectUnknownMembers(true))

// readValue parses a JSON value and refuses unknown fields. null does not change the value behind to.
func readValue(value json.RawMessage, to reflect.Value) error {
	if err := jsonv2.Unmarshal(value, to.Interface(), strict); err != nil {
		return errors.New(jsonError(err))
	}
	return nil
}

// jsonError converts an error of encoding/json to a text for administrators.
func jsonError(err error) string {
	if wrong, ok := errors.AsType[*json.UnmarshalTypeError](err); ok {
		return fmt.Sprintf("%s is needed, not a JSON %s", kindNeeded(wrong.Type), wrong.Value)
	}
	text := err.Error()
	for _, parser := range [][2]string{ // package netip does not export its error types
		{"ParseAddr(", "an IP address"},
		{"ParsePrefix(", "a network: write the address and the prefix length, such as 10.30.0.0/16 or fd00:30::/64"},
	} {
		_, rest, _ := strings.Cut(text, parser[0])
		if quoted, err := strconv.QuotedPrefix(rest); err == nil {
			return "'" + strings.Trim(quoted, `"`) + "' is not " + parser[1]
		}
	}
	return strings.TrimPrefix(text, "json: ")
}

func kindNeeded(t reflect.Type) string {
	if t.Kind() == reflect.Pointer {
		t = t.Elem()
	}
	switch kind := KindOf(t); kind {
	case "yes or no":
		return "true or false"
	case "object":
		return "an object with fields"
	default:
		return "a " + kind
	}
}

// Objects contains the objects of a type in a document, by name.
type Objects[T any] map[string]Patch[T]

// UnmarshalJSON returns errors with the name of the object and of the field.
func (o *Objects[T]) UnmarshalJSON(b []byte) error {
	object := objectOf(reflect.TypeFor[T]())
	all, err := membersOf(b, nil)
	if err != nil {
		return invalid(object, "", "%s of the input: %s", plurals[object], jsonError(err))
	}
	*o = make(Objects[T], len(all))
	var p Patch[T]
	for _, m := range all {
		if err := p.UnmarshalJSON(m.value); err != nil {
			return invalid(object, m.key, "%s '%s': %v", object, m.key, err)
		}
		(*o)[m.key] = p
	}
	return nil
}

package view

import (
	"io"
	"maps"
	"net/netip"
	"reflect"
	"slices"
	"strconv"
	"strings"

	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/internal/lists"
	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/inventory/hostlist"
)

// PrintChanges prints changes as text. Objects with similar changes are one block with a hostlist
// of their names.
func PrintChanges(w io.Writer, changes []api.Change, colour bool) error {
	p := changePrinter{colour: colour}
	for _, b := range blocksOf(changes) {
		p.block(b)
	}
	_, err := io.WriteString(w, p.out.String())
	return err
}

// action is the kind of change of an object.
type action byte

const (
	actionChanged action = ' '
	actionCreated action = '+'
	actionDeleted action = '-'
)

// delta is the change of a field: the values before and after.
type delta struct {
	path     string
	was, is  string // for a list: the removed and the added items
	isList   bool
	longText bool // the text has several lines
}

// objectChange has the changed fields of an object.
type objectChange struct {
	name   string
	deltas []delta
}

// block has objects of the same type with the same action and the same changed fields, sorted by
// name. common marks the fields with equal values in all objects.
type block struct {
	action  action
	object  string
	changes []objectChange
	common  []bool // index: the delta
}

// blocksOf groups similar changes into blocks. The blocks keep the order of the changes: types in
// the order of their references, then names.
func blocksOf(changes []api.Change) []block {
	type kind struct {
		object string
		action action
		shape  string // the paths of the deltas, with a mark for long texts
	}
	var kinds []kind
	byKind, orders := map[kind][]objectChange{}, map[string][]string{}
	for _, c := range changes {
		k, one := kind{c.Object, actionChanged, ""}, objectChange{name: c.Name}
		switch {
		case c.Before == nil:
			k.action = actionCreated
		case c.After == nil:
			k.action = actionDeleted
		}
		if _, ok := orders[c.Object]; !ok {
			orders[c.Object] = FieldOrder(c.Object)
		}
		if k.action != actionDeleted {
			one.deltas = deltasOf(c, orders[c.Object])
		}
		for _, d := range one.deltas {
			k.shape += d.path + "\n"
			if d.longText {
				k.shape += "\n"
			}
		}
		if byKind[k] == nil {
			kinds = append(kinds, k)
		}
		byKind[k] = append(byKind[k], one)
	}
	var blocks []block
	for _, k := range kinds {
		for _, group := range splitByValues(byKind[k], k.action) {
			blocks = append(blocks, newBlock(k.object, k.action, group))
		}
	}
	return blocks
}

// splitByValues divides objects whose deltas have the same paths into groups that are printed
// together. Objects in a group share the values of fields with few different values, for example
// the group of a node. Fields with many different values, for example the ports of 500 nodes, do
// not divide the objects. Different changes of a long text are always printed separately.
func splitByValues(all []objectChange, action action) [][]objectChange {
	if len(all) == 1 {
		return [][]objectChange{all}
	}
	most := min(len(all)/2, linesShown)
	keys := make([]string, len(all)) // the key of each object's group
	for i, first := range all[0].deltas {
		finer, groups := make([]string, len(all)), map[string]bool{}
		for j, c := range all {
			finer[j] = keys[j] + c.deltas[i].was + "\x00" + c.deltas[i].is + "\x00"
			groups[finer[j]] = true
		}
		if first.longText && action == actionChanged || !isAddress(first) && len(groups) <= most {
			keys = finer
		}
	}
	var order []string
	byKey := map[string][]objectChange{}
	for i, c := range all {
		if byKey[keys[i]] == nil {
			order = append(order, keys[i])
		}
		byKey[keys[i]] = append(byKey[keys[i]], c)
	}
	groups := make([][]objectChange, len(order))
	for i, key := range order {
		groups[i] = byKey[key]
	}
	return groups
}

// isAddress reports whether a field is a MAC or IP address. Addresses are unique, so objects
// cannot share the value.
func isAddress(d delta) bool {
	if d.path == "mac" {
		return true
	}
	_, errWas := netip.ParseAddr(d.was)
	_, errIs := netip.ParseAddr(d.is)
	return errWas == nil || errIs == nil
}

func newBlock(object string, action action, all []objectChange) block {
	b := block{action: action, object: object, changes: all}
	if len(all) > 1 { // natural order: node9 before node10
		at := make(map[string]int, len(all))
		for i, name := range namesInOrder(all) {
			at[name] = i
		}
		slices.SortStableFunc(b.changes, func(x, y objectChange) int { return at[x.name] - at[y.name] })
	}
	for i, d := range all[0].deltas {
		b.common = append(b.common, !slices.ContainsFunc(all, func(c objectChange) bool { return c.deltas[i] != d }))
	}
	return b
}

func namesOf(all []objectChange) []string {
	return lists.Map(all, func(c objectChange) string { return c.name })
}

func namesInOrder(all []objectChange) []string {
	names := namesOf(all)
	if ordered, err := hostlist.Expand(hostlist.Compress(names)); err == nil {
		return ordered
	}
	return names // too many names for a hostlist
}

// FieldOrder returns the names of an object's fields in the order of documents.
func FieldOrder(object string) []string {
	return lists.Map(inventory.FieldsOf(object), func(f inventory.Field) string { return f.Name })
}

// deltasOf returns the changed fields in order. For a new object deltasOf returns the fields with
// a value.
func deltasOf(c api.Change, order []string) []delta {
	was, _ := c.Before.(map[string]any)
	is, _ := c.After.(map[string]any)
	var list []delta
	for _, name := range order {
		if name == "kernopts" && c.Before == nil && is[name] == "" { // most groups and nodes have none
			continue
		}
		list = appendDeltas(list, name, was[name], is[name])
	}
	for _, name := range fieldsOf(was, is) {
		if !slices.Contains(order, name) {
			list = appendDeltas(list, name, was[name], is[name])
		}
	}
	if c.Before != nil && len(list) == 0 {
		// A document does not contain an object's own name, so only the name can differ.
		list = append(list, delta{path: "name", was: c.Was, is: c.Name})
	}
	return list
}

func fieldsOf(was, is map[string]any) []string {
	names := slices.AppendSeq(slices.Collect(maps.Keys(was)), maps.Keys(is))
	slices.Sort(names)
	return slices.Compact(names)
}

// appendDeltas appends the difference between two values. Objects are compared field by field.
func appendDeltas(list []delta, path string, was, is any) []delta {
	wasMap, wasFields := was.(map[string]any)
	isMap, isFields := is.(map[string]any)
	inside := fieldsOf(wasMap, isMap)
	switch {
	case (wasFields && isFields || wasFields && is == nil || isFields && was == nil) && len(inside) > 0:
		for _, name := range inside {
			list = appendDeltas(list, path+"."+name, wasMap[name], isMap[name])
		}
		return list
	case reflect.DeepEqual(was, is), path == "vars": // no variables before and after
		return list
	}
	wasList, wasOne := was.([]any)
	isList, isOne := is.([]any)
	d := delta{path: path, isList: wasOne || isOne}
	if !d.isList {
		return append(list, d.ofTexts(valueText(was), valueText(is)))
	}
	if d.was, d.is = listDelta(wasList, isList); d.was == "" && d.is == "" {
		return list // unset and empty are the same for a list
	}
	return append(list, d)
}

// ofTexts returns the delta with the texts before and after. Newlines at the end are ignored
// unless the texts differ only there. A text with several lines is a long text.
func (d delta) ofTexts(was, is string) delta {
	d.was, d.is = strings.TrimRight(was, "\n"), strings.TrimRight(is, "\n")
	if d.longText = d.was == d.is || strings.Contains(d.was+d.is, "\n"); d.longText {
		d.was, d.is = was, is
	}
	return d
}

// listDelta returns the removed and the added items of a list. Objects with different lists can
// have the same result.
func listDelta(was, is []any) (removed, added string) {
	missing := func(of, in []any) string {
		var out []string
		for _, v := range of {
			if !slices.Contains(in, v) {
				out = append(out, valueText(v))
			}
		}
		return strings.Join(out, ",")
	}
	return missing(was, is), missing(is, was)
}

// Unset is the output for a missing value. An empty text is printed as two single quotes.
const Unset = "-"

func valueText(v any) string {
	switch v := v.(type) {
	case nil:
		return Unset
	case string:
		if v == "" {
			return "''"
		}
		return v
	case float64:
		return strconv.FormatFloat(v, 'f', -1, 64)
	case map[string]any: // an empty map
		return "(nothing set)"
	}
	return Cell(v, 0)
}

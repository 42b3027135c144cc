package inventory

import (
	"cmp"
	"encoding"
	"fmt"
	"net/netip"
	"path"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"sync"
)

// Field is a setting of an object, declared by struct tags. The document (luna export), the API, the command line,
// CSV tables, the Ansible modules and the documentation use the declaration. A new setting needs no additional
// code:
//
//	json              name of the field
//	doc               description, without a full stop
//	minimum, maximum  range of a number
//	maxLength         length of a text in bytes
//	text              "path": an absolute path; "long": several lines; otherwise one line
//	words             separator of a text with a list of words
//	keysSince         format since which a patch can add and remove the keys of a text in the format of authorized_keys
//	choices           the possible values of a text, separated by blanks; VALUE@N if format N added the value
//	ref               type of the object that the field names
//	secret            "true": masked, unless a caller with the role admin requests secrets
//	effect            "none": a setting of the cluster or a switch that exists only for the scripts of Luna 1.2
//	since             [FormatVersion] that added the field, if a release without the field exists
//	hidden            "true": only documents of earlier releases have the field, and heads ignore it there
type Field struct {
	Name     string
	Doc      string
	Type     reflect.Type // a pointer if the field can be unset
	Min, Max int          // limits of a number, or of the length of a text
	Text     string
	Words    string
	Choices  []string // nil: any text
	Ref      string
	Secret   bool
	Hidden   bool
	Since    int   // format version; 0 for the fields of the first release
	index    []int // index of the field in the struct

	choiceSince map[string]int // format versions of the choices that are newer than the field
	keysSince   int
}

// fieldTable contains the fields of a struct type in their order, including the fields of embedded structs.
type fieldTable struct {
	fields []Field
	shown  []Field // without the hidden ones
	byName map[string]int
}

var fieldTables sync.Map // reflect.Type to *fieldTable

func fieldsOf(t reflect.Type) *fieldTable {
	if known, ok := fieldTables.Load(t); ok {
		return known.(*fieldTable)
	}
	table := &fieldTable{byName: map[string]int{}}
	for _, f := range reflect.VisibleFields(t) {
		name, _, _ := strings.Cut(f.Tag.Get("json"), ",")
		if f.Anonymous || name == "" {
			continue
		}
		field := Field{
			Name: name, Doc: f.Tag.Get("doc"), Type: f.Type, Min: number(f.Tag.Get("minimum"), 0), Max: number(f.Tag.Get("maximum"), 0),
			Text: f.Tag.Get("text"), Words: f.Tag.Get("words"), Ref: f.Tag.Get("ref"), Secret: f.Tag.Get("secret") == "true", Since: number(f.Tag.Get("since"), 0), index: f.Index,
		}
		field.Hidden = f.Tag.Get("hidden") == "true"
		field.keysSince = number(f.Tag.Get("keysSince"), 0)
		if field.keysSince > 0 {
			field.Words = "\n"
		}
		if choices := f.Tag.Get("choices"); choices != "" {
			field.choiceSince = map[string]int{}
			for word := range strings.FieldsSeq(choices) {
				choice, since, isLater := strings.Cut(word, "@")
				if field.Choices = append(field.Choices, choice); isLater {
					field.choiceSince[choice] = number(since, 0)
				}
			}
		}
		if field.isText() {
			field.Max = number(f.Tag.Get("maxLength"), MaxScript)
		}
		table.byName[name] = len(table.fields)
		table.fields = append(table.fields, field)
		if !field.Hidden {
			table.shown = append(table.shown, field)
		}
	}
	known, _ := fieldTables.LoadOrStore(t, table)
	return known.(*fieldTable)
}

func number(text string, fallback int) int {
	if n, err := strconv.Atoi(text); err == nil {
		return n
	}
	return fallback
}

// FieldsOf returns the fields of a type of objects, in the order of documents. For "interface", FieldsOf returns the
// fields of InterfaceSettings. FieldsOf returns nil for types that no document contains.
func FieldsOf(object string) []Field {
	if object == "interface" {
		return fieldsOf(reflect.TypeFor[InterfaceSettings]()).fields
	}
	if t, ok := specs[object]; ok {
		return fieldsOf(t).shown
	}
	return nil
}

// plain returns the type of the value: for a pointer, the type of the element.
func (f Field) plain() reflect.Type {
	if f.Type.Kind() == reflect.Pointer {
		return f.Type.Elem()
	}
	return f.Type
}

// isText reports whether the field is plain text: neither an address nor a list.
func (f Field) isText() bool { return f.plain() == reflect.TypeFor[string]() }

// Optional reports whether null unsets the field.
func (f Field) Optional() bool {
	return f.Type.Kind() == reflect.Pointer || f.Type == reflect.TypeFor[AddrRanges]()
}

// IsList reports whether a patch can add and remove elements of the field.
func (f Field) IsList() bool {
	return f.Kind() == "list" || f.Words != "" || f.Type == reflect.TypeFor[Vars]()
}

// Kind returns the type of the values: "text", "number", "yes or no", "list" or "object". Messages can quote these words, but programs
// compare them, so they never change.
func (f Field) Kind() string { return KindOf(f.plain()) }

// KindOf returns the JSON type of t, in the words of [Field.Kind].
func KindOf(t reflect.Type) string {
	switch {
	case t.Kind() == reflect.String, reflect.PointerTo(t).Implements(reflect.TypeFor[encoding.TextUnmarshaler]()):
		return "text"
	case t.Kind() == reflect.Bool:
		return "yes or no"
	case t.Kind() == reflect.Int:
		return "number"
	case t.Kind() == reflect.Slice:
		return "list"
	}
	return "object"
}

// Parse converts text from a command line or a table to a value for JSON. Empty text unsets an optional field, and a number
// for which 0 means no value.
// Commas or blanks separate the elements of a list.
func (f Field) Parse(text string) (any, error) {
	switch kind := f.Kind(); {
	case text == "" && (f.Optional() || kind == "list"):
		return nil, nil
	case text == "" && kind == "number" && f.Min == 0:
		return 0, nil
	case kind == "yes or no":
		return ParseBool(text)
	case kind == "number":
		n, err := strconv.Atoi(text)
		if err != nil {
			return nil, fmt.Errorf("'%s' is not a whole number", text)
		}
		return n, nil
	case kind == "list":
		return strings.FieldsFunc(text, isListSeparator), nil
	case kind == "object":
		return nil, fmt.Errorf("'%s' is an object with fields: name one of them, such as %s.NAME", f.Name, f.Name)
	}
	return text, nil
}

func isListSeparator(r rune) bool { return strings.ContainsRune(" ,;|", r) }

// ParseBool converts yes, no and common synonyms to a bool.
func ParseBool(text string) (bool, error) {
	switch strings.ToLower(text) {
	case "y", "yes", "true", "on", "1":
		return true, nil
	case "n", "no", "false", "off", "0":
		return false, nil
	}
	return false, fmt.Errorf("'%s' is neither yes nor no", text)
}

// check returns an error if the field cannot have the value.
func (f Field) check(object, name string, v reflect.Value) error {
	if v.Kind() == reflect.Pointer {
		if v.IsNil() {
			return nil
		}
		v = v.Elem()
	}
	switch {
	case f.Type == reflect.TypeFor[Vars]():
		return v.Interface().(Vars).check(object, name)
	case f.Type == reflect.TypeFor[[]MAC]():
		return checkMACs(name, v.Interface().([]MAC))
	case v.Kind() == reflect.Int:
		if n := int(v.Int()); f.Max > 0 && (n < f.Min || n > f.Max) {
			return invalid(object, name, "%s should be in the range [%d..%d], not %d", f.Name, f.Min, f.Max, n)
		}
	case f.isText():
		switch text := v.String(); {
		case len(text) > f.Max:
			return invalid(object, name, "%s is %d bytes long: at most %d are possible", f.Name, len(text), f.Max)
		case f.Text != "long" && hasBreak(text):
			return invalid(object, name, "%s must be one line without control characters", f.Name)
		case f.Secret && strings.HasPrefix(text, Masked) && text != Masked && text != maskedOther:
			return invalid(object, name, "%s cannot begin with %s, which stands for the present value", f.Name, Masked)
		case f.Choices != nil && !slices.Contains(f.Choices, text) && (text != "" || f.Type.Kind() != reflect.Pointer):
			return invalid(object, name, "%s must be %s, not '%.40s'", f.Name, strings.Join(f.Choices, " or "), text)
		case f.Ref != "" && text == "" && f.Type.Kind() != reflect.Pointer:
			return invalid(object, name, "%s cannot be empty", f.Name)
		case f.Text == "path" && !path.IsAbs(text) && (text != "" || f.Type.Kind() != reflect.Pointer):
			return invalid(object, name, "%s must be an absolute path, not '%s'", f.Name, text)
		}
	}
	return nil
}

// normal returns the value in the stored form. Empty text unsets an optional field. Paths are cleaned: no double
// slashes and no "..". Lists of words are sorted and have no duplicates. Symbolic links are not resolved, as in
// Luna 1.2.
func (f Field) normal(v reflect.Value) reflect.Value {
	switch text := v.Interface().(type) {
	case *string:
		if text == nil || *text == "" {
			return reflect.Zero(v.Type())
		}
		if f.Text == "path" {
			return reflect.ValueOf(new(path.Clean(*text)))
		}
	case string:
		if f.Text == "path" && text != "" {
			return reflect.ValueOf(path.Clean(text))
		}
	case Vars:
		if text != nil {
			return reflect.ValueOf(text.with(nil, false))
		}
	case *MAC:
		if text != nil && *text == "" {
			return reflect.Zero(v.Type())
		}
	}
	if v.Kind() == reflect.Slice && v.Len() == 0 {
		return reflect.Zero(v.Type())
	}
	switch list := v.Interface().(type) {
	case []string:
		return reflect.ValueOf(sortedSet(list))
	case []MAC:
		return reflect.ValueOf(sortedSet(list))
	}
	return v
}

func sortedSet[T cmp.Ordered](list []T) []T {
	return slices.Clip(slices.Compact(slices.Sorted(slices.Values(list))))
}

// isWritable reports whether a document can contain the value. A document cannot set a number below the minimum, an
// empty address or an empty path.
func (f Field) isWritable(v reflect.Value) bool {
	switch value := v.Interface().(type) {
	case int:
		return value >= f.Min
	case netip.Addr:
		return value.IsValid()
	case string:
		return value != "" || f.Text != "path"
	}
	return true
}

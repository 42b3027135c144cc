package input

import (
	"bytes"
	"cmp"
	"encoding"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/netip"
	"reflect"
	"regexp"
	"strconv"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/inventory"
)

// Document is a document with the positions of its parts in the file.
type Document struct {
	name string // file name for messages
	JSON json.RawMessage
	// Lines has the line number of each object. The key is the section and the name, for example
	// "nodes/node001". 0 means that the line is unknown.
	Lines map[string]int
	// unknown has the line numbers of unknown fields, and addresses has the line numbers of
	// addresses.
	unknown, addresses map[string]int
}

func newDocument(name string) *Document {
	return &Document{name: name, Lines: map[string]int{}, unknown: map[string]int{}, addresses: map[string]int{}}
}

func ParseDocument(name string, b []byte) (*Document, error) {
	if !json.Valid(b) {
		return parseYAMLDocument(name, b, partSize)
	}
	d := newDocument(name)
	var err error
	if d.JSON, err = api.CompactDocument(name, b); err != nil {
		return nil, err
	}
	var sections map[string]map[string]struct{}
	_ = json.Unmarshal(d.JSON, &sections) // the head refuses a document with a different structure
	for section, objects := range sections {
		for name := range objects {
			d.Lines[section+"/"+name] = 0
		}
	}
	return d, nil
}

// parseYAMLDocument reads a document in parts of about size bytes. If the parts are not independent, for example because of an
// alias, parseYAMLDocument reads the whole document at once.
func parseYAMLDocument(name string, b []byte, size int) (*Document, error) {
	if exceedsText(b, MaxDocument) {
		return nil, BadFile("%s is longer than %d MB without its indentation", name, MaxDocument>>20)
	}
	parts, whole := splitYAML(b, size), yamlPart{text: b}
	for _, p := range parts {
		if p.values > maxAtOnce {
			return nil, BadFile("%s has more than %d values or more than %d levels. Only YAML in the style of luna export, and JSON, can have more values", name, maxAtOnce, maxDepth)
		}
		whole.values += p.values
	}
	if whole.values > maxValues {
		return nil, BadFile("%s has more than %d values", name, maxValues)
	}
	d, malformed, err := parseParts(name, parts)
	switch {
	case !malformed || len(parts) == 1:
	case whole.values > maxAtOnce:
		err = BadFile("%v (with more than %d values, each object must be valid YAML on its own, without aliases)", err, maxAtOnce)
	default:
		d, _, err = parseParts(name, []yamlPart{whole})
	}
	return d, err
}

// parseParts converts the parts of a document to JSON. malformed reports an error that a wrong cut can cause.
func parseParts(name string, parts []yamlPart) (_ *Document, malformed bool, err error) {
	r, all := documentReader{Document: newDocument(name), structs: map[reflect.Type]map[string]reflect.Type{}}, map[string]any{}
	for i, p := range parts {
		root, err := parseYAML(name, p)
		if err != nil {
			return nil, true, err
		}
		if i+1 < len(parts) && !parts[i+1].continues(root) {
			return nil, true, BadFile("%s:%d: this line is not in a section", name, parts[i+1].line+1)
		}
		r.atOnce = 0
		v, err := r.value(root, reflect.TypeFor[inventory.Document]())
		if fields, ok := v.(map[string]any); ok {
			err = r.merge(all, fields, root, i > 0)
		}
		if err != nil {
			return nil, false, err
		}
	}
	if r.JSON, err = json.Marshal(all); err != nil {
		return nil, false, BadFile("%s: %v", name, err)
	}
	r.JSON, err = api.CompactDocument(name, r.JSON)
	return r.Document, false, err
}

// merge adds the fields of a part to all fields, and stores the line numbers of the objects. Each object becomes JSON at once,
// which needs little memory. If continued is set, the first section has begun in the part before.
func (d *Document) merge(all, fields map[string]any, root *yaml.Node, continued bool) (err error) {
	twice := func(key *yaml.Node) error {
		return BadFile("%s:%d: '%s' stands here for the second time", d.name, key.Line, key.Value)
	}
	for i := 0; i+1 < len(root.Content); i += 2 {
		section, keys := root.Content[i].Value, root.Content[i+1]
		if _, known := all[section]; known && (i > 0 || !continued) {
			return twice(root.Content[i])
		}
		objects, ok := fields[section].(map[string]any)
		if !ok || keys.Kind != yaml.MappingNode {
			all[section] = fields[section]
			continue
		}
		merged, ok := all[section].(map[string]json.RawMessage)
		if !ok {
			merged = map[string]json.RawMessage{}
			all[section] = merged
		}
		for j := 0; j < len(keys.Content); j += 2 {
			key := keys.Content[j]
			if merged[key.Value] != nil {
				return twice(key)
			}
			if merged[key.Value], err = json.Marshal(objects[key.Value]); err != nil {
				return BadFile("%s:%d: %v", d.name, key.Line, err)
			}
			if section != "cluster" {
				d.Lines[section+"/"+key.Value] = key.Line
			}
		}
	}
	return nil
}

// parseYAML parses a part of a file with exactly one YAML document.
func parseYAML(name string, p yamlPart) (*yaml.Node, error) {
	shift := max(0, p.line-1) // the header is the first line
	dec := yaml.NewDecoder(io.MultiReader(bytes.NewReader(p.header), bytes.NewReader(p.text)))
	var root, more yaml.Node
	err := dec.Decode(&root)
	if errors.Is(err, io.EOF) {
		return nil, BadFile("%s is empty", name)
	}
	if err == nil {
		if err = dec.Decode(&more); err == nil {
			return nil, BadFile("%s:%d: a second document begins here: a file holds one", name, more.Line+shift)
		}
		if errors.Is(err, io.EOF) {
			shiftLines(&root, shift)
			return root.Content[0], nil
		}
	}
	if strings.Contains(err.Error(), "exceeded max depth") {
		return nil, BadFile("%s is too deep: at most %d levels are possible", name, maxDepth)
	}
	if m := yamlLine.FindStringSubmatch(err.Error()); m != nil {
		line, _ := strconv.Atoi(m[1]) // digits
		return nil, BadFile("%s:%d: this is no YAML: %s", name, line+shift, m[2])
	}
	return nil, BadFile("%s: this is no YAML: %s", name, strings.TrimPrefix(err.Error(), "yaml: "))
}

// yamlLine matches the errors of yaml.v3 that contain a line number.
var yamlLine = regexp.MustCompile(`(?s)^yaml: line ([0-9]+): (.*)$`)

func shiftLines(n *yaml.Node, shift int) {
	n.Line += shift
	for _, inner := range n.Content {
		shiftLines(inner, shift)
	}
}

// unknownField matches the error of encoding/json for an unknown field.
var unknownField = regexp.MustCompile(`unknown field "([^"]*)"`)

// Explain adds the file name and the line number of the object, address or field to an error of
// the head.
func (d *Document) Explain(err error) error {
	var e *inventory.Error
	if !errors.As(err, &e) {
		return err
	}
	subject, _, _ := strings.Cut(e.Text, " ")
	line := d.addresses[subject]
	unknown := unknownField.FindStringSubmatch(e.Text)
	if unknown != nil {
		line = d.unknown[unknown[1]]
	}
	if unknown == nil && e.Name != "" {
		line = cmp.Or(d.Lines[inventory.SectionOf(e.Object)+"/"+e.Name], line)
	}
	if line == 0 {
		return err
	}
	placed := *e
	placed.Text = fmt.Sprintf("%s:%d: %s", d.name, line, e.Text)
	return &placed
}

// documentReader converts YAML to JSON values. The types of inventory.Document determine the
// result: a text field stays a text, even if the value looks like a number.
type documentReader struct {
	*Document
	values  int                                      // number of values
	size    int                                      // total size of the texts in bytes
	atOnce  int                                      // number of values in the current part
	structs map[reflect.Type]map[string]reflect.Type // types of the fields, by name
	depth   int                                      // nesting depth of the current value
}

func (r *documentReader) bad(n *yaml.Node, format string, args ...any) (any, error) {
	return nil, BadFile("%s:%d: %s", r.name, n.Line, fmt.Sprintf(format, args...))
}

// value converts a value to type t. A nil type accepts every value.
func (r *documentReader) value(n *yaml.Node, t reflect.Type) (any, error) {
	if n.Kind == yaml.AliasNode {
		n = n.Alias
	}
	r.depth++
	defer func() { r.depth-- }()
	r.values++
	r.atOnce++
	r.size += len(n.Value)
	if r.values > maxValues { // aliases can make a small file very large
		return r.bad(n, "the document has more than %d values", maxValues)
	}
	if r.atOnce > maxAtOnce || r.size > MaxDocument || r.depth > maxDepth {
		return r.bad(n, "the document is too large or too deep: at most %d values, %d MB and %d levels are possible", maxAtOnce, MaxDocument>>20, maxDepth)
	}
	t = plainType(t)
	switch n.Kind {
	case yaml.MappingNode:
		if t == reflect.TypeFor[inventory.AddrRanges]() { // start and end, as release e94f7f4 writes a range
			t = reflect.TypeFor[map[string]string]()
		}
		if t != nil && t.Kind() != reflect.Map && (t.Kind() != reflect.Struct || isText(t)) {
			return r.bad(n, "fields stand where %s is needed", typeName(t))
		}
		return r.fields(n, t)
	case yaml.SequenceNode:
		if t != nil && t.Kind() != reflect.Slice {
			return r.bad(n, "a list stands where %s is needed", typeName(t))
		}
		list := make([]any, len(n.Content))
		for i, item := range n.Content {
			var of reflect.Type
			if t != nil {
				of = t.Elem()
			}
			var err error
			if list[i], err = r.value(item, of); err != nil {
				return nil, err
			}
		}
		return list, nil
	}
	return r.scalar(n, t)
}

// fields converts a mapping to an object. t is a struct with JSON tags, a map, or nil.
func (r *documentReader) fields(n *yaml.Node, t reflect.Type) (any, error) {
	types := func(string) (of reflect.Type, known bool) { return nil, true }
	switch {
	case t != nil && t.Kind() == reflect.Map:
		types = func(string) (reflect.Type, bool) { return t.Elem(), true }
	case t != nil:
		if r.structs[t] == nil {
			r.structs[t] = map[string]reflect.Type{}
			for _, f := range reflect.VisibleFields(t) {
				tag, _, _ := strings.Cut(f.Tag.Get("json"), ",")
				r.structs[t][tag] = f.Type
			}
		}
		types = func(name string) (reflect.Type, bool) {
			of, known := r.structs[t][strings.TrimRight(name, "+-")]
			return of, known
		}
	}
	object := make(map[string]any, len(n.Content)/2)
	for i := 0; i+1 < len(n.Content); i += 2 {
		key := n.Content[i]
		if key.Kind != yaml.ScalarNode || key.Tag == "!!merge" {
			return r.bad(key, "this cannot be the name of a field")
		}
		if _, twice := object[key.Value]; twice {
			return r.bad(key, "'%s' stands here for the second time", key.Value)
		}
		r.size += len(key.Value)
		of, known := types(key.Value)
		if _, noted := r.unknown[key.Value]; !known && !noted {
			r.unknown[key.Value] = key.Line // a newer head may know the field
		}
		v, err := r.value(n.Content[i+1], of)
		if err != nil {
			return nil, err
		}
		object[key.Value] = v
	}
	return object, nil
}

func (r *documentReader) scalar(n *yaml.Node, t reflect.Type) (any, error) {
	if n.Tag == "!!null" {
		return nil, nil
	}
	switch {
	case t == nil:
		var v any
		if err := n.Decode(&v); err != nil {
			return r.bad(n, "'%s' cannot be read", n.Value)
		}
		return v, nil
	case t.Kind() == reflect.String, isText(t):
		if t == reflect.TypeFor[netip.Addr]() {
			r.addresses[n.Value] = n.Line
		}
		return n.Value, nil
	case t.Kind() == reflect.Bool:
		for b, words := range map[bool]string{true: " true yes y ", false: " false no n "} {
			if strings.Contains(words, " "+strings.ToLower(n.Value)+" ") {
				return b, nil
			}
		}
	case t.Kind() == reflect.Int:
		var i int64
		if n.Tag == "!!int" && n.Decode(&i) == nil {
			return i, nil
		}
	}
	return r.bad(n, "'%s' stands where %s is needed", n.Value, typeName(t))
}

// plainType returns the type that has the same JSON as t, without pointers and Patch.
func plainType(t reflect.Type) reflect.Type {
	for t != nil {
		switch {
		case t.Kind() == reflect.Pointer:
			t = t.Elem()
		case t.Kind() == reflect.Struct && strings.HasPrefix(t.Name(), "Patch["):
			t = t.Field(0).Type
		default:
			return t
		}
	}
	return nil
}

// isText reports whether values of the type are texts in JSON, for example addresses.
func isText(t reflect.Type) bool {
	return reflect.PointerTo(t).Implements(reflect.TypeFor[encoding.TextUnmarshaler]())
}

func typeName(t reflect.Type) string {
	switch kind := inventory.KindOf(t); kind {
	case "yes or no":
		return kind
	case "object":
		return "an object with fields"
	default:
		return "a " + kind
	}
}

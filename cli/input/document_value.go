package input

import (
	"bytes"
	"cmp"
	"encoding"
	"encoding/json"
	"encoding/json/jsontext"
	"errors"
	"net/netip"
	"reflect"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/clustervision/luna/inventory"
)

// documentReader converts the nodes of a file to JSON. The types of inventory.Document determine the
// result: a text field stays a text, even if the value looks like a number.
type documentReader struct {
	*Document
	out     bytes.Buffer
	enc     *jsontext.Encoder                        // writes to out
	values  int                                      // number of values
	size    int                                      // total size of the texts in bytes
	atOnce  int                                      // number of values in the current object
	structs map[reflect.Type]map[string]reflect.Type // types of the fields, by name
	secrets map[reflect.Type]map[string]bool         // names of the secret fields
	marks   yamlMarks
	depth   int // nesting depth of the current value
	merged  int // number of fields from merge keys
}

func newDocumentReader(name string, marks yamlMarks) *documentReader {
	r := &documentReader{
		Document: newDocument(name), marks: marks,
		structs: map[reflect.Type]map[string]reflect.Type{}, secrets: map[reflect.Type]map[string]bool{},
	}
	r.enc = jsontext.NewEncoder(&r.out)
	return r
}

func (r *documentReader) bad(n *yaml.Node, format string, args ...any) error {
	return badLine(r.name, n.Line, format, args...)
}

// value converts a value to type t. A nil type accepts every value.
func (r *documentReader) value(n *yaml.Node, t reflect.Type) error {
	if n.Kind == yaml.AliasNode {
		n = n.Alias
	}
	r.depth++
	defer func() { r.depth-- }()
	r.values++
	r.atOnce++
	r.size += len(n.Value)
	if r.values > maxValues { // aliases can make a small file very large
		return r.bad(n, "the file has more than %d values", maxValues)
	}
	if r.atOnce > maxAtOnce || r.size > MaxDocument || r.depth > maxDepth {
		return r.bad(n, "the file is too large or too deep: at most %d values, %d MB and %d levels are possible", maxAtOnce, MaxDocument>>20, maxDepth)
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
		return r.list(n, t)
	}
	return r.scalar(n, t)
}

// list converts a sequence. t is a slice, or nil.
func (r *documentReader) list(n *yaml.Node, t reflect.Type) error {
	if t != nil {
		t = t.Elem()
	}
	if err := r.enc.WriteToken(jsontext.BeginArray); err != nil {
		return err
	}
	for _, item := range n.Content {
		if err := r.value(item, t); err != nil {
			return err
		}
	}
	return r.enc.WriteToken(jsontext.EndArray)
}

// fields converts a mapping to an object. t is a struct with JSON tags, a map, or nil.
func (r *documentReader) fields(n *yaml.Node, t reflect.Type) error {
	types := func(string) (of reflect.Type, known bool) { return nil, true }
	switch {
	case t != nil && t.Kind() == reflect.Map:
		types = func(string) (reflect.Type, bool) { return t.Elem(), true }
	case t != nil:
		if r.structs[t] == nil {
			r.structs[t] = map[string]reflect.Type{}
			r.secrets[t] = secretFields(t)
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
	if err := r.expandMerges(n); err != nil {
		return err
	}
	if err := r.enc.WriteToken(jsontext.BeginObject); err != nil {
		return err
	}
	for i := 0; i+1 < len(n.Content); i += 2 {
		key := n.Content[i]
		if key.Kind != yaml.ScalarNode {
			return r.bad(key, "this cannot be the name of a field")
		}
		if strings.ContainsAny(key.Value, "\u00a0“”") {
			return r.bad(key, "'%s' cannot be a name", key.Value)
		}
		if err := r.enc.WriteToken(jsontext.String(key.Value)); errors.Is(err, jsontext.ErrDuplicateName) {
			return r.bad(key, "'%s' stands here for the second time", key.Value)
		} else if err != nil {
			return err
		}
		if isInSection := r.depth == 2; isInSection {
			r.atOnce = 0
		}
		r.size += len(key.Value)
		of, known := types(key.Value)
		if _, noted := r.unknown[key.Value]; !known && !noted {
			r.unknown[key.Value] = key.Line // a newer head may know the field
		}
		if r.secrets[t][key.Value] {
			if err := r.checkSecret(key, n.Content[i+1]); err != nil {
				return err
			}
		}
		if err := r.value(n.Content[i+1], of); err != nil {
			return err
		}
	}
	return r.enc.WriteToken(jsontext.EndObject)
}

// expandMerges replaces each merge key (<<) of a mapping with the fields that the key names. The own fields of the mapping have
// priority, and then the earlier mappings of a list.
func (r *documentReader) expandMerges(n *yaml.Node) error {
	if !slices.ContainsFunc(n.Content, func(key *yaml.Node) bool { return key.Tag == "!!merge" }) {
		return nil
	}
	var own, sources []*yaml.Node
	has := map[string]bool{}
	for pair := range slices.Chunk(n.Content, 2) {
		switch key, value := pair[0], pair[1]; {
		case key.Tag != "!!merge":
			own, has[key.Value] = append(own, key, value), true
		case value.Kind == yaml.SequenceNode:
			sources = append(sources, value.Content...)
		default:
			sources = append(sources, value)
		}
	}
	n.Content = own // ends the recursion of a mapping that merges itself
	for _, source := range sources {
		from := cmp.Or(source.Alias, source)
		if from.Kind != yaml.MappingNode {
			return badLine(r.name, source.Line, "the merge key << needs fields, such as <<: *base")
		}
		if err := r.expandMerges(from); err != nil {
			return err
		}
		if r.merged += len(from.Content) / 2; r.merged > maxAtOnce {
			return badLine(r.name, source.Line, "the merge keys give more than %d values", maxAtOnce)
		}
		for pair := range slices.Chunk(from.Content, 2) {
			if !has[pair[0].Value] {
				n.Content, has[pair[0].Value] = append(n.Content, pair...), true
			}
		}
	}
	return nil
}

// decimal matches a whole number. YAML 1.1 would read a number with a leading zero as octal. Programs write 12.0 for 12.
var decimal = regexp.MustCompile(`^([-+]?[0-9]+)(\.0)?$`)

func (r *documentReader) scalar(n *yaml.Node, t reflect.Type) error {
	if n.Tag == "!!null" {
		return r.enc.WriteToken(jsontext.Null)
	}
	switch {
	case t == nil:
		var v any
		if err := n.Decode(&v); err != nil {
			return r.bad(n, "'%s' cannot be read", n.Value)
		}
		b, err := json.Marshal(v)
		if err != nil {
			return r.bad(n, "%v", err)
		}
		return r.enc.WriteValue(b)
	case t.Kind() == reflect.String, isText(t):
		if t == reflect.TypeFor[netip.Addr]() {
			r.addresses[n.Value] = n.Line
		}
		return r.enc.WriteToken(jsontext.String(n.Value))
	case t.Kind() == reflect.Bool:
		if b, err := inventory.ParseBool(n.Value); err == nil {
			return r.enc.WriteToken(jsontext.Bool(b))
		}
	case t.Kind() == reflect.Int:
		if m := decimal.FindStringSubmatch(strings.ReplaceAll(n.Value, "_", "")); m != nil {
			if i, err := strconv.ParseInt(m[1], 10, 64); err == nil {
				return r.enc.WriteToken(jsontext.Int(i))
			}
		} else if i := int64(0); n.Tag == "!!int" && n.Decode(&i) == nil { // such as 0x80a1
			return r.enc.WriteToken(jsontext.Int(i))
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

package input

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"reflect"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/internal/released"
	"github.com/clustervision/luna/inventory"
)

// Document is a document with the positions of its parts in the file.
type Document struct {
	name string // file name for messages
	JSON json.RawMessage
	// Lines has the line number of each object. The key is the section and the name, for example
	// "nodes/node001".
	Lines map[string]int
	// Warnings name the values that may not be what the user has meant.
	Warnings []string
	// unknown has the line numbers of unknown fields, and addresses has the line numbers of
	// addresses.
	unknown, addresses map[string]int
}

func newDocument(name string) *Document {
	return &Document{name: name, Lines: map[string]int{}, unknown: map[string]int{}, addresses: map[string]int{}}
}

// NewDocument returns a document that a different package has converted from a file. See Document.Lines.
func NewDocument(name string, document json.RawMessage, lines map[string]int) *Document {
	return &Document{name: name, JSON: document, Lines: lines}
}

// ParseDocument reads a document in YAML or JSON. name is the name of the file for messages.
func ParseDocument(name string, file []byte) (*Document, error) {
	text, err := Text(name, file)
	if err != nil {
		return nil, err
	}
	if json.Valid(text) {
		return parseJSONDocument(name, text)
	}
	d, err := parseYAMLDocument(name, text, partSize)
	if err != nil {
		return nil, withCause(name, text, err)
	}
	return d, nil
}

// add converts a part of a document. If continued is set, the first section of the part has begun in the part before.
func (r *documentReader) add(root *yaml.Node, continued bool) error {
	r.atOnce = 0
	v, err := r.value(root, reflect.TypeFor[inventory.Document]())
	if fields, ok := v.(map[string]any); ok {
		return r.merge(r.all, fields, root, continued)
	}
	return err
}

// document returns the document with all parts.
func (r *documentReader) document() (_ *Document, err error) {
	if r.JSON, err = json.Marshal(r.all); err != nil {
		return nil, BadFile("%s: %v", r.name, err)
	}
	r.JSON, err = api.CompactDocument(r.name, r.JSON)
	return r.Document, err
}

// merge adds the fields of a part to all fields, and stores the line numbers of the objects. Each object becomes JSON at once,
// which needs little memory. If continued is set, the first section has begun in the part before.
func (d *Document) merge(all, fields map[string]any, root *yaml.Node, continued bool) (err error) {
	twice := func(key *yaml.Node) error {
		return badLine(d.name, key.Line, "'%s' stands here for the second time", key.Value)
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
				return badLine(d.name, key.Line, "%v", err)
			}
			if section != "cluster" {
				d.Lines[section+"/"+key.Value] = key.Line
			}
		}
	}
	return nil
}

// Explain adds the file name and the line number of the object, address or field to an error of
// the head.
func (d *Document) Explain(err error) error {
	var e *inventory.Error
	if !errors.As(err, &e) {
		return err
	}
	line := d.lineOfAddress(e.Text)
	if field, isUnknown := released.UnknownFieldIn(e.Text); isUnknown {
		line = d.unknown[field]
	} else if e.Name != "" {
		line = cmp.Or(d.Lines[inventory.SectionOf(e.Object)+"/"+e.Name], line)
	}
	if line == 0 {
		return err
	}
	placed := *e
	placed.Text = fmt.Sprintf("%s:%d: %s", d.name, line, e.Text)
	return &placed
}

// lineOfAddress returns the line of the first address of the document that a text names anywhere, or 0.
func (d *Document) lineOfAddress(text string) int {
	for word := range strings.FieldsSeq(text) {
		if line := d.addresses[strings.Trim(word, "'(),.;")]; line > 0 {
			return line
		}
	}
	return 0
}

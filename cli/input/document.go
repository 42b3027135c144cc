package input

import (
	"cmp"
	"encoding/json"
	"encoding/json/jsontext"
	"errors"
	"fmt"
	"reflect"
	"slices"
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
		root, err := parseJSON(name, text)
		if err != nil {
			return nil, err
		}
		return newDocumentReader(name, yamlMarks{}).document(root)
	}
	root, err := parseYAML(name, text)
	if err != nil {
		return nil, withCause(name, text, err)
	}
	d, err := newDocumentReader(name, marksOf(text)).document(root)
	if err != nil {
		return nil, withCause(name, text, err)
	}
	return d, nil
}

// document converts the root of a file, and stores the line numbers of the objects.
func (r *documentReader) document(root *yaml.Node) (*Document, error) {
	if root.Tag == "!!null" { // the file has only "---"
		root = &yaml.Node{Kind: yaml.MappingNode}
	}
	if err := r.value(root, reflect.TypeFor[inventory.Document]()); err != nil {
		return nil, err
	}
	for pair := range slices.Chunk(root.Content, 2) {
		section, objects := pair[0].Value, pair[1]
		if section == "cluster" || objects.Kind != yaml.MappingNode {
			continue
		}
		for object := range slices.Chunk(objects.Content, 2) {
			r.Lines[section+"/"+object[0].Value] = object[0].Line
		}
	}
	// The heads find errors in the order of the names, and count the bytes as encoding/json writes them.
	document := jsontext.Value(r.out.Bytes())
	err := document.Compact(jsontext.ReorderRawObjects(true), jsontext.EscapeForHTML(true), jsontext.EscapeForJS(true))
	if err != nil {
		return nil, BadFile("%s: %v", r.name, err)
	}
	r.JSON = json.RawMessage(document)
	return r.Document, api.CheckDocument(r.name, document)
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

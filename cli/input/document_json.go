package input

import (
	"bytes"
	"encoding/json"

	"go.yaml.in/yaml/v3"

	"github.com/clustervision/luna/api"
)

// partValues is the usual number of JSON values that are converted in one step.
const partValues = 20_000

// jsonScanner converts valid JSON to the nodes of the YAML library, so that both formats have the same rules and messages. The
// library itself does not read all JSON, and needs too much memory for a large file.
type jsonScanner struct {
	rest   []byte
	line   int
	values int // in the current part
}

// parseJSONDocument reads valid JSON in parts that end between two objects.
func parseJSONDocument(name string, text []byte) (*Document, error) {
	if _, err := api.CompactDocument(name, text); err != nil { // checks the limits
		return nil, err
	}
	r, s := newDocumentReader(name), &jsonScanner{rest: text, line: 1}
	add := func(continued bool, content ...*yaml.Node) error {
		if s.values > maxAtOnce {
			return badLine(name, content[0].Line, "this object has more than %d values", maxAtOnce)
		}
		s.values = 0
		return r.add(&yaml.Node{Kind: yaml.MappingNode, Content: content}, continued)
	}
	if s.peek() != '{' {
		return nil, badLine(name, s.line, "the file must hold an object with fields, such as {\"luna\": 1, \"nodes\": {}}")
	}
	for s.open(); s.more(); {
		section := s.node()
		if s.peek() != '{' {
			if err := add(false, section, s.node()); err != nil {
				return nil, err
			}
			continue
		}
		s.open()
		for continued, more := false, true; more; continued = true {
			objects := &yaml.Node{Kind: yaml.MappingNode, Line: section.Line}
			for more = s.more(); more && s.values < partValues; more = s.more() {
				objects.Content = append(objects.Content, s.node(), s.node())
			}
			if err := add(continued, section, objects); err != nil {
				return nil, err
			}
		}
	}
	return r.document()
}

// peek skips blanks and separators, and returns the next byte.
func (s *jsonScanner) peek() byte {
	for ; ; s.rest = s.rest[1:] {
		switch s.rest[0] {
		case '\n':
			s.line++
		case ' ', '\t', ',', ':':
		default:
			return s.rest[0]
		}
	}
}

// open consumes the bracket that peek has returned.
func (s *jsonScanner) open() { s.rest = s.rest[1:] }

// more reports whether an object or a list has a further element. Otherwise more consumes the closing bracket.
func (s *jsonScanner) more() bool {
	if c := s.peek(); c != '}' && c != ']' {
		return true
	}
	s.rest = s.rest[1:]
	return false
}

// node returns the next key or value. After maxAtOnce values, objects and lists are incomplete.
func (s *jsonScanner) node() *yaml.Node {
	first := s.peek()
	n := &yaml.Node{Kind: yaml.ScalarNode, Line: s.line}
	s.values++
	end := 1
	switch first {
	case '{', '[':
		if n.Kind = yaml.MappingNode; first == '[' {
			n.Kind = yaml.SequenceNode
		}
		for s.open(); s.more(); {
			if inner := s.node(); s.values <= maxAtOnce {
				n.Content = append(n.Content, inner)
			}
		}
		return n
	case '"':
		for ; s.rest[end] != '"'; end++ {
			if s.rest[end] == '\\' {
				end++
			}
		}
		n.Tag, n.Value = "!!str", string(s.rest[1:end])
		if end++; bytes.IndexByte(s.rest[:end], '\\') >= 0 {
			_ = json.Unmarshal(s.rest[:end], &n.Value) // the JSON is valid
		}
	default:
		end = bytes.IndexAny(s.rest, " \t\n,]}")
		n.Value = string(s.rest[:end])
		n.Tag = n.ShortTag()
	}
	s.rest = s.rest[end:]
	return n
}

package input

import (
	"bytes"
	"encoding/json/jsontext"

	"go.yaml.in/yaml/v3"

	"github.com/clustervision/luna/api"
)

// parseJSON converts valid JSON to the nodes of the YAML library, so that both formats have the same rules and messages. The
// library itself does not read all JSON.
func parseJSON(name string, text []byte) (*yaml.Node, error) {
	if err := api.CheckDocument(name, text); err != nil {
		return nil, err
	}
	// documentReader names a repeated key with its line. Half of a surrogate pair becomes U+FFFD.
	dec := jsontext.NewDecoder(bytes.NewBuffer(text), jsontext.AllowDuplicateNames(true), jsontext.AllowInvalidUTF8(true))
	root, err := (&jsonReader{Decoder: dec, text: text, line: 1}).node()
	if err == nil && root.Kind != yaml.MappingNode {
		err = badLine(name, root.Line, "the file must hold an object with fields, such as {\"luna\": 1, \"nodes\": {}}")
	}
	return root, err
}

// jsonReader is a decoder that counts the lines of its text.
type jsonReader struct {
	*jsontext.Decoder
	text    []byte
	line    int
	counted int64 // the offset that has this line
}

// node returns the next key or value.
func (r *jsonReader) node() (*yaml.Node, error) {
	token, err := r.ReadToken()
	if err != nil {
		return nil, err
	}
	r.line += bytes.Count(r.text[r.counted:r.InputOffset()], []byte("\n"))
	r.counted = r.InputOffset()
	n := &yaml.Node{Kind: yaml.ScalarNode, Line: r.line}
	switch token.Kind() {
	case '{':
		n.Kind = yaml.MappingNode
		return n, r.content(n, '}')
	case '[':
		n.Kind = yaml.SequenceNode
		return n, r.content(n, ']')
	case '"':
		n.Value, n.Tag = token.String(), "!!str"
	default:
		n.Value = token.String()
		n.Tag = n.ShortTag()
	}
	return n, nil
}

// content reads the rest of an object or a list.
func (r *jsonReader) content(n *yaml.Node, end jsontext.Kind) error {
	for r.PeekKind() != end {
		inner, err := r.node()
		if err != nil {
			return err
		}
		n.Content = append(n.Content, inner)
	}
	_, err := r.ReadToken()
	return err
}

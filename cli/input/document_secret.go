package input

import (
	"bytes"
	"cmp"
	"fmt"
	"reflect"
	"regexp"
	"strings"

	"go.yaml.in/yaml/v3"
)

// gluedComment matches a comment without a blank after the sign. Such a comment is probably the rest of a password.
var gluedComment = regexp.MustCompile(`^#\S`)

// yamlMarks has the syntax in a file that the nodes of the parser do not show.
type yamlMarks struct {
	bareTags map[int]bool    // the lines whose value follows "! "
	aliases  map[string]bool // the words after a '*', which may use an anchor
}

func marksOf(text []byte) yamlMarks {
	m := yamlMarks{map[int]bool{}, map[string]bool{}}
	number := 0
	for line := range bytes.Lines(text) {
		number++
		if _, value, ok := bytes.Cut(line, []byte(": ")); ok && bytes.HasPrefix(bytes.TrimSpace(value), []byte("! ")) {
			m.bareTags[number] = true
		}
		if bytes.IndexByte(line, '*') < 0 {
			continue
		}
		for _, alias := range aliasRE.FindAllSubmatch(line, -1) {
			m.aliases[string(alias[1])] = true
		}
	}
	return m
}

var aliasRE = regexp.MustCompile(`\*([\w-]+)`)

// checkSecret returns an error if YAML has taken a part of a secret for its own syntax. Numbers and words such as yes need no
// check, because a text field gets them as they are written.
func (r *documentReader) checkSecret(key, value *yaml.Node) error {
	const quoted = yaml.SingleQuotedStyle | yaml.DoubleQuotedStyle | yaml.LiteralStyle | yaml.FoldedStyle
	isJSON := value.Column == 0
	if isJSON || value.Kind != yaml.ScalarNode {
		return nil
	}
	isPlain := value.Style&quoted == 0
	hasOtherTag := value.Style&yaml.TaggedStyle != 0 && value.Tag != "!!str"
	isOnlyTag := value.Tag == "!!str" && isPlain && value.Value == ""
	var syntax string
	switch {
	case hasOtherTag, isOnlyTag, r.marks.bareTags[key.Line]:
		syntax = "'!' begins a tag"
	case isPlain && value.Anchor != "" && !r.marks.aliases[value.Anchor]:
		syntax = "'&' begins an anchor"
	case value.Style&(yaml.LiteralStyle|yaml.FoldedStyle) != 0 && value.Value == "":
		syntax = "'>' and '|' begin a text of several lines"
	case isPlain && gluedComment.MatchString(cmp.Or(value.LineComment, key.LineComment)):
		syntax = "'#' begins a comment"
	case value.Tag == "!!null" && value.Value != "":
		r.Warnings = append(r.Warnings, fmt.Sprintf("%s:%d: %s gets no value, because YAML takes the word for null: if the word is the secret, put it into quotes", r.name, key.Line, key.Value))
		return nil
	default:
		return nil
	}
	return badLine(r.name, key.Line, "%s would lose characters, because %s in YAML: put the secret into single quotes", key.Value, syntax)
}

// secretFields returns the names of the secret fields of a struct.
func secretFields(t reflect.Type) map[string]bool {
	names := map[string]bool{}
	for _, f := range reflect.VisibleFields(t) {
		if name, _, _ := strings.Cut(f.Tag.Get("json"), ","); f.Tag.Get("secret") == "true" {
			names[name] = true
		}
	}
	return names
}

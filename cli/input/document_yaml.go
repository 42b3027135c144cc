package input

import (
	"bytes"
	"encoding/json"
	"errors"
	"io"
	"regexp"
	"strconv"
	"strings"

	"go.yaml.in/yaml/v3"
)

// parseYAML parses a file with exactly one YAML document.
func parseYAML(name string, text []byte) (*yaml.Node, error) {
	if exceedsText(text, MaxDocument) {
		return nil, BadFile("%s is longer than %d MB without its indentation", name, MaxDocument>>20)
	}
	dec := yaml.NewDecoder(bytes.NewReader(text))
	var root, more yaml.Node
	err := dec.Decode(&root)
	if errors.Is(err, io.EOF) {
		return nil, BadFile("%s is empty", name)
	}
	if err == nil {
		if err = dec.Decode(&more); err == nil && more.Content[0].Tag == "!!null" { // a line --- at the end
			err = dec.Decode(&more)
		}
		if err == nil {
			return nil, badLine(name, more.Line, "a second YAML document begins here, but a file may hold only one")
		}
		if errors.Is(err, io.EOF) {
			return root.Content[0], nil
		}
	}
	if strings.Contains(err.Error(), "exceeded max depth") {
		return nil, BadFile("%s is too deep: at most %d levels are possible", name, maxDepth)
	}
	if strings.Contains(err.Error(), "unknown anchor") { // the error of the library would quote a password
		return nil, syntaxError{BadFile("%s: this is not valid YAML: a value begins with '*', and names an unknown anchor: put the value into quotes", name)}
	}
	if m := yamlLine.FindStringSubmatch(err.Error()); m != nil {
		line, _ := strconv.Atoi(m[1]) // digits
		return nil, syntaxError{badLine(name, line, "this is not valid YAML: %s", m[2])}
	}
	return nil, syntaxError{BadFile("%s: this is not valid YAML: %s", name, strings.TrimPrefix(err.Error(), "yaml: "))}
}

// syntaxError marks the error for a text that is not YAML.
type syntaxError struct{ error }

func (e syntaxError) Unwrap() error { return e.error }

// yamlLine matches the errors of yaml.v3 that contain a line number.
var yamlLine = regexp.MustCompile(`(?s)^yaml: line ([0-9]+): (.*)$`)

// exceedsText reports whether a document has more than limit bytes without its indentation. Escape sequences count less,
// because an escape sequence is up to six bytes, and up to four times, longer than its character.
func exceedsText(b []byte, limit int) bool {
	for line := range bytes.Lines(b) {
		n := len(bytes.TrimLeft(line, " "))
		if limit -= max(n/4, n-6*bytes.Count(line, []byte(`\`))); limit < 0 {
			return true
		}
	}
	return false
}

// looksLikeJSON matches the beginning of a JSON document, also after a comment, which JSON does not allow.
var looksLikeJSON = regexp.MustCompile(`^\s*(\{\s*["/]|/[/*])`)

// pasted are texts that come with a copy from a web page or a word processor, and that are hard to see in an error of the parser.
var pasted = []struct {
	pattern *regexp.Regexp
	advice  string
}{
	{regexp.MustCompile("^```"), "a code fence: delete the line"},
	{regexp.MustCompile(`^[^:#]*:?[\x{a0}\x{2007}\x{202f}\x{3000}]`), "a no-break space: replace it with a blank"},
	{regexp.MustCompile(`^[^:#]*[“”]`), `typographic quotes: replace them with "`},
	{regexp.MustCompile(`^ *\t[^"{}\[\]]*$`), "a tab in its indentation: YAML needs blanks"},
}

// withCause returns a better error for a file that is neither YAML nor JSON.
func withCause(name string, text []byte, err error) error {
	_, isNoYAML := errors.AsType[syntaxError](err)
	if isNoYAML && looksLikeJSON.Match(text) {
		if syntax, ok := errors.AsType[*json.SyntaxError](json.Unmarshal(text, &struct{}{})); ok {
			line := 1 + bytes.Count(bytes.TrimRight(text[:syntax.Offset], "\n"), []byte("\n"))
			err = badLine(name, line, "this is not valid JSON: %s", strings.Replace(syntax.Error(), "'/'", "'/' (JSON has no comments)", 1))
		}
	}
	named := 1 // the parser can name the beginning of the object with the cause, or the line after the cause
	if placed, ok := errors.AsType[lineError](err); ok {
		named = placed.line
	}
	number := 0
	for line := range bytes.Lines(text) {
		if number++; number > named+20 {
			break
		}
		for _, cause := range pasted {
			if number >= named-1 && cause.pattern.Match(line[:min(len(line), 1000)]) {
				return BadFile("%v. Line %d has %s", err, number, cause.advice)
			}
		}
	}
	return err
}

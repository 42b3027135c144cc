package view

import (
	"encoding/json"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/dustin/go-humanize"

	"github.com/clustervision/luna/cli/terminal"
)

// Deref returns a text, or "" if it is not set.
func Deref(s *string) string {
	if s == nil {
		return ""
	}
	return *s
}

// WriteText prints a text that can be redirected to a file and read from stdin again without a
// change. Control characters are replaced on a terminal.
func WriteText(w io.Writer, text string) error {
	if terminal.Is(w) {
		text = terminal.Printable(text)
	}
	if text != "" && !strings.HasSuffix(text, "\n") {
		text += "\n"
	}
	_, err := io.WriteString(w, text)
	return err
}

// oneLine replaces a long text, for example a script, with the number of lines.
func oneLine(v any) any {
	s, ok := v.(*string)
	if text, plain := v.(string); plain {
		s, ok = &text, true
	}
	if !ok || s == nil {
		return v
	}
	if text := strings.TrimRight(*s, "\n"); !strings.Contains(text, "\n") {
		return text
	}
	return "(" + countLines(*s) + ")"
}

// JSONFields returns the fields of an object as in JSON.
func JSONFields(o any) map[string]any {
	var fields map[string]any
	if b, err := json.Marshal(o); err == nil {
		_ = json.Unmarshal(b, &fields) // the output of Marshal is valid
	}
	return fields
}

// size formats a number of bytes, for example "5.0 MiB".
func size(bytes int64) string { return humanize.IBytes(uint64(max(0, bytes))) }

// Output formats of the commands list and show.
const (
	FormatPlain = "plain"
	FormatTable = "table"
	FormatJSON  = "json"
	FormatYAML  = "yaml"
)

// Formats lists the output formats.
var Formats = []string{FormatPlain, FormatTable, FormatJSON, FormatYAML}

// LocalTime formats a time for tables and messages.
func LocalTime(t time.Time) string { return t.Local().Format(time.DateTime) }

// WriteJSON writes v as indented JSON.
func WriteJSON(w io.Writer, v any) error {
	if terminal.Is(w) {
		w = &escaper{w}
	}
	enc := json.NewEncoder(w)
	enc.SetEscapeHTML(false)
	enc.SetIndent("", "    ")
	return enc.Encode(v)
}

// escaper escapes JSON for a terminal. The JSON encoder escapes only some control characters.
type escaper struct{ io.Writer }

func (e *escaper) Write(b []byte) (int, error) {
	var out strings.Builder
	for _, r := range string(b) { // the encoder writes a whole value with each call
		if terminal.IsDeceptive(r) {
			fmt.Fprintf(&out, "\\u%04x", r)
		} else {
			out.WriteRune(r)
		}
	}
	_, err := io.WriteString(e.Writer, out.String())
	return len(b), err
}

// FieldCell returns a JSON value as a cell of a table.
func FieldCell(v any) any {
	switch v := v.(type) {
	case []any:
		words := make([]string, len(v))
		for i := range v {
			words[i] = fmt.Sprint(v[i])
		}
		return strings.Join(words, ",")
	case map[string]any:
		var words []string
		for _, key := range fieldsOf(v, nil) {
			words = append(words, fmt.Sprint(FieldCell(v[key])))
		}
		return strings.Join(words, " ")
	case string:
		return oneLine(&v)
	}
	return v
}

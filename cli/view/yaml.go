package view

import (
	"bytes"
	"encoding/json"
	"encoding/json/jsontext"
	"io"
	"regexp"
	"strconv"
	"strings"
	"unicode"
)

// WriteYAML writes v as YAML, with the names and the order of the JSON fields. The YAML library needs several times as long,
// puts a script into one line if a line of it ends with a blank, and leaves = without quotes, which Ansible cannot read.
func WriteYAML(w io.Writer, v any) error {
	b, err := json.Marshal(v)
	if err != nil {
		return err
	}
	y := yamlWriter{dec: jsontext.NewDecoder(bytes.NewBuffer(b), json.DefaultOptionsV1())}
	if err := y.value(atTop, 0); err != nil {
		return err
	}
	_, err = y.out.WriteTo(w)
	return err
}

// place is the position of a value on a line.
type place int

const (
	atTop     place = iota
	afterKey        // "key:"
	afterDash       // "-" of a list
)

// yamlWriter converts JSON to YAML.
type yamlWriter struct {
	dec *jsontext.Decoder
	out bytes.Buffer
}

// value writes the next JSON value. A block is indented by two blanks for each level of depth.
func (y *yamlWriter) value(at place, depth int) error {
	token, err := y.dec.ReadToken()
	if err != nil {
		return err
	}
	kind := token.Kind()
	isOpen := kind == '{' || kind == '['
	if isOpen && y.hasMore() {
		return y.block(kind, at, depth)
	}
	if at != atTop {
		y.out.WriteByte(' ')
	}
	switch {
	case isOpen: // and empty
		end, err := y.dec.ReadToken()
		y.out.WriteString(kind.String() + end.Kind().String() + "\n")
		return err
	case kind == '"':
		y.text(token.String(), max(1, depth))
	default:
		y.out.WriteString(token.String() + "\n")
	}
	return nil
}

// hasMore reports whether the open object or list has a further element.
func (y *yamlWriter) hasMore() bool {
	next := y.dec.PeekKind()
	return next != '}' && next != ']'
}

// block writes the fields of an object or the items of a list. After a dash, the first field or
// item is on the same line.
func (y *yamlWriter) block(open jsontext.Kind, at place, depth int) error {
	if at == afterKey {
		y.out.WriteByte('\n')
	}
	for first := true; y.hasMore(); first = false {
		if first && at == afterDash {
			y.out.WriteByte(' ')
		} else {
			y.indent(depth)
		}
		next := afterDash
		if open == '[' {
			y.out.WriteByte('-')
		} else {
			key, err := y.dec.ReadToken()
			if err != nil {
				return err
			}
			y.scalar(key.String())
			y.out.WriteByte(':')
			next = afterKey
		}
		if err := y.value(next, depth+1); err != nil {
			return err
		}
	}
	_, err := y.dec.ReadToken() // the closing delimiter
	return err
}

func (y *yamlWriter) indent(depth int) {
	for range depth {
		y.out.WriteString("  ")
	}
}

// text writes a string as a value. A text of several lines becomes a literal block for readability
// and for diff, if a parser reads the same text back.
func (y *yamlWriter) text(s string, depth int) {
	body := strings.TrimRight(s, "\n")
	if !strings.Contains(s, "\n") || body == "" || strings.ContainsFunc(s, func(r rune) bool { return r != '\n' && r != '\t' && !printableYAML(r) }) {
		y.scalar(s)
		y.out.WriteByte('\n')
		return
	}
	y.out.WriteByte('|')
	if strings.ContainsRune(" \t\n", rune(body[0])) {
		y.out.WriteByte('2') // a parser cannot detect the indentation from the first line
	}
	switch ends := len(s) - len(body); {
	case ends == 0:
		y.out.WriteByte('-')
	case ends > 1:
		y.out.WriteByte('+')
	}
	y.out.WriteByte('\n')
	for line := range strings.Lines(s) {
		if line != "\n" {
			y.indent(depth)
		}
		y.out.WriteString(line)
	}
	if !strings.HasSuffix(s, "\n") {
		y.out.WriteByte('\n')
	}
}

// scalar writes a string on a single line, with quotes if necessary.
func (y *yamlWriter) scalar(s string) {
	if isPlainYAML(s) {
		y.out.WriteString(s)
		return
	}
	y.out.WriteString(strconv.Quote(s)) // YAML has all escape sequences of Go
}

// printableYAML reports whether a rune needs no escape in YAML.
func printableYAML(r rune) bool {
	return r >= ' ' && r < 0x7f || r > 0xa0 && r != 0xfeff && unicode.IsPrint(r)
}

// numberLike matches strings that a parser may read as a number or a time. YAML 1.1 has numbers to
// the base 60, which look like some MAC addresses. Some ordinary strings match too, because
// unnecessary quotes are harmless.
var numberLike = regexp.MustCompile(`^[+]?\.?[0-9][-+0-9_.:eEtTzZ ]*$|^[+]?0[xXbBoO]|^[+]?\.(?i:inf|nan)$`)

// addressLike matches IPv4 addresses, which match numberLike but are never read as numbers.
var addressLike = regexp.MustCompile(`^[0-9]+\.[0-9]+\.[0-9]+\.[0-9]+$`)

// isPlainYAML reports whether the string needs no quotes.
func isPlainYAML(s string) bool {
	if s == "" || strings.HasSuffix(s, ":") || strings.HasSuffix(s, " ") || strings.Contains(s, ": ") || strings.Contains(s, " #") {
		return false
	}
	for _, r := range s {
		if !printableYAML(r) {
			return false
		}
	}
	switch first := s[0]; {
	case strings.IndexByte("-?:,[]{}#&*!|>'\"%@` =<~", first) >= 0:
		return false
	case first == '+' || first == '.' || '0' <= first && first <= '9':
		return addressLike.MatchString(s) || !numberLike.MatchString(s)
	}
	switch strings.ToLower(s[:min(len(s), len("false")+1)]) {
	case "y", "n", "yes", "no", "on", "off", "true", "false", "null": // in YAML 1.1 or 1.2
		return false
	}
	return true
}

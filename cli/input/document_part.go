package input

import (
	"bytes"
	"regexp"

	"go.yaml.in/yaml/v3"
)

// continues reports whether the part continues the last section of the part before.
func (p yamlPart) continues(before *yaml.Node) bool {
	n := len(before.Content)
	if before.Kind != yaml.MappingNode || n < 2 {
		return false
	}
	section, objects := before.Content[n-2], before.Content[n-1]
	return bytes.HasPrefix(p.header, []byte(section.Value+":")) && objects.Kind == yaml.MappingNode && objects.Column == p.indent+1 && objects.Style == 0
}

// The YAML library needs some hundred bytes of memory for each value. This file counts the values before the library
// reads them, and divides a large document between two objects.

// yamlPart is a part of a YAML document.
type yamlPart struct {
	text   []byte
	line   int // number of lines before the part
	values int // upper estimate
	// A part after the first continues a section: header is the first line of the section, and indent is the indentation of
	// its objects.
	header []byte
	indent int
}

var (
	// sectionLine matches the first line of a section.
	sectionLine = regexp.MustCompile(`^[a-z]+: *(#.*)?$`)
	// blockHeader matches the beginning of a text with several lines.
	blockHeader = regexp.MustCompile(`^[|>][-+1-9]{0,2}( +#.*)?$`)
)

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

// splitYAML returns parts with at least size bytes. A cut in a quoted text or in brackets gives parts that are no YAML.
func splitYAML(b []byte, size int) (parts []yamlPart) {
	var part yamlPart
	var header []byte
	var counter valueCounter
	start, end, number, objectIndent := 0, 0, 0, 0
	for whole := range bytes.Lines(b) {
		line := bytes.TrimSuffix(bytes.TrimSuffix(whole, []byte("\n")), []byte("\r"))
		rest := bytes.TrimLeft(line, " ")
		indent := len(line) - len(rest)
		switch {
		case len(rest) == 0 || rest[0] == '#':
		case indent == 0:
			if header, objectIndent = nil, 0; sectionLine.Match(line) {
				header = whole
			}
		case objectIndent == 0:
			objectIndent = indent
		case header != nil && indent == objectIndent && end-start >= size && keyLength(rest) > 0:
			part.text = b[start:end]
			parts, part = append(parts, part), yamlPart{line: number, header: header, indent: indent}
			start = end
		}
		part.values += counter.count(indent, rest)
		end, number = end+len(whole), number+1
	}
	part.text = b[start:]
	return append(parts, part)
}

// valueCounter estimates the values in the lines of a YAML document. The counter knows the forms of luna export, so the
// content of texts does not count. From the first line with another form on, every character that can begin a value counts.
type valueCounter struct {
	unsure     bool
	textIndent int // lines with at least this indentation belong to a text; 0 outside of texts
}

// count returns the values in a line. rest is the line after the indentation.
func (c *valueCounter) count(indent int, rest []byte) int {
	breaks := 0
	for _, other := range []string{"\r", "\u0085", "\u2028", "\u2029", "\x00"} { // the last is a sign of UTF-16
		breaks += bytes.Count(rest, []byte(other))
	}
	if c.unsure = c.unsure || breaks > 0; !c.unsure {
		if len(rest) == 0 || rest[0] == '#' || c.textIndent > 0 && indent >= c.textIndent || string(rest) == "---" {
			return 0
		}
		c.textIndent = 0
		before := keyLength(rest)
		if bytes.HasPrefix(rest, []byte("- ")) {
			before = 1
		}
		switch value := bytes.TrimLeft(rest[before:], " "); {
		case before > 0 && isOneValue(value):
			return 1
		case before > 0 && blockHeader.Match(value):
			c.textIndent = indent + 1
			return 1
		}
		c.unsure = true
	}
	nested, flow := 0, 0
	for i, b := range rest {
		switch {
		case b == ',' || b == '[' || b == '{':
			flow++
		case (b == '-' || b == '?' || b == ':') && (i+1 == len(rest) || rest[i+1] <= ' '):
			nested++
		}
	}
	return breaks + max(nested, 1+flow)
}

// keyLength returns the length of a simple key with its colon at the start of a line, or 0.
func keyLength(line []byte) int {
	n := quotedLength(line)
	if n == 0 && isWordByte(line[0]) {
		for n < len(line) && (isWordByte(line[n]) || line[n] == '.' || line[n] == '-' || line[n] == '+') {
			n++
		}
	}
	if n == 0 || n == len(line) || line[n] != ':' || n+1 < len(line) && line[n+1] != ' ' {
		return 0
	}
	return n + 1
}

func isWordByte(b byte) bool {
	return 'a' <= b && b <= 'z' || 'A' <= b && b <= 'Z' || '0' <= b && b <= '9' || b == '_'
}

// quotedLength returns the length of a complete text in double quotes at the start of a line, or 0.
func quotedLength(line []byte) int {
	for i := 1; line[0] == '"' && i < len(line); i++ {
		switch line[i] {
		case '\\':
			i++
		case '"':
			return i + 1
		}
	}
	return 0
}

// isOneValue reports whether the end of a line is empty, a single text, or an empty list or object.
func isOneValue(v []byte) bool {
	if len(v) == 0 || string(v) == "[]" || string(v) == "{}" || quotedLength(v) == len(v) {
		return true
	}
	return !bytes.ContainsAny(v[:1], "-?:[{&!|>'\"") && !bytes.Contains(v, []byte(": ")) && bytes.IndexByte(v, '\t') < 0
}

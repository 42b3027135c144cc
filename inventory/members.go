package inventory

import (
	"bytes"
	"encoding/json"
	"slices"
	"strings"
	"sync"
	"unicode/utf8"
)

// A head decodes a document up to three times. This file avoids copies and buffers for each of its 100,000 objects, because
// garbage is expensive near the memory limit of a head.

// member is a key of a JSON object with its value.
type member struct {
	key   string
	value json.RawMessage
}

// membersOf is like json.Unmarshal for a map of raw values. The members are sorted by key, and the values are parts of b.
// membersOf uses the memory of buffer.
func membersOf(b []byte, buffer []member) ([]member, error) {
	all := buffer[:0]
	if b = bytes.Trim(b, blanks); !json.Valid(b) || b[0] != '{' {
		return all, json.Unmarshal(b, new(map[string]json.RawMessage)) // no error for null
	}
	start, colon, depth := 1, 0, 0
	for i, text := 1, false; i < len(b); i++ {
		switch c := b[i]; {
		case c == '\\':
			i++
		case c == '"':
			text = !text
		case text:
		case depth == 0 && c == ':':
			colon = i
		case depth == 0 && (c == ',' || c == '}') && colon > start:
			all = append(all, member{unquote(bytes.Trim(b[start:colon], blanks)), bytes.Trim(b[colon+1:i], blanks)})
			start = i + 1
		case c == '{' || c == '[':
			depth++
		case c == '}' || c == ']':
			depth--
		}
	}
	slices.Reverse(all) // the last value of a repeated key counts
	slices.SortStableFunc(all, func(a, b member) int { return strings.Compare(a.key, b.key) })
	return slices.CompactFunc(all, func(a, b member) bool { return a.key == b.key }), nil
}

const blanks = " \t\r\n"

// unquote returns the text of a valid JSON string.
func unquote(b []byte) string {
	if bytes.IndexByte(b, '\\') < 0 && utf8.Valid(b) {
		return string(b[1 : len(b)-1])
	}
	var text string
	_ = json.Unmarshal(b, &text) // cannot fail
	return text
}

// strictDecoder refuses unknown fields.
type strictDecoder struct {
	input   bytes.Reader
	decoder *json.Decoder
}

var strictDecoders = sync.Pool{New: func() any {
	d := new(strictDecoder)
	d.decoder = json.NewDecoder(&d.input)
	d.decoder.DisallowUnknownFields()
	return d
}}

// unmarshalStrict decodes the first JSON value in b, and refuses unknown fields.
func unmarshalStrict(b []byte, v any) error {
	d := strictDecoders.Get().(*strictDecoder)
	d.input.Reset(b)
	end := d.decoder.InputOffset() + int64(len(b))
	err := d.decoder.Decode(v)
	if err == nil && d.decoder.InputOffset() == end { // otherwise the decoder keeps an error, or a part of b
		d.input.Reset(nil)
		strictDecoders.Put(d)
	}
	return err
}

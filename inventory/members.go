package inventory

import (
	"bytes"
	"encoding/json"
	"encoding/json/jsontext"
	"iter"
	"slices"
	"strings"
	"sync"
)

// A head decodes a document up to three times. With a map and a new decoder for each object, this needs 60 % more CPU time.

// member is a key of a JSON object with its value.
type member struct {
	key   string
	value json.RawMessage
}

// membersOf is like json.Unmarshal for a map of raw values. The members are sorted by key, and the values are parts of b.
// membersOf uses the memory of buffer.
func membersOf(b []byte, buffer []member) ([]member, error) {
	all := buffer[:0]
	if !json.Valid(b) || jsontext.Value(b).Kind() != '{' {
		return all, json.Unmarshal(b, new(map[string]json.RawMessage)) // no error for null
	}
	for name, value := range elements(b) {
		key, _ := jsontext.AppendUnquote(make([]byte, 0, 64), name) // replaces invalid UTF-8
		all = append(all, member{string(key), value})
	}
	slices.Reverse(all) // the last value of a repeated key counts
	slices.SortStableFunc(all, func(a, b member) int { return strings.Compare(a.key, b.key) })
	return slices.CompactFunc(all, func(a, b member) bool { return a.key == b.key }), nil
}

// elements returns the quoted names and the values of a valid JSON object, or the values of a list without names. Both are parts of b.
func elements(b []byte) iter.Seq2[[]byte, []byte] {
	return func(yield func(name, value []byte) bool) {
		dec := decoders.Get().(*jsontext.Decoder)
		defer decoders.Put(dec)
		defer dec.Reset(noInput) // frees b
		// The decoder does not copy a buffer. Like encoding/json, it must accept all that old logs can contain.
		dec.Reset(bytes.NewBuffer(b), jsontext.AllowDuplicateNames(true), jsontext.AllowInvalidUTF8(true))
		open, _ := dec.ReadToken()
		isObject := open.Kind() == '{'
		for kind := dec.PeekKind(); kind != '}' && kind != ']'; kind = dec.PeekKind() {
			var name []byte
			if isObject {
				name, _ = dec.ReadValue()
			}
			if value, err := dec.ReadValue(); err != nil || !yield(name, value) {
				return
			}
		}
	}
}

var (
	decoders = sync.Pool{New: func() any { return new(jsontext.Decoder) }}
	noInput  = new(bytes.Buffer)
)

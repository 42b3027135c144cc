package inventory

import (
	"bytes"
	"encoding"
	"encoding/json"
	jsonv2 "encoding/json/v2"
	"errors"
	"io"
	"reflect"
	"strings"
	"testing"
)

// TestStoredTypesDecode verifies that a head can read each stored type, also one that no sample contains. Unlike encoding/json,
// the decoder of snapshots refuses a struct with conflicting fields or a malformed tag.
func TestStoredTypesDecode(t *testing.T) {
	seen := map[reflect.Type]bool{}
	var check func(reflect.Type)
	check = func(typ reflect.Type) {
		isText := reflect.PointerTo(typ).Implements(reflect.TypeFor[encoding.TextUnmarshaler]())
		if seen[typ] || isText {
			return
		}
		seen[typ] = true
		written, err := json.Marshal(reflect.New(typ).Interface())
		if err == nil {
			err = jsonv2.Unmarshal(written, reflect.New(typ).Interface(), singlePass)
		}
		if err != nil {
			t.Errorf("%s: %v", typ, err)
		}
		switch typ.Kind() {
		case reflect.Pointer, reflect.Slice, reflect.Array, reflect.Map:
			check(typ.Elem())
		case reflect.Struct:
			for _, field := range reflect.VisibleFields(typ) {
				if field.IsExported() {
					check(field.Type)
				}
			}
		default:
		}
	}
	for _, typ := range tables {
		check(typ)
	}
}

// TestTruncatedSnapshot verifies that a snapshot which ends within a line is refused.
func TestTruncatedSnapshot(t *testing.T) {
	tx := Empty().Begin()
	tx.Put(&Switch{ID: tx.NewID(), Name: "leaf1"})
	var written bytes.Buffer
	if _, err := tx.Commit(1).WriteTo(&written); err != nil {
		t.Fatal(err)
	}
	snapshot := written.String()
	for end := 1; end < len(snapshot); end++ {
		isComplete := snapshot[end] == '\n' || snapshot[end-1] == '\n'
		_, err := Read(strings.NewReader(snapshot[:end]))
		if isComplete && err != nil || !isComplete && !errors.Is(err, io.ErrUnexpectedEOF) {
			t.Errorf("%q: %v", snapshot[:end], err)
		}
	}
}

// TestMalformedRecords verifies that a head skips nothing in a snapshot.
func TestMalformedRecords(t *testing.T) {
	const start = `{"format":"luna-inventory","v":10,"index":1}` + "\n"
	for record, want := range map[string]string{
		`[]`:                                 "a record has [ in the place of {",
		`{"o":{},"t":"switch"}`:              "a record has o in the place of t",
		`{"t":"rack","o":{}}`:                `table "rack" is unknown`,
		`{"t":"switch","o":{"name":5}}`:      "/o/name",
		`{"t":"switch","o":{"name":"a",,}}`:  "invalid character",
		`{"t":"switch","o":{"id":1},"o":{}}`: "a record has o in the place of }",
	} {
		if _, err := Read(strings.NewReader(start + record)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", record, err, want)
		}
	}
}

package inventory

import (
	"encoding/json"
	"strings"
	"testing"
)

type laterPart struct {
	Old  string   `json:"old"`
	New  *bool    `json:"new" since:"7"`
	List []string `json:"list" since:"7"`
}

// TestLaterChoice verifies that a value which older heads do not know is refused during an upgrade.
func TestLaterChoice(t *testing.T) {
	for root, want := range map[string]int{"tmpfs": 4, "compressed": 7} {
		var c Apply
		if err := json.Unmarshal([]byte(`{"luna": 1, "groups": {"g": {"root": "`+root+`"}}}`), &c.Document); err != nil {
			t.Fatal(err)
		}
		if got := firstFormat(c); got != want {
			t.Errorf("root=%s needs format %d, want %d", root, got, want)
		}
	}
}

type laterObject struct {
	Parts   []laterPart                  `json:"parts,omitempty"`
	Patches map[string]*Patch[laterPart] `json:"patches,omitempty"`
	laterPart
}

// TestMarshalFormat verifies that fields of later formats are left out at every depth, and that a lost value is
// noticed.
func TestMarshalFormat(t *testing.T) {
	patch := func(text string) laterObject {
		var p Patch[laterPart]
		if err := p.UnmarshalJSON([]byte(text)); err != nil {
			t.Fatal(err)
		}
		return laterObject{Patches: map[string]*Patch[laterPart]{"<new>": &p, "new": nil}}
	}
	const emptyPatch = `{"patches":{"\u003cnew\u003e":{},"new":null},"old":""}`
	for _, tc := range []struct {
		value      any
		format     int
		want, lost string
	}{
		{&laterObject{}, 6, `{"old":""}`, ""},
		{&laterObject{}, 7, `{"old":"","new":null,"list":null}`, ""},
		{laterPart{Old: `,"new":<`, New: new(false)}, 6, `{"old":",\"new\":\u003c"}`, "new"},
		{laterObject{Parts: []laterPart{{}, {List: []string{"a"}}}}, 6, `{"parts":[{"old":""},{"old":""}],"old":""}`, "list"},
		{patch(`{"new": null, "list": []}`), 6, emptyPatch, ""},
		{patch(`{"new": true}`), 6, emptyPatch, "new"},
		{patch(`{"list+": ["a"]}`), 6, emptyPatch, "list"},
	} {
		got, lost, err := marshalFormat(tc.value, tc.format)
		if err != nil || string(got) != tc.want || lost != tc.lost {
			t.Errorf("format %d: got %s, lost %q, %v; want %s, lost %q", tc.format, got, lost, err, tc.want, tc.lost)
		}
	}
}

// TestPublishDuringUpgrade verifies that a head can publish an image version while older heads do not know its fields.
func TestPublishDuringUpgrade(t *testing.T) {
	for format, want := range map[int]bool{1: false, 3: true} {
		b, err := Envelope{Version: format, Command: PublishVersion{Version: ImageVersion{Features: []string{"a"}}}}.Encode()
		if err != nil || strings.Contains(string(b), "features") != want {
			t.Errorf("format %d: %s, %v", format, b, err)
		}
	}
}

// TestObsoleteFormat verifies that data of format 2 is not read by the rules of another format.
func TestObsoleteFormat(t *testing.T) {
	_, command := Decode([]byte(`{"v":2,"type":"advance","command":{}}`))
	_, snapshot := Read(strings.NewReader(`{"format":"luna-inventory","v":2,"index":1}`))
	for _, err := range []error{command, snapshot} {
		if err == nil || !strings.Contains(err.Error(), "restore the backup") {
			t.Errorf("got %v, want the steps of the migration", err)
		}
	}
}

// firstFormat returns the first format version that supports the command and the values of its fields.
func firstFormat(c Command) int {
	for format := 1; format < FormatVersion; format++ {
		if _, err := encodeCommand(c, format); err == nil {
			return format
		}
	}
	return FormatVersion
}

// TestLargeCommand verifies that a large command is compressed.
func TestLargeCommand(t *testing.T) {
	c := Rename{Name: strings.Repeat("x", 2*packAbove)}
	b, err := Envelope{Command: c}.Encode()
	if err != nil || len(b) >= packAbove {
		t.Errorf("%d bytes, %v", len(b), err)
	}
	if e, err := Decode(b); err != nil || e.Command != c {
		t.Errorf("the decoded command differs (%v)", err)
	}
}

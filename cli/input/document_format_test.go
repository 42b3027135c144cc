package input

import (
	"bytes"
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"golang.org/x/text/encoding/unicode"
)

// TestWaysToSaveADocument verifies that encodings, line ends and spellings of values do not change a document.
func TestWaysToSaveADocument(t *testing.T) {
	const want = `{"luna":1,"networks":{"a":{"dhcp":true,"mtu":9000}},"nodes":{"n":{"comment":"größer\nb","port":"11"}}}`
	for _, text := range []string{
		"luna: 1\nnetworks:\n  a: {mtu: 9000, dhcp: true}\nnodes:\n  n:\n    port: 11\n    comment: |-\n      größer\n      b\n",
		"luna: '1'\nnetworks:\n  a: {mtu: 09000, dhcp: On}\nnodes:\n  n: {port: '11', comment: \"größer\\nb\"}\n---\n",
		"{\n\t\"luna\": 1.0,\n\t\"nodes\": {\"n\": {\"port\": 11, \"comment\": \"gr\\u00f6ßer\\nb\"}},\n\t\"networks\": {\"a\": {\"mtu\": \"9000\", \"dhcp\": true}}\n}\n",
		"{\"luna\": 1, \"nodes\": {\"n\": {\"port\": \"11\", \"comment\": \"größer\\nb\",}},\n\"networks\": {\"a\": {\"mtu\": 9000, \"dhcp\": true}},}",
	} {
		wide, err := unicode.UTF16(unicode.LittleEndian, unicode.UseBOM).NewEncoder().String(strings.ReplaceAll(text, "\n", "\r\n"))
		if err != nil {
			t.Fatal(err)
		}
		for _, file := range []string{text, "\ufeff" + text, wide, strings.ReplaceAll(text, "\n", "\r")} {
			if d, err := ParseDocument("f", []byte(file)); err != nil || string(d.JSON) != want {
				t.Errorf("%q: got %+v, %v", file, d, err)
			}
		}
	}
}

func TestMergeKeysAndNumbers(t *testing.T) {
	for file, want := range map[string]string{
		sample(t, "merge-key.yaml"): `"m02":{"group":"g","mac":"0c:42:a1:24:00:02","tags":["rack1"]}`,
		sample(t, "vlan-zero.yaml"): `"vlan":100`,
		"nodes:\n  a: &a {port: 1, group: a}\n  b: &b {port: 2, group: b, switch: s}\n  c: {group: c, <<: [*a, *b]}\n": `"c":{"group":"c","port":"1","switch":"s"}`,
		"nodes:\n  a: &a {<<: *a, port: 1}\n":                `"a":{"port":"1"}`,
		"groups: {g: {interfaces: {ib0.x: {vlan: 0x80a1}}}}": `"vlan":32929`,
	} {
		if d, err := ParseDocument("f", []byte(file)); err != nil || !bytes.Contains(d.JSON, []byte(want)) {
			t.Errorf("%s: got %v, want %s", file, err, want)
		}
	}
}

func TestErrorsNameLineAndCause(t *testing.T) {
	for file, want := range map[string]string{
		"{\"nodes\": {\n\"a\": {},\n\"a\": {}}}":                "f:3: 'a' stands here for the second time",
		"{\"nodes\": {\"a\": {\n\"port\": 1,\n\"port\": 2}}}":   "f:3: 'port' stands here for the second time",
		"{\"nodes\": {},\n\"nodes\": {}}":                       "f:2: 'nodes' stands here for the second time",
		"{\n\"luna\": \"one\"}":                                 "f:2: 'one' stands where a number is needed",
		"{\"networks\": {\"a\":\n{\"mtu\": 9.000}}}":            "f:2: '9.000' stands where a number is needed",
		"{\"nodes\":\n[]}":                                      "f:2: a list stands where an object with fields is needed",
		"[1]":                                                   "f:1: the file must hold an object with fields",
		"{\"luna\": 1\n\"nodes\": {}}":                          "f:2: this is not valid JSON: invalid character '\"' after object key:value pair",
		"{\"luna\": 1,\n\"nodes\": {\n":                         "f:2: this is not valid JSON: unexpected end of JSON input",
		"// nodes\n{\n\"luna\": 1\n}":                           "f:1: this is not valid JSON: invalid character '/' (JSON has no comments)",
		"```yaml\nluna: 1\n```\n":                               "Line 1 has a code fence",
		"nodes:\n  a:\n    group:\u00a0g\n    port: 1\n":        "Line 3 has a no-break space",
		"nodes:\n\u00a0\u00a0a: {}\n":                           "Line 2 has a no-break space",
		"nodes:\n  a:\n\tgroup: g\n":                            "Line 3 has a tab in its indentation",
		"{“luna”: 1}":                                           "Line 1 has typographic quotes",
		"luna: 1\n# gr\xf6\xdfer\n":                             "f is not UTF-8 text: line 2 has another encoding",
		"nodes:\n  a: &a {port: 1}\n  b:\n    <<: [*a, text]\n": "f:4: the merge key << needs fields",
	} {
		if _, err := ParseDocument("f", []byte(file)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: got %v, want %s", file, err, want)
		}
	}
}

// TestLargeJSON verifies that a large document keeps all objects, with their lines.
func TestLargeJSON(t *testing.T) {
	nodes := map[string]any{}
	for i := range 20_000 {
		nodes[fmt.Sprintf("n%05d", i)] = map[string]any{"comment": "\"}\\"}
	}
	file, err := json.MarshalIndent(map[string]any{"groups": map[string]any{}, "luna": 1, "nodes": nodes}, "", " ")
	if err != nil {
		t.Fatal(err)
	}
	d, err := ParseDocument("f", file)
	if err != nil {
		t.Fatal(err)
	}
	var want bytes.Buffer
	if err := json.Compact(&want, file); err != nil || !bytes.Equal(d.JSON, want.Bytes()) {
		t.Errorf("the document has changed: %v", err)
	}
	if got := d.Lines["nodes/n10000"]; got != 5+3*10000 {
		t.Errorf("line %d", got)
	}
	twice := bytes.Replace(file, []byte("n15000"), []byte("n00001"), 1)
	if _, err := ParseDocument("f", twice); err == nil || !strings.Contains(err.Error(), "'n00001' stands here for the second time") {
		t.Errorf("got %v", err)
	}
}

func TestScriptWithByteOrderMark(t *testing.T) {
	if got, err := ReadText("testdata/partscript-bom.txt", nil); got != "set -e\r\nfalse\r\necho continued\r\n" {
		t.Errorf("got %q, %v", got, err)
	}
}

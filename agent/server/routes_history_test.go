package server

import (
	"strings"
	"testing"

	"github.com/clustervision/luna/inventory"
)

// TestInvalidDocument verifies that the error names the object and the field.
func TestInvalidDocument(t *testing.T) {
	for text, want := range map[string]string{
		`{"luna":1,"nodes":{"node001":{"port":1}}}`:                       "node 'node001': field 'port': a text is needed, not a JSON number",
		`{"luna":1,"nodes":{"a":{},"b":{"mac":"zz"}}}`:                    "node 'b': field 'mac': Invalid MAC address 'zz'",
		`{"luna":1,"nodes":{"b":{"interfaces":{"BOOTIF":{"4":"10.1"}}}}}`: "node 'b': field 'interfaces': ",
		`{"luna":1,"switches":{"sw1":{"colour":1}}}`:                      `switch 'sw1': unknown field "colour"`,
		`{"luna":1,"groups":{"g":{"interfaces":[]}}}`:                     "group 'g': field 'interfaces': an object with fields is needed, not a JSON array",
		`{"luna":1,"cluster":{"nodedigits":"3"}}`:                         "the input cannot be read: field 'nodedigits': a number is needed, not a JSON string",
		`{"luna":1,"nodes":["a"]}`:                                        "nodes of the input: an object with fields is needed, not a JSON array",
		`{"luna":1,"nodes":{"a":"x"}}`:                                    "node 'a': an object with fields is needed, not a JSON string",
		`{"luna":"1"}`:                                                    "the input cannot be read: luna cannot be a JSON string",
		`[]`:                                                              "the input cannot be read: a document cannot be a JSON array",
		`{"luna":1,"colours":{}}`:                                         `the input cannot be read: unknown field "colours"`,
		`{"luna":1`:                                                       "the input cannot be read: ",
	} {
		if err := readDocument([]byte(text), &inventory.Document{}); err == nil || !strings.HasPrefix(err.Error(), want) {
			t.Errorf("%s: %v, want %s", text, err, want)
		}
	}
}

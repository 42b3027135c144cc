package api

import (
	"encoding/json"
	"flag"
	"fmt"
	"os"
	"strings"
	"testing"

	gocmp "github.com/google/go-cmp/cmp"

	"github.com/clustervision/luna/inventory"
)

var update = flag.Bool("update", false, "write the generated files anew")

// TestTheFilesOfAnsible verifies that the generated files of the Ansible collection match the declarations of the
// fields: the options of the modules and the documentation.
func TestTheFilesOfAnsible(t *testing.T) {
	const head = "# Copyright: ClusterVision. Apache License 2.0 (see LICENSE at the root of Luna's repository).\n"
	options := head + `"""The fields of the objects, as options of modules. "make generate" writes this file."""

# By type of object and field: the type of the option, whether an empty text unsets the field, and whether it is a secret.
FIELDS = {
`
	docs := head + `"""The options that are fields of objects. "make generate" writes this file."""


class ModuleDocFragment:
    """The options that are fields of objects."""
`
	for _, object := range append([]string{"cluster", "interface"}, inventoryObjects()...) {
		options += fmt.Sprintf("    %q: {\n", object)
		doc := fmt.Sprintf("\n    %s = r\"\"\"\noptions:\n", strings.ToUpper(object))
		for _, f := range inventory.FieldsOf(object) {
			kind := map[string]string{"text": "str", "yes or no": "bool", "number": "int", "list": "list"}[f.Kind()]
			if f.Name == "vars" {
				kind = "dict"
			}
			if kind == "" { // the module has a handwritten option
				continue
			}
			options += fmt.Sprintf("        %q: (%q, %s, %s),\n", f.Name, kind, python(f.Optional()), python(f.Secret))
			doc += fmt.Sprintf("  %s:\n    description: %s\n    type: %s\n", f.Name, sentence(object, f), kind)
			if kind == "list" {
				doc += "    elements: str\n"
			}
		}
		options += "    },\n"
		if object != "interface" { // the documentation of a nested option cannot include a fragment
			docs += doc + "\"\"\"\n"
		}
	}
	options += fmt.Sprintf("}\n\n# The newest format of these fields.\nFORMAT = %d\n", inventory.FormatVersion)
	for file, want := range map[string]string{
		"../ansible/plugins/module_utils/fields.py": options, "../ansible/plugins/doc_fragments/fields.py": docs,
	} {
		if *update {
			if err := os.WriteFile(file, []byte(want), 0o644); err != nil {
				t.Fatal(err)
			}
		}
		got, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		if diff := gocmp.Diff(want, string(got)); diff != "" {
			t.Errorf("%s does not match the fields: run `make generate`\n%s", file, diff)
		}
	}
}

func inventoryObjects() []string {
	var objects []string
	for _, s := range inventory.Sections {
		objects = append(objects, s.Object)
	}
	return objects
}

func python(v bool) string { return map[bool]string{true: "True", false: "False"}[v] }

// sentence returns the description of a field as a YAML text.
func sentence(object string, f inventory.Field) string {
	text := strings.ToUpper(f.Doc[:1]) + f.Doc[1:] + "."
	if f.Optional() && f.Kind() != "number" {
		text += " An empty text unsets it."
	}
	b, _ := json.Marshal(text) // a string never causes an error
	return string(b)
}

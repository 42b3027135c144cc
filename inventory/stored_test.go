package inventory

import (
	"encoding"
	"encoding/json"
	"flag"
	"fmt"
	"maps"
	"os"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

var update = flag.Bool("update", false, "write the list of the fields of a new format; never replaces a list")

// tableSince maps the tables that are newer than format 1 to their first format.
var tableSince = map[string]int{tAccount: 6, tFile: 6, tHardware: 8, tRedfish: 8, tProof: 9, tAttempt: 9, tTest: 9, tUsed: 10, tNetboot: 10, tUpload: 10, tPromoted: 12, tStaging: 12}

// TestStoredFields verifies that the fields of the records and the commands of each format never change.
func TestStoredFields(t *testing.T) {
	for format := 1; format <= FormatVersion; format++ {
		if format > 1 && format < 8 { // 2 is ObsoleteFormat, and no release has stored the others
			continue
		}
		got, file := storedFields(format), fmt.Sprintf("testdata/format%d.txt", format)
		want, err := os.ReadFile(file)
		if os.IsNotExist(err) && format == FormatVersion && *update {
			want, err = []byte(got), os.WriteFile(file, []byte(got), 0o644)
		}
		if err != nil {
			t.Fatalf("%v: make generate writes the list of a new format", err)
		}
		if diff := cmp.Diff(strings.Split(string(want), "\n"), strings.Split(got, "\n")); diff != "" {
			t.Errorf("format %d has changed. A new field needs the next FormatVersion and the tag since: see CONTRIBUTING.md\n%s", format, diff)
		}
	}
}

// TestNoFieldOfALaterFormat finds a tag since with a number that FormatVersion has not reached. No list would have the field.
func TestNoFieldOfALaterFormat(t *testing.T) {
	for name, table := range tables {
		if format := max(tableSince[name], newestField(table)); format > FormatVersion {
			t.Errorf("the table %s needs format %d: raise FormatVersion", name, format)
		}
	}
	for verb, command := range verbs {
		if format := max(since[verb], newestField(command)); format > FormatVersion {
			t.Errorf("the command %s needs format %d: raise FormatVersion", verb, format)
		}
	}
}

// TestChoices is TestStoredFields for the choices of settings. A head of an earlier release does not know a new choice.
func TestChoices(t *testing.T) {
	want := map[string]string{ // in format 9
		"group root":            "tmpfs compressed disk script",
		"group secureboot":      "grub ipxe",
		"switch snmp_auth_type": "md5 sha sha224 sha256 sha384 sha512",
		"switch snmp_priv_type": "des aes aes192 aes256 aes192c aes256c",
	}
	const format = 9
	got := map[string]string{}
	for _, object := range append(slices.Collect(maps.Keys(specs)), "interface") {
		for _, f := range FieldsOf(object) {
			choices := slices.DeleteFunc(slices.Clone(f.Choices), func(choice string) bool { return f.choiceSince[choice] > format })
			if max(f.Since, tableSince[object]) <= format && len(choices) > 0 {
				got[object+" "+f.Name] = strings.Join(choices, " ")
			}
		}
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("the choices of format %d have changed. A new choice needs VALUE@FORMAT with the next FormatVersion\n%s", format, diff)
	}
}

// storedFields describes the JSON of every table and command of a format, with a line for each field.
func storedFields(format int) string {
	var parts []string
	for name, t := range tables {
		if tableSince[name] <= format {
			parts = append(parts, describeJSON("table "+name, t, format))
		}
	}
	for _, name := range []string{tVersion, tHead, tCredential} {
		parts = append(parts, describeJSON("logged "+name, reflect.TypeOf(recorded(reflect.New(tables[name]).Interface())), format))
	}
	for verb, t := range verbs {
		if since[verb] <= format {
			parts = append(parts, describeJSON("command "+verb, t, format))
		}
	}
	slices.Sort(parts)
	return describeJSON("envelope", reflect.TypeFor[wireEnvelope](), format) + strings.Join(parts, "")
}

func describeJSON(path string, t reflect.Type, format int) string {
	switch kind, pointer := t.Kind(), reflect.PointerTo(t); {
	case strings.HasPrefix(t.Name(), "Patch["):
		return describeJSON(path, t.Field(0).Type, format)
	case t == reflect.TypeFor[json.RawMessage]():
		return path + " JSON\n"
	case pointer.Implements(reflect.TypeFor[encoding.TextUnmarshaler]()):
		return path + " " + t.Name() + "\n"
	case kind == reflect.Pointer:
		return describeJSON(path+"?", t.Elem(), format)
	case kind == reflect.Slice:
		return describeJSON(path+"[]", t.Elem(), format)
	case kind == reflect.Map:
		return describeJSON(path+"["+t.Key().Kind().String()+"]", t.Elem(), format)
	case kind != reflect.Struct:
		return path + " " + kind.String() + "\n"
	}
	var lines strings.Builder
	for _, f := range reflect.VisibleFields(t) {
		if name := f.Tag.Get("json"); f.IsExported() && !f.Anonymous && name != "-" && number(f.Tag.Get("since"), 0) <= format {
			for _, key := range []string{"text", "words"} { // these tags change the stored value
				if value := f.Tag.Get(key); value != "" && value != "long" {
					name += fmt.Sprintf("(%s:%q)", key, value)
				}
			}
			lines.WriteString(describeJSON(path+"."+name, f.Type, format))
		}
	}
	return lines.String()
}

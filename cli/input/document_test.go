package input

import (
	"bytes"
	"encoding/json"
	"net/netip"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"pgregory.net/rapid"

	"github.com/clustervision/luna/cli/view"
	"github.com/clustervision/luna/inventory"
)

// TestExportRoundTrip verifies that apply reads the output of export without loss, for any text in
// the inventory.
func TestExportRoundTrip(t *testing.T) {
	maybe := func(t *rapid.T, name string) *string {
		if rapid.Bool().Draw(t, name+" given") {
			return new(nasty.Draw(t, name))
		}
		return nil
	}
	rapid.Check(t, func(t *rapid.T) {
		text := func(name string) string { return nasty.Draw(t, name) }
		name := rapid.StringMatching(`[A-Za-z0-9][A-Za-z0-9._-]{0,8}`)
		bootIF := inventory.Given(inventory.InterfaceSpec{Network4: "n", Params: text("params"), Implicit: true})
		d := inventory.Document{
			Luna:    inventory.DocumentVersion,
			Cluster: new(inventory.Given(inventory.ClusterSettings{User: text("user"), NodeDigits: 3, FrontendAddress: netip.MustParseAddr("10.30.255.254")}, "user")),
			OSImages: inventory.Objects[inventory.OSImageSettings]{name.Draw(t, "osimage"): inventory.Given(inventory.OSImageSettings{
				KernVer: text("kernver"), KernOpts: text("kernopts"), Comment: maybe(t, "comment"),
			}, "comment")},
			BMCSetups: inventory.Objects[inventory.BMCSettings]{name.Draw(t, "bmcsetup"): inventory.Given(inventory.BMCSettings{Password: text("password"), UserID: 3}, "password")},
			Groups: inventory.Objects[inventory.GroupSpec]{name.Draw(t, "group"): inventory.Whole(inventory.GroupSpec{
				Interfaces: map[string]*inventory.Patch[inventory.InterfaceSpec]{"BOOTIF": &bootIF},
				PreScript:  maybe(t, "pre"), PartScript: maybe(t, "part"), PostScript: maybe(t, "post"),
			})},
			Networks: inventory.Objects[inventory.NetworkSettings]{name.Draw(t, "network"): inventory.Given(inventory.NetworkSettings{
				Prefix: netip.MustParsePrefix("fd00:1::/64"), Reserved: []netip.Addr{netip.MustParseAddr("fd00::"), netip.MustParseAddr("::1")},
			}, "dhcp_range")},
			Nodes: inventory.Objects[inventory.NodeSpec]{name.Draw(t, "node"): inventory.Whole(inventory.NodeSpec{
				MAC:        new(inventory.MAC("52:54:00:12:34:56")),
				Interfaces: map[string]inventory.Addresses{"BOOTIF": {V4: netip.MustParseAddr("10.30.0.1"), V6: netip.MustParseAddr("fd00::")}, "BMC": {}},
				Port:       maybe(t, "port"), Comment: maybe(t, "comment"), LocalBoot: rapid.Bool().Draw(t, "localboot"), Tags: []string{name.Draw(t, "tag")},
			})},
		}
		want, err := json.Marshal(d)
		if err != nil {
			t.Fatal(err)
		}
		var file bytes.Buffer
		if err := view.WriteYAML(&file, d); err != nil {
			t.Fatal(err)
		}
		got, err := ParseDocument("f", file.Bytes())
		if err != nil {
			t.Fatalf("%v in:\n%s", err, file.String())
		}
		if diff := cmp.Diff(asAny(t, want), asAny(t, got.JSON)); diff != "" {
			t.Fatalf("(-written +read):\n%s\nin:\n%s", diff, file.String())
		}
	})
}

func asAny(t *rapid.T, b []byte) any {
	var v any
	if err := json.Unmarshal(b, &v); err != nil {
		t.Fatal(err)
	}
	return v
}

// TestInvalidDocuments verifies that parseDocument refuses invalid and oversized documents.
func TestInvalidDocuments(t *testing.T) {
	aliases := "luna: 1\na0: &a0 [x]\n"
	for i := range 9 {
		aliases += "a" + string(rune('1'+i)) + ": &a" + string(rune('1'+i)) + " [" + strings.TrimSuffix(strings.Repeat("*a"+string(rune('0'+i))+",", 9), ",") + "]\n"
	}
	for name, tc := range map[string]struct{ file, want string }{
		"recursive alias":    {"luna: 1\nx: &a [*a]\n", "f:2: the file is too large or too deep: "},
		"alias bomb":         {aliases, "the file is too large or too deep: "},
		"long texts":         {"luna: 1\na: &a " + strings.Repeat("x", 1<<20) + "\nb: [" + strings.Repeat("*a,", 70) + "]\n", "at most 2000000 values, 64 MB and 50 levels are possible"},
		"list as document":   {"- luna\n", "f:1: a list stands where an object with fields is needed"},
		"text as document":   {"luna\n", "f:1: 'luna' stands where an object with fields is needed"},
		"list as key":        {"luna: 1\n[a]: b\n", "f:2: this cannot be the name of a field"},
		"text as number":     {"luna: one\n", "f:1: 'one' stands where a number is needed"},
		"number as boolean":  {"luna: 1\nnodes: {n: {service: 7}}\n", "f:2: '7' stands where yes or no is needed"},
		"mapping as text":    {"luna: 1\nnodes: {n: {port: {a: b}}}\n", "f:2: fields stand where a text is needed"},
		"mapping as address": {"luna: 1\nswitches: {s: {ip: {a: b}}}\n", "f:2: fields stand where a text is needed"},
		"text as list":       {"luna: 1\nnodes: {n: {tags: a}}\n", "f:2: 'a' stands where a list is needed"},
		"syntax error":       {"luna: 1\n\tnodes: {}\n", "f:2: this is not valid YAML: found a tab character that violates indentation"},
		"control character":  {"luna: \x01\n", "f: this is not valid YAML: control characters are not allowed"},
	} {
		if _, err := ParseDocument("f", []byte(tc.file)); err == nil || !strings.Contains(err.Error(), tc.want) {
			t.Errorf("%s: got %v, want %s", name, err, tc.want)
		}
	}
}

// FuzzDocument verifies that no input makes the readers of documents and tables panic.
func FuzzDocument(f *testing.F) {
	f.Add("luna: 1\nnodes:\n  n: {port: 7, tags: [a]}\n")
	f.Add(`{"luna": 1}`)
	f.Add("a: &a {<<: *a}\n? [b]\n: c\n")
	f.Fuzz(func(_ *testing.T, file string) {
		_, _ = ParseDocument("f", []byte(file))
		_, _, _ = ReadTable("f", []byte(file), TableOptions{Group: "g", Interfaces: []string{"BMC", "BOOTIF"}})
	})
}

// nasty generates texts with a special meaning in YAML.
var nasty = rapid.OneOf(
	rapid.String(),
	rapid.StringOf(rapid.SampledFrom([]rune("ab \t\n\r\u0085\u2028\u00a0\ufeff\x7f\x00\U0001F600:#-|>'\"\\%@`{}[],&*!?=<~019.+_eExX"))),
	rapid.SampledFrom([]string{
		"", "yes", "No", "y", "N", "on", "OFF", "true", "null", "~", "NULL", "=", "<<", "---", "...", "- a", "? a", ": a", "a: b", "a :b", "a #b", "#",
		"1", "-1", "+1", "1.", ".5", "1e3", "1_000", "0x1F", "0o7", "0b1", "017", ".inf", "-.INF", ".nan", "12:30", "1:2:3", "190:20:30", "52:54:00:12:34:56",
		"2026-01-02", "2026-01-02T15:04:05Z", "2026-01-02 15:04:05", "10.30.0.1", "10.30.0.0/16", "fd00::", "::1", "2001:e::1",
		" x", "x ", "\tx", "a\n", "\n", "\n\n", "\n\nb", "a\n\n", " a\nb", "a\n  b\n", "a\n \n", "  \na", "\ta\nb", "a\r\nb\r\n", "#!/bin/bash\n# a\n", "key:\n  - a\n",
	}),
)

func TestExceedsText(t *testing.T) {
	for file, want := range map[string]bool{
		"        a: b\n        c: d\n": false, "a: b\nc: de\n": true, strings.Repeat(`\x7f`, 10): false, strings.Repeat(`\x7f`, 11): true,
	} {
		if got := exceedsText([]byte(file), 10); got != want {
			t.Errorf("%q: got %t", file, got)
		}
	}
}

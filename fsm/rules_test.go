package fsm_test

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/hashicorp/raft"

	"github.com/clustervision/luna/boot/method"
	"github.com/clustervision/luna/fsm"
	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/test/kit"
)

// TestNoRulesOfTheRelease verifies that the state machine uses neither the checks nor the defaults for new requests.
func TestNoRulesOfTheRelease(t *testing.T) {
	files, _ := filepath.Glob("*.go")
	forbidden := regexp.MustCompile(`inventory\.(Default|Check[A-Z]|Max[B-Z])\w*|\.Validate(In)?\(`) // MaxAdvance belongs to the format
	for _, file := range files {
		source, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		if use := forbidden.Find(source); use != nil && !strings.HasSuffix(file, "_test.go") {
			t.Errorf("%s uses %s, which a later release can change: see rules.go", file, use)
		}
	}
}

// TestDocumentedDefaults verifies that new objects get the defaults that the help and the manual show.
func TestDocumentedDefaults(t *testing.T) {
	s := basicSite(t)
	s.must(t, inventory.Apply{Document: kit.Document(`{"osimages": {"x": {"path": "/x"}}, "bmcsetups": {"x": {}},
		"groups": {"x": {"osimage": "x"}}, "switches": {"x": {"network": "cluster"}}, "nodes": {"x": {"group": "x"}}}`)})
	d := inventory.DocumentOf(s.View())
	group := d.Groups["x"].Value
	got := []any{d.Nodes["x"].Value.NodeSettings, d.BMCSetups["x"].Value, d.Switches["x"].Value.OID, d.OSImages["x"].Value.KernModules, *group.PartScript, *group.PostScript}
	want := []any{inventory.DefaultNodeSettings, inventory.DefaultBMCSettings, inventory.DefaultSwitchOID, inventory.DefaultKernModules, inventory.DefaultPartScript, inventory.DefaultPostScript}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("rules.go has other defaults than package inventory:\n%s", diff)
	}
}

// TestImpliedRoot verifies that an order for disks ends when the boots get another root.
func TestImpliedRoot(t *testing.T) {
	for _, root := range []*string{nil, new("disk")} {
		for _, script := range []*string{nil, new(""), new("mkfs"), new(inventory.DefaultPartScript), new("\ufeff" + inventory.DefaultPartScript + "\r\n")} {
			g := &inventory.Group{Root: root, PartScript: script}
			if got, want := fsm.ImpliedRoot(g), method.Root(g.GroupSettings); got != want {
				t.Errorf("rules.go has the root %s, but boots have %s", got, want)
			}
		}
	}
}

// TestStricterRules applies a logged command that this release would refuse. The values must arrive, and must not block
// an export, other changes or an undo.
func TestStricterRules(t *testing.T) {
	s := basicSite(t)
	lenient := inventory.Apply{Document: kit.Document(`{"nodes": {"old-": {"group": "compute", "tags": ["a b"]}}}`)}
	if r := s.do(lenient); r.Error == nil {
		t.Fatal("the request is accepted")
	}
	data, err := inventory.Envelope{At: epoch, Command: lenient}.Encode()
	if err != nil {
		t.Fatal(err)
	}
	s.index++
	if r := s.Apply(&raft.Log{Index: s.index, Data: data}).(inventory.Result); r.Error != nil {
		t.Fatalf("the logged command is refused: %v", r.Error)
	}
	s.apply(t, inventory.DocumentOf(s.View()), true)
	r := s.apply(t, kit.Document(`{"nodes": {"old-": {"tags": []}}}`), false)
	s.must(t, inventory.UndoChange{Entry: r.Entry})
	if n, _ := s.View().Node("old-"); len(n.Tags) != 1 {
		t.Errorf("the tags are %q", n.Tags)
	}
}

// TestChecksumOfSample verifies that the checksum of a state is the same in every release. Otherwise heads would report
// different states during an upgrade.
func TestChecksumOfSample(t *testing.T) {
	snapshot, err := os.ReadFile("testdata/v1.snap")
	if err != nil {
		t.Fatal(err)
	}
	if _, sum := restoreSite(t, string(snapshot)).Checksum(); sum != 0x3b6f475dac90251 {
		t.Errorf("the checksum is %#x", sum)
	}
}

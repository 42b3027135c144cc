package input

import (
	"bytes"
	"maps"
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"
	"pgregory.net/rapid"

	"github.com/clustervision/luna/cli/view"
)

// yamlObjects are lines of a section, with forms that can mislead the division and the count.
var yamlObjects = []string{
	"  a:\n    port: 7\n", "  b: {tags: [x,\n  y]}\n", "  \"1\": &n\n    comment: |\n      c: - - -\n\n", "  d: *n\n", "  # e:\n", "\n",
	"  f:\n    comment: \"x\n  g: y\"\n", "  h:\r\n    comment: |+\r\n      x\r\n\r\n", "groups:\n  i:\n", "switches:\n    j: {}\n    k: {}\n",
	"  l:\n    comment: 'x\nosimages:\n  m: y'\n", "  o:\n    x:\n    - - - - - - - - - - - - - - - - - - - - - 1\n", "---\n", "  ? p\n  : {}\n",
	"  q: {x: [\"\n  r: |\n    \"" + strings.Repeat(",1", 200) + "]}\n", "  s:\n    comment: |\n      x\r    y: [" + strings.Repeat("1,", 200) + "]\n",
}

// TestDocumentInParts verifies that the division of a document has no effect, and that the estimate limits the memory.
func TestDocumentInParts(t *testing.T) {
	var nodes func(*yaml.Node) int
	nodes = func(n *yaml.Node) int {
		sum := 1
		for _, inner := range n.Content {
			sum += nodes(inner)
		}
		return sum
	}
	rapid.Check(t, func(t *rapid.T) {
		file := []byte("luna: 1\nnodes:\n" + strings.Join(rapid.SliceOfN(rapid.SampledFrom(yamlObjects), 1, 5).Draw(t, "objects"), ""))
		want, wantErr := parseYAMLDocument("f", file, len(file))
		got, err := parseYAMLDocument("f", file, 1)
		if (err == nil) != (wantErr == nil) || err == nil && !bytes.Equal(got.JSON, want.JSON) {
			t.Fatalf("got %+v, %v\nwant %+v, %v", got, err, want, wantErr)
		}
		if err == nil && !bytes.Contains(file, []byte("\r ")) && !maps.Equal(got.Lines, want.Lines) {
			t.Fatalf("lines %v, want %v", got.Lines, want.Lines)
		}
		whole := splitYAML(file, len(file))[0]
		if root, err := parseYAML("f", whole); err == nil && nodes(root) > 3*whole.values {
			t.Fatalf("%d nodes for %d values", nodes(root), whole.values)
		}
	})
}

// TestTextsCountOnce verifies that no script or comment brings an export nearer to the limit of values.
func TestTextsCountOnce(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		var file bytes.Buffer
		fields := map[string]any{"a": nasty.Draw(t, "text"), "b": "x,[y,{z", "c": "- - a,b\n\n[[\n", "d": []string{"1", "x"}}
		if err := view.WriteYAML(&file, map[string]any{"groups": map[string]any{"1": fields, "g": fields}}); err != nil {
			t.Fatal(err)
		}
		if parts := splitYAML(file.Bytes(), 1); len(parts) != 2 || parts[0].values != 8 || parts[1].values != 7 {
			t.Fatalf("%+v in:\n%s", parts, &file)
		}
	})
}

// TestLimitsBeforeParsing verifies that the limit is named, although the files have an error at the start.
func TestLimitsBeforeParsing(t *testing.T) {
	for _, nested := range []string{"- ", "? ", "-\t", "[", "a\r", "a\u2028"} {
		file := "a: b: c\n" + strings.Repeat(strings.Repeat(nested, 40)+"x\n", maxAtOnce/40+1)
		if _, err := ParseDocument("f", []byte(file)); err == nil || !strings.Contains(err.Error(), "more than 2000000 values") {
			t.Errorf("%q: %v", nested, err)
		}
	}
}

func TestExceedsText(t *testing.T) {
	for file, want := range map[string]bool{
		"        a: b\n        c: d\n": false, "a: b\nc: de\n": true, strings.Repeat(`\x7f`, 10): false, strings.Repeat(`\x7f`, 11): true,
	} {
		if got := exceedsText([]byte(file), 10); got != want {
			t.Errorf("%q: got %t", file, got)
		}
	}
}

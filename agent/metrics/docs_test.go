package metrics

import (
	"flag"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/prometheus/client_golang/prometheus"
)

var update = flag.Bool("update", false, "write the list of metrics in docs/reference/monitoring.md anew")

// description matches the text of a [prometheus.Desc], which has no exported fields.
var description = regexp.MustCompile(`fqName: "(luna_\w+)", help: "(.*)", unit: "", constLabels: \{\}, variableLabels: \{([^}]*)\}`)

// TestTheFileOfMetrics verifies that docs/reference/monitoring.md lists all metrics.
func TestTheFileOfMetrics(t *testing.T) {
	const file, header = "../../docs/reference/monitoring.md", "| metric | labels | meaning |\n|---|---|---|\n"
	described := make(chan *prometheus.Desc, 1000)
	New(nil, nil, nil, nil).registry.Describe(described)
	close(described)
	var rows []string
	for d := range described {
		if m := description.FindStringSubmatch(d.String()); m != nil {
			rows = append(rows, "| `"+m[1]+"` | "+strings.ReplaceAll(m[3], ",", ", ")+" | "+m[2]+" |\n")
		}
	}
	slices.Sort(rows)
	kept, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	text, _, _ := strings.Cut(string(kept), header)
	want := text + header + strings.Join(rows, "")
	if *update {
		if err := os.WriteFile(file, []byte(want), 0o644); err != nil {
			t.Fatal(err)
		}
		return
	}
	if diff := cmp.Diff(string(kept), want); diff != "" || len(rows) < 20 {
		t.Errorf("%s does not match the %d metrics: make generate\n%s", file, len(rows), diff)
	}
}

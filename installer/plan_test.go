package installer

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/clustervision/luna/plan"
)

// goodPlan returns a valid plan without an artifact.
func goodPlan() plan.Plan {
	return plan.Plan{
		Version: plan.Version, Node: "node001", Hostname: "node001.cluster", Group: "compute",
		OSImage: "compute", ImageVersion: "v1", Heads: []string{"10.0.0.1:7050"},
		Root: plan.Artifact{
			SHA256: strings.Repeat("ab", 32), Size: 1, UnpackedSize: 1, Descriptor: json.RawMessage(`{}`),
		},
	}
}

func TestParsePlan(t *testing.T) {
	for _, tt := range []struct {
		name    string
		damage  func(*plan.Plan)
		refusal string
	}{
		{"good", func(*plan.Plan) {}, ""},
		{"newer", func(p *plan.Plan) { p.Version++ }, "version 2, but this luna-install supports version 1"},
		{"no version", func(p *plan.Plan) { p.Version = 0 }, "version 0"},
		{"another node", func(p *plan.Plan) { p.Node = "node002" }, `for node "node002", but this is node "node001"`},
	} {
		t.Run(tt.name, func(t *testing.T) {
			p := goodPlan()
			tt.damage(&p)
			data, err := json.Marshal(p)
			if err != nil {
				t.Fatal(err)
			}
			_, err = parsePlan(data, "node001")
			if tt.refusal == "" && err != nil {
				t.Fatal(err)
			}
			if tt.refusal != "" && (err == nil || !strings.Contains(err.Error(), tt.refusal)) {
				t.Errorf("got error %v, want one with %q", err, tt.refusal)
			}
		})
	}
}

// TestParsePlanTruncated: a plan truncated at any byte is an error.
func TestParsePlanTruncated(t *testing.T) {
	data, err := json.Marshal(goodPlan())
	if err != nil {
		t.Fatal(err)
	}
	for n := range data {
		if _, err := parsePlan(data[:n], "node001"); err == nil {
			t.Fatalf("the first %d of %d bytes pass for a plan", n, len(data))
		}
	}
	if _, err := parsePlan(append(data, data...), "node001"); err == nil {
		t.Error("two plans pass for one")
	}
}

package diagnosis

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/checks/addresses"
	"github.com/clustervision/luna/internal/finding"
	"github.com/clustervision/luna/internal/golden"
	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/node/state"
)

// answer records whether the pings to the addresses of nodes have answers.
func (c *cluster) answer(t *testing.T, ago time.Duration, up bool, names ...string) {
	t.Helper()
	for _, name := range names {
		s := state.Ping(up, now.Add(-ago))
		c.do(t, ago, inventory.RecordStatus{Statuses: []inventory.NodeStatus{{Name: name, Status: s}}})
	}
}

// TestWaitForAddress: in each state of the node, luna why and the status name the other machine, until its answers end.
func TestWaitForAddress(t *testing.T) {
	var text strings.Builder
	for _, tt := range []struct{ rule, document string }{
		{"earlier-machine", `{"nodes": {"node001": {"mac": "52:54:00:00:00:77"}}}`},
		{"exchanged-machines", `{"nodes": {"node001": {"mac": "52:54:00:00:00:02"}, "node002": {"mac": "52:54:00:00:00:01"}}}`},
		{"exchanged-machines", `{"nodes": {"node001": {"mac": "52:54:00:00:00:77"}, "node003": {"mac": "52:54:00:00:00:01"}}}`},
	} {
		c := newCluster(t)
		c.answer(t, time.Hour, true, "node001", "node002")
		c.change(t, 10*time.Minute, tt.document)
		c.facts.Cluster.Findings = addresses.Waits(c.View())
		c.facts.Power = map[string]api.PowerResult{"node001": {Error: "wrong password"}}
		for _, nodeState := range state.All {
			for _, selected := range [][]string{nil, {"node001"}} {
				if all := c.explain(state.NodeState{State: nodeState}, selected...); len(all) == 0 || slices.ContainsFunc(all, func(f api.Finding) bool {
					return f.Rule != tt.rule || len(f.Nodes) == 0
				}) {
					t.Errorf("%s, %s, selection %v: %+v", tt.rule, nodeState, selected, all)
				}
			}
		}
		writeFinding(&text, ruleFor(t, tt.rule, c.explain(state.NodeState{State: state.New}, "node001")))
		for _, line := range slices.Concat(finding.Texts(c.facts.Cluster.Findings), addresses.Status(c.View())) {
			text.WriteString("status: " + line + "\n")
		}

		c.answer(t, time.Minute, false, "node001", "node002")
		c.facts.Cluster.Findings = addresses.Waits(c.View())
		if all := c.explain(state.NodeState{State: state.New}); slices.ContainsFunc(all, func(f api.Finding) bool { return f.Rule == tt.rule }) {
			t.Errorf("%s, after the last answer: %+v", tt.rule, all)
		}
	}
	golden.Check(t, "testdata/waits.txt", text.String())
}

func TestNoteOnOldAddress(t *testing.T) {
	c := newCluster(t)
	c.answer(t, time.Hour, true, "node001")
	c.change(t, time.Minute, `{"nodes": {"node001": {"interfaces": {"BOOTIF": {"4": "10.30.9.40"}}}}}`)
	f := Facts{Now: now, Inventory: c.View(), Selected: []string{"node001"}}
	if note := ruleFor(t, "old-address", Notes(f)); !note.Note || !strings.HasPrefix(note.Cause, "10.30.0.1 stays reserved") {
		t.Errorf("note %+v", note)
	}
	f.Selected = []string{"node002"}
	if notes := Notes(f); notes != nil {
		t.Errorf("notes about another node: %+v", notes)
	}
}

package server_test

import (
	"testing"
	"time"

	gocmp "github.com/google/go-cmp/cmp"

	"github.com/clustervision/luna/agent/server"
	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/node/state"
	"github.com/clustervision/luna/test/kit"
)

// TestOverview verifies the rows and the counters of an overview.
func TestOverview(t *testing.T) {
	h, now := newFullHead(t), time.Unix(1800000000, 0)
	h.Do(t,
		kit.AddNodes{Group: "compute", Names: []string{"node002", "node003"}, Tags: []string{"rack10"}},
		kit.AddNodes{Group: "compute", Names: []string{"node004"}, Tags: []string{"gpu", "rack2"}},
	)
	slow := state.NodeState{Name: "node003", State: state.Booting, Stage: "install.download", Since: now.Add(-time.Hour)}
	states := []state.NodeState{
		{Name: "node001", State: state.Up, Since: now.Add(-time.Minute)},
		{Name: "node002", State: state.Failed, Stage: "install.partscript"},
		slow,
		{Name: "node004", State: state.Up, Since: now.Add(-time.Hour)},
		{Name: "deleted", State: state.Up},
	}
	want := api.Overview{
		Time: now, Total: 4, Counts: map[string]int{state.Up: 2, state.Failed: 1, state.Booting: 1}, Slowest: []state.NodeState{slow},
		Booting: 3, Stages: map[string]int{"node.up": 1, "install.partscript": 1, "install.download": 1},
	}
	for by, rows := range map[string][]api.OverviewRow{
		"group":  {{Name: "compute", Nodes: []string{"node001", "node002", "node003", "node004"}, States: "ufbu"}},
		"switch": {{Name: "", Nodes: []string{"node001", "node002", "node003", "node004"}, States: "ufbu"}},
		"tag":    {{Name: "", Nodes: []string{"node001"}, States: "u"}, {Name: "gpu", Nodes: []string{"node004"}, States: "u"}, {Name: "rack2", Nodes: []string{"node004"}, States: "u"}, {Name: "rack10", Nodes: []string{"node002", "node003"}, States: "fb"}},
	} {
		want.Rows = rows
		if diff := gocmp.Diff(want, server.OverviewOf(h.View(), states, by, now)); diff != "" {
			t.Errorf("by %s:\n%s", by, diff)
		}
	}
}

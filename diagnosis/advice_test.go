package diagnosis

import (
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/checks/erasure"
	"github.com/clustervision/luna/internal/finding"
	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/node/state"
	"github.com/clustervision/luna/plan"
)

// A new remedy without its traits would be advised for the wrong nodes, or without a warning.
func TestRemediesHaveTheirTraits(t *testing.T) {
	commands := map[finding.Trait]string{
		restarts:      `^lpower \S+ (on|reset|cycle)$|^ssh \S+ reboot$| nextboot \S+ pxe| service=no$|^luna node (assign|redeploy) `,
		endsLocalBoot: ` localboot=no$`,
		reinstalls:    `^luna node reinstall `,
		startsService: ` service=yes$`,
		needsBMC:      `^(lpower|luna node (bmc|console|nextboot)) `,
		ofImage:       `^(lchroot|luna osimage|luna log group/)`,
	}
	for _, r := range rules {
		for _, remedy := range r.remedies {
			for trait, pattern := range commands {
				if want := regexp.MustCompile(pattern).MatchString(remedy.Command); remedy.Has(trait) != want {
					t.Errorf("%s: %s: the trait of %s should be %t", r.name, remedy.Command, pattern, want)
				}
			}
		}
	}
}

// A node with its root in memory can have data disks, and a request to erase them.
func TestRestartNamesThePendingWipe(t *testing.T) {
	c := newCluster(t)
	c.change(t, 3*time.Hour, `{"groups": {"compute": {"disks": "[{partitions: [{mount: /data, keep: true}]}]"}}}`)
	down := state.NodeState{State: state.Down}
	cycle := func() api.Remedy {
		all := ruleFor(t, "stopped-answering", c.explain(down, "node001")).Remedies
		return all[slices.IndexFunc(all, func(r api.Remedy) bool { return r.Command == "lpower node001 cycle" })]
	}
	if r := cycle(); strings.Contains(r.Effect, "erase") {
		t.Errorf("without a request: %+v", r)
	}
	c.do(t, 2*time.Hour, inventory.ReinstallNodes{Nodes: []string{"node001"}, Wipe: true, ErasePreserved: true})
	armed := erasure.PendingWipes(c.View())
	if len(armed) != 1 {
		t.Fatalf("the status lists %v", armed)
	}
	for data := range armed {
		if r := cycle(); !strings.HasSuffix(r.Effect, "The next boot erases "+data) {
			t.Errorf("the status lists %q, and the advice is %+v", data, r)
		}
		notes := Notes(Facts{Now: now, Inventory: c.View(), Selected: []string{"node001", "node002"}})
		if note := ruleFor(t, "pending-wipe", notes); !strings.HasSuffix(note.Cause, data) || note.Remedies[1].Command != "luna node reinstall node001 --cancel" {
			t.Errorf("the status lists %q, and the note is %+v", data, note)
		}
	}

	// The node that is to be erased shares no advice with its neighbour.
	f := Facts{Now: now, Inventory: c.View(), States: []state.NodeState{{Name: "node001", State: state.Down}, {Name: "node002", State: state.Down}, {Name: "node003", State: state.Up}}}
	for _, found := range Explain(f) {
		warns := slices.ContainsFunc(found.Remedies, func(r api.Remedy) bool { return strings.Contains(r.Effect, "erases") })
		if len(found.Nodes) != 1 || warns != (found.Nodes[0] == "node001") {
			t.Errorf("finding %+v", found)
		}
	}
}

func TestUndoNamesTheErasure(t *testing.T) {
	const script = `"groups": {"compute": {"partscript": "mkfs.ext4 /dev/sda"}}`
	for _, tt := range []struct {
		name, before, change string
		erases               bool
	}{
		{"service with a partscript", `{` + script + `}`, `{"nodes": {"node001": {"service": true}}}`, true},
		{"service in memory", ``, `{"nodes": {"node001": {"service": true}}}`, false},
		{"localboot with a partscript", `{` + script + `}`, localBoot, true},
		{"another partscript", `{` + script + `}`, `{"groups": {"compute": {"partscript": "mkfs.xfs /dev/sdb"}}}`, true},
		{"a postscript", `{` + script + `}`, `{"groups": {"compute": {"postscript": "true"}}}`, false},
	} {
		c := newCluster(t)
		c.change(t, 2*time.Hour, tt.before)
		c.change(t, time.Hour, tt.change)
		for e := range c.View().Entries() {
			undo := newSite(Facts{Now: now, Inventory: c.View()}).undo(api.RelatedChange{ID: e.ID, Objects: e.Objects}, e)[0]
			if undo.Has(finding.Erases) != tt.erases || strings.Contains(undo.Effect, " erase") != tt.erases {
				t.Errorf("%s: %+v", tt.name, undo)
			}
			break
		}
	}
}

// The code of a warning decides, and its words do not matter.
func TestWordsOfWarningsDoNotMatter(t *testing.T) {
	compared := 0
	for _, c := range scenes {
		var probe Facts
		if c.facts != nil {
			c.facts(&probe)
		}
		if probe.Cluster.Findings == nil || c.rule == "warning" {
			continue
		}
		want := ruleFor(t, c.rule, c.findings(t))
		reworded := slices.Clone(probe.Cluster.Findings)
		reworded[0].Text = "something else"
		c.facts = func(f *Facts) { f.Cluster.Findings = reworded }
		got := ruleFor(t, c.rule, c.findings(t))
		if diff := cmp.Diff(want.Remedies, got.Remedies); diff != "" || got.Cause != want.Cause || got.Code != c.rule {
			t.Errorf("%s: got %+v, want %+v", c.rule, got, want)
		}
		compared++
	}
	if compared < 15 {
		t.Errorf("only %d scenes have a warning", compared)
	}
}

// The start of a problem is that of the selected nodes, because the finding lists the changes before it.
func TestSinceOfSelectedNodes(t *testing.T) {
	c := newCluster(t)
	early, late := now.Add(-20*time.Minute), now.Add(-11*time.Minute)
	f := Facts{Now: now, Inventory: c.View(), Selected: []string{"node002"}, States: []state.NodeState{
		{Name: "node001", State: state.Down, Since: early}, {Name: "node002", State: state.Down, Since: late}, {Name: "node003", State: state.Up, Stage: plan.StageSuccess},
	}}
	if found := Explain(f)[0]; !found.Since.Equal(late) || len(found.Others) != 1 {
		t.Errorf("finding %+v", found)
	}
}

func TestSilentBMCsShareAFinding(t *testing.T) {
	c := newCluster(t)
	c.facts.Power = map[string]api.PowerResult{
		"node001": {Silent: true, Error: "no answer from 10.31.0.1:623 within 3s"},
		"node002": {Silent: true, Error: "no answer from 10.31.0.2:623 within 3.1s"},
	}
	if all := c.explain(state.NodeState{State: state.Up}); len(all) != 1 || len(all[0].Nodes) != 2 {
		t.Errorf("findings %+v", all)
	}
}

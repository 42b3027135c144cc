package diagnosis

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/inventory/hostlist"
	"github.com/clustervision/luna/node/state"
	"github.com/clustervision/luna/plan"
)

var (
	noAnswer  = api.PowerResult{Silent: true, Error: "the BMC does not answer"}
	answerOn  = api.PowerResult{Power: "on"}
	answerOff = api.PowerResult{Power: "off"}
)

func hosts(t *testing.T, list string) []string {
	names, err := hostlist.Expand(list)
	if err != nil {
		t.Fatal(err)
	}
	return names
}

// newRacks adds 600 nodes. Of the 40 in rack3, c081 has no BMC, and c120 boots from its disk.
func newRacks(t *testing.T) *cluster {
	c := newCluster(t)
	var nodes []string
	for i := 1; i <= 600; i++ {
		nodes = append(nodes, fmt.Sprintf(`"c%03d": {"group": "compute", "tags": ["rack%d"]}`, i, 1+(i-1)/40))
	}
	c.change(t, 30*time.Hour, `{"nodes": {`+strings.Join(nodes, ",")+`}}`)
	c.change(t, 30*time.Hour, `{"groups": {"plain": {"osimage": "compute", "interfaces": {"BOOTIF": {"4": "cluster"}}}},
		"nodes": {"c081": {"group": "plain"}, "c120": {"localboot": true}, "node003": {"maintenance": "fan"}, "node004": {"maintenance": "fan"}}}`)
	return c
}

func TestOutages(t *testing.T) {
	type answers = map[string]api.PowerResult
	c := newRacks(t)
	for name, tt := range map[string]struct {
		down, earlier, selected string // hostlists
		bmcs                    answers
		want, evidence, start   string
	}{
		"a rack": {
			down: "c[081-120]", bmcs: answers{"c[082-120]": noAnswer},
			want: "no-power c[081-120]", evidence: "all 40 nodes have the tag rack3", start: "lpower c[082-120] on",
		},
		"a single node":   {down: "c300", bmcs: answers{"c300": noAnswer}, want: "no-power c300", start: "lpower c300 on"},
		"a hall":          {down: "c[001-600]", bmcs: answers{"c[001-064]": noAnswer}, want: "no-power c[001-600]", start: "lpower c[001-080,082-600] on"},
		"no BMC is asked": {down: "c[081-120]", want: "no-power c[081-120]", evidence: "40 nodes have fallen silent together"},
		"a selected node": {
			down: "c[081-120]", selected: "c090", bmcs: answers{"c090": noAnswer},
			want: "no-power c090", evidence: "all 40 nodes have the tag rack3", start: "lpower c090 on",
		},
		"a selected node without a BMC": {down: "c[081-120]", selected: "c081", want: "no-power c081"},
		"an earlier repair": {
			down: "c[081-120]", earlier: "c300", bmcs: answers{"c[082-120,300]": noAnswer}, want: "no-power c[081-120]; no-power c300",
		},
		"a crash at the same time": {
			down: "c[081-120,300]", bmcs: answers{"c[082-120]": noAnswer, "c300": answerOn}, want: "no-power c[081-120]; stopped-answering c300",
		},
		"the power is back":      {down: "c[201-600]", bmcs: answers{"c[201-264]": answerOff}, want: "power-off c[201-600]", start: "lpower c[201-600] on"},
		"a job crashes systems":  {down: "c[201-600]", bmcs: answers{"c[201-264]": answerOn}, want: "stopped-answering c[201-600]"},
		"a crash during repairs": {down: "c081,node[003-004]", want: "stopped-answering c081"},
		"a crash without a BMC":  {down: "c081", want: "stopped-answering c081"},
		"only BMCs are silent":   {selected: "c[082-119]", bmcs: answers{"c[082-119]": noAnswer}, want: "bmc-silent c[082-119]"},
		"a slow BMC":             {down: "c300", bmcs: answers{"c300": {Silent: true, Slow: true, Error: "slow"}}, want: "stopped-answering c300"},
	} {
		t.Run(name, func(t *testing.T) {
			f := Facts{Now: now, Inventory: c.View(), Power: answers{}}
			since := map[string]time.Time{}
			for list, ago := range map[string]time.Duration{tt.down: 10 * time.Minute, tt.earlier: 3 * time.Hour} {
				if list == "" {
					continue
				}
				for i, name := range hosts(t, list) {
					since[name] = now.Add(time.Duration(i%45)*time.Second - ago) // the pings take turns
				}
			}
			for n := range f.Inventory.Nodes() {
				nodeState := state.NodeState{Name: n.Name, State: state.Up}
				if at, isDown := since[n.Name]; isDown {
					nodeState.State, nodeState.Since = state.Down, at
				}
				f.States = append(f.States, nodeState)
			}
			for list, answer := range tt.bmcs {
				for _, name := range hosts(t, list) {
					f.Power[name] = answer
				}
			}
			if tt.selected != "" {
				f.Selected = hosts(t, tt.selected)
			}
			all := Explain(f)
			var got []string
			for _, found := range all {
				got = append(got, found.Rule+" "+hostlist.Compress(found.Nodes))
			}
			if strings.Join(got, "; ") != tt.want {
				t.Fatalf("findings %q, want %s", got, tt.want)
			}
			if tt.evidence != "" && !slices.Contains(all[0].Evidence, tt.evidence) {
				t.Errorf("the evidence %q lacks %q", all[0].Evidence, tt.evidence)
			}
			if tt.start != "" && !slices.ContainsFunc(all[0].Remedies, func(r api.Remedy) bool { return r.Command == tt.start }) {
				t.Errorf("the commands %+v lack %s", all[0].Remedies, tt.start)
			}
			if len(f.Selected) == 1 && !all[0].Since.Equal(since[tt.selected]) {
				t.Errorf("since %s, want %s", all[0].Since, since[tt.selected])
			}
		})
	}
}

// A reset ends the wait for the next request of the machine.
func TestResetDuringABoot(t *testing.T) {
	c := newCluster(t)
	c.report(t, 2*time.Minute, inventory.Status{Stage: inventory.StageAddress})
	for _, e := range []api.Event{offer, loader} {
		e.Time, e.Node = now.Add(-2*time.Minute), "node001"
		e.Last = e.Time
		c.facts.Events = append(c.facts.Events, e)
	}
	ruleFor(t, "loader-not-started", c.explain(state.NodeState{State: state.Booting}, "node001"))
	c.report(t, time.Minute, inventory.Status{SwitchedOn: now.Add(-time.Minute)})
	ruleFor(t, ruleBooting, c.explain(state.NodeState{State: state.Booting}, "node001"))
}

func TestOutageAfterRestartsByHand(t *testing.T) {
	c := newCluster(t)
	c.report(t, 9*time.Minute, inventory.Status{Stage: plan.StageSuccess})
	for ago, isUp := range []bool{true, false} {
		c.report(t, time.Duration(8-ago)*time.Minute, inventory.Status{Up: isUp, UpSince: now.Add(-time.Duration(8-ago) * time.Minute)})
	}
	all := Explain(Facts{
		Now: now, Inventory: c.View(), Power: map[string]api.PowerResult{"node001": noAnswer, "node002": noAnswer},
		States: []state.NodeState{
			{Name: "node001", State: state.Looping, Since: now.Add(-30 * time.Minute)},
			{Name: "node002", State: state.Down, Since: now.Add(-7 * time.Minute)},
		},
	})
	if len(all) != 1 || all[0].Rule != "no-power" || len(all[0].Nodes) != 2 {
		t.Errorf("%+v", all)
	}
}

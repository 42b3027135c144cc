package view

import (
	"flag"
	"fmt"
	"io"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/cli/terminal"
	"github.com/clustervision/luna/internal/finding"
	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/node/state"
)

// sampleStates returns the states of 500 nodes with several problems.
func sampleStates() []state.NodeState {
	var states []state.NodeState
	add := func(first, last int, s state.NodeState) {
		for i := first; i <= last; i++ {
			s.Name, s.Reason = fmt.Sprintf("node%03d", i), strings.ReplaceAll(s.Reason, "NODE", fmt.Sprint(i))
			states = append(states, s)
		}
	}
	ago := func(minutes float64) time.Time { return created.Add(-time.Duration(minutes * float64(time.Minute))) }
	up := state.NodeState{State: state.Up, Up: true, Stage: "install.success", Version: "8facd5aaaaaaaaaa", Boot: ago(3000), Since: ago(2999)}
	add(1, 180, up)
	add(181, 189, state.NodeState{State: state.Failed, Stage: "install.partscript", Boot: ago(9), Since: ago(4), Reason: "wipefs: error: /dev/nvme0n1: No such file or directory\x1b[2J"})
	add(190, 200, up)
	add(201, 206, state.NodeState{State: state.Stalled, Stage: "boot.address", Boot: ago(31), Since: ago(31), Reason: "the machine has an address, but no boot script for 31m0s"})
	add(250, 250, state.NodeState{State: state.Failed, Stage: "install.request", Boot: ago(11), Since: ago(9), Reason: "needs 271 MiB of memory, the node has 166 MiB free"})
	for _, i := range []int{207, 244, 302} {
		add(i, i, state.NodeState{State: state.Looping, Up: true, Stage: "install.success", Boots: 7, Boot: ago(1), Since: ago(52), Reason: "7 boots, the previous boot ended at node.down"})
	}
	for i := range 19 {
		add(321+i, 321+i, state.NodeState{State: state.Booting, Stage: "install.download", Percent: float64(38 + i), Version: "8facd5aaaaaaaaaa", Boot: ago(1), Since: ago(1), Reported: ago(0.5)})
	}
	add(340, 340, state.NodeState{State: state.Booting, Stage: "install.download", Percent: 9, Version: "8facd5aaaaaaaaaa", Boot: ago(6), Since: ago(6), Reported: ago(5), Reason: "the download is 10 times slower than the median of the nodes"})
	old := up
	old.Version, old.Outdated, old.Target = "b6ab9aaaaaaaaaaa", true, "c7bc0bbbbbbbbbbb"
	add(400, 400, old)
	add(401, 401, state.NodeState{State: state.New, Reason: "the node has no MAC address"})
	return states
}

// golden compares a text with a file in testdata/screen, and verifies that the text fits into 80 columns.
func golden(t *testing.T, name, got string) {
	t.Helper()
	for line := range strings.Lines(got) {
		if line = strings.TrimSuffix(line, "\n"); terminal.Width(line) > 80 || strings.ContainsRune(line, '\x1b') {
			t.Errorf("%s: bad line %q", name, line)
		}
	}
	path := filepath.Join("testdata/screen", name)
	if *update {
		if err := os.WriteFile(path, []byte(got), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	want, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff(string(want), got); diff != "" {
		t.Errorf("%s: go test ./cli/view -update writes the file\n%s", name, diff)
	}
}

// TestScreens compares the screens for terminals with the files in testdata/screen.
func TestScreens(t *testing.T) {
	defer func(l *time.Location) { time.Local = l }(time.Local)
	time.Local = time.UTC
	states := sampleStates()

	list := NewScreen(nil)
	list.NodeStates(states, created)
	golden(t, "node_list", list.String())

	port, comment := "17", "new board\x1b[31m"
	n := api.Node{
		Name: "node017", Group: "compute", MAC: "52:54:00:00:00:11", Switch: "sw01", OSImage: "compute", OSImageVersion: "8facd5aaaaaaaaaa",
		Interfaces: map[string]inventory.Addresses{"BOOTIF": {V4: netip.MustParseAddr("10.30.0.17")}, "BMC": {V4: netip.MustParseAddr("10.31.0.17")}, "ib0": {}},
		Port:       &port, Tags: []string{"rack1", "gpu"}, Comment: &comment,
		Status: &api.Status{
			Stage: "install.postscript", Failed: true, Time: created.Add(-time.Minute), Head: "h2", Message: "+ grub2-install\nno such \x1b[2Jfile\n",
			Problems: []string{"the BMC is not set up: no answer"},
		},
		Boots: []inventory.Boot{
			{Start: created.Add(-time.Hour), Version: "b6ab9aaaaaaaaaaa", Stages: []inventory.BootStage{
				{Stage: "boot.address", Head: "h3"},
				{Stage: "boot.request", After: 4.2, Head: "h1"},
				{Stage: "install.request", After: 14, Head: "h1"},
				{Stage: "install.success", After: 61, Head: "h1"},
				{Stage: "node.up", After: 93},
			}},
			{Start: created.Add(-2 * time.Minute), Version: "8facd5aaaaaaaaaa", Failed: true, Stages: []inventory.BootStage{
				{Stage: "boot.address", Head: "h3"}, {Stage: "boot.request", After: 5, Head: "h2"}, {Stage: "install.postscript", After: 60, Head: "h2"},
			}},
		},
	}
	show := NewScreen(nil)
	show.Node(n, state.NodeState{Name: n.Name, State: state.Failed, Since: n.Status.Time, Reason: "+ grub2-install; no such file"}, created)
	golden(t, "node_show", show.String())
	show = NewScreen(nil)
	show.Node(api.Node{Name: "node018", Group: "compute", OSImage: "compute"}, state.NodeState{Name: "node018", State: state.New}, created)
	golden(t, "node_show_new", show.String())

	overview := NewScreen(nil)
	overview.Overview(api.ClusterStatus{
		Leader: "h1", Heads: []api.Head{{State: "alive"}, {State: "alive"}, {State: "failed"}}, Nodes: countStates(states),
		Findings: finding.Each("head-failed", "h3: does not answer since 2026-01-02 15:04:05"),
		Problems: []api.NodeProblem{
			{Kind: state.Failed, Stage: "install.partscript", Reason: "wipefs: error: /dev/nvme0n1: No such file or directory", Nodes: []string{"node181", "node182"}},
			{Kind: state.Looping, Reason: "7 boots, the previous boot ended at node.down", Nodes: []string{"node207"}},
			{Kind: api.ProblemIncomplete, Stage: "install.success", Reason: "the BMC is not set up: no answer", Nodes: []string{"node001"}},
		},
	}, 1, created)
	golden(t, "overview", overview.String())

	v := &Boots{begin: created.Add(-72 * time.Second), selected: true, boots: map[string]time.Time{}, again: map[string]int{}, racks: map[string]string{}, sizes: map[string]int64{"8facd5aaaaaaaaaa": 412 << 20}}
	for i, s := range states {
		v.racks[s.Name] = fmt.Sprintf("rack%d", 1+i/40)
	}
	if v.Update(states, created) {
		t.Error("luna boot ends while nodes boot")
	}
	golden(t, "boot", v.Text(io.Discard, created, false))
	golden(t, "boot_live", v.Text(io.Discard, created, true))
}

// TestEndOfBoot verifies when luna boot ends. Each list has the states of node001 in consecutive seconds.
func TestEndOfBoot(t *testing.T) {
	nodeState := func(name string, boot int) state.NodeState {
		return state.NodeState{Name: "node001", State: name, Up: name == state.Up, Boot: created.Add(time.Duration(boot) * time.Second), Since: created}
	}
	for name, tt := range map[string]struct {
		since    time.Duration
		selected bool
		states   []state.NodeState
		end, up  bool
	}{
		"up":                           {0, true, []state.NodeState{nodeState(state.Booting, 0), nodeState(state.Up, 0)}, true, true},
		"up since an earlier boot":     {time.Minute, true, []state.NodeState{nodeState(state.Up, -90)}, false, false},
		"booting":                      {0, true, []state.NodeState{nodeState(state.Booting, 0)}, false, false},
		"off":                          {0, true, []state.NodeState{nodeState(state.Down, -90)}, false, false},
		"off and not selected":         {0, false, []state.NodeState{nodeState(state.Down, -90)}, true, false},
		"failed":                       {0, true, []state.NodeState{nodeState(state.Failed, 0)}, true, false},
		"the third boot of a day":      {0, true, []state.NodeState{nodeState(state.Looping, 0), nodeState(state.Looping, 1)}, false, false},
		"looping":                      {0, true, []state.NodeState{nodeState(state.Looping, 0), nodeState(state.Looping, 1), nodeState(state.Looping, 2)}, true, false},
		"installed, pings are blocked": {0, true, []state.NodeState{nodeState(state.Booted, 0)}, false, false},
	} {
		t.Run(name, func(t *testing.T) {
			v := &Boots{begin: created, selected: tt.selected, boots: map[string]time.Time{}, again: map[string]int{}}
			if tt.since > 0 {
				v.since = created.Add(-tt.since)
			}
			now, end := created, false
			for _, s := range tt.states {
				end = v.Update([]state.NodeState{s}, now)
				now = now.Add(time.Second)
			}
			if !tt.up { // a failure must last
				end = v.Update(tt.states[len(tt.states)-1:], now.Add(settleTime))
			}
			if end != tt.end || v.up > 0 != tt.up {
				t.Errorf("end %t, %d up", end, v.up)
			}
		})
	}
}

var (
	update  = flag.Bool("update", false, "write the files in testdata anew")
	created = time.Date(2026, 1, 2, 15, 4, 5, 0, time.UTC)
)

package status

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/clustervision/luna/internal/released"
	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/node/state"
	"github.com/clustervision/luna/plan"
)

var reviewed = time.Date(2026, 9, 1, 12, 0, 0, 0, time.UTC)

// checkBriefStates demands the same states as in a complete review, and no request to other heads outside of a boot.
func checkBriefStates(t *testing.T, inv *inventory.Inventory, progress map[string]state.Progress, want []state.NodeState) {
	t.Helper()
	got := briefStates(inv, reviewed, nil, func() map[string]state.Progress {
		if nodeState := want[0].State; nodeState != state.Booting && nodeState != state.Stalled {
			t.Errorf("the heads were asked about a node that is %s", nodeState)
		}
		return progress
	})
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("brief states: %s", diff)
	}
}

func TestReviewNodes(t *testing.T) {
	const ago = -time.Minute
	type status = inventory.Status
	for name, tt := range map[string]struct {
		node     inventory.Node
		status   *status
		progress map[string]state.Progress
		state    string
		want     string // "": no problem
	}{
		"never reported": {state: state.New},
		"installed long ago": {
			status: &status{Stage: plan.StageSuccess, Time: reviewed.Add(-1e6 * time.Second)},
			state:  state.Booted,
		},
		"installed with faults": {
			status: &status{Stage: plan.StageSuccess, Problems: []string{"BMC: no answer"}},
			state:  state.Booted,
			want:   "incomplete install.success: BMC: no answer",
		},
		"a script failed": {
			status: &status{Stage: plan.StagePartScript, Failed: true, Message: "+ wipefs -a /dev/nvme0n1\nwipefs: no such file\n\nexit status 1\n", Time: reviewed.Add(200 * time.Hour)},
			state:  state.Failed,
			want:   "failed install.partscript: exit status 1",
		},
		"no image": {
			status: &status{Stage: inventory.StageRequest, Failed: true, Message: "osimage 'compute' is not built"},
			state:  state.Failed,
			want:   "failed boot.request: osimage 'compute' is not built",
		},
		"a stage that has just begun": {
			status: &status{Stage: inventory.StageRequest, Time: reviewed.Add(4 * ago)},
			state:  state.Booting,
		},
		"no report after the kernel": {
			status: &status{Stage: inventory.StageRequest, Time: reviewed.Add(7 * ago)},
			state:  state.Stalled,
			want:   "stalled boot.request: no report for 7 min",
		},
		"a long time in the queue for the kernel": {
			status: &status{Stage: inventory.StageRequest, Time: reviewed.Add(7 * ago)}, progress: map[string]state.Progress{"node001": {Queued: 419}},
			state: state.Booting,
		},
		"a long script": {
			status: &status{Stage: plan.StagePostScript, Time: reviewed.Add(14 * ago)},
			state:  state.Booting,
		},
		"a hanging script": {
			status: &status{Stage: plan.StagePostScript, Time: reviewed.Add(16 * ago)},
			state:  state.Stalled,
			want:   "stalled install.postscript: no report for 16 min",
		},
		"a long download": {
			status: &status{Stage: plan.StageDownload, Time: reviewed.Add(60 * ago)}, progress: map[string]state.Progress{"node001": {Age: 3}},
			state: state.Booting,
		},
		"switched off while it downloads": {
			status: &status{Stage: plan.StageDownload, Time: reviewed.Add(3 * ago)},
			state:  state.Stalled,
			want:   "stalled install.download: no report for 3 min",
		},
		"a time in the future": {
			status: &status{Stage: plan.StageDownload, Time: reviewed.Add(84 * time.Hour), Head: "h3"},
			state:  state.Stalled,
			want:   "stalled install.download: the time of the last report is unknown: the clocks of the heads differed (head 'h3' took the report)",
		},
		"local boot": {
			node: inventory.Node{NodeSettings: inventory.NodeSettings{LocalBoot: true}}, status: &status{Stage: inventory.StageRequest, Message: inventory.MessageLocalBoot, Time: reviewed.Add(99 * ago)},
			state: state.Booted,
		},
		"service mode": {
			node: inventory.Node{NodeSettings: inventory.NodeSettings{Service: true}}, status: &status{Stage: inventory.StageRequest, Message: released.Service, Time: reviewed.Add(99 * ago)},
			state: state.Service,
		},
	} {
		t.Run(name, func(t *testing.T) {
			tx := inventory.Empty().Begin()
			n := tt.node
			n.ID, n.Name = 7, "node001"
			tx.Put(&n)
			if tt.status != nil {
				tt.status.Node = n.ID
				tx.Put(tt.status)
			}
			inv := tx.Commit(1)
			r := reviewNodes(inv, reviewed, tt.progress)
			checkBriefStates(t, inv, tt.progress, r.states)
			if got := r.states[0].State; got != tt.state || r.counts.Total != 1 || *r.counts.Counter(got) != 1 {
				t.Errorf("state %s, want %s; counts: %+v", got, tt.state, r.counts)
			}
			if queued := r.states[0].Queued; r.counts.Wait != int(queued) || r.counts.Queued > 0 != (queued > 0) {
				t.Errorf("queued for %f s; counts: %+v", queued, r.counts)
			}
			got := ""
			for _, p := range r.list() {
				got += p.Kind + " " + p.Stage + ": " + p.Reason
			}
			if got != tt.want {
				t.Errorf("got  %q\nwant %q", got, tt.want)
			}
			if len(r.service) > 0 != tt.node.Service {
				t.Errorf("in service mode: %q", r.service)
			}
		})
	}
}

// historyOf returns the status of a node after a list of reports. A report is MINUTES:STAGE, in minutes before reviewed.
// The stages up and down are reports about the answers to pings. With off, an administrator switches the node off.
func historyOf(t testing.TB, reports string) *inventory.Status {
	t.Helper()
	status := inventory.Status{}
	for r := range strings.FieldsSeq(reports) {
		minutes, stage, _ := strings.Cut(r, ":")
		ago, err := time.ParseDuration(minutes + "m")
		if err != nil {
			t.Fatal(err)
		}
		next := inventory.Status{Stage: stage, Time: reviewed.Add(-ago)}
		if stage == "up" || stage == "down" || stage == "off" {
			next = inventory.Status{Up: stage == "up", Off: stage == "off", UpSince: reviewed.Add(-ago)}
		}
		next = next.Replacing(status)
		next.Boots = next.AddBoot(status)
		status = next
	}
	return &status
}

// TestStatesByHistory verifies the state of node001 after a list of reports. A second node of the group answers pings.
func TestStatesByHistory(t *testing.T) {
	for name, tt := range map[string]struct {
		reports, state string
		since          int // minutes
		reason         string
	}{
		"up":                           {"50:boot.address 49:boot.request 48:install.success 47:up", state.Up, 47, ""},
		"up before the first report":   {"5:up", state.Up, 5, ""},
		"down":                         {"50:boot.address 48:install.success 47:up 9:down", state.Down, 9, "no answer to pings"},
		"switched off":                 {"50:boot.address 48:install.success 47:up 9:off", state.Off, 9, ""},
		"switched off during the boot": {"50:boot.address 48:install.download 9:off", state.Off, 9, ""},
		"switched on":                  {"50:boot.address 48:install.success 47:up 9:off 0.5:boot.address", state.Booting, 0, ""},
		"boots again":                  {"500:boot.address 480:install.success 470:up 9:down 0.5:boot.address", state.Booting, 0, ""},
		"no boot script":               {"4:boot.address 2:boot.address", state.Stalled, 4, "the machine has an address, but no boot script for 4 min"},
		"the operating system starts":  {"6:boot.address 4:install.success", state.Booted, 4, "installed, no answer to pings yet"},
		"the operating system fails":   {"9:boot.address 7:install.success", state.Stalled, 7, "installed, but no answer to pings for 7 min"},
		"crashes after each boot":      {"45:boot.address 43:install.success 42:up 40:boot.address 38:install.success 37:up 35:boot.address 33:install.success 32:up 30:boot.address 28:install.success 27:up 26:down", state.Looping, 45, "4 boots, the previous boot ended at install.success"},
		"crashes during the boot":      {"30:boot.address 29:boot.request 20:boot.address 19:boot.request 10:boot.address 9:boot.request 1:boot.address", state.Looping, 30, "4 boots, the previous boot ended at boot.request"},
		"up in the meantime":           {"50:boot.address 49:install.success 48:up 35:boot.address 30:install.success 3:boot.address 1:boot.request", state.Booting, 3, ""},
		"stable after three boots":     {"50:boot.address 48:install.success 40:boot.address 38:install.success 30:boot.address 28:install.success 27:up", state.Up, 27, ""},
		"off after three boots":        {"150:boot.address 148:install.success 140:boot.address 138:install.success 130:boot.address 128:install.success 127:up 126:down", state.Down, 126, "no answer to pings"},
		"three boots in more than 1 h": {"90:boot.address 88:boot.request 50:boot.address 48:boot.request 4:boot.address 3:boot.request", state.Booting, 4, ""},
	} {
		t.Run(name, func(t *testing.T) {
			tx := inventory.Empty().Begin()
			for i, s := range []*inventory.Status{historyOf(t, tt.reports), historyOf(t, "99:up 98:boot.address")} {
				s.Node = inventory.ID(i + 1)
				tx.Put(s)
				tx.Put(&inventory.Node{ID: s.Node, Name: fmt.Sprintf("node%03d", i+1)})
			}
			review := reviewNodes(tx.Commit(1), reviewed, nil)
			got := review.states[0]
			for _, p := range review.list() {
				if got.State == state.Off && slices.Contains(p.Nodes, got.Name) {
					t.Errorf("problem %+v", p)
				}
			}
			since := int(reviewed.Sub(got.Since).Minutes())
			if got.State != tt.state || since != tt.since || got.Reason != tt.reason {
				t.Errorf("%s for %d minutes: %q", got.State, since, got.Reason)
			}
		})
	}
}

// TestSlowDownloads verifies that the speed of a node is compared with the speed of the nodes of the last hour.
func TestSlowDownloads(t *testing.T) {
	tx := inventory.Empty().Begin()
	progress := map[string]state.Progress{"node000": {Percent: 10}, "node001": {Percent: 60}}
	for i := range 10 {
		s := historyOf(t, "2:boot.request 1:install.download")
		if i > 1 { // 100 % in 2 minutes
			s = historyOf(t, "20:boot.request 19:install.download 17:install.setnet 16:install.success")
		}
		s.Node = inventory.ID(i + 1)
		tx.Put(s)
		tx.Put(&inventory.Node{ID: s.Node, Name: fmt.Sprintf("node%03d", i)})
	}
	var got []string
	for _, s := range reviewNodes(tx.Commit(1), reviewed, progress).states {
		if s.State == state.Booting && s.Reason != "" {
			got = append(got, s.Name+": "+s.Reason)
		}
	}
	want := []string{"node000: the download is 5 times slower than the median of the nodes"}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Error(diff)
	}
}

// TestProblemsAreGrouped: nodes with the same problem are a single entry, and no text of a node controls a
// terminal.
func TestProblemsAreGrouped(t *testing.T) {
	tx := inventory.Empty().Begin()
	for i := range 500 {
		id := inventory.ID(i + 1)
		tx.Put(&inventory.Node{ID: id, Name: fmt.Sprintf("node%03d", i)})
		tx.Put(&inventory.Status{
			Node: id, Stage: plan.StageDownload, Failed: true, Time: reviewed,
			Message:  fmt.Sprintf("\x1b[2Jneeds 271 MiB, has %d free\u202e\r\xff", i),
			Problems: []string{"postscript: line 3: exit 1", "postscript: line 5: exit 1"},
		})
	}
	list := reviewNodes(tx.Commit(1), reviewed, nil).list()
	if len(list) != 1 || len(list[0].Nodes) != 500 { // the failed commands belong to the failure
		t.Fatalf("%d problems: %.500v", len(list), list)
	}
	if got := list[0].Reason; got != "[2Jneeds 271 MiB, has 0 free" {
		t.Errorf("reason: %q", got)
	}
	if got := state.OneLine(strings.Repeat("ä", 1000)); len([]rune(got)) != 200 {
		t.Errorf("a long reason has %d characters", len([]rune(got)))
	}
}

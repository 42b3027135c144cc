package state

import (
	"testing"
	"time"

	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/node/history"
	"github.com/clustervision/luna/plan"
)

var (
	start    = time.Date(2030, 1, 1, 0, 0, 0, 0, time.UTC)
	testNode = &inventory.Node{ID: 1, Name: "n1", MAC: "52:54:00:00:00:01"}
)

// after returns the status after some reports, which are a minute apart. The heads record the settings of each boot script, unless
// the report is "lost-script".
func after(reports ...string) *inventory.Status {
	s := inventory.Status{Node: testNode.ID}
	for i, name := range reports {
		at := start.Add(time.Duration(i) * time.Minute)
		r := inventory.Status{Stage: name, Time: at, Version: "v1"}
		sent := s.Sent
		switch name {
		case "address":
			r = Address("h1", at, "")
		case "script", "lost-script":
			r = inventory.Status{Stage: inventory.StageRequest, Time: at}
		case "local":
			r = inventory.Status{Stage: inventory.StageRequest, Time: at, Message: inventory.MessageLocalBoot}
		case "fail":
			r.Stage = plan.StagePostScript
			r.Failed = true
		case "success":
			r.Stage = plan.StageSuccess
			r.FinishedBoots = s.FinishedBoots + 1
		case "up", "down":
			r = Ping(name == "up", at)
		case "off":
			r = SwitchOff(testNode, at)[0].Status
		}
		if name == "script" {
			sent = append([]inventory.Sent{{Boot: s.FinishedBoots, At: at}}, sent...)
		}
		s = history.RecordInAnyOrder(testNode, s, r)
		s.Node = testNode.ID
		s.Sent = sent
	}
	return &s
}

func stateOf(s *inventory.Status, now time.Time) NodeState {
	tx := inventory.Empty().Begin()
	tx.Put(testNode)
	tx.Put(s)
	return NewReview(tx.Commit(1), now, nil).State(testNode)
}

func TestStatesAndPhases(t *testing.T) {
	for _, tt := range []struct {
		reports []string
		state   string
		phase   Phase
		mayRun  bool
	}{
		{nil, New, NoBoot, false},
		{[]string{"address"}, Booting, Installing, false},
		{[]string{"address", "script", plan.StageDownload}, Booting, Installing, false},
		{[]string{"script", "fail"}, Failed, Troubled, false},
		{[]string{"script", "fail", "script", plan.StageDownload, "script", plan.StageDownload}, Looping, Troubled, false},
		{[]string{"script", "success"}, Booted, Installed, true},
		{[]string{"script", "success", "up"}, Up, Installed, true},
		{[]string{"script", "success", "up", "down"}, Down, Installed, false},
		{[]string{"script", "success", "up", "off"}, Off, Installed, false},
	} {
		s := stateOf(after(tt.reports...), start.Add(time.Duration(len(tt.reports))*time.Minute))
		if phase, _ := PhaseOf(s, time.Time{}, false); s.State != tt.state || phase != tt.phase || MayRun(s) != tt.mayRun {
			t.Errorf("%v: state %s, phase %d, may run %t", tt.reports, s.State, phase, MayRun(s))
		}
	}
}

func TestKernelWithoutInstallerStalls(t *testing.T) {
	s := stateOf(after("address", "script"), start.Add(time.Hour))
	if phase, _ := PhaseOf(s, time.Time{}, false); s.State != Stalled || phase != NoInstaller {
		t.Errorf("state %s, phase %d", s.State, phase)
	}
}

func TestSentTo(t *testing.T) {
	const unknown = -1
	for _, tt := range []struct {
		reports []string
		minute  int // of the boot script whose settings the node has
	}{
		{nil, unknown},
		{[]string{"script"}, 0},
		{[]string{"script", "fail"}, 0},
		{[]string{"script", "success", "up"}, 0},
		{[]string{"script", "success", "up", "address"}, unknown},
		{[]string{"script", "success", "up", "address", "script", plan.StageDownload}, 4},
		{[]string{"script", "success", "local", "up"}, 0},
		{[]string{"script", "success", "lost-script", "success"}, unknown},
		{[]string{"script", "fail", "lost-script", "success"}, unknown},
		{[]string{"script", "success", "script", plan.StageFound, "local"}, unknown},
	} {
		got := unknown
		if sent, ok := SentTo(testNode, after(tt.reports...)); ok {
			got = int(sent.At.Sub(start).Minutes())
		}
		if got != tt.minute {
			t.Errorf("%v: the settings of minute %d, want %d", tt.reports, got, tt.minute)
		}
	}
}

func TestRestoredStatusHasNoVersion(t *testing.T) {
	s := after("script", "success", "up")
	if state := stateOf(s, start); !IsCurrent(state, "v1", false) {
		t.Errorf("before the restore: %+v", state)
	}
	s.Restored = true
	if state := stateOf(s, start); IsCurrent(state, "v1", true) || state.Version != "" || state.Outdated {
		t.Errorf("after the restore: %+v", state)
	}
}

// A new board has not crashed. But a machine that ran on after a change of its cards can.
func TestSilenceAfterANewMAC(t *testing.T) {
	for silent, want := range map[time.Duration]string{-time.Hour: New, time.Minute: New, time.Hour: Down} {
		s := &inventory.Status{Node: testNode.ID, FinishedBoots: 3, Machine: uint64(start.UnixMilli()), UpSince: start.Add(silent)}
		if got := stateOf(s, start.Add(2*time.Hour)).State; got != want {
			t.Errorf("silent %s after the change: %s, want %s", silent, got, want)
		}
	}
}

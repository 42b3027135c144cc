package canary

import (
	"cmp"
	"strings"
	"testing"

	"github.com/clustervision/luna/inventory"
)

// event changes the state of a node.
type event string

// The first five events come from the rollout that has the turn, and the heads see the last three without a request.
const (
	renew      event = "renew"       // the rollout still waits for the node
	succeed    event = "succeed"     // the node has returned
	fail       event = "fail"        // the node has not returned
	cancel     event = "cancel"      // the node has certainly not restarted
	interrupt  event = "interrupt"   // the rollout no longer waits
	grant      event = "grant"       // a rollout gets the turn
	passTest   event = "pass test"   // a failed node passes the test for current nodes
	overrule   event = "overrule"    // an administrator accepts the node as it is
	lapse      event = "lapse"       // the rollout has not renewed the turn for busyTime
	bootBegins event = "boot begins" // the node has begun to boot its target system
	correct    event = "correct"     // the target system is not the failed one
)

// transitions has the next state for each event. An event without an entry changes nothing. A rollout renews only the turns of its
// canaries, so its results also count after a lapse.
var transitions = map[State]map[event]State{
	Fresh:      {grant: Restarting, overrule: Healthy},
	Healthy:    {grant: Restarting, overrule: Healthy},
	Restarting: {renew: Restarting, succeed: Healthy, fail: Failed, cancel: Healthy, interrupt: Interrupted, lapse: Interrupted},
	Interrupted: {
		renew: Restarting, succeed: Healthy, fail: Failed, cancel: Healthy, interrupt: Interrupted,
		grant: Restarting, overrule: Healthy, bootBegins: Unverified,
	},
	Unverified: {renew: Restarting, succeed: Healthy, fail: Failed, cancel: Healthy, interrupt: Interrupted, grant: Restarting, overrule: Healthy},
	Failed:     {grant: Restarting, passTest: Healthy, overrule: Healthy, correct: Retryable},
	Retryable:  {grant: Restarting, passTest: Healthy, overrule: Healthy},
}

// steps has a way to cause each event for n1.
var steps = map[event]func(s *site){
	grant:     func(s *site) { s.begin("n1") },
	renew:     func(s *site) { s.end(TurnResult{Node: "n1", Outcome: OutcomeRunning}) },
	succeed:   func(s *site) { s.end(TurnResult{Node: "n1", Outcome: OutcomeHealthy, SSH: true}) },
	fail:      func(s *site) { s.end(TurnResult{Node: "n1", Outcome: OutcomeFailed, Reason: "no SSH"}) },
	cancel:    func(s *site) { s.end(TurnResult{Node: "n1", Outcome: OutcomeUntouched}) },
	interrupt: func(s *site) { s.end(TurnResult{Node: "n1", Outcome: OutcomeInterrupted}) },
	passTest: func(s *site) {
		s.rollouts++
		s.ask(TurnRequest{Results: []TurnResult{{Node: "n1", Outcome: OutcomeHealthy}}})
	},
	overrule:   func(s *site) { s.ask(TurnRequest{Overrule: []string{"n1"}}) },
	lapse:      func(s *site) { s.now = s.now.Add(busyTime) },
	bootBegins: func(s *site) { s.boot("n1") },
	correct:    func(s *site) { s.apply(`{"groups": {"cpu": {"kernopts": "quiet"}}}`) },
}

// paths has a sequence of events that leads to each state.
var paths = map[State][]event{
	Fresh:       nil,
	Healthy:     {grant, bootBegins, succeed},
	Restarting:  {grant},
	Interrupted: {grant, lapse},
	Unverified:  {grant, bootBegins, lapse},
	Failed:      {grant, bootBegins, fail},
	Retryable:   {grant, bootBegins, fail, correct},
}

func (s *site) play(events ...event) State {
	for _, e := range events {
		steps[e](s)
	}
	return s.view().Standing(s.node("n1")).State
}

// TestTransitions causes each event in each state with real requests, and reads the state as a client does.
func TestTransitions(t *testing.T) {
	// The events that have another result than the table, because they cause a second event.
	further := map[string]State{
		"restarting fail":      Retryable,   // the node has not begun a boot
		"interrupted fail":     Retryable,   // the same
		"unverified interrupt": Unverified,  // the boot has begun
		"unverified correct":   Interrupted, // the boot no longer has the target system
	}
	start := newSite(t, inventory.FormatVersion, basicSite)
	for from, path := range paths {
		for e := range steps {
			name := string(from) + " " + string(e)
			if name == "restarting grant" {
				continue // see TestBusyNodeGetsNoTurn
			}
			s := start.copy(t)
			if got := s.play(path...); got != from {
				t.Fatalf("%v leads to %s, want %s", path, got, from)
			}
			want := cmp.Or(transitions[from][e], from)
			if other, ok := further[name]; ok {
				want = other
			}
			if got := s.play(e); got != want {
				t.Errorf("%s: %s, want %s", name, got, want)
			}
		}
	}
}

func TestCancelledRetryKeepsTheFailure(t *testing.T) {
	s := newSite(t, inventory.FormatVersion, basicSite)
	if got := s.play(grant, bootBegins, fail, grant, cancel); got != Failed {
		t.Errorf("the state is %s", got)
	}
}

func TestBusyNodeGetsNoTurn(t *testing.T) {
	s := newSite(t, inventory.FormatVersion, basicSite)
	s.begin("n1")
	if verdict := s.verdict("n1"); verdict != "refused" {
		t.Errorf("a second rollout restarts n1 as %s", verdict)
	}
}

func TestInterruptedTestIsDemanded(t *testing.T) {
	for _, outcome := range []string{OutcomeRunning, OutcomeInterrupted} { // after SIGKILL, and after Ctrl-C
		s := newSite(t, inventory.FormatVersion, basicSite)
		s.build("compute")
		s.play(grant, bootBegins)
		s.ask(TurnRequest{Check: "slurmd", Results: []TurnResult{{Node: "n1", Outcome: outcome, Test: "slurmd"}}})
		s.now = s.now.Add(longPatience)
		s.rollouts++
		wish := s.wish("n1")
		wish.Restart = false
		if answer := s.ask(TurnRequest{Wishes: []TurnWish{wish}}); answer.Turns != nil || answer.Obstacles[0].Test != "slurmd" {
			t.Errorf("%s, without the check: %+v", outcome, answer)
		}
		if text := s.warnings(); !strings.Contains(text, "n1 had not passed its test") {
			t.Errorf("%s: the status says %q", outcome, text)
		}
		if answer := s.ask(TurnRequest{Check: "slurmd", Wishes: []TurnWish{wish}}); len(answer.Turns) != 1 || !answer.Turns[0].Resumed {
			t.Errorf("%s, with the check: %+v", outcome, answer)
		}
	}
}

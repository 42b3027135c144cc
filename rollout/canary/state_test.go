package canary

import (
	"strings"
	"testing"

	"github.com/clustervision/luna/inventory"
)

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
			want := from.after(e, true)
			if want == asBefore {
				want = Healthy
			}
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
		s.ask(TurnRequest{Check: "slurmd", Results: []TurnResult{{Node: "n1", Outcome: outcome, ByCheck: true}}})
		s.now = s.now.Add(longPatience)
		s.rollouts++
		wish := s.wish("n1")
		wish.Restart = false
		if answer := s.ask(TurnRequest{Wishes: []TurnWish{wish}}); answer.Turns != nil || !answer.Obstacles[0].ByCheck {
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

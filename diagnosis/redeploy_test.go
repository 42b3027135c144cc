package diagnosis

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/node/state"
	"github.com/clustervision/luna/plan"
)

// record stores the result of a redeployment with node001 as its canary.
func (s *story) record(result string) {
	n, _ := s.View().Node("node001")
	attempt := s.View().Attempt(n.ID)
	since := cmp.Or(attempt.Failure.Since, now.Add(-s.ago))
	attempt.Failure = inventory.Failure{}
	trial := inventory.Trial{Settings: fmt.Sprint(s.index), BackAndHealthy: result == "healthy", SSH: result == "healthy"}
	if trial.BackAndHealthy {
		attempt.Healthy = now.Add(-s.ago)
	} else {
		attempt.Failure = inventory.Failure{Reason: "reason of " + result, At: now.Add(-s.ago), Since: since, NoBoot: result == "no-boot"}
		if result == "failed-check" {
			attempt.Failure.Check = "digest"
		}
		trial.Canaries = []inventory.Canary{{Node: n.ID, Name: n.Name, Failure: attempt.Failure}}
	}
	proof := s.View().Proof(s.version)
	proof.Trials = append(proof.Trials, trial)
	s.do(s.t, s.ago, inventory.RecordRollout{Proofs: []inventory.Proof{proof}, Attempts: []inventory.Attempt{attempt}})
}

func TestFailedRedeployment(t *testing.T) {
	for words, blamed := range map[string]string{
		"pack mode 1m failed":                   "pack mode",
		"pack 1m healthy mode 1m failed":        "mode",
		"pack 1m healthy mode 1m failed-check":  "pack mode", // the version has never passed the check
		"mode 25h failed script 1m failed":      "mode script",
		"mode script 1m healthy pack 1m failed": "pack",
		"mode 1m pack no-boot":                  "",
	} {
		s := newStory(t, "2h", strings.Fields(words)...)
		f := s.finding("failed-redeployment", state.Up)
		if s.blamed(f) != blamed || strings.Contains(fmt.Sprint(f.Remedies), "rollback") != strings.Contains(blamed, "pack") {
			t.Errorf("%s: changes %q, want %q: %v", words, s.blamed(f), blamed, f.Remedies)
		}
		isSecret := strings.HasSuffix(words, "check")
		if strings.Contains(f.Cause, "reason of") == isSecret || len(f.Output) > 0 != isSecret {
			t.Errorf("%s: cause %q, output %q", words, f.Cause, f.Output)
		}
	}
}

func TestFailedDraftIsTriedAgainByItsID(t *testing.T) {
	s := newStory(t, "2h", "1m", "draft")
	image, _ := s.View().OSImage("compute")
	draft, _ := s.View().Draft(image.NewGroup())
	s.record("failed")
	n, _ := s.View().Node("node001")
	attempt := s.View().Attempt(n.ID)
	attempt.Failure.System.Version = draft.ID
	s.do(t, s.ago, inventory.RecordRollout{Attempts: []inventory.Attempt{attempt}})
	if f := s.finding("failed-redeployment", state.Up); !strings.Contains(fmt.Sprint(f.Remedies), "node001 --force --version "+draft.ID) {
		t.Errorf("remedies %v", f.Remedies)
	}
}

func TestEndOfAFailedRedeployment(t *testing.T) {
	for _, end := range []string{"1m", "healthy"} {
		s := newStory(t, "2h", "mode", "1m", "failed", end)
		if all := s.explain(state.NodeState{State: state.Up}, "node001"); len(all) > 0 {
			t.Errorf("after %s: %+v", end, all)
		}
	}
}

func TestRetriesBeforeTheFirstPing(t *testing.T) {
	s := newStory(t, "2h", "script", "1m", "healthy", "mode", "1m", "failed", "1m", "failed")
	s.report(t, s.ago-time.Second, inventory.Status{Stage: inventory.StageRequest})
	s.report(t, s.ago-2*time.Second, inventory.Status{Stage: plan.StageSuccess, Version: s.version})
	s.ago -= time.Minute
	s.record("failed")
	if f := s.finding("failed-redeployment", state.Booted); s.blamed(f) != "mode" {
		t.Errorf("changes %q: %v", s.blamed(f), f.Remedies)
	}
}

// blame says what was new to node001 at its last failure.
func (s *story) blame(change string) {
	n, _ := s.View().Node("node001")
	attempt := s.View().Attempt(n.ID)
	attempt.Failure.Change, attempt.Failure.Group = change, n.Group
	proof := s.View().Proof(s.version)
	proof.Trials = []inventory.Trial{{Canaries: []inventory.Canary{{Node: n.ID, Failure: attempt.Failure}}}}
	s.do(s.t, s.ago, inventory.RecordRollout{Proofs: []inventory.Proof{proof}, Attempts: []inventory.Attempt{attempt}})
}

// runOn lets another node come up with the version of node001.
func (s *story) runOn(name string) {
	for _, status := range []inventory.Status{
		{Stage: plan.StageSuccess, Time: now.Add(-s.ago), Version: s.version},
		{Up: true, UpSince: now.Add(time.Second - s.ago)},
	} {
		s.do(s.t, s.ago, inventory.RecordStatus{Statuses: []inventory.NodeStatus{{Name: name, Status: status}}})
	}
}

func TestVersionOfOtherNodesIsNotSuspected(t *testing.T) {
	s := newStory(t, "2h", "pack", "1m", "failed")
	s.runOn("node002")
	s.runOn("node003")
	s.blame("")
	f := s.finding("failed-redeployment", state.Up)
	evidence := "2 other nodes run version " + s.version + ": suspect the machine"
	if s.blamed(f) != "" || strings.Contains(fmt.Sprint(f.Remedies), "rollback") || !slices.Contains(f.Evidence, evidence) {
		t.Errorf("changes %q, evidence %q, remedies %v", s.blamed(f), f.Evidence, f.Remedies)
	}
}

func TestProvenVersionIsNotSuspected(t *testing.T) {
	s := newStory(t, "2h", "pack", "1m", "failed")
	s.runOn("node002")
	proof := s.View().Proof(s.version)
	proof.Trials = []inventory.Trial{{BackAndHealthy: true, SSH: true}}
	s.do(t, s.ago, inventory.RecordRollout{Proofs: []inventory.Proof{proof}})
	if f := s.finding("failed-redeployment", state.Up); strings.Contains(fmt.Sprint(f.Remedies), "rollback") {
		t.Errorf("remedies %v", f.Remedies)
	}
}

func TestNodeWithAFailedVersion(t *testing.T) {
	s := newStory(t, "2h", "pack", "1m", "failed")
	s.runOn("node002")
	s.blame(inventory.ChangesVersion)
	up := state.NodeState{Name: "node002", State: state.Up, Up: true}
	facts := Facts{Now: now, Inventory: s.View(), Selected: []string{up.Name}, States: []state.NodeState{up}}
	if f := ruleFor(t, "failed-change", Explain(facts)); !strings.HasSuffix(f.Cause, "the canary node001") {
		t.Errorf("%+v", f)
	}
	if f := ruleFor(t, "failed-change", Notes(facts)); !strings.HasPrefix(f.Remedies[0].Command, "luna osimage rollback compute --to ") {
		t.Errorf("%+v", f)
	}
}

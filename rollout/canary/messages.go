package canary

import (
	"slices"
	"time"

	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/node/state"
)

// This file has the messages between a rollout and the heads. Their names are part of the API.

// The tests of a returned node that have a name. The command in --check has a digest instead.
const (
	TestLogin     = "login"     // root can log in. Only a node that has admitted the rollout before needs this test
	TestScheduler = "scheduler" // the workload manager has accepted the node
)

// IsCommand reports whether a recorded test is the command of a --check.
func IsCommand(test string) bool { return test != "" && test != TestLogin && test != TestScheduler }

// TurnRequest is a message of a rollout to the heads. A repeated request has the same effect as one request.
type TurnRequest struct {
	Rollout  string `json:"rollout" minLength:"1" maxLength:"64" doc:"random name of the rollout"`
	Canaries int    `json:"canaries,omitempty" minimum:"0" doc:"number of nodes that try a system first"`
	Batch    int    `json:"batch,omitempty" minimum:"0" doc:"largest number of turns; 0 means no limit"`
	Kexec    bool   `json:"kexec,omitempty" doc:"the rollout prefers kexec"`
	Check    string `json:"check,omitempty" maxLength:"64" doc:"digest of the command that tests each node"`
	Patient  bool   `json:"patient,omitempty" doc:"the rollout has lacked a head, so other rollouts may be late, too"`
	Plan     bool   `json:"plan,omitempty" doc:"change nothing, and return all turns of a rollout without failures"`

	Tests []string `json:"tests,omitempty" maxItems:"8" enum:"login,scheduler" doc:"further tests that the rollout can make"`
	Keys  string   `json:"keys,omitempty" maxLength:"64" doc:"digest of the public SSH keys of the rollout"`

	Drafts Drafts `json:"drafts,omitempty" doc:"IDs of the drafts that the rollout tries, by the name of the group, and the highest ID of the drafts of files, by %GROUP; needs the role admin"`

	Overrule []string     `json:"overrule,omitempty" doc:"nodes for which the heads forget all failures, also those of their target systems"`
	Results  []TurnResult `json:"results,omitempty" doc:"results of earlier turns"`
	Wishes   []TurnWish   `json:"wishes,omitempty" doc:"nodes that need a turn, the best canary first"`
}

// hasTest reports whether the rollout can make a test.
func (r TurnRequest) hasTest(test string) bool {
	return test == r.Check || slices.Contains(r.Tests, test)
}

// tests returns the tests of the rollout for a node.
func (r TurnRequest) tests(withLogin bool) (all []string) {
	for _, test := range append([]string{r.Check}, r.Tests...) {
		if test != "" && (test != TestLogin || withLogin) {
			all = append(all, test)
		}
	}
	return all
}

// TurnWish asks for the turn of a node.
type TurnWish struct {
	Node     string           `json:"node"`
	System   inventory.System `json:"system,omitzero" doc:"target system, as the rollout has read it"`
	Reported time.Time        `json:"reported,omitzero" doc:"field of the state of the node, as the rollout has read it"`
	Restart  bool             `json:"restart,omitempty" doc:"the turn begins with a restart, and not with the wait for a boot"`
	SSH      bool             `json:"ssh,omitempty" doc:"the SSH server of the node answers"`
	PeerSSH  bool             `json:"peer_ssh,omitempty" doc:"the SSH server of another node in the group answers"`

	Login     bool `json:"login,omitempty" doc:"the rollout can log in to the node"`
	PeerLogin bool `json:"peer_login,omitempty" doc:"the rollout can log in to another node in the group, or has the keys that the node has admitted before"`

	Interfaces  []string `json:"interfaces,omitempty" maxItems:"1000" doc:"configured interfaces that the node has"`
	FailedUnits []string `json:"failed_units,omitzero" doc:"systemd units that have failed; missing if they are unknown"`
}

// The outcomes of a TurnResult.
const (
	OutcomeRunning     = "running"     // the rollout still waits for the node
	OutcomeHealthy     = "healthy"     // the node has returned, or has passed the test of a current node
	OutcomeFailed      = "failed"      // the node has not returned
	OutcomeUntouched   = "untouched"   // the node has certainly not restarted
	OutcomeInterrupted = "interrupted" // the node may have restarted, and the rollout no longer waits
)

// TurnResult is the result of a turn.
type TurnResult struct {
	Node      string `json:"node"`
	Outcome   string `json:"outcome" enum:"running,healthy,failed,untouched,interrupted"`
	Reason    string `json:"reason,omitempty" doc:"why the node has failed"`
	Test      string `json:"test,omitempty" maxLength:"64" doc:"test that the node has not passed: login, scheduler, or the digest of the check"`
	Restarted bool   `json:"restarted,omitempty" doc:"the rollout has restarted the node in this turn"`
	SSH       bool   `json:"ssh,omitempty" doc:"the SSH server of the new system answers"`
	Login     bool   `json:"login,omitempty" doc:"the rollout can log in to the new system"`
	Kexec     bool   `json:"kexec,omitempty" doc:"a kexec has begun"`
	NoKexec   string `json:"no_kexec,omitempty" doc:"why the kexec has not begun, or why the node has not come back from it"`
}

// Turns is the answer to a TurnRequest. If a wish has no turn and no obstacle, the rollout reads the node and asks again.
type Turns struct {
	Turns         []Turn         `json:"turns,omitempty"`
	Obstacles     []TurnObstacle `json:"obstacles,omitempty"`
	PromotedFiles []string       `json:"promoted_files,omitempty" doc:"files whose drafts the results have promoted"`
}

// Turn permits the restart of a node.
type Turn struct {
	Node    string       `json:"node"`
	Round   int          `json:"round,omitempty" doc:"plan: number of the round, from 0; the size of a batch does not limit it"`
	Canary  bool         `json:"canary,omitempty"`
	Resumed bool         `json:"resumed,omitempty" doc:"an earlier rollout has begun the turn"`
	Kexec   bool         `json:"kexec,omitempty" doc:"the restart may use kexec"`
	NoKexec string       `json:"no_kexec,omitempty" doc:"why the restart may not use kexec"`
	Files   []string     `json:"files,omitempty" doc:"files whose drafts the canary gets"`
	Health  state.Health `json:"health" doc:"what the node needs for its return"`
}

// TurnObstacle is a node that keeps a wish from its turn.
type TurnObstacle struct {
	Node    string `json:"node"`
	Version string `json:"version,omitempty"`
	Wait    bool   `json:"wait,omitempty" doc:"another rollout waits for the result of the node"`
	Failure string `json:"failure,omitempty" doc:"why the canary has failed; empty if it has no result"`
	Retry   bool   `json:"retry,omitempty" doc:"a restart of the canary would try the system again"`
	Test    string `json:"test,omitempty" doc:"test that the canary has not passed, if this rollout cannot make it"`
}

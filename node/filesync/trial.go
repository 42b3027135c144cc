package filesync

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/clustervision/luna/internal/lists"
	"github.com/clustervision/luna/internal/plural"
	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/plan"
	"github.com/clustervision/luna/plan/nodefiles"
	"github.com/clustervision/luna/plan/problem"
)

// This file gives drafts to one node, tests it, and takes them back unless it passes.

// The values of SyncTrial.Outcome.
const (
	TrialBegun    = "begun"
	TrialPassed   = "passed"
	TrialFailed   = "failed"
	TrialReleased = "released"
)

// SyncTrial tells the heads that a node gets drafts, or its result.
type SyncTrial struct {
	Node     string         `json:"node"`
	Drafts   []inventory.ID `json:"drafts" minItems:"1"`
	Outcome  string         `json:"outcome" enum:"begun,passed,failed,released" doc:"released: the trial has shown nothing"`
	Overrule bool           `json:"overrule,omitempty" doc:"begun: forget the earlier trials of the drafts"`
	Reason   string         `json:"reason,omitempty" doc:"failed: why"`
	Innocent []inventory.ID `json:"innocent,omitempty" doc:"failed: the drafts that cannot be the cause"`
}

// trialTimeout limits the record of a trial, and is enough for the election of a leader.
const trialTimeout = 15 * time.Second

// trial is the test of some drafts on a node.
type trial struct {
	Syncer
	wasFit bool // the node has passed its check beforehand

	node    NodeSetup
	drafts  []SetupDraft
	message SyncTrial
	result  SyncResult // without the problems that the last step of the sync finds again
}

// run tries the drafts that the heads permit a node. An interruption does not leave the node with them.
func (t *trial) run(interrupt context.Context, name string) SyncResult {
	ctx := context.WithoutCancel(interrupt)
	old, err := t.read(ctx, name, NoDrafts) // the heads may be gone later
	wanted, draftErr := t.read(ctx, name, t.Request.Drafts())
	if err = cmp.Or(err, draftErr); err == nil && t.drafts == nil {
		err = errors.New("another command has just taken the drafts: repeat the sync")
	}
	if err != nil {
		return SyncResult{Problems: []string{"no draft was tried: " + err.Error()}}
	}
	if t.node.Receipt != nil {
		_ = t.recordSyncs(ctx, []Receipt{t.node.Receipt.partly()}) // the next record reports a lasting error
	}
	t.message = SyncTrial{Node: name, Drafts: t.node.Drafts, Outcome: TrialBegun, Overrule: t.Request.Overrule}
	if err = t.record(ctx); err == nil {
		t.message.Outcome = TrialReleased
		err = t.on(ctx, t.node, wanted, func(sh *shell) error { return t.attempt(interrupt, sh, wanted, old) })
		if err != nil {
			t.message.Reason, _, _ = strings.Cut(err.Error(), ": ") // each reader sees it, and the output of a program may have secrets
		}
		err = cmp.Or(err, t.record(ctx)) // a trial without a result keeps the drafts from other nodes too
	}
	names := lists.Map(t.drafts, func(d SetupDraft) string { return d.Name })
	if err == nil {
		t.result.Promoted = names
	} else {
		t.result.Problems = []string{"not promoted: " + plural.List(names) + ": " + err.Error()}
	}
	return t.result
}

// read sets the node and its drafts, and returns its setup.
func (t *trial) read(ctx context.Context, name, drafts string) (plan.Setup, error) {
	setups, err := t.Heads.Setups(ctx, name, drafts)
	if err != nil || len(setups.Nodes) != 1 {
		return plan.Setup{}, cmp.Or(err, errIncomplete)
	}
	t.node, t.drafts = setups.Nodes[0], setups.Drafts
	return setups.setup(t.node)
}

func (t *trial) record(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, trialTimeout)
	defer cancel()
	return t.Heads.RecordTrial(ctx, t.message)
}

// attempt sets the outcome, and returns why the node has not passed. The old files come back through the same login, which may be the
// last one that works.
func (t *trial) attempt(interrupt context.Context, sh *shell, wanted, old plan.Setup) error {
	sh.unitsBefore()
	_, oldComplaint := sh.call("test_sshd")
	t.message.Outcome = TrialFailed
	options := optionsOf(sh, t.node, t.Request)
	options.Due = lists.Set(lists.Map(t.drafts, func(d SetupDraft) string { return d.Path })) // only the command may be new
	applied, err := nodefiles.Apply(sh, wanted, options)
	t.result.Changes = resultOf(t.node, applied, nil).Changes
	if err == nil {
		err = t.test(sh, applied)
	}
	if err == nil && !t.Request.AllowLockout {
		err = t.testLogin(context.WithoutCancel(interrupt), sh, oldComplaint == nil)
	}
	switch {
	case err == nil && interrupt.Err() == nil:
		t.message.Outcome = TrialPassed
		return nil
	case err == nil:
		t.message.Outcome, err = TrialReleased, errors.New("the command was interrupted")
	case !t.wasFit && strings.HasPrefix(err.Error(), CheckFailed):
		t.message.Outcome, err = TrialReleased, errors.New("the node fails the check of its group with and without them")
	}
	t.restore(sh, old)
	return err
}

// test returns the first problem of a draft, of its reload command, or of the node as a whole. Other files say nothing about the drafts.
func (t *trial) test(sh *shell, applied nodefiles.Result) (first error) {
	problems := problem.Join(applied.Problems, applied.Topics)
	for i, path := range t.node.Unrendered {
		problems = append(problems, problem.New(problem.Template, path, t.node.Problems[i]))
	}
	var innocent []inventory.ID
	for _, d := range t.drafts {
		at := slices.IndexFunc(problems, func(p problem.Problem) bool {
			return p.Subject == d.Path || p.Topic == problem.Topic{Kind: problem.Reload, Subject: d.Reload}
		})
		if at < 0 {
			innocent = append(innocent, d.ID)
		} else if first == nil {
			first = errors.New(problems[at].Text)
		}
	}
	if first != nil {
		if t.message.Innocent = innocent; innocent != nil {
			t.result.Notes = []string{"sync again for the drafts that are not the cause"}
		}
		return first
	}
	if hasReloaded(applied) {
		sh.settle()
	}
	failure, err := sh.examine(t.node.Check, true)
	if failure != "" {
		return errors.New(failure)
	}
	return err
}

// testLogin fails unless root can log in now, and after the next start of sshd.
func (t *trial) testLogin(ctx context.Context, sh *shell, hadValidConfig bool) error {
	if _, err := sh.call("test_sshd"); err != nil && hadValidConfig {
		return fmt.Errorf("sshd would not start again: %w", err)
	}
	t.reloadSSHD(sh)
	for attempts := checkAttempts; ; attempts-- { // a reloaded sshd closes its port for a moment, but punishes refused keys
		_, err := t.Login.Try(ctx, t.node, t.Request.Port)
		sh.progress()
		switch {
		case err == nil:
			return nil
		case errors.Is(err, ErrKeysRefused):
			return errors.New("root can no longer log in: the node refuses your SSH keys")
		case attempts == 1 || !errors.Is(err, syscall.ECONNREFUSED):
			return fmt.Errorf("root can no longer log in: %w", err)
		}
		time.Sleep(time.Second)
	}
}

func (t *trial) reloadSSHD(sh *shell) {
	if slices.ContainsFunc(t.drafts, func(d SetupDraft) bool { return strings.HasPrefix(d.Path, "/etc/ssh/sshd_config") }) {
		_, _ = sh.call("reload_sshd")
	}
}

// restore gives the node its promoted files, and starts the units that have failed. The last step of the sync repeats what fails here.
func (t *trial) restore(sh *shell, old plan.Setup) {
	if _, err := nodefiles.Apply(sh, old, optionsOf(sh, t.node, t.Request)); err != nil {
		t.result.Error = err.Error()
		return
	}
	sh.settle()
	if failed := newlyTroubled(sh.units().Troubled(), sh.unitsBefore()); failed != nil {
		_, _ = sh.call(onPaths("revive", failed)) // a unit that came with a draft is gone
	}
	t.reloadSSHD(sh)
	t.result.Notes = slices.Insert(t.result.Notes, 0, "the node has its old files back")
	t.result.Changes = slices.DeleteFunc(t.result.Changes, func(c SyncChange) bool {
		return slices.ContainsFunc(t.drafts, func(d SetupDraft) bool { return c.Name == d.Path || c.Name == d.Reload })
	})
}

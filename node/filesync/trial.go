package filesync

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"sync"
	"syscall"
	"time"

	"github.com/clustervision/luna/internal/lists"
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
	node   NodeSetup
	drafts []SetupDraft
	wasFit bool

	wanted, old     plan.Setup
	before          *baseline // nil until the node gets the drafts
	hasReloadedSSHD bool
	verdict
	result SyncResult // without the problems that the last step of the sync finds again
}

// verdict is the result of a trial.
type verdict struct {
	reason       string // empty if the node has passed
	innocent     []inventory.ID
	showsNothing bool
}

// baseline is what was wrong with a node before its trial.
type baseline struct {
	units         []string
	hasBrokenSSHD bool
}

func (s *shell) baseline() baseline {
	_, err := s.call("test_sshd")
	return baseline{s.units().Troubled(), err != nil}
}

// begin reads the setups with and without the drafts, because the heads may be gone later, and records the trial.
func (t *trial) begin(ctx context.Context, setups Setups) error {
	promoted, err := t.Heads.Setups(ctx, t.node.Name, NoDrafts)
	if err != nil {
		return err
	}
	if len(promoted.Nodes) != 1 {
		return errIncomplete
	}
	if t.old, err = promoted.setup(promoted.Nodes[0]); err != nil {
		return err
	}
	if t.wanted, err = setups.setup(t.node); err != nil {
		return err
	}
	if t.node.Receipt != nil {
		_ = t.recordSyncs(ctx, []Receipt{t.node.Receipt.partly()}) // the next record reports a lasting error
	}
	return t.record(ctx, SyncTrial{Outcome: TrialBegun, Overrule: t.Request.Overrule})
}

// end records the verdict, and returns why the drafts are not promoted.
func (t *trial) end(ctx context.Context) error {
	if t.reason == "" {
		return t.record(ctx, SyncTrial{Outcome: TrialPassed})
	}
	message := SyncTrial{Outcome: TrialFailed, Reason: WithoutOutput(t.reason), Innocent: t.innocent}
	if t.showsNothing {
		message = SyncTrial{Outcome: TrialReleased}
	}
	_ = t.record(ctx, message) // a trial without a result keeps the drafts from other nodes too
	return errors.New(t.reason)
}

func (t *trial) record(ctx context.Context, message SyncTrial) error {
	ctx, cancel := context.WithTimeout(ctx, trialTimeout)
	defer cancel()
	message.Node, message.Drafts = t.node.Name, lists.Map(t.drafts, func(d SetupDraft) inventory.ID { return d.ID })
	return t.Heads.RecordTrial(ctx, message)
}

// run sets the verdict. The old files come back through the same login, which may be the last one that works.
func (t *trial) run(ctx context.Context, interrupted func() error) {
	err := t.on(ctx, t.node, t.wanted, func(sh *shell) error {
		t.before = new(sh.baseline())
		applied, err := nodefiles.Apply(sh, t.wanted, optionsOf(sh, t.node, t.Request))
		t.result.Changes = resultOf(t.node, applied, nil).Changes
		if err == nil {
			t.verdict, err = t.judge(ctx, sh, applied)
		}
		if err == nil && t.reason == "" && interrupted() != nil {
			t.verdict = verdict{reason: "the command was interrupted", showsNothing: true}
		}
		if err != nil || t.reason == "" {
			return err
		}
		return t.restore(sh)
	})
	if err == nil {
		return
	}
	if t.reason == "" {
		t.verdict = verdict{reason: err.Error(), showsNothing: t.before == nil}
	}
	if t.before == nil {
		return
	}
	if err := t.on(ctx, t.node, t.old, t.restore); err != nil {
		t.result.Problems = []string{"the node may keep the drafts until a sync or an installation succeeds: " + err.Error()}
	}
}

// judge tests the node, in this order: its drafts and their reload commands, its units, the check, the configuration of sshd, and a login.
func (t *trial) judge(ctx context.Context, sh *shell, applied nodefiles.Result) (verdict, error) {
	if v := blame(t.node, t.drafts, applied); v.reason != "" {
		return v, nil
	}
	if t.before.units != nil && hasReloaded(applied) {
		time.Sleep(settleTime)
	}
	if reason := NewFailures(sh.units().Troubled(), t.before.units); reason != "" {
		return verdict{reason: reason}, nil
	}
	if reason, err := sh.check(t.node.Check, checkAttempts); reason != "" || err != nil {
		return verdict{reason: reason, showsNothing: !t.wasFit}, err
	}
	if t.Request.AllowLockout {
		return verdict{}, nil
	}
	if _, err := sh.call("test_sshd"); err != nil && !t.before.hasBrokenSSHD {
		return verdict{reason: "sshd would not start again: " + err.Error()}, nil
	}
	if !t.before.hasBrokenSSHD && slices.ContainsFunc(t.drafts, SetupDraft.isForSSHD) { // otherwise only the next boot would lock root out
		_, _ = sh.call("reload_sshd")
		t.hasReloadedSSHD = true
	}
	for attempts := checkAttempts; ; attempts-- { // a reloaded sshd closes its port for a moment, but punishes refused keys
		_, err := t.Login.Try(ctx, t.node, t.Request.Port)
		sh.progress()
		switch {
		case err == nil:
			return verdict{}, nil
		case errors.Is(err, ErrKeysRefused):
			return verdict{reason: "root can no longer log in: the node refuses your SSH keys"}, nil
		case attempts == 1 || !errors.Is(err, syscall.ECONNREFUSED):
			return verdict{reason: "root can no longer log in: " + err.Error()}, nil
		}
		time.Sleep(time.Second)
	}
}

// blame returns the first problem of a draft or of its reload command. Other problems say nothing about the drafts.
func blame(n NodeSetup, drafts []SetupDraft, applied nodefiles.Result) (v verdict) {
	problems := problem.Join(applied.Problems, applied.Topics)
	for i, path := range n.Unrendered {
		problems = append(problems, problem.New(problem.Template, path, n.Problems[i]))
	}
	for _, d := range drafts {
		at := slices.IndexFunc(problems, func(p problem.Problem) bool {
			return p.Subject == d.path() || p.Topic == problem.Topic{Kind: problem.Reload, Subject: d.Reload}
		})
		if at < 0 {
			v.innocent = append(v.innocent, d.ID)
		} else {
			v.reason = cmp.Or(v.reason, problems[at].Text)
		}
	}
	return v
}

// restore gives the node its promoted files, and starts the units that have failed since the baseline. A reload command may need its unit.
func (t *trial) restore(sh *shell) error {
	revive := func() {
		if failed := lists.Without(sh.units().Troubled(), t.before.units); t.before.units != nil && len(failed) > 0 {
			_, _ = sh.call(onPaths("revive", failed)) // a unit that came with a draft is gone
		}
	}
	reviveOnce := sync.OnceFunc(revive)
	options := optionsOf(sh, t.node, t.Request)
	options.Reload = func(command string) (string, error) {
		reviveOnce()
		return sh.reload(command)
	}
	if _, err := nodefiles.Apply(sh, t.old, options); err != nil {
		return err
	}
	if t.before.units != nil { // a unit between two restarts looks well, and may then reach its limit of starts
		time.Sleep(settleTime)
	}
	revive()
	if t.hasReloadedSSHD {
		_, _ = sh.call("reload_sshd")
	}
	t.result.Notes = []string{"the node has its old files back"}
	t.result.Changes = slices.DeleteFunc(t.result.Changes, func(c SyncChange) bool {
		return slices.ContainsFunc(t.drafts, func(d SetupDraft) bool { return c.Name == d.path() || c.Name == d.Reload })
	})
	return nil
}

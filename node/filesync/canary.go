package filesync

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/clustervision/luna/internal/lists"
	"github.com/clustervision/luna/internal/plural"
	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/plan"
	"github.com/clustervision/luna/plan/nodefiles"
	"github.com/clustervision/luna/plan/problem"
)

// This file tries the drafts of files on single nodes. Package rollout/drafts decides which node may try a draft.

// SetupDraft is the draft of a file.
type SetupDraft struct {
	ID     inventory.ID `json:"id"`
	Name   string       `json:"name"`
	Reload string       `json:"reload,omitempty" doc:"command that a sync runs for the draft"`
}

func (d SetupDraft) path() string {
	_, path := inventory.SplitFileName(d.Name)
	return path
}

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

// canaries has the state of the trials of one sync.
type canaries struct {
	Syncer
	setups   Setups
	promoted map[inventory.ID]bool
	given    map[inventory.ID]bool // to a canary, with any result
	fitness  map[string]fitness
}

// fitness is the result of a login before any change. A higher value makes a better canary.
type fitness int

const (
	unreachable fitness = iota
	failsCheck          // a draft may be the correction
	fit
)

// tryDrafts gives each draft to one node, and returns the results of these nodes.
func (s Syncer) tryDrafts(ctx context.Context, setups Setups) map[string]SyncResult {
	c := canaries{s, setups, map[inventory.ID]bool{}, map[inventory.ID]bool{}, map[string]fitness{}}
	results := map[string]SyncResult{}
	for ctx.Err() == nil {
		n, exists := c.choose(ctx)
		if !exists {
			break
		}
		drafts := c.waiting(n)
		results[n.Name] = c.try(ctx, n, drafts)
		for _, d := range drafts {
			c.given[d.ID] = true
			c.promoted[d.ID] = results[n.Name].Promoted != nil
		}
	}
	return results
}

// waiting returns the drafts of a node that are not promoted yet, or nil if one of them has not passed in this sync.
func (c *canaries) waiting(n NodeSetup) (drafts []SetupDraft) {
	for _, i := range n.Drafts {
		switch d := c.setups.Drafts[i]; {
		case !c.given[d.ID]:
			drafts = append(drafts, d)
		case !c.promoted[d.ID]:
			return nil
		}
	}
	return drafts
}

// choose returns the fittest of the nodes with the most drafts. It asks more and more nodes at a time, until one is fit.
func (c *canaries) choose(ctx context.Context) (best NodeSetup, exists bool) {
	counts := map[string]int{}
	nodes := lists.Filter(c.setups.Nodes, func(n NodeSetup) bool {
		counts[n.Name] = len(c.waiting(n))
		return counts[n.Name] > 0
	})
	slices.SortStableFunc(nodes, func(a, b NodeSetup) int { return cmp.Compare(counts[b.Name], counts[a.Name]) })
	for size := 1; len(nodes) > 0 && c.fitness[best.Name] != fit; size *= 8 {
		wave := nodes[:min(size, len(nodes))]
		nodes = nodes[len(wave):]
		c.probe(ctx, wave)
		for _, n := range wave {
			if c.fitness[n.Name] > c.fitness[best.Name] {
				best = n
			}
		}
	}
	return best, best.Name != ""
}

func (c *canaries) probe(ctx context.Context, nodes []NodeSetup) {
	nodes = lists.Filter(nodes, func(n NodeSetup) bool {
		_, isKnown := c.fitness[n.Name]
		return !isKnown
	})
	var mu sync.Mutex
	var all errgroup.Group
	all.SetLimit(c.Request.Parallel)
	for _, n := range nodes {
		all.Go(func() error {
			found := unreachable
			_ = c.on(ctx, n, plan.Setup{}, func(sh *shell) error { // the last step of the sync reports the error
				found = failsCheck
				if failure, err := sh.check(n.Check, 1); failure == "" && err == nil {
					found = fit
				}
				return nil
			})
			mu.Lock()
			defer mu.Unlock()
			c.fitness[n.Name] = found
			return nil
		})
	}
	_ = all.Wait()
}

// try gives a node drafts, and takes them back unless it passes. An interruption does not leave the node with them.
func (c *canaries) try(interrupt context.Context, n NodeSetup, drafts []SetupDraft) SyncResult {
	ctx := context.WithoutCancel(interrupt)
	names := lists.Map(drafts, func(d SetupDraft) string { return d.Name })
	notPromoted := func(reason string) string { return "not promoted: " + plural.List(names) + ": " + reason }
	t := SyncTrial{Node: n.Name, Drafts: lists.Map(drafts, func(d SetupDraft) inventory.ID { return d.ID }), Outcome: TrialBegun, Overrule: c.Request.Overrule}
	wanted, old, err := c.begin(ctx, n, t)
	if err != nil {
		return SyncResult{Problems: []string{notPromoted(err.Error())}}
	}
	var result SyncResult
	var v verdict
	var before baseline
	restored := error(nodefiles.ErrLost)
	t.Outcome = TrialReleased
	err = c.on(ctx, n, wanted, func(sh *shell) error {
		before = sh.baseline()
		t.Outcome = TrialFailed
		applied, err := nodefiles.Apply(sh, wanted, optionsOf(sh, n, c.Request))
		result = resultOf(n, applied, nil)
		if err == nil {
			v, err = c.judge(ctx, sh, n, drafts, applied, before)
		}
		if err != nil {
			return err
		}
		if v.reason == "" && interrupt.Err() != nil {
			v = verdict{reason: "the command was interrupted", showsNothing: true}
		}
		if v.reason != "" {
			restored = c.restore(sh, n, old, before)
		}
		return nil
	})
	if err != nil {
		v = verdict{reason: err.Error(), showsNothing: t.Outcome == TrialReleased}
	}
	if v.reason != "" && restored != nil && t.Outcome == TrialFailed { // the connection has ended
		restored = c.on(ctx, n, old, func(sh *shell) error { return c.restore(sh, n, old, before) })
	}
	hasGot := t.Outcome == TrialFailed
	recorded := c.record(ctx, v.complete(t))
	result.Problems = nil // the last step of the sync finds those that remain
	switch {
	case v.reason == "" && recorded == nil:
		result.Promoted = names
		return result
	case v.reason == "":
		result.Problems = []string{notPromoted(recorded.Error())}
		return result
	}
	result.Problems = []string{notPromoted(v.reason)}
	result.Changes = slices.DeleteFunc(result.Changes, func(change SyncChange) bool {
		return slices.ContainsFunc(drafts, func(d SetupDraft) bool { return change.Name == d.path() || change.Name == d.Reload })
	})
	if hasGot && restored == nil {
		result.Notes = append(result.Notes, "the node has its old files back")
	} else if hasGot {
		result.Problems = append(result.Problems, "the node may still have the drafts, so restart it: "+restored.Error())
	}
	return result
}

// begin returns the setups of a node with and without its drafts, and records the trial.
func (c *canaries) begin(ctx context.Context, n NodeSetup, t SyncTrial) (wanted, old plan.Setup, err error) {
	promoted, err := c.Heads.Setups(ctx, n.Name, NoDrafts)
	if err != nil {
		return wanted, old, err
	}
	if len(promoted.Nodes) != 1 {
		return wanted, old, errIncomplete
	}
	if old, err = promoted.setup(promoted.Nodes[0]); err != nil {
		return wanted, old, err
	}
	if wanted, err = c.setups.setup(n); err != nil {
		return wanted, old, err
	}
	if n.Receipt != nil {
		_ = c.recordSyncs(ctx, []Receipt{n.Receipt.partly()}) // the trial reports a lasting error
	}
	return wanted, old, c.record(ctx, t)
}

func (c *canaries) record(ctx context.Context, t SyncTrial) error {
	ctx, cancel := context.WithTimeout(ctx, trialTimeout)
	defer cancel()
	return c.Heads.RecordTrial(ctx, t)
}

// trialTimeout limits the record of a trial, and is enough for the election of a leader.
const trialTimeout = 15 * time.Second

// baseline is what was wrong with a node before its trial.
type baseline struct {
	units         []string
	hasBrokenSSHD bool
}

func (s *shell) baseline() baseline {
	_, err := s.call("test_sshd")
	return baseline{s.units().Troubled(), err != nil}
}

// verdict is the result of a trial.
type verdict struct {
	reason       string // empty if the node has passed
	innocent     []inventory.ID
	showsNothing bool
}

// complete returns the message for the heads. They do not get the output of a check, which everybody could read in the status.
func (v verdict) complete(t SyncTrial) SyncTrial {
	t.Outcome, t.Reason, t.Innocent = TrialFailed, v.reason, v.innocent
	switch {
	case v.reason == "":
		t.Outcome = TrialPassed
	case v.showsNothing:
		t.Outcome = TrialReleased
	case strings.HasPrefix(v.reason, CheckFailed):
		t.Reason = CheckFailed
	}
	return t
}

// judge tests a canary, in this order: its drafts and their reload commands, its units, the check, the configuration of sshd, and a login.
func (c *canaries) judge(ctx context.Context, sh *shell, n NodeSetup, drafts []SetupDraft, applied nodefiles.Result, before baseline) (verdict, error) {
	if v := blame(n, drafts, applied); v.reason != "" {
		return v, nil
	}
	if before.units != nil && hasReloaded(applied) {
		time.Sleep(settleTime)
	}
	if reason := NewFailures(sh.units().Troubled(), before.units); reason != "" {
		return verdict{reason: reason}, nil
	}
	if reason, err := sh.check(n.Check, checkAttempts); reason != "" || err != nil {
		return verdict{reason: reason, showsNothing: c.fitness[n.Name] != fit}, err
	}
	if c.Request.AllowLockout {
		return verdict{}, nil
	}
	if _, err := sh.call("test_sshd"); err != nil && !before.hasBrokenSSHD {
		return verdict{reason: "sshd would not start again: " + err.Error()}, nil
	}
	var err error
	for range checkAttempts { // a reloaded sshd closes its port for a moment
		if _, err = c.Login.Try(ctx, n, c.Request.Port); err == nil {
			return verdict{}, nil
		}
		sh.progress()
		time.Sleep(time.Second)
	}
	return verdict{reason: "root can no longer log in: " + err.Error()}, nil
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

// restore gives a node its promoted files, and starts the units that have failed since the baseline. A reload command may need its unit.
func (c *canaries) restore(sh *shell, n NodeSetup, old plan.Setup, before baseline) error {
	revive := sync.OnceFunc(func() {
		if failed := lists.Without(sh.units().Troubled(), before.units); before.units != nil && len(failed) > 0 {
			_, _ = sh.call(onPaths("revive", failed)) // a unit that came with a draft is gone
		}
	})
	options := optionsOf(sh, n, c.Request)
	options.Reload = func(command string) (string, error) {
		revive()
		return sh.reload(command)
	}
	_, err := nodefiles.Apply(sh, old, options)
	revive()
	return err
}

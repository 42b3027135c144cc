// Package filesync gives running nodes their files and accounts over SSH. A node needs only sshd, a POSIX shell and coreutils.
// Package nodefiles has the rules, and this package runs their reads and writes in one shell on each node.
package filesync

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"
	"unicode/utf8"

	"github.com/rogpeppe/go-internal/diff"
	"golang.org/x/sync/errgroup"

	"github.com/clustervision/luna/internal/plural"
	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/plan"
	"github.com/clustervision/luna/plan/nodefiles"
	"github.com/clustervision/luna/plan/problem"
)

// The defaults and limits of a SyncRequest.
const (
	DefaultPort     = 22
	DefaultParallel = 128
	DefaultTimeout  = 2 * time.Minute
	MaxParallel     = 1024
)

// longestShell limits a sync of one node that makes progress.
const longestShell = 24 * time.Hour

// SyncRequest has the options of a sync.
type SyncRequest struct {
	DryRun   bool          `json:"dry_run,omitempty" doc:"change nothing, and report what differs"`
	Port     int           `json:"port,omitempty" doc:"port of sshd on the nodes; 22 if 0"`
	Parallel int           `json:"parallel,omitempty" doc:"maximum number of concurrent connections to nodes; 128 if 0"`
	Timeout  time.Duration `json:"timeout,omitempty" doc:"timeout for each step on a node, in nanoseconds; two minutes if 0"`

	AllowLockout bool `json:"allow_lockout,omitempty" doc:"also make the changes after which the SSH key of this sync cannot log in"`
	Promoted     bool `json:"promoted,omitempty" doc:"try no draft of a file"`
	Overrule     bool `json:"overrule,omitempty" doc:"also try the drafts that have failed, or have no result on another node"`
}

// The drafts in the setups of nodes.
const (
	NoDrafts   = "none"
	OpenDrafts = "open" // those that each node may try
	AllDrafts  = "all"
)

// Drafts returns the drafts that the sync tries.
func (r SyncRequest) Drafts() string {
	switch {
	case r.Promoted:
		return NoDrafts
	case r.Overrule:
		return AllDrafts
	}
	return OpenDrafts
}

// SyncResult is the result of a sync for one node. It contains no secrets.
type SyncResult struct {
	Node     string       `json:"node" doc:"name of the node"`
	State    string       `json:"state" enum:"unchanged,changed,incomplete,missed" doc:"incomplete: the node has problems; missed: see error"`
	Changes  []SyncChange `json:"changes,omitempty" doc:"what was changed, or what a dry run would change"`
	Problems []string     `json:"problems,omitempty" doc:"files and accounts that the node did not get, and failed reload commands"`
	Notes    []string     `json:"notes,omitempty" doc:"what Luna has left out on purpose, and missing network cards"`
	Error    string       `json:"error,omitempty" doc:"reason why the node was not reached, or why the sync has stopped"`
	Promoted []string     `json:"promoted,omitempty" doc:"files whose drafts have passed on this node"`
}

// SyncChange is a change of a node.
type SyncChange struct {
	Action string `json:"action" enum:"add,change,remove,restore,run" doc:"restore: the file of the osimage comes back"`
	Type   string `json:"type" enum:"file,user,group,home,keys,reload"`
	Name   string `json:"name" doc:"path, name of an account, or reload command"`
	Detail string `json:"detail,omitempty" doc:"attributes that differ"`
	Diff   string `json:"diff,omitempty" doc:"unified diff of a text without secrets; only in a dry run"`
}

// The states of a SyncResult.
const (
	Unchanged  = "unchanged"
	Changed    = "changed"
	Incomplete = "incomplete"
	Missed     = "missed"
)

// Check returns an error for values that are out of range.
func (r SyncRequest) Check() error {
	switch {
	case r.Port < 0 || r.Port > 65535:
		return inventory.Errorf(inventory.KindInvalid, "", "", "%d is not a port: write a number from 1 to 65535", r.Port)
	case r.Parallel < 0 || r.Parallel > MaxParallel:
		return inventory.Errorf(inventory.KindInvalid, "", "", "parallel cannot be %d: write a number from 1 to %d", r.Parallel, MaxParallel)
	case r.Promoted && r.Overrule:
		return inventory.Errorf(inventory.KindInvalid, "", "", "promoted and overrule exclude each other")
	case r.Timeout < 0:
		return inventory.Errorf(inventory.KindInvalid, "", "", "the timeout cannot be negative")
	}
	return nil
}

// Run syncs the nodes, and calls done for each node, one call at a time. If ctx ends, the remaining nodes are missed.
// It returns the final surveys of the nodes.
func Run(ctx context.Context, setups Setups, login *Login, r SyncRequest, done func(SyncResult)) (surveys []Survey) {
	s := Syncer{Login: login, Request: r}.withDefaults()
	var mu sync.Mutex
	var all errgroup.Group
	all.SetLimit(s.Request.Parallel)
	for _, n := range setups.Nodes {
		all.Go(func() error {
			applied, survey, err := s.syncNode(ctx, setups, n)
			mu.Lock()
			defer mu.Unlock()
			if survey.IsFinal() {
				surveys = append(surveys, survey)
				missing, _ := problem.Split(ProblemsOf(survey))
				applied.Notes = append(applied.Notes, missing...)
			}
			done(resultOf(n, applied, err))
			return nil
		})
	}
	_ = all.Wait() // the results have the errors
	return surveys
}

func (s Syncer) withDefaults() Syncer {
	s.Request.Port = cmp.Or(s.Request.Port, DefaultPort)
	s.Request.Timeout = cmp.Or(s.Request.Timeout, DefaultTimeout)
	s.Request.Parallel = cmp.Or(s.Request.Parallel, DefaultParallel)
	return s
}

// syncNode gives a node its setup. Units that a reload command makes fail, and the check of the group, add problems.
func (s Syncer) syncNode(ctx context.Context, setups Setups, n NodeSetup) (result nodefiles.Result, survey Survey, err error) {
	setup, err := setups.setup(n)
	if err != nil {
		return result, survey, err
	}
	err = s.on(ctx, n, setup, func(sh *shell) (err error) {
		survey = sh.survey(n)
		if result, err = nodefiles.Apply(sh, setup, optionsOf(sh, n, s.Request)); err != nil || s.Request.DryRun {
			return err
		}
		failure, err := sh.examine(n.Check, hasReloaded(result))
		if failure != "" {
			result.Problems = append(result.Problems, failure)
		}
		return err
	})
	return result, survey, err
}

func hasReloaded(r nodefiles.Result) bool {
	return slices.ContainsFunc(r.Changes, func(c nodefiles.Change) bool { return c.Action == nodefiles.Run })
}

// on calls do with a shell on a node. The login prefers the keys of root in the setup.
func (s Syncer) on(ctx context.Context, n NodeSetup, setup plan.Setup, do func(*shell) error) error {
	r := s.Request
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil) // closes the connection
	silence := time.AfterFunc(r.Timeout, func() { cancel(fmt.Errorf("not done within %v", r.Timeout)) })
	defer silence.Stop()
	sh, err := s.Login.preferring(setup).open(ctx, n, SyncRequest{Port: r.Port, Timeout: max(r.Timeout, longestShell)})
	if err == nil && !r.DryRun {
		if err = sh.lock(ctx); err == nil {
			err = sh.watch(r.Timeout)
		}
	}
	if err == nil {
		sh.progress = func() { silence.Reset(r.Timeout) }
		sh.copyTimeout = min(longestCopy, r.Timeout/4)
		sh.unitsBefore = sync.OnceValue(func() []string { return sh.units().Troubled() })
		err = do(sh)
	}
	if errors.Is(err, nodefiles.ErrLost) && ctx.Err() != nil { // keeps the name of the step
		err = errors.New(strings.Replace(err.Error(), nodefiles.ErrLost.Error(), context.Cause(ctx).Error(), 1))
	}
	return err
}

func optionsOf(sh *shell, n NodeSetup, r SyncRequest) nodefiles.Options {
	options := nodefiles.Options{DryRun: r.DryRun, Installed: true, Held: n.Held}
	options.Reload = func(command string) (string, error) {
		sh.unitsBefore()
		return sh.reload(command)
	}
	if !r.AllowLockout {
		options.LoginKey = sh.loginKey
	}
	if r.DryRun {
		options.Diff = textDiff
	}
	return options
}

func resultOf(n NodeSetup, applied nodefiles.Result, err error) SyncResult {
	r := SyncResult{Node: n.Name, State: Unchanged, Problems: slices.Concat(n.Problems, applied.Problems), Notes: applied.Notes}
	for _, c := range applied.Changes {
		r.Changes = append(r.Changes, SyncChange(c))
	}
	if err != nil {
		r.Error = err.Error()
	}
	return r.withState()
}

func (r SyncResult) withState() SyncResult {
	switch {
	case r.Error != "":
		r.State = Missed
	case len(r.Problems) > 0:
		r.State = Incomplete
	case len(r.Changes) > 0:
		r.State = Changed
	}
	return r
}

// maxDiff is the size at which a diff is cut, in bytes.
const maxDiff = 8 << 10

// textDiff returns the hunks of a unified diff, or "" if a content is no text.
func textDiff(old, wanted []byte) string {
	for _, content := range [][]byte{old, wanted} {
		if !utf8.Valid(content) || bytes.IndexByte(content, 0) >= 0 {
			return ""
		}
	}
	text := diff.Diff("node", old, "luna", wanted)
	text = text[bytes.Index(text, []byte("\n@@"))+1:]
	if len(text) > maxDiff {
		end := bytes.LastIndexByte(text[:maxDiff], '\n') + 1
		more := bytes.Count(text[end:], []byte("\n"))
		return fmt.Sprintf("%s(%s)\n", text[:end], plural.Count(more, "more line", "more lines"))
	}
	return string(text)
}

package installer

import (
	"context"
	"errors"
	"math/rand/v2"
	"reflect"
	"slices"
	"time"

	"github.com/moby/sys/mountinfo"

	"github.com/clustervision/luna/installer/script"
	"github.com/clustervision/luna/internal/sleep"
	"github.com/clustervision/luna/plan"
	"github.com/clustervision/luna/plan/problem"
)

// A failed installation continues with the failed step. Earlier steps are repeated only if their input in the plan has
// changed, or if a later step requires a repetition. So after a failed postscript the disk is not partitioned again.
//
// Errors of the network, the heads and the download are temporary, so the node tries again forever. Each other stage is
// tried maxTries times, and the checks of the disks and of init once. Then the node waits until the plan changes, or until an administrator
// leaves the shell on the console.

const (
	// maxTries is the number of failures of a stage after which the node waits for a new plan.
	maxTries = 3
	// pollInterval is the average time between two requests of a waiting node for its plan.
	pollInterval = 3 * time.Second
	// repeatInterval is the interval at which a waiting node repeats its last report, because a head may have lost the
	// report. Heads ignore a report that they have.
	repeatInterval = time.Minute
	// minShellTime is the shortest use of a shell by a person. On a console without a terminal a shell ends at once.
	minShellTime = time.Second
)

// history has the steps that were started with the current plan.
type history []begunStep

// begunStep is a step that was started.
type begunStep struct {
	done     bool
	input    any               // see step.input
	mounts   []*mountinfo.Info // mounts on the target before the step
	problems []problem.Problem // errors that did not stop the step
}

// begin records a step at its start.
func (in *Installer) begin(s step) error {
	mounts, err := in.target.Mounts()
	if err != nil {
		return err
	}
	in.begun = append(in.begun, begunStep{input: s.inputOf(in.plan), mounts: mounts})
	return nil
}

// problem records errors that do not stop the current step. They are sent with all reports.
func (h history) problem(found ...problem.Problem) {
	b := &h[len(h)-1]
	b.problems = append(b.problems, found...)
}

// shortened returns a problem with a text and a subject of at most n bytes.
func shortened(p problem.Problem, n int) problem.Problem {
	return problem.New(p.Kind, script.Shorten(p.Subject, n), script.Shorten(p.Text, n))
}

func (s step) inputOf(p plan.Plan) any {
	if s.input == nil {
		return nil
	}
	return s.input(p)
}

// next returns the index of the first step that must run with the plan.
func (h history) next(steps []step, p plan.Plan) int {
	for i, b := range h {
		if !b.done || !reflect.DeepEqual(b.input, steps[i].inputOf(p)) {
			return i
		}
	}
	return len(h)
}

// rewind prepares the repetition of all steps from index n. It removes the mounts of these steps from the target. If a step
// depends on an earlier stage, or if an earlier mount is missing, rewind goes back further.
func (in *Installer) rewind(n int) {
	steps := in.steps()
	for i := len(in.begun) - 1; i >= n; i-- {
		s, b := steps[i], in.begun[i]
		if s.undo != nil {
			s.undo()
		}
		complete, err := in.target.Restore(b.mounts)
		if err != nil {
			in.log.Error("cannot clean up after a failed step", "err", err)
		}
		in.begun = in.begun[:i]
		if s.repeatFrom != "" {
			n = min(n, slices.IndexFunc(steps, func(first step) bool { return first.stage == s.repeatFrom }))
		} else if i == n && i > 0 && !complete {
			n--
		}
	}
}

// retries counts the consecutive failures of a stage.
type retries struct {
	backoff  time.Duration // after the first failure
	stage    string
	failures int
}

func (r *retries) count(err error) {
	failed := &stageError{stage: plan.StageRequest}
	errors.As(err, &failed)
	if failed.stage != r.stage {
		r.stage, r.failures = failed.stage, 0
	}
	r.failures++
}

// transient reports whether the stage depends only on the network and the heads.
func (r *retries) transient() bool {
	return r.stage == plan.StageRequest || r.stage == plan.StageDownload
}

// final reports whether the failure is a property of the image, of a script or of the disks, so that another attempt would only
// load the heads, or hide the reason.
func (r *retries) final() bool {
	return r.stage == plan.StageHandOver || r.stage == plan.StageCheckDisks
}

// stopped reports whether the node waits for a new plan.
func (r *retries) stopped() bool { return r.final() || !r.transient() && r.failures >= maxTries }

// pause returns the time until the next attempt.
func (r *retries) pause() time.Duration {
	return min(r.backoff<<min(r.failures-1, 4), 12*r.backoff)
}

// wait returns when the next attempt must start.
func (in *Installer) wait(ctx context.Context, r *retries) {
	if r.transient() {
		in.planned = false // the heads and the network may have changed
		in.log.Info("trying again", "in", r.pause().String())
		_ = sleep.For(ctx, r.pause())
		return
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	if r.stopped() {
		in.log.Error("waiting until a script, the image or the group changes", "stage", r.stage, "failures", r.failures)
		env, ended := in.environ(), make(chan struct{})
		go func() {
			defer close(ended)
			in.rescue(ctx, env, cancel)
		}()
		defer func() { <-ended }()
		defer cancel()
	} else {
		in.log.Info("trying the stage again", "stage", r.stage, "in", r.pause().String())
		defer time.AfterFunc(r.pause(), cancel).Stop()
	}
	if in.awaitChange(ctx) {
		in.log.Info("the plan has changed: continuing")
		*r = retries{backoff: r.backoff}
	}
}

// rescue opens a shell on the console, and calls leave when an administrator leaves the shell.
func (in *Installer) rescue(ctx context.Context, env []string, leave func()) {
	opened := time.Now()
	switch err := in.host.Shell(ctx, "leave this shell to try the stage again", env); {
	case errors.Is(err, errors.ErrUnsupported):
	case err != nil && ctx.Err() == nil:
		in.log.Error("cannot open a shell on the console", "err", err)
	case time.Since(opened) > minShellTime:
		leave()
	}
}

// awaitChange requests the plan until it changes, and then sets in.plan. It returns false when ctx ends.
func (in *Installer) awaitChange(ctx context.Context) bool {
	every := min(pollInterval, in.cfg.Backoff)
	seen, repeated := "", time.Now()
	// The nodes of a group often fail at the same time. A random interval spreads their requests.
	for sleep.For(ctx, every/2+rand.N(every)) == nil {
		if time.Since(repeated) > repeatInterval {
			in.reporter.repeat()
			repeated = time.Now()
		}
		p, tag, err := in.heads.plan(ctx, "", seen, planTimeout)
		switch {
		case errors.Is(err, errRefused): // the token has expired, or the node was renamed
			in.planned = false
			return true
		case err != nil || p.Version == 0: // no answer, or unchanged
			continue
		}
		seen = tag
		in.heads.prefer(p.Heads...)
		if !sameWork(p, in.plan) {
			in.plan = p
			in.version = p.ImageVersion
			return true
		}
	}
	return false
}

// sameWork reports whether two plans result in the same installation.
func sameWork(p, q plan.Plan) bool {
	p.Heads, p.Disks, q.Disks = q.Heads, diskWork(p), diskWork(q)
	p.TorrentHeads = slices.Sorted(slices.Values(p.TorrentHeads))
	q.TorrentHeads = slices.Sorted(slices.Values(q.TorrentHeads))
	p.Microcode = q.Microcode // changes with the report of a failure
	p.MAC = q.MAC             // a new address ends the token
	return reflect.DeepEqual(p, q)
}

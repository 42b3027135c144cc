package installer

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/clustervision/luna/installer/host"
	"github.com/clustervision/luna/internal/released"
	"github.com/clustervision/luna/internal/sleep"
	"github.com/clustervision/luna/plan"
)

// flushTimeout is how long the installer waits for its last reports.
const flushTimeout = 10 * time.Second

// Installer installs the node on this machine. It requests the plan, runs the steps, and repeats them after a failure.
type Installer struct {
	installation

	version   string // of the image for which a plan is requested
	planned   bool   // the plan is valid: the next attempt continues with its steps
	hasFailed bool   // a stage has failed for another reason than the network
}

// New prepares an installation.
func New(cfg Config) (*Installer, error) {
	cfg = cfg.withDefaults()
	h, err := cfg.host()
	if err != nil {
		return nil, fmt.Errorf("install to %s: %w", cfg.Root, err)
	}
	if cfg.Restart == nil {
		cfg.Restart = h.Restart
	}
	in := &Installer{version: cfg.Boot.Version}
	in.installation = installation{cfg: cfg, log: cfg.Logger, host: h, target: h.Target(), heads: newHeads(cfg.Boot)}
	in.microcode = newMicrocodeCheck(cfg.Environment)
	in.reporter = newReporter(in.heads.report, cfg.Logger)
	return in, nil
}

// Run installs the node and returns nil when the operating system can start. After a failure Run continues with the failed
// step (see retry.go), unless Once is set. If ctx ends, Run returns an error.
func (in *Installer) Run(ctx context.Context) error {
	var reporting sync.WaitGroup
	reports, stop := context.WithCancel(ctx)
	reporting.Go(func() { in.reporter.run(reports) })
	defer func() {
		stop()
		reporting.Wait()
		in.heads.client.CloseIdleConnections()
	}()
	in.host.SetHostname(in.cfg.Boot.Hostname)
	if in.cfg.Boot.Service {
		in.service(ctx)
	}
	if err := in.host.Begin(); err != nil {
		in.log.Error("cannot clean up after an earlier installation", "err", err)
	}
	retry := retries{backoff: in.cfg.Backoff}
	for {
		err := in.attempt(ctx)
		if err == nil {
			return nil
		}
		if errors.Is(err, errFound) {
			in.log.Info("the machine restarts from its disks")
			err = errors.Join(err, in.cfg.Restart()) // returns only after a failure
		}
		if ctx.Err() == nil {
			retry.count(err)
			in.hasFailed = in.hasFailed || !retry.transient() && !retry.final()
			in.failed(err, retry)
		}
		if ctx.Err() != nil || in.cfg.Once {
			in.rewind(0)
			if ctx.Err() != nil {
				return fmt.Errorf("interrupted: %w", context.Cause(ctx))
			}
			in.flush(ctx)
			return err
		}
		if errors.Is(err, host.ErrRestart) {
			in.log.Error("the machine restarts")
			in.flush(ctx)
			if err := in.cfg.Restart(); err != nil {
				in.log.Error("the machine does not restart: reset it", "err", err)
			}
		}
		in.wait(ctx, &retry)
	}
}

// service opens a shell for the administrator before the installation, with the network if possible.
func (in *Installer) service(ctx context.Context) {
	if err := in.host.Connect(ctx); err != nil {
		in.log.Error("no network for the service shell", "err", err)
	}
	if err := in.host.Shell(ctx, "the installation starts when you leave this shell", in.environ()); err != nil {
		in.log.Error("cannot open the service shell: the installation starts", "err", err)
	}
}

// failed logs and reports a failure.
func (in *Installer) failed(err error, retry retries) {
	stage := &stageError{stage: plan.StageRequest, err: err}
	errors.As(err, &stage)
	in.log.Error("the stage failed", "stage", stage.stage, "err", stage.err)
	message := stage.err.Error()
	if retry.final() {
		message += released.Waits + " until a script, the image or the group changes"
	} else if retry.stopped() {
		message += released.Waits + fmt.Sprintf(" after %d failures, until a script, the image or the group changes", maxTries)
	}
	in.report(plan.Report{
		Stage: stage.stage, Failed: true,
		Message: strings.Join(append(slices.Clone(stage.tail), message), "\n"),
	})
}

// flush waits for the last reports, at most flushTimeout.
func (in *Installer) flush(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, flushTimeout)
	defer cancel()
	in.reporter.flush(ctx)
}

// stageError is an error with its stage and the last output of a script.
type stageError struct {
	stage string
	tail  []string
	err   error
}

func (e *stageError) Error() string { return e.stage + ": " + e.err.Error() }
func (e *stageError) Unwrap() error { return e.err }

// attempt runs the steps that are not done yet.
func (in *Installer) attempt(ctx context.Context) error {
	if !in.planned {
		if err := in.host.Connect(ctx); err != nil { // cannot be reported
			return &stageError{stage: plan.StageRequest, err: err}
		}
		in.stage(plan.StageRequest)
		if err := in.request(ctx); err != nil {
			in.host.PreferNextCard()
			return &stageError{stage: plan.StageRequest, err: err}
		}
		in.planned = true
	}
	in.checkMicrocode(ctx)
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	if err := in.confirmInstallation(ctx); err != nil {
		return &stageError{stage: plan.StageRequest, err: err}
	}
	if err := checkKernel(in.plan, in.cfg.Boot, in.host.Kernel()); err != nil {
		return &stageError{stage: plan.StageRequest, err: err}
	}
	if in.needsCompleteInitrd() {
		if err := in.installCompleteInitrd(ctx); err != nil {
			return &stageError{stage: plan.StageRequest, err: err}
		}
		return nil
	}
	if err := in.checkMachine(ctx); err != nil {
		return &stageError{stage: plan.StageCheckDisks, err: err}
	}
	steps := in.steps()
	stage := plan.StageRequest
	in.rewind(in.begun.next(steps, in.plan))
	for i, s := range steps {
		stage = cmp.Or(s.stage, stage)
		if i < len(in.begun) {
			continue // done
		}
		if err := in.begin(s); err != nil {
			return &stageError{stage: stage, err: err}
		}
		if s.stage != "" {
			in.stage(s.stage)
		}
		if err := s.run(ctx); err != nil {
			if known := (*stageError)(nil); errors.As(err, &known) {
				return err
			}
			return &stageError{stage: cmp.Or(s.failsAs, stage), err: err}
		}
		in.begun[i].done = true
	}
	in.stage(plan.StageSuccess)
	in.handOver(ctx)
	return nil
}

// request fetches the plan. After PlanTimeout it returns an error, because a new attempt configures the network again.
func (in *Installer) request(ctx context.Context) error {
	deadline, refused, timeout := time.Now().Add(in.cfg.PlanTimeout), false, planTimeout
	for pause := in.cfg.Backoff / 5; ; pause = min(2*pause, 2*in.cfg.Backoff) {
		p, _, err := in.heads.plan(ctx, in.version, "", timeout)
		timeout = min(2*timeout, maxPlanTimeout)
		if err == nil {
			in.plan = p
			in.heads.prefer(p.Heads...)
			in.log.Info("received the plan", "image", p.OSImage, "version", p.ImageVersion, "mib", p.Root.Size/mib)
			return nil
		}
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
		refused = refused || errors.Is(err, errRefused)
		if time.Now().Add(pause).After(deadline) {
			err = fmt.Errorf("no head has a plan: %w", err)
			if refused {
				err = fmt.Errorf("%w: %w", host.ErrRestart, err)
			}
			return err
		}
		in.log.Warn("no head has a plan: trying again", "in", pause.String(), "err", err)
		if sleep.For(ctx, pause) != nil {
			return context.Cause(ctx)
		}
	}
}

// checkKernel returns an error if the image has no modules for the running kernel, because the image was changed after the
// boot.
func checkKernel(p plan.Plan, running Boot, release string) error {
	if release == "" || running.Version == "" || running.Version == p.ImageVersion || p.KernVer == "" || p.KernVer == release {
		return nil
	}
	return fmt.Errorf("%w: the kernel is %s of version %s, but version %s of '%s' has modules for %s", host.ErrRestart, release, running.Version, p.ImageVersion, p.OSImage, p.KernVer)
}

// handOver removes the installer's files and addresses. Nodes that receive the artifact from this node continue with a
// different node or a head. Errors are only logged, because the node is installed.
func (in *Installer) handOver(ctx context.Context) {
	in.flush(ctx)
	in.artifact.close()
	in.target.DetachLayers()
	if in.cfg.TokenFile != "" {
		if err := os.Remove(in.cfg.TokenFile); err != nil {
			in.log.Warn("cannot remove the boot token", "err", err)
		}
	}
	if err := in.host.Sync(); err != nil {
		in.log.Warn("cannot sync the disk: the next mount replays the journal", "err", err)
	}
	in.host.Leave()
	in.log.Info("the operating system starts", "hostname", in.plan.Hostname)
}

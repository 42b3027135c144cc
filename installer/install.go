package installer

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"golang.org/x/sys/unix"

	"github.com/clustervision/luna/boot"
)

// Config configures an [Installer].
type Config struct {
	// Boot has the parameters of the kernel command line.
	Boot Boot
	// TokenFile is the file with Boot.Token. It is removed at the end of the installation. Default: no file.
	TokenFile string
	// Root is the directory to install to. Default: /sysroot, where dracut expects the root file system.
	Root string
	// Simulated installs to any directory of a running system, for tests. The network, the kernel and all files outside
	// of Root stay unchanged.
	Simulated bool
	// Small selects an installation from the small initrd: see small.go.
	Small bool
	// NoScripts does not run the scripts of the group.
	NoScripts bool
	// Once returns the first error instead of trying again.
	Once bool
	// PlanTimeout is how long an attempt waits for a plan. The next attempt starts with the network. Default: 10
	// minutes, and with Once 70 seconds, which is enough for a switch with spanning tree.
	PlanTimeout time.Duration
	// Backoff is the pause after the first failure. It doubles up to twelve times the first value. Default: 5 seconds.
	Backoff time.Duration
	// Restart restarts the machine if the heads do not accept this boot any more. Default: reboot(2). With Simulated or
	// Once, the default is to return the error.
	Restart func() error
	// Console receives the output of scripts. Default: stderr.
	Console io.Writer
	// Logger receives the progress. Default: no logging.
	Logger *slog.Logger
}

// flushTimeout is how long the installer waits for its last reports.
const flushTimeout = 10 * time.Second

// Installer installs the node on this machine.
type Installer struct {
	cfg      Config
	log      *slog.Logger
	heads    *heads
	reporter *reporter
	network  *network
	target   *target
	workDir  string                                                    // for scripts
	makeBMC  func(context.Context, boot.PlanBMC) (login bool, _ error) // nil: do not configure the BMC
	shell    func(ctx context.Context, env []string) error             // runs a shell on the console; nil: no console
	order    *bootOrder                                                // nil: the scripts cannot change the firmware

	// The state of the installation, which is kept after a failed attempt.
	nic      nic
	version  string // of the image for which a plan is requested
	plan     boot.Plan
	planned  bool // plan is valid: the next attempt continues with its steps
	begun    history
	artifact *delivery // nil before the download
	unpacked time.Time // when the tree was complete; zero before
	// linkFailures counts the attempts without a network.
	linkFailures int
	hasFailed    bool          // a stage has failed for another reason than the network
	bmc          *boot.PlanBMC // the user and the password of the BMC are as in this setup; nil: not configured
}

// New prepares an installation.
func New(cfg Config) (*Installer, error) {
	defaultTimeout := 10 * time.Minute
	if cfg.Once {
		defaultTimeout = 70 * time.Second
	}
	cfg.Root = cmp.Or(cfg.Root, "/sysroot")
	cfg.PlanTimeout = cmp.Or(cfg.PlanTimeout, defaultTimeout)
	cfg.Backoff = cmp.Or(cfg.Backoff, 5*time.Second)
	if cfg.Restart == nil && !cfg.Simulated && !cfg.Once {
		cfg.Restart = func() error {
			unix.Sync()
			return unix.Reboot(unix.LINUX_REBOOT_CMD_RESTART)
		}
	}
	if cfg.Console == nil {
		cfg.Console = os.Stderr
	}
	if cfg.Logger == nil {
		cfg.Logger = slog.New(slog.DiscardHandler)
	}
	workDir := "/run/luna" // not below Root, because the partscript mounts a file system there
	if cfg.Simulated {
		workDir = filepath.Join(cfg.Root, workName)
	}
	err := os.MkdirAll(cfg.Root, 0o755)
	var target *target
	if err == nil {
		target, err = newTarget(cfg.Root, workDir, cfg.Simulated, cfg.Logger)
	}
	if err != nil {
		return nil, fmt.Errorf("install to %s: %w", cfg.Root, err)
	}
	in := &Installer{
		cfg: cfg, log: cfg.Logger, target: target, workDir: workDir, version: cfg.Boot.Version,
		heads:   newHeads(cfg.Boot),
		network: newNetwork(cfg.Boot, cfg.Logger),
	}
	in.reporter = newReporter(in.heads.report, cfg.Logger)
	if cfg.Small {
		in.makeBMC = bmcSetupInTree(in.target.path, cfg.Logger)
	} else if !cfg.Simulated {
		in.order = &bootOrder{workDir: workDir, log: cfg.Logger}
		in.makeBMC = newBMCSetup(cfg.Logger).run
		in.shell = func(ctx context.Context, env []string) error { return serviceShell(ctx, cfg.Boot.Console, env) }
	}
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
	in.setHostname(in.cfg.Boot.Hostname)
	if in.cfg.Boot.Service && in.shell != nil {
		in.service(ctx)
	}
	if _, err := in.target.restore(in.target.before); err != nil {
		in.log.Error("cannot clean up after an earlier installation", "err", err)
	}
	retry := retries{backoff: in.cfg.Backoff}
	for {
		err := in.attempt(ctx)
		if err == nil {
			return nil
		}
		if ctx.Err() == nil {
			retry.count(err)
			in.hasFailed = in.hasFailed || !retry.transient()
			in.failed(err, retry.stopped())
		}
		if ctx.Err() != nil || in.cfg.Once {
			in.rewind(0)
			if ctx.Err() != nil {
				return fmt.Errorf("interrupted: %w", context.Cause(ctx))
			}
			in.flush(ctx)
			return err
		}
		if errors.Is(err, errRestart) && in.cfg.Restart != nil {
			in.log.Error("the machine restarts")
			in.flush(ctx)
			if err := in.cfg.Restart(); err != nil {
				in.log.Error("the machine does not restart: reset it", "err", err)
			}
		}
		in.wait(ctx, &retry)
	}
}

// setHostname sets the hostname of the running kernel, which only scripts and logs show.
func (in *Installer) setHostname(name string) {
	if in.cfg.Simulated {
		return
	}
	if err := unix.Sethostname([]byte(name)); err != nil {
		in.log.Warn("cannot set the hostname", "hostname", name, "err", err)
	}
}

// service opens a shell for the administrator before the installation, with the network if possible.
func (in *Installer) service(ctx context.Context) {
	if err := in.bringUp(ctx); err != nil {
		in.log.Error("no network for the service shell", "err", err)
	}
	in.log.Info("the installation starts when you leave this shell", "console", in.cfg.Boot.Console)
	if err := in.shell(ctx, in.environ()); err != nil {
		in.log.Error("cannot open the service shell: the installation starts", "err", err)
	}
}

// failed logs and reports a failure.
func (in *Installer) failed(err error, stopped bool) {
	stage := &stageError{stage: boot.StageRequest, err: err}
	errors.As(err, &stage)
	in.log.Error("the stage failed", "stage", stage.stage, "err", stage.err)
	message := stage.err.Error()
	if stopped {
		message += fmt.Sprintf(". The node waits after %d failures, until a script, the image or the group changes", maxTries)
	}
	in.report(boot.Report{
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

// step is a part of the installation. Each step can be repeated.
type step struct {
	stage string // is reported when the step starts; "": the stage of the previous step
	run   func(context.Context) error
	// input returns the values of the plan that the step uses. If they change, the step and all later steps are repeated.
	// nil: the step does not use the plan.
	input func(boot.Plan) any
	// repeatFrom is an earlier stage that must be repeated before this step; "": no stage.
	repeatFrom string
	undo       func() // releases the resources of the step before a repetition; may be nil
}

// steps returns the steps after the request for the plan.
func (in *Installer) steps() []step {
	partScript := in.scriptStep(boot.StagePartScript, "partscript", func(p boot.Plan) string { return p.PartScript })
	partScript.undo = in.target.forgetMounts
	preScript := in.scriptStep(boot.StagePreScript, "prescript", func(p boot.Plan) string { return p.PreScript })
	bmc := step{run: in.setupBMC, input: func(p boot.Plan) any { return p.BMC }}
	// The image must be unpacked to an empty file system.
	fetch := step{stage: boot.StageDownload, run: in.fetch, input: func(p boot.Plan) any { return p.Root.SHA256 }, repeatFrom: boot.StagePartScript, undo: in.discard}
	first := []step{preScript, bmc, partScript, fetch}
	if in.cfg.Small {
		first = []step{preScript, partScript, fetch, bmc} // only the image has ipmitool
	}
	return append(first, []step{
		{stage: boot.StageSetNet, run: in.setNet, input: func(p boot.Plan) any { return []any{p.Hostname, p.Interfaces} }},
		in.scriptStep(boot.StagePostScript, "postscript", func(p boot.Plan) string { return p.PostScript }),
		{run: in.target.completeFstab},
		// The kernel reports lost data only once, so the data must be written again.
		{run: func(context.Context) error { return in.target.settle() }, repeatFrom: boot.StagePartScript},
	}...)
}

// scriptStep returns the step that runs a script of the group. The input is the text of the script and its environment.
func (in *Installer) scriptStep(stage, name string, text func(boot.Plan) string) step {
	return step{
		stage: stage,
		run:   func(ctx context.Context) error { return in.script(ctx, stage, name, text(in.plan)) },
		input: func(p boot.Plan) any {
			if strings.TrimSpace(text(p)) == "" {
				return ""
			}
			return []string{text(p), p.Group, p.OSImage, p.ImageVersion}
		},
	}
}

// attempt runs the steps that are not done yet.
func (in *Installer) attempt(ctx context.Context) error {
	if !in.planned {
		if err := in.bringUp(ctx); err != nil { // cannot be reported
			in.linkFailures++
			// After a failed boot, the heads send the complete initrd, which has all drivers. But a switch may also need some
			// minutes to start.
			if in.cfg.Small && (in.linkFailures == maxLinkFailures || !in.network.isUsable()) {
				err = fmt.Errorf("%w: %w", errRestart, err)
			}
			return &stageError{stage: boot.StageRequest, err: err}
		}
		in.stage(boot.StageRequest)
		if err := in.request(ctx); err != nil {
			return &stageError{stage: boot.StageRequest, err: err}
		}
		in.planned = true
	}
	if err := checkKernel(in.plan, in.cfg.Boot, kernel()); err != nil && !in.cfg.Simulated {
		return &stageError{stage: boot.StageRequest, err: err}
	}
	if in.cfg.Small && (in.hasFailed || needsTools(in.plan)) {
		if err := mountInitrd(ctx, in); err != nil {
			return &stageError{stage: boot.StageRequest, err: err}
		}
		return nil
	}
	steps := in.steps()
	stage := boot.StageRequest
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
			return &stageError{stage: stage, err: err}
		}
		in.begun[i].done = true
	}
	in.stage(boot.StageSuccess)
	in.handOver(ctx)
	return nil
}

// stage logs and reports the current stage.
func (in *Installer) stage(name string) {
	in.log.Info("stage", "stage", name)
	in.report(boot.Report{Stage: name})
}

// report sends a report with the problems of all steps.
func (in *Installer) report(r boot.Report) {
	r.Version = in.plan.ImageVersion
	for _, b := range in.begun {
		r.Problems = append(r.Problems, b.problems...)
	}
	if in.bmc != nil {
		login := in.bmc.Login()
		r.BMC = &login
	}
	in.reporter.add(r)
}

// bringUp configures the network interface.
func (in *Installer) bringUp(ctx context.Context) (err error) {
	if in.cfg.Simulated {
		return nil
	}
	if in.nic, err = in.network.up(ctx); err != nil {
		return fmt.Errorf("network: %w", err)
	}
	return nil
}

// request fetches the plan. After PlanTimeout it returns an error, because a new attempt configures the network again.
func (in *Installer) request(ctx context.Context) error {
	deadline, refused, timeout := time.Now().Add(in.cfg.PlanTimeout), false, planTimeout
	for pause := in.cfg.Backoff / 5; ; pause = min(2*pause, 2*in.cfg.Backoff) {
		plan, _, err := in.heads.plan(ctx, in.version, "", timeout)
		timeout = min(2*timeout, maxPlanTimeout)
		if err == nil {
			in.plan = plan
			in.heads.prefer(plan.Heads...)
			in.log.Info("received the plan", "image", plan.OSImage, "version", plan.ImageVersion, "mib", plan.Root.Size/mib)
			return nil
		}
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
		refused = refused || errors.Is(err, errRefused)
		if time.Now().Add(pause).After(deadline) {
			err = fmt.Errorf("no head has a plan: %w", err)
			if refused {
				err = fmt.Errorf("%w: %w", errRestart, err)
			}
			return err
		}
		in.log.Warn("no head has a plan: trying again", "in", pause.String(), "err", err)
		if err := sleep(ctx, pause); err != nil {
			return err
		}
	}
}

// maxLinkFailures is the number of attempts without a network until the small initrd restarts the machine.
const maxLinkFailures = 5

// errRestart means that the installation is only possible after a new boot, for example with other boot parameters.
var errRestart = errors.New("the machine must restart")

// checkKernel returns an error if the image has no modules for the running kernel, because the image was changed after the
// boot.
func checkKernel(plan boot.Plan, running Boot, release string) error {
	if running.Version == "" || running.Version == plan.ImageVersion || plan.KernVer == "" || plan.KernVer == release {
		return nil
	}
	return fmt.Errorf("%w: the kernel is %s of version %s, but version %s of '%s' has modules for %s", errRestart, release, running.Version, plan.ImageVersion, plan.OSImage, plan.KernVer)
}

// kernel returns the release of the running kernel.
func kernel() string {
	var uts unix.Utsname
	if unix.Uname(&uts) != nil {
		return "" // cannot happen
	}
	return unix.ByteSliceToString(uts.Release[:])
}

// setupBMC configures the BMC. A failure is reported as a problem and does not stop the installation, because a node works
// without its BMC.
func (in *Installer) setupBMC(ctx context.Context) error {
	if in.plan.BMC == nil {
		return nil
	}
	in.stage(boot.StageSetupBMC)
	if in.makeBMC == nil {
		return nil
	}
	login, err := in.makeBMC(ctx, *in.plan.BMC)
	if login {
		in.bmc = in.plan.BMC
	}
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	if err != nil {
		in.log.Warn("cannot configure the BMC", "err", err)
		in.begun.problem("cannot configure the BMC: " + shorten(strings.ReplaceAll(err.Error(), "\n", "; "), maxProblem))
	}
	return nil
}

func (in *Installer) script(ctx context.Context, stage, name, text string) error {
	if in.cfg.NoScripts {
		return nil
	}
	if in.cfg.Small {
		return builtinScript(text, in.target.path)()
	}
	if in.order != nil {
		in.order.remember()
		defer in.order.restore() // a failed script may have installed a boot loader, too
	}
	s := scripts{dir: in.workDir, env: in.environ(), console: in.cfg.Console}
	if !in.unpacked.IsZero() && !in.cfg.Simulated {
		s.tree = in.target.path
	}
	tail, failed, err := s.run(ctx, name, text)
	for _, p := range problems(name, failed) {
		in.log.Warn("a command failed", "command", p)
		in.begun.problem(p)
	}
	if err != nil {
		return &stageError{stage: stage, tail: tail, err: err}
	}
	return nil
}

// environ returns the environment of scripts. The first two variables are as in Luna 1.2.
func (in *Installer) environ() []string {
	osimage := "" // not empty if the tree is unpacked
	if !in.unpacked.IsZero() {
		osimage = "yes"
	}
	return []string{
		"LUNA_BOOTIF=" + in.nic.name,
		"LUNA_OSIMAGE=" + osimage,
		"LUNA_VERSION=" + in.plan.ImageVersion,
		"NODE=" + in.cfg.Boot.Node,
		"GROUP=" + in.plan.Group,
		"OSIMAGE=" + in.plan.OSImage,
		"NEWROOT=" + in.target.path,
		"SYSROOT=" + in.target.path,
	}
}

// setNet writes the identity and the network of the node into the tree.
func (in *Installer) setNet(ctx context.Context) error {
	if in.cfg.Small {
		if err := adoptName(ctx, in); err != nil {
			return err
		}
	}
	t, err := openTree(in.target.path)
	if err != nil {
		return err
	}
	defer t.close()
	if err := setnet(t, in.plan, in.nic, in.log); err != nil {
		return err
	}
	in.setHostname(in.plan.Hostname)
	if err := identify(t, in.plan, in.log); err != nil {
		return err
	}
	return in.target.writeFstab(t)
}

// handOver removes the installer's files and addresses. Nodes that receive the artifact from this node continue with a
// different node or a head. Errors are only logged, because the node is installed.
func (in *Installer) handOver(ctx context.Context) {
	in.flush(ctx)
	in.artifact.close()
	if in.cfg.TokenFile != "" {
		if err := os.Remove(in.cfg.TokenFile); err != nil {
			in.log.Warn("cannot remove the boot token", "err", err)
		}
	}
	if in.cfg.Simulated {
		return
	}
	if err := in.target.settle(); err != nil {
		in.log.Warn("cannot sync the disk: the next mount replays the journal", "err", err)
	}
	if err := in.network.down(); err != nil {
		in.log.Warn("cannot remove the addresses of the installation", "err", err)
	}
	in.log.Info("the operating system starts", "hostname", in.plan.Hostname)
}

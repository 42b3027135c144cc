package installer

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"strings"

	"github.com/clustervision/luna/installer/disks"
	"github.com/clustervision/luna/installer/hardware"
	"github.com/clustervision/luna/installer/host"
	"github.com/clustervision/luna/installer/root"
	"github.com/clustervision/luna/installer/script"
	"github.com/clustervision/luna/installer/system"
	"github.com/clustervision/luna/internal/released"
	"github.com/clustervision/luna/plan"
	"github.com/clustervision/luna/plan/kernopts"
	"github.com/clustervision/luna/plan/problem"
)

// installation has the steps and their results, which are kept after a failed attempt.
type installation struct {
	cfg      Config
	log      *slog.Logger
	heads    *heads
	reporter *reporter
	host     host.Host
	target   *root.Target

	plan     plan.Plan
	begun    history
	image    plan.Artifact // the root or the compressed root of the plan
	artifact *delivery     // nil before the download
	torrent  bool          // the download uses the torrent_if
	unpacked bool          // the tree is complete
	bmc      *plan.BMC     // the user and the password of the BMC are as in this setup; nil: not configured
	bmcVLAN  *int          // for the reports
	layout   *disks.Layout // nil without a disk layout
	written  bool          // an attempt has written to the disk layout

	microcode microcodeCheck
}

// step is a part of the installation. Each step can be repeated.
type step struct {
	stage string // is reported when the step starts; "": the stage of the previous step
	run   func(context.Context) error
	// failsAs is the stage of a failure; "": the reported stage. A failure in the stage of the download is repeated forever.
	failsAs string
	// input returns the values of the plan that the step uses. If they change, the step and all later steps are repeated.
	// nil: the step does not use the plan.
	input func(plan.Plan) any
	// repeatFrom is an earlier stage that must be repeated before this step; "": no stage.
	repeatFrom string
	undo       func() // releases the resources of the step before a repetition; may be nil
}

// steps returns the steps after the request for the plan. The list is the same for all plans.
func (in *installation) steps() []step {
	steps := []step{
		{stage: plan.StagePreScript, run: in.preScript, input: func(p plan.Plan) any { return []any{scriptInput(p, p.Scripts().Pre), requestOf(p)} }},
		{run: diskSteps{in}.checkDisks, input: func(p plan.Plan) any { return diskWork(p) }},
		{
			stage: plan.StagePartScript, run: in.mountRoot, undo: in.host.ReleaseRoot,
			input: func(p plan.Plan) any { return []any{p.RootType == plan.RootTmpfs, scriptInput(p, p.Scripts().Part)} },
		},
		// The image must be unpacked to an empty file system.
		{
			stage: plan.StageDownload, run: in.installImage, repeatFrom: plan.StagePartScript, undo: in.discard,
			input: func(p plan.Plan) any { return []any{p.Root.SHA256, p.CompressedRoot} },
		},
		{run: diskSteps{in}.completeDisks, failsAs: plan.StagePartScript, repeatFrom: plan.StagePartScript},
		{stage: plan.StageSetNet, run: in.configure, input: func(p plan.Plan) any { return []any{p.Hostname, p.Interfaces} }},
		{run: in.applySetup, input: func(p plan.Plan) any { return p.Setup }},
		{stage: plan.StagePostScript, run: in.postScript, input: func(p plan.Plan) any { return scriptInput(p, p.Scripts().Post) }},
		{run: diskSteps{in}.installBootLoader},
		{run: in.finish},
		// A corrected postscript must not find the tree that the earlier postscript has damaged.
		{run: in.checkStart, repeatFrom: plan.StagePartScript},
		// The kernel reports lost data only once, so the data must be written again.
		{run: func(context.Context) error { return in.host.Sync() }, repeatFrom: plan.StagePartScript},
		{run: diskSteps{in}.recordInstallation},
	}
	at := 1                  // after the prescript
	if !in.host.HasTools() { // only the image has ipmitool
		at = slices.IndexFunc(steps, func(s step) bool { return s.stage == plan.StageSetNet })
	}
	return slices.Insert(steps, at, step{run: in.setupBMC, input: func(p plan.Plan) any { return p.BMC }})
}

// scriptInput returns the text of a script with the values of its environment.
func scriptInput(p plan.Plan, text string) any {
	if text == "" {
		return nil
	}
	return []string{text, p.Group, p.OSImage, p.ImageVersion}
}

func (in *installation) preScript(ctx context.Context) error {
	if in.plan.Scripts().Pre != "" && (diskSteps{in}).protectsSystem(ctx) {
		in.log.Info("the prescript does not run, because the disks have a finished installation")
		return nil
	}
	return in.script(ctx, plan.StagePreScript, in.plan.Scripts().Pre)
}

func (in *installation) postScript(ctx context.Context) error {
	return in.script(ctx, plan.StagePostScript, in.plan.Scripts().Post)
}

// mountRoot mounts the root file system of the node on the target.
func (in *installation) mountRoot(ctx context.Context) error {
	if in.plan.RootType == plan.RootTmpfs {
		if err := in.host.MountTmpfs(kernopts.Value(in.cfg.Boot.Options, "rootflags")); err != nil {
			return err
		}
	}
	if in.plan.RootType == plan.RootTmpfs || in.plan.RootType == plan.RootDisk {
		return diskSteps{in}.createDisks(ctx)
	}
	if err := in.script(ctx, plan.StagePartScript, in.plan.Scripts().Part); err != nil {
		return err
	}
	return in.host.CheckRoot()
}

// script runs the script of a stage.
func (in *installation) script(ctx context.Context, stage, text string) error {
	if text == "" || in.cfg.NoScripts {
		return nil
	}
	r, err := in.host.Run(ctx, host.Script{Name: strings.TrimPrefix(stage, "install."), Text: text, Env: in.environ(), Unpacked: in.unpacked})
	for _, p := range r.Problems {
		in.log.Warn("a command failed", "command", p.Text)
	}
	in.begun.problem(r.Problems...)
	if err != nil {
		return &stageError{stage: stage, tail: r.Tail, err: err}
	}
	return nil
}

// environ returns the environment of scripts: see docs/reference/installer.md. The first two variables are as in Luna 1.2.
func (in *installation) environ() []string {
	osimage := ""
	if in.unpacked {
		osimage = "yes"
	}
	return []string{
		"LUNA_BOOTIF=" + in.host.Interface().Name,
		"LUNA_OSIMAGE=" + osimage,
		"LUNA_VERSION=" + in.plan.ImageVersion,
		"NODE=" + in.cfg.Boot.Node,
		"GROUP=" + in.plan.Group,
		"OSIMAGE=" + in.plan.OSImage,
		"KERNOPTS=" + in.cfg.Boot.Options,
		"NEWROOT=" + in.target.Path,
		"SYSROOT=" + in.target.Path,
	}
}

// setupBMC configures the BMC. A failure is reported as a problem and does not stop the installation, because a node works
// without its BMC.
func (in *installation) setupBMC(ctx context.Context) error {
	if in.plan.BMC == nil {
		return nil
	}
	in.stage(plan.StageSetupBMC)
	confirmed, err := in.host.SetupBMC(ctx, *in.plan.BMC)
	if confirmed.Login {
		in.bmc = in.plan.BMC
	}
	if confirmed.VLAN != nil {
		in.bmcVLAN = confirmed.VLAN
	}
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	if err != nil {
		in.log.Warn("cannot configure the BMC", "err", err)
		why := script.Shorten(strings.ReplaceAll(err.Error(), "\n", "; "), script.MaxProblem)
		in.begun.problem(problem.New(problem.BMC, "", "cannot configure the BMC: "+why))
	}
	return nil
}

// configure writes the identity and the network of the node into the tree.
func (in *installation) configure(ctx context.Context) error {
	if err := in.host.Prepare(ctx); err != nil {
		return err
	}
	in.host.SetHostname(in.plan.Hostname)
	p, bootIF := in.systemNetwork()
	problems, err := system.Configure(in.target.Path, p, bootIF, in.log)
	problems = append(problems, hardware.MissingCards("/", p.Interfaces, bootIF.Name)...)
	for _, p := range problems {
		in.log.Warn("a setting has no effect", "problem", p.Text)
		in.begun.problem(shortened(p, script.MaxProblem))
	}
	return err
}

// applySetup writes the files and accounts of the node into the tree. Faults are only problems, because a node that runs can be
// repaired with `luna node sync`.
func (in *installation) applySetup(context.Context) error {
	for _, p := range system.ApplySetup(in.target.Path, in.plan.Setup, in.log) {
		in.log.Warn("a file or an account is missing", "problem", p.Text)
		in.begun.problem(shortened(p, script.MaxProblem))
	}
	return nil
}

// finish completes the tree after the postscript.
func (in *installation) finish(ctx context.Context) error {
	problems, err := in.host.Finish(ctx, in.plan)
	for _, p := range problems {
		in.log.Warn("the system has a problem", "problem", p.Text)
	}
	in.begun.problem(problems...)
	return err
}

// checkStart fails if the hand-over to the operating system would fail.
func (in *installation) checkStart(ctx context.Context) error {
	if err := in.host.CheckStart(ctx, kernopts.Value(in.cfg.Boot.Options, "init"), system.Init); err != nil {
		return &stageError{stage: plan.StageHandOver, err: fmt.Errorf("%s%w", released.NoInit.With(in.plan.OSImage), err)}
	}
	return nil
}

// stage logs and reports the current stage.
func (in *installation) stage(name string) {
	in.log.Info("stage", "stage", name)
	in.report(plan.Report{Stage: name})
}

// problems returns the problems of all steps. A head refuses a large report, and would shorten a longer list again.
func (in *installation) problems() (all []problem.Problem) {
	if in.microcode.missing {
		all = append(all, problem.New(problem.Microcode, "", problemNoMicrocode))
	}
	for _, b := range in.begun {
		all = append(all, b.problems...)
	}
	return problem.Limit(all, problem.Max-1)
}

// report sends a report with the problems of all steps.
func (in *installation) report(r plan.Report) {
	r.Version = in.plan.ImageVersion
	r.Problems, r.Topics = problem.Split(in.problems())
	hasResult := r.Stage == plan.StageSuccess || r.Stage == plan.StageFound
	if d := in.plan.Disks; d != nil && hasResult {
		r.Disks = &plan.DisksReport{Request: d.Request, Root: in.plan.RootType == plan.RootDisk}
		if in.layout != nil {
			r.Disks.Request = in.layout.Request
		}
	}
	r.BMCVLAN = in.bmcVLAN
	if in.bmc != nil {
		login := in.bmc.Login()
		r.BMC = &login
	}
	if r.Failed || hasResult { // the drivers have had time to find their disks
		r.Hardware = new(readHardware(in.cfg.Environment))
	}
	in.reporter.add(r)
}

package installer

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/clustervision/luna/installer/bootloader"
	"github.com/clustervision/luna/installer/disks"
	"github.com/clustervision/luna/installer/host"
	"github.com/clustervision/luna/installer/script"
	"github.com/clustervision/luna/internal/sleep"
	"github.com/clustervision/luna/plan"
	"github.com/clustervision/luna/plan/problem"
)

const (
	// recordTimeout is the time in which the heads store a report.
	recordTimeout = 30 * time.Second
	// maxDiskLines is the number of bytes for the list of disks in a report. The heads keep 4 KiB of a message.
	maxDiskLines = 3000
)

// confirmInstallation returns when the heads have stored a report of this run, and still want an installation on the disks. A head
// without contact to the quorum may not know that the node is installed or that the request has ended, and could not
// record the result.
func (in *Installer) confirmInstallation(ctx context.Context) error {
	for deadline := time.Now().Add(min(recordTimeout, in.cfg.PlanTimeout)); (in.plan.RootType == plan.RootDisk || requestOf(in.plan) > 0) && in.host.HasTools(); {
		switch d := in.plan.Disks; {
		case d.Installed:
			return fmt.Errorf("%w: the node is installed on its disks, and only luna node reinstall replaces the system", host.ErrRestart)
		case d.Run == in.reporter.name:
			return nil
		case time.Now().After(deadline):
			return errors.New("the heads cannot record the installation, because they have no quorum: the node waits before its first write")
		}
		if sleep.For(ctx, min(in.cfg.Backoff, 2*time.Second)) != nil {
			return context.Cause(ctx)
		}
		if p, _, err := in.heads.plan(ctx, in.version, "", planTimeout); err == nil {
			in.plan = p
		}
	}
	return nil
}

// requestOf returns the number of the pending request, or 0.
func requestOf(p plan.Plan) uint64 {
	if p.Disks == nil {
		return 0
	}
	return p.Disks.Request
}

// diskWork returns the disk layout of a plan without the values that do not change the installation.
func diskWork(p plan.Plan) *plan.Disks {
	if p.Disks == nil {
		return nil
	}
	d := *p.Disks
	d.Run = ""
	d.Guarded = false
	d.Doubtful = false
	return &d
}

// diskSteps are the steps of an installation for the disk layout.
type diskSteps struct{ *installation }

// hasDisks reports whether the installation prepares disks. A simulation touches no disk.
func (in diskSteps) hasDisks() bool {
	return in.plan.Disks != nil && in.cfg.Environment != Simulation
}

// checkDisks plans the disk layout. The stage comes before the partscript, so the heads know that a refusal has changed nothing.
func (in diskSteps) checkDisks(ctx context.Context) (err error) {
	if in.layout = nil; !in.hasDisks() {
		return nil
	}
	in.stage(plan.StageCheckDisks)
	need := in.plan.Root.UnpackedSize
	in.layout, err = disks.Local(in.log).Check(ctx, *in.plan.Disks, need+need/8+16*mib)
	if err == nil && requestOf(in.plan) > 0 && requestOf(in.plan) < in.layout.Request {
		const text = "the order has no effect, because the disks have recorded a later order: give the order again if you need it"
		in.begun.problem(problem.New(problem.Disks, "", text))
	}
	if err == nil && in.layout.Found {
		err = in.keepFound(ctx)
	} else if err == nil {
		err = in.layout.TryPreserved(ctx, host.WorkDir)
	}
	if _, hasStage := errors.AsType[*stageError](err); err == nil || hasStage {
		return err
	}
	failure := &stageError{stage: plan.StageCheckDisks, err: err}
	if r := (*disks.Refusal)(nil); errors.As(err, &r) {
		for _, line := range r.Disks {
			in.log.Error("the machine has", "device", line)
			failure.tail = append(failure.tail, script.Shorten(line, maxDiskLines/len(r.Disks)))
		}
		failure.err = errors.New(script.Shorten(r.Error(), 3*script.MaxProblem) + r.Advice(in.plan.Node))
	}
	return failure
}

// createDisks writes the disk layout, and mounts the file systems that get files of the image.
func (in diskSteps) createDisks(ctx context.Context) error {
	if in.written { // by an earlier attempt, so the layout is outdated
		if err := in.checkDisks(ctx); err != nil {
			return err
		}
		if in.layout != nil {
			in.stage(plan.StagePartScript)
		}
	}
	if in.target.Preserved = nil; in.layout == nil {
		return nil
	}
	in.written = true
	if err := disks.Local(in.log).Create(ctx, in.layout); err != nil {
		return err
	}
	for _, note := range in.layout.Notes {
		in.log.Warn("the disks differ from their declaration", "problem", note)
		in.begun.problem(problem.New(problem.Disks, "", note))
	}
	in.target.Preserved = in.layout.Preserved()
	if in.plan.CompressedRoot != nil { // the overlay will hide the target
		return nil
	}
	return in.layout.MountNew(ctx, in.target.Path)
}

// completeDisks mounts the remaining file systems over the image, and marks the file systems as complete.
func (in diskSteps) completeDisks(ctx context.Context) error {
	if in.layout == nil {
		return nil
	}
	if err := in.layout.MountRest(ctx, in.target.Path, host.WorkDir); err != nil {
		return err
	}
	if s := in.system(); s.UEFI && s.Disks != nil {
		if err := s.MountESP(ctx); err != nil {
			return err
		}
	}
	if err := in.host.Sync(); err != nil {
		return err
	}
	if err := in.layout.Commit(); err != nil {
		return err
	}
	return in.configureDisks(ctx)
}

func (in diskSteps) configureDisks(ctx context.Context) error {
	efi := ""
	if s := in.system(); s.UEFI && s.Disks != nil {
		efi = s.Disks[0].EFIDevice
	}
	return in.layout.Configure(ctx, in.target.Path, efi)
}

// installBootLoader runs after the postscript, so that the firmware cannot start a system that the postscript has not finished.
func (in diskSteps) installBootLoader(ctx context.Context) error {
	if in.layout == nil {
		return nil
	}
	// A file of the group or the postscript may have replaced the fstab.
	if err := in.configureDisks(ctx); err != nil || in.plan.RootType != plan.RootDisk {
		return err
	}
	problems, err := in.system().Install(ctx)
	for _, p := range problems {
		in.log.Warn("the boot loader has a problem", "problem", p)
		in.begun.problem(problem.New(problem.BootLoader, "", script.Shorten(p, 2*script.MaxProblem)))
	}
	return err
}

// recordInstallation is the last step, so no system starts without a record on the disks.
func (in diskSteps) recordInstallation(ctx context.Context) error {
	if in.layout == nil {
		return nil
	}
	return in.layout.Finish(ctx)
}

// protectsSystem reports whether the disks have a finished installation that a prescript could erase without a reinstall request.
func (in diskSteps) protectsSystem(ctx context.Context) bool {
	return in.hasDisks() && in.plan.RootType == plan.RootDisk && disks.Local(in.log).HasSystem(ctx, *in.plan.Disks)
}

func (in diskSteps) system() bootloader.System {
	return bootloader.System{
		Boot: in.layout.Boot(), Root: in.target.Path, WorkDir: host.WorkDir, Kernel: in.plan.KernVer, Options: in.cfg.Boot.Options,
		UEFI: disks.Local(in.log).UEFI, Cards: in.cfg.Boot.MACs, Log: in.log,
	}
}

package installer

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/clustervision/luna/installer/bootloader"
	"github.com/clustervision/luna/installer/system"
	"github.com/clustervision/luna/internal/sleep"
	"github.com/clustervision/luna/plan"
	"github.com/clustervision/luna/plan/problem"
)

// errFound ends the steps if the disks have a finished installation. The machine restarts, because the system has its own kernel.
var errFound = errors.New("the disks have a finished installation")

// keepFound handles a finished installation that the heads do not know on this machine. The result is errFound when the heads send the
// node to its disk.
func (in diskSteps) keepFound(ctx context.Context) error {
	in.log.Info("the disks have a finished installation, which stays")
	err := in.host.Prepare(ctx) // before the mounts, so that the fstab stays
	if err == nil {
		err = in.updateFound(ctx)
	}
	_, unmounted := in.target.Restore(nil)
	if err = errors.Join(err, unmounted); err != nil {
		return fmt.Errorf("the installation on the disks stays, but cannot be used: %w. To replace the installation: luna node reinstall %s", err, in.plan.Node)
	}
	if err := errors.Join(in.layout.Release(ctx), in.layout.Finish(ctx)); err != nil {
		return err
	}
	in.stage(plan.StageFound)
	for deadline := time.Now().Add(recordTimeout); time.Now().Before(deadline); {
		if sleep.For(ctx, min(in.cfg.Backoff, 2*time.Second)) != nil {
			return context.Cause(ctx)
		}
		p, _, err := in.heads.plan(ctx, in.plan.ImageVersion, "", planTimeout)
		if err == nil && (p.Disks == nil || p.Disks.Installed) {
			return errFound
		}
	}
	return &stageError{stage: plan.StageRequest, err: fmt.Errorf(
		"the disks have a finished installation, but the heads do not record this: they need a quorum and this release. To boot the disks: luna node set %s localboot=yes", in.plan.Node)}
}

// updateFound checks the system. On another machine or for another node, the system also gets new network settings and boot entries.
func (in diskSteps) updateFound(ctx context.Context) error {
	if err := in.layout.MountFound(ctx, in.target.Path); err != nil {
		return err
	}
	loader := bootloader.Found{System: in.system()}
	if in.layout.Unproven() && !loader.HasMenu() {
		return errors.New("the system has no boot loader")
	}
	if d := in.plan.Disks; !d.Moved && !d.KeepSystem {
		return nil
	}
	p, bootIF := in.systemNetwork()
	problems, err := system.Move(in.target.Path, p, bootIF, in.log)
	if err != nil {
		return err
	}
	if selinux := system.ReadSELinux(in.target.Path, ""); selinux.Enabled() {
		if err := selinux.Label(ctx, false, []string{"/etc"}); err != nil {
			problems = append(problems, problem.New(problem.SELinux, problem.InLabels, err.Error()))
		}
	}
	if err := loader.Register(ctx); err != nil {
		text := "the disk boots only if the firmware has its own entry for the disk: " + err.Error()
		problems = append(problems, problem.New(problem.BootLoader, "", text))
	}
	for _, p := range problems {
		in.log.Warn("the system has a problem", "problem", p.Text)
	}
	in.begun.problem(problems...)
	return nil
}

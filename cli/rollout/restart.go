package rollout

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/node/filesync"
	"github.com/clustervision/luna/node/state"
	"github.com/clustervision/luna/rollout/canary"
)

var (
	errOff   = &failure{kind: declined, reason: "the node is off"}
	errNoBMC = errors.New("the node has no BMC")
	errNoSSH = errors.New("the SSH server does not answer")
)

// redeploy returns nil if the node has returned.
func (t *turn) redeploy(ctx context.Context) error {
	if t.action == wait {
		return t.follow(ctx)
	}
	before := t.node.State.Reported
	if !t.granted.Kexec {
		return t.firmware(ctx, before)
	}
	if err := t.askGuard(ctx); err != nil {
		return err
	}
	noKexec := t.cluster.Kexec(ctx, t.node, t.sparesJobs())
	if noKexec == nil {
		t.Method = ByKexec
		t.record.Kexec = true
		return t.afterKexec(ctx, t.await(ctx, before))
	}
	if ctx.Err() != nil || isBusy(noKexec) {
		return noKexec
	}
	if errors.Is(noKexec, filesync.ErrOtherMachine) {
		return &failure{kind: declined, reason: noKexec.Error()}
	}
	t.note("no kexec: %v", noKexec)
	err := t.firmware(ctx, before)
	if t.Method != "" && t.before.hasSSH() && !lacksHead(noKexec) {
		t.record.NoKexec = noKexec.Error()
	}
	return err
}

// follow waits for a boot that has begun before the turn.
func (t *turn) follow(ctx context.Context) error {
	if t.node.BMC && !t.Force && !t.node.State.Up {
		if state, err := t.cluster.Power(ctx, t.Node, "status"); err == nil && state == "off" {
			return errOff
		}
	}
	var before time.Time
	if s := t.node.State; state.IsInFirmware(s) && s.Stage == "" { // the last report is from the boot before
		before = s.Reported
	}
	err := t.await(ctx, before)
	hasNotLoaded := failureOf(err).kind == noBoot && !t.granted.Resumed
	switch {
	case err == nil, ctx.Err() != nil, t.node.LocalBoot && !t.Force:
		return err
	case t.granted.Kexec:
		t.record.Kexec = true
		return t.afterKexec(ctx, err)
	case hasNotLoaded, !t.node.Standing.Exact: // the node has not tried the target system
		t.mustRestart = true
		t.note("restarting: %v", err)
		return err
	}
	return t.secondBoot(ctx, err)
}

// afterKexec handles the result of a kexec. Devices may fail after kexec, and work after a reset.
func (t *turn) afterKexec(ctx context.Context, failed error) error {
	if failed == nil || ctx.Err() != nil || failureOf(failed).kind == final {
		return failed
	}
	t.record.NoKexec = failed.Error()
	if t.Canary { // the command may be killed during the second boot
		request := canary.TurnRequest{Rollout: t.rollout, Results: []canary.TurnResult{t.result(canary.OutcomeRunning)}}
		if _, err := patiently(ctx, func(string) {}, func() (canary.Turns, error) { return t.cluster.Turns(ctx, request) }); err != nil {
			return failed
		}
	}
	return t.secondBoot(ctx, failed)
}

// secondBoot resets a node that has not returned, if this is safe.
func (t *turn) secondBoot(ctx context.Context, failed error) error {
	if !t.node.BMC || failureOf(failed).kind == final {
		return failed
	}
	all, err := patiently(ctx, func(string) {}, func() ([]api.Deployment, error) { return t.cluster.Deployments(ctx, t.Node, false, t.drafts) })
	if err != nil || all[0].Standing == nil || all[0].Netboot != "" {
		return failed
	}
	now := all[0]
	if now.Standing.System != t.node.Standing.System { // a new system needs its own turn
		return failed
	}
	// A node that answers may run jobs again. Only a failed check or unit asks for a reset of its devices.
	answers := now.State.Up || t.record.SSH
	needsReset := failureOf(failed).wantsReset && t.record.Kexec
	if answers && !needsReset {
		return failed
	}
	if t.Guard != nil && state.MayRun(now.State) {
		return failed
	}
	t.node.LocalBoot = now.LocalBoot
	t.node.State = now.State
	if answers {
		t.note("restart through the firmware: %v", failed)
		err = t.firmware(ctx, now.State.Reported)
	} else {
		t.note("reset through the BMC: %v", failed)
		err = t.reset(ctx, now.State.Reported)
	}
	isRefused := slices.Contains([]failureKind{unreachable, declined, occupied}, failureOf(err).kind)
	if isRefused && !errors.Is(err, errOff) {
		return fmt.Errorf("%w; %s", failed, err.Error())
	}
	return err
}

// firmware restarts the node through its firmware, and waits for the node. A running system shuts down first. SSH is the first
// choice for that, because systems can ignore the power button.
func (t *turn) firmware(ctx context.Context, before time.Time) error {
	reach := t.cluster.Reach(ctx, t.node)
	noSSH := errNoSSH
	if reach == filesync.Answers {
		if err := t.askGuard(ctx); err != nil {
			return err
		}
		noSSH = t.cluster.Reboot(ctx, t.node, t.sparesJobs())
	}
	if noSSH == nil {
		t.Method = ByReboot
		return t.afterReboot(ctx, before)
	}
	if isBusy(noSSH) {
		return noSSH
	}
	power, noBMC := t.powerState(ctx)
	hasNothingToStop := power == "off" || !hasSystem(t.node.State, reach)
	if noBMC == nil && hasNothingToStop {
		return t.reset(ctx, before)
	}
	if err := t.mayUseBMC(ctx); err != nil {
		return err
	}
	if noBMC != nil {
		return &failure{kind: unreachable, reason: fmt.Sprintf("SSH: %v; BMC: %v", noSSH, noBMC)}
	}
	t.Method = ByBMC
	return t.pressButton(ctx, before)
}

// reset restarts a machine without a shutdown, and waits for the node.
func (t *turn) reset(ctx context.Context, before time.Time) error {
	isSent, err := t.power(ctx)
	switch {
	case failureOf(err).kind == unreachable:
		return fmt.Errorf("BMC: %w", err)
	case !isSent:
		return err
	case err != nil:
		t.note("the node may have restarted: BMC: %v", err)
	}
	return t.await(ctx, before)
}

// power resets the machine. A machine that is off stays off, unless the turn has stopped it. isSent reports that the BMC may have got
// the order: an error does not prove that the machine still runs.
func (t *turn) power(ctx context.Context) (isSent bool, _ error) {
	state, err := t.powerState(ctx)
	do := "reset"
	switch {
	case err != nil:
		err = &failure{kind: unreachable, reason: err.Error()}
	case state != "off":
		err = t.mayUseBMC(ctx)
	case t.Method == "" && !t.Force:
		err = errOff
	default:
		do = "on"
		err = t.askGuard(ctx)
	}
	if err != nil {
		return false, err
	}
	t.Method = ByBMC
	_, err = t.cluster.Power(ctx, t.Node, do)
	return true, err
}

func (t *turn) powerState(ctx context.Context) (string, error) {
	if !t.node.BMC {
		return "", errNoBMC
	}
	return patiently(ctx, func(string) {}, func() (string, error) { return t.cluster.Power(ctx, t.Node, "status") })
}

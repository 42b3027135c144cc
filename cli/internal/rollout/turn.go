package rollout

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/inventory"
)

const (
	// troubleTime is how long a boot may show a problem, because the installer repeats a failed step.
	troubleTime = 30 * time.Second
	// probeInterval is the time between two connections to an installed node.
	probeInterval = 3 * time.Second
	noBoot        = "no head has seen a new boot"
)

var errOff = errors.New("the node is off")

// turn is the redeployment of one node.
type turn struct {
	Options
	Result
	cluster Cluster
	node    api.Deployment // State is the last observation
	seen    <-chan observation
	tell    func(note string)
	hadSSH  bool // the old system had an SSH server
}

// isUnderWay reports whether a restart would interrupt an installation, or the start of the wanted version.
func (o Options) isUnderWay(d api.Deployment) bool {
	return d.State.State == api.NodeBooting || d.State.State == api.NodeBooted && o.mayBeCurrent(d)
}

// mayBeCurrent reports whether a node has installed its wanted version, and may only have a firewall against pings.
func (o Options) mayBeCurrent(d api.Deployment) bool {
	s := d.State
	return !o.Force && s.Version == d.Wanted && s.Stage == inventory.StageSuccess && (s.State == api.NodeBooted || s.State == api.NodeStalled)
}

// plan returns the first method for a node.
func (o Options) plan(d api.Deployment) (method, reason string) {
	switch {
	case o.isUnderWay(d):
		return "", "the node has begun a boot, and restarts only if it does not return"
	case o.Kexec && !d.LocalBoot:
		return ByKexec, ""
	case d.BMC:
		return ByBMC, ""
	}
	return ByReboot, ""
}

// run returns the result of the node. The state is Pending if the node needs a further turn, because its wanted version has changed.
func (t *turn) run(ctx context.Context) *Result {
	begin, first := time.Now(), t.node.State
	t.Method = ""
	err := t.redeploy(ctx)
	now := t.node.State
	switch _, isMissed := errors.AsType[missed](err); {
	case err != nil && ctx.Err() != nil && t.Method == "":
		t.State = Pending
	case err != nil && ctx.Err() != nil:
		t.State = Restarted
	case errors.Is(err, errOff):
		t.State, t.Reason = Skipped, err.Error()
	case isMissed && !t.mayBeBroken(first):
		t.State, t.Reason = Missed, err.Error()
	case err != nil:
		t.State, t.Reason = Failed, err.Error()
	case t.node.LocalBoot:
		t.State, t.To = Redeployed, now.Version
	case now.Outdated && t.Method != "" && now.Wanted == t.To:
		t.State, t.Reason = Failed, "the node has installed version "+now.Version
	case now.Outdated:
		t.State = Pending
	case t.Method == "" && first.State != api.NodeBooting:
		t.State = Current
	default:
		t.State, t.To = Redeployed, now.Version
	}
	if t.State == Redeployed || t.State == Failed {
		t.Seconds = time.Since(begin).Round(100 * time.Millisecond).Seconds()
	}
	return &t.Result
}

// test returns the result of a current node, without a restart. The test is repeated until the timeout, because the system may
// still be starting. The state is Pending if the wanted version has changed, or after an interruption.
func (t *turn) test(ctx context.Context) *Result {
	t.hadSSH = true
	reason, probed := t.lacks(ctx), time.Duration(0)
	if reason != "" && ctx.Err() == nil {
		t.tell("repeating the test until the timeout: " + reason)
	}
	for reason != "" {
		var o observation
		select {
		case <-ctx.Done():
			return &t.Result
		case o = <-t.seen:
		}
		switch t.node.State = o.NodeState; {
		case o.Outdated:
			return &t.Result
		case t.Timeout > 0 && o.at >= t.Timeout:
			t.State, t.Reason = Failed, "not restarted, because it has its wanted version: "+reason
			return &t.Result
		case o.at-probed >= probeInterval:
			probed, reason = o.at, t.lacks(ctx)
		}
	}
	t.State = Current
	return &t.Result
}

// mayBeBroken reports whether the wanted version may be the reason why a node cannot be restarted.
func (t *turn) mayBeBroken(first api.NodeState) bool {
	return t.Method != "" || first.Version == t.node.Wanted && rank(api.Deployment{State: first, Wanted: t.node.Wanted}) == 0
}

// missed is the error of a restart that has not begun.
type missed struct{ error }

func (t *turn) redeploy(ctx context.Context) error {
	if t.mayBeCurrent(t.node) && t.lacks(ctx) == "" {
		return nil
	}
	if t.isUnderWay(t.node) {
		if t.node.BMC {
			if state, err := t.cluster.Power(ctx, t.Node, "status"); err == nil && state == "off" && !t.Force {
				return errOff
			}
		}
		err := t.await(ctx, api.NodeState{})
		if err != nil && ctx.Err() == nil && !t.node.BMC && t.cluster.Reboot(ctx, t.node) == nil {
			t.Method = ByReboot
			t.note("restarted over SSH: %v", err)
			return t.await(ctx, t.node.State)
		}
		return t.reset(ctx, err)
	}
	t.hadSSH = t.cluster.Answers(ctx, t.node)
	before := t.node.State
	if t.Kexec && !t.node.LocalBoot {
		err := t.cluster.Kexec(ctx, t.node)
		if err == nil {
			t.Method = ByKexec
			return t.reset(ctx, t.await(ctx, before))
		}
		if ctx.Err() != nil {
			return err
		}
		t.note("no kexec: %v", err)
	}
	if err := t.firmware(ctx); err != nil {
		return err
	}
	return t.await(ctx, before)
}

// reset gives a node that has not returned a second boot through its BMC. Devices may fail after kexec, and work after a reset.
func (t *turn) reset(ctx context.Context, reason error) error {
	if reason == nil || ctx.Err() != nil || !t.node.BMC {
		return reason
	}
	t.note("reset through the BMC: %v", reason)
	if err := t.power(ctx, t.Method != ""); errors.Is(err, errOff) {
		return err
	} else if err != nil {
		return fmt.Errorf("%w; BMC: %w", reason, err)
	}
	return t.await(ctx, t.node.State)
}

// firmware restarts the node through its firmware.
func (t *turn) firmware(ctx context.Context) error {
	err := errors.New("the node has no BMC")
	if t.node.BMC {
		if err = t.power(ctx, false); err == nil || errors.Is(err, errOff) || ctx.Err() != nil {
			return err
		}
		err = fmt.Errorf("BMC: %w", err)
	}
	if sshErr := t.cluster.Reboot(ctx, t.node); sshErr != nil {
		return missed{fmt.Errorf("%w; SSH: %w", err, sshErr)}
	}
	if t.Method = ByReboot; t.node.BMC {
		t.note("restarted over SSH: %v", err)
	}
	return nil
}

// power resets the machine. A machine that is off stays off, unless it has to run.
func (t *turn) power(ctx context.Context, mustRun bool) error {
	state, err := t.cluster.Power(ctx, t.Node, "status")
	do := "reset"
	switch {
	case err != nil:
		return err
	case state == "off" && !mustRun && !t.Force:
		return errOff
	case state == "off":
		do = "on"
	}
	if _, err = t.cluster.Power(ctx, t.Node, do); err == nil {
		t.Method = ByBMC
	}
	return err
}

func (t *turn) note(format string, args ...any) {
	t.Notes = append(t.Notes, fmt.Sprintf(format, args...))
	t.tell(t.Notes[len(t.Notes)-1])
}

// await waits until the node has returned from a boot after the state before. The error says where the boot has ended.
func (t *turn) await(ctx context.Context, before api.NodeState) error {
	var begin, last, trouble time.Duration
	probed, reason := -probeInterval, ""
	t.isUntried = false
	select {
	case <-t.seen: // from before the restart
	default:
	}
	for first := true; ; first = false {
		var o observation
		select {
		case <-ctx.Done():
			return ctx.Err()
		case o = <-t.seen:
		}
		if t.node.State = o.NodeState; first {
			begin, last = o.at, o.at
		}
		switch {
		case o.Reported.Equal(before.Reported) || o.Stage == "":
			reason = noBoot
		case t.isInTrouble(o.NodeState, o.at-begin):
			if trouble, reason = trouble+o.at-last, describe(o.NodeState); trouble >= troubleTime {
				return errors.New(reason)
			}
		case o.Stage != inventory.StageSuccess && !(t.node.LocalBoot && o.State != api.NodeBooting):
			reason = "the last stage is " + o.Stage
		case o.at-probed >= probeInterval:
			if probed, reason = o.at, t.lacks(ctx); reason == "" {
				return nil
			}
		}
		if last = o.at; t.Timeout > 0 && o.at-begin >= t.Timeout {
			t.isUntried = reason == noBoot && t.Method != ByKexec
			return fmt.Errorf("not back within %v: %s", t.Timeout, reason)
		}
	}
}

// isInTrouble reports whether a boot will probably not end. A kernel that starts no installer gets a third of the timeout. The
// other stalled stages may only be slow, and get the whole timeout.
func (t *turn) isInTrouble(s api.NodeState, waited time.Duration) bool {
	noInstaller := s.State == api.NodeStalled && s.Stage == inventory.StageRequest && t.Timeout > 0 && waited >= t.Timeout/3
	return s.State == api.NodeFailed || s.State == api.NodeLooping || noInstaller
}

func describe(s api.NodeState) string {
	return fmt.Sprintf("%s at %s: %s", s.State, s.Stage, cmp.Or(s.Reason, "no reason is known"))
}

// lacks returns why an installed node has not returned yet, or "". The last report of the installer proves nothing about the
// system: its init may still fail.
func (t *turn) lacks(ctx context.Context) string {
	switch hasSSH := t.cluster.Answers(ctx, t.node); {
	case !hasSSH && !t.node.State.Up:
		return "installed, but the system answers neither pings nor SSH"
	case !hasSSH && (t.hadSSH || t.Check != ""):
		return "installed, but the SSH server does not answer"
	case t.Check != "":
		if t.Timeout > 0 {
			var cancel func()
			ctx, cancel = context.WithTimeout(ctx, t.Timeout)
			defer cancel()
		}
		if err := t.cluster.Check(ctx, t.node, t.Check); err != nil {
			return "the check has failed: " + err.Error()
		}
	}
	return ""
}

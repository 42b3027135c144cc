package rollout

import (
	"context"
	"fmt"
	"time"

	"github.com/clustervision/luna/node/filesync"
	"github.com/clustervision/luna/node/state"
)

// This file has the shutdown before a restart. A machine in its firmware is as silent as one whose shutdown hangs, so the time limit
// resets only a machine that shows that it has not stopped.

// hasSystem reports whether a node may run a system that can shut down. A node that is off, hangs or installs has none.
func hasSystem(s state.NodeState, reach filesync.Reach) bool {
	switch reach {
	case filesync.Silent:
		mayBlockPings := s.State == state.Booted
		return s.Up || mayBlockPings
	case filesync.Refuses: // as the installer does
		return state.MayRun(s) || s.State == state.Down
	default:
		return true
	}
}

// afterReboot waits for a node that reboots by itself. A node that has fallen silent also gets the time for a boot before its reset.
func (t *turn) afterReboot(ctx context.Context, before time.Time) error {
	end := time.Now().Add(t.ShutdownTimeout)
	stillRuns := true
	for !t.hasBooted(before) && time.Now().Before(end) {
		stillRuns = stillRuns && t.cluster.Reach(ctx, t.node) != filesync.Silent
		if err := t.pause(ctx); err != nil {
			return err
		}
	}
	mayHang := stillRuns && !t.hasBooted(before)
	if mayHang && t.cluster.Reach(ctx, t.node) != filesync.Silent {
		return t.endShutdown(ctx, before)
	}
	err := t.await(ctx, before)
	if failureOf(err).kind == noBoot {
		return t.secondBoot(ctx, err)
	}
	return err
}

// pressButton shuts a node down through its BMC, and waits for the node. The head switches the machine on again, unless the head fails.
func (t *turn) pressButton(ctx context.Context, before time.Time) error {
	end := time.Now().Add(t.ShutdownTimeout)
	nodeState, err := t.cluster.Shutdown(ctx, t.Node, t.ShutdownTimeout)
	if err != nil && ctx.Err() == nil && time.Now().Before(end) {
		t.note("the BMC has not confirmed the shutdown: %v", err)
	}
	for hasRestarted := err == nil && nodeState == "on"; !hasRestarted; {
		if state, _ := t.powerState(ctx); state == "off" { // without the Guard, which must not leave the machine off
			if _, err := t.cluster.Power(ctx, t.Node, "on"); err != nil {
				t.note("if the node stays off, switch it on with lpower: BMC: %v", err)
			}
			break
		}
		isLate := !time.Now().Before(end)
		if err := t.pause(ctx); err != nil {
			t.note("interrupted during the shutdown: if the node stays off, switch it on with lpower")
			return err
		}
		hasRestarted = t.hasBooted(before) || state.IsInFirmware(t.node.State)
		if isLate && !hasRestarted {
			return t.endShutdown(ctx, before)
		}
	}
	return t.await(ctx, before)
}

// endShutdown resets a node that has not shut down in time, and waits for the node.
func (t *turn) endShutdown(ctx context.Context, before time.Time) error {
	late := fmt.Sprintf("the system has not shut down within %v", t.ShutdownTimeout)
	isSent, err := t.power(ctx)
	switch {
	case isSent:
		t.note("reset through the BMC: %s", late)
	case failureOf(err).kind == declined, isBusy(err):
		return fmt.Errorf("%s, and is not reset: %w", late, err)
	default:
		t.note("%s, and cannot be reset: %v", late, err)
	}
	return t.await(ctx, before)
}

// hasBooted reports whether a head has seen a boot since the report at the time before.
func (t *turn) hasBooted(before time.Time) bool {
	phase, _ := state.PhaseOf(t.node.State, before, t.node.LocalBoot)
	return phase != state.NoBoot
}

// pause follows the state of the node for probeInterval.
func (t *turn) pause(ctx context.Context) error {
	begin, err := t.observe(ctx)
	for now := begin; err == nil && now-begin < probeInterval; {
		now, err = t.observe(ctx)
	}
	return err
}

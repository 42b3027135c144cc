package rollout

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/clustervision/luna/internal/node/nodestate"
)

const (
	// troubleTime is how long a boot may show a problem, because the installer repeats a failed step.
	troubleTime = 30 * time.Second
	// probeInterval is the time between two connections to an installed node.
	probeInterval = 3 * time.Second
)

// observe waits for the next state of the node, and returns its time.
func (t *turn) observe(ctx context.Context) (time.Duration, error) {
	select {
	case <-ctx.Done():
		return 0, ctx.Err()
	case o := <-t.seen:
		t.node.State = o.NodeState
		return o.at, nil
	}
}

// await waits until the node has returned from a boot after its report at the time before. The error says where the boot has ended.
func (t *turn) await(ctx context.Context, before time.Time) error {
	t.isUntried = false
	select {
	case <-t.seen: // from before the restart
	default:
	}
	var trouble time.Duration
	var lack string
	probed := -probeInterval
	begin, err := t.observe(ctx)
	last := begin
	for now := begin; err == nil; now, err = t.observe(ctx) {
		isLate := t.Timeout > 0 && now-begin >= t.Timeout
		phase, reason := nodestate.PhaseOf(t.node.State, before, t.node.LocalBoot)
		// A kernel that starts no installer gets a third of the timeout. Other stalled stages may only be slow.
		if phase == nodestate.Troubled || phase == nodestate.NoInstaller && t.Timeout > 0 && now-begin >= t.Timeout/3 {
			trouble += now - last
		}
		last = now
		if phase == nodestate.Installed {
			if now-probed >= probeInterval || isLate {
				probed = now
				lack = t.lacks(ctx)
			}
			reason = lack
		}
		switch {
		case reason == "":
			return nil
		case t.isFinal, trouble >= troubleTime:
			return errors.New(reason)
		case isLate:
			t.isUntried = phase == nodestate.NoBoot && t.Method != ByKexec
			return fmt.Errorf("not back within %v: %s", t.Timeout, reason)
		}
	}
	return err
}

// repeatTest returns what a current node still lacks at the timeout, or "". It ends early if the wanted version changes.
func (t *turn) repeatTest(ctx context.Context, reason string) string {
	var probed time.Duration
	for reason != "" {
		now, err := t.observe(ctx)
		if err != nil || t.node.State.Outdated || t.Timeout > 0 && now >= t.Timeout {
			break
		}
		if now-probed >= probeInterval && nodestate.MayRun(t.node.State) {
			probed = now
			reason = t.lacks(ctx)
		}
	}
	return reason
}

// lacks returns why an installed node has not returned yet, or "".
func (t *turn) lacks(ctx context.Context) (reason string) {
	health := t.granted.Health
	health.SSH = health.SSH || t.Check != ""
	t.record.SSH = t.cluster.Answers(ctx, t.node)
	reason, t.isFinal = health.Lack(t.node.State, t.record.SSH)
	if reason == "" && t.Check != "" {
		reason = t.check(ctx)
	}
	if reason != "" || t.Accepted == nil {
		return reason
	}
	err := t.Accepted(ctx, t.Node)
	if err == nil {
		return ""
	}
	_, t.isFinal = errors.AsType[Rejection](err)
	return err.Error()
}

func (t *turn) check(ctx context.Context) string {
	if t.Timeout > 0 {
		var cancel func()
		ctx, cancel = context.WithTimeout(ctx, t.Timeout)
		defer cancel()
	}
	if err := t.cluster.Check(ctx, t.node, t.Check); err != nil {
		t.record.ByCheck = true
		return "the check has failed: " + err.Error()
	}
	return ""
}

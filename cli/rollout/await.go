package rollout

import (
	"context"
	"fmt"
	"net/netip"
	"time"

	"github.com/clustervision/luna/node/filesync"
	"github.com/clustervision/luna/node/state"
	"github.com/clustervision/luna/rollout/canary"
)

const (
	// probeInterval is the time between two tests of an installed node. After a refused login it is loginInterval, because sshd
	// locks out an address whose logins fail more often than every five seconds.
	probeInterval = 3 * time.Second
	loginInterval = 10 * time.Second
	// troubleTime is how long a boot may show a problem, because the installer repeats a failed step.
	troubleTime = 30 * time.Second
	// longestStart is how long a node that admits the login may need to start its units.
	longestStart = 3 * time.Minute
	// quietTime is how long an installed canary may lack something before the progress says so.
	quietTime = 10 * time.Second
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
	select {
	case <-t.seen: // from before the restart
	default:
	}
	t.lack, t.survey = nil, filesync.Survey{}
	t.node.OldAddress = netip.Addr{}
	var trouble time.Duration
	w := watch{probed: -loginInterval}
	begin, err := t.observe(ctx)
	last := begin
	for now := begin; err == nil; now, err = t.observe(ctx) {
		isLate := t.Timeout > 0 && now-begin >= t.Timeout
		phase, reason := state.PhaseOf(t.node.State, before, t.node.LocalBoot)
		if entry := t.node.State.Netboot; entry != "" && phase != state.NoBoot { // selected during the turn
			return &failure{kind: declined, reason: bootsEntry + entry}
		}
		// A kernel that starts no installer gets a third of the timeout. Other stalled stages may only be slow.
		lacksInstaller := phase == state.NoInstaller && t.Timeout > 0 && now-begin >= t.Timeout/3
		if phase == state.Troubled || lacksInstaller {
			trouble += now - last
		}
		last = now
		f := &failure{kind: unhealthy, reason: reason}
		if phase == state.NoBoot && t.Method != ByKexec {
			f.kind = noBoot
		}
		if phase == state.Installed {
			f = t.watch(ctx, &w, now, isLate)
		}
		switch {
		case f == nil:
			return nil
		case ctx.Err() != nil:
			return ctx.Err()
		case f.isLasting(), trouble >= troubleTime:
			return f
		case isLate:
			late := *f
			late.reason = fmt.Sprintf("not back within %v: %s", t.Timeout, f.reason)
			return &late
		}
	}
	return err
}

// watch has the times of the repeated tests of a node.
type watch struct {
	probed  time.Duration
	since   time.Duration // of the first test
	started time.Duration // of the first login
	count   int
	told    string // the last lack in the progress
}

// watch returns what an installed node lacks, or nil. It repeats the tests at intervals, and always if isLast is set.
func (t *turn) watch(ctx context.Context, w *watch, now time.Duration, isLast bool) *failure {
	interval := probeInterval
	if t.lack != nil && t.lack.test == canary.TestLogin {
		interval = loginInterval
	}
	if t.lack != nil && now-w.probed < interval && !isLast {
		return t.lack
	}
	if w.count == 0 {
		w.since = now
	}
	w.count++
	w.probed = now
	if t.survey.Units.Failed == nil { // no login has shown the units yet
		w.started = now
	}
	t.awaitsStart = !isLast && now-w.started < longestStart
	earlier := t.failedTest()
	lack := t.lacks(ctx)
	if lack == nil || !t.Canary || ctx.Err() != nil {
		return lack
	}
	if lack.test != earlier { // the command may be killed at any time
		t.report(t.result(canary.OutcomeRunning))
	}
	if kind := lack.summary(); kind != w.told && now-w.since >= quietTime {
		w.told = kind
		t.tell("not back yet: " + lack.text())
	}
	return lack
}

// repeatTest returns what a current node still lacks at the timeout, or nil. It ends early if the target version changes.
func (t *turn) repeatTest(ctx context.Context) *failure {
	var w watch
	target := t.node.State.Target
	for t.lack != nil {
		now, err := t.observe(ctx)
		isLate := t.Timeout > 0 && now >= t.Timeout
		if err != nil || t.node.State.Target != target || isLate {
			break
		}
		if state.MayRun(t.node.State) {
			t.lack = t.watch(ctx, &w, now, false)
		}
	}
	return t.lack
}

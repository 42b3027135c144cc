package rollout

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/node/filesync"
	"github.com/clustervision/luna/node/state"
	"github.com/clustervision/luna/rollout/canary"
)

const notRestarted = "not restarted, because it has its target version: "

// failureKind says why a turn has not ended with a healthy node.
type failureKind int

const (
	unhealthy   failureKind = iota // the node has booted, and a wait or a second boot may still help
	final                          // the node has booted, and neither helps
	broken                         // the node has booted, and only a second boot may help
	noBoot                         // no head has seen a boot, so the node has not loaded its system
	unreachable                    // neither the BMC nor SSH could restart the node
	declined                       // the node is off, another machine has its address, or Options.Guard forbids its restart
	occupied                       // the node may run jobs
)

// failure is the error of a turn.
type failure struct {
	kind   failureKind
	test   string // that the node has not passed, or ""
	reason string
	output string // of the check of a group. It may contain passwords, so the heads do not get it

	wantsReset bool // after a kexec, because some devices work only after a reset
}

func (f *failure) Error() string { return f.reason }

// text returns the reason for the administrator.
func (f *failure) text() string { return strings.TrimSuffix(f.reason+": "+f.output, ": ") }

// isLasting reports whether a wait cannot help.
func (f *failure) isLasting() bool { return f.kind == final || f.kind == broken }

// summary is the same for failures that differ only in the output of a command.
func (f *failure) summary() string { return cmp.Or(f.test, f.reason) }

// failureOf returns the failure in an error.
func failureOf(err error) failure {
	if f, ok := errors.AsType[*failure](err); ok {
		return *f
	}
	if _, ok := errors.AsType[filesync.BusyError](err); ok {
		return failure{kind: occupied}
	}
	return failure{kind: unhealthy}
}

// turn is the redeployment or the test of one node.
type turn struct {
	Options
	Result
	rollout string
	drafts  canary.Drafts
	cluster Cluster
	seen    <-chan observation
	tell    func(note string)
	report  func(canary.TurnResult) // sends a result before the end of the turn

	node    api.Deployment // State is the last observation
	action  action
	granted canary.Turn
	health  state.Health // what the node needs for its return
	before  access

	record      canary.TurnResult // for the heads; without an Outcome, they get nothing
	lack        *failure          // from the last test
	survey      filesync.Survey   // from the last test
	mustRestart bool              // in a further turn
	awaitsStart bool              // the next test may wait until systemd has started the system
}

func (b *batch) newTurn(n *node, events chan<- func()) *turn {
	t := &turn{
		Options: b.Options, Result: n.Result, rollout: b.id, drafts: b.drafts, cluster: b.cluster, seen: b.open[n],
		node: n.api, action: n.action, granted: n.turn, health: n.turn.Health, before: n.access, record: canary.TurnResult{Node: n.Node},
	}
	t.tell = func(note string) { events <- func() { b.progress(n.Node + ": " + note) } }
	t.report = func(result canary.TurnResult) { events <- func() { b.results = append(b.results, result) } }
	if n.action != test {
		t.health.Login = t.health.Login || n.access.hasLogin
	}
	return t
}

// run sets the result of the node. The state is Pending if the node needs a further turn.
func (t *turn) run(ctx context.Context) {
	if t.action == test {
		t.test(ctx)
		return
	}
	begin := time.Now()
	first := t.node.State
	t.Method = ""
	if err := t.redeploy(ctx); err != nil {
		t.fail(ctx, err, first)
	} else {
		t.succeed(first)
	}
	t.record.Restarted = t.Method != ""
	if t.State == Redeployed || t.State == Failed {
		t.Seconds = time.Since(begin).Round(100 * time.Millisecond).Seconds()
	}
	if t.Done != nil && t.State != Pending {
		t.Done(t.Result)
	}
}

// failedTest returns the test that the node has failed last, or "".
func (t *turn) failedTest() string {
	if t.lack == nil {
		return ""
	}
	return t.lack.test
}

// result returns the record for the heads with an outcome, and with the test that the node has not passed.
func (t *turn) result(outcome string) canary.TurnResult {
	r := t.record
	r.Outcome, r.Test = outcome, t.failedTest()
	return r
}

// succeed sets the result of a node that has returned.
func (t *turn) succeed(first state.NodeState) {
	now := t.node.State
	t.record.Outcome = canary.OutcomeHealthy
	if t.Method == "" {
		t.State = t.afterWait(first)
	} else {
		t.State = t.afterRestart()
	}
	if t.State != Redeployed {
		return
	}
	t.To = now.Version
	for problem := range strings.Lines(now.Incomplete) {
		t.Notes = append(t.Notes, "an old problem remains: "+strings.TrimSpace(problem))
	}
	for _, missing := range filesync.ProblemsOf(t.survey) {
		t.Notes = append(t.Notes, missing.Text)
		if t.Canary { // in time for Ctrl-C, if the name is wrong on all nodes
			t.tell("warning: " + missing.Text)
		}
	}
}

// afterRestart returns the state of a healthy node that the turn has restarted.
func (t *turn) afterRestart() string {
	now := t.node.State
	switch {
	case t.node.LocalBoot, !t.hasOtherVersion():
		return Redeployed
	case !now.Outdated && !t.node.Standing.Draft: // a rollback has reached the node in its firmware
		return Redeployed
	case now.Target != t.To:
		return Pending
	}
	t.setFailed("the node has installed version " + now.Version)
	return Failed
}

// hasOtherVersion reports whether the node runs another version than that of the turn.
func (t *turn) hasOtherVersion() bool {
	return t.node.State.Version != "" && t.node.State.Version != t.To
}

// afterWait returns the state of a healthy node whose boot began before the turn.
func (t *turn) afterWait(first state.NodeState) string {
	now := t.node.State
	wasBooting := first.State == state.Booting
	replacesRestart := t.node.Standing.Exact && !now.Reported.Equal(first.Reported)
	switch {
	case t.node.LocalBoot && wasBooting:
		return Redeployed
	case t.hasOtherVersion(), t.node.Reinstall && !t.granted.Resumed, t.needsSettings(t.node):
		return Pending
	case t.node.Standing.Draft && !t.granted.Resumed: // only a boot that a rollout has begun proves something
		return Pending
	case t.Force && !replacesRestart:
		t.mustRestart = true
		return Pending
	case wasBooting:
		return Redeployed
	}
	return Current
}

// fail sets the result of a node that has not returned.
func (t *turn) fail(ctx context.Context, err error, first state.NodeState) {
	t.record.Outcome = canary.OutcomeUntouched
	if t.Method != "" || t.node.Standing.State.IsOpen() {
		t.record = t.result(canary.OutcomeInterrupted)
	}
	f := failureOf(err)
	// The target system may be the reason why a node cannot be restarted.
	hasTarget := t.node.Standing.Exact && first.Version == t.To
	mayBeBroken := hasTarget && state.IsTrying(first, t.To) && !t.before.hasSSH()
	switch {
	case ctx.Err() != nil && t.Method == "":
		t.State = Pending
	case ctx.Err() != nil:
		t.State = Restarted
	case f.kind == declined:
		t.State = Skipped
		t.Reason = err.Error()
	case f.kind == occupied:
		t.setBusy(err)
	case f.kind == unreachable && !mayBeBroken:
		t.State = Missed
		t.Reason = err.Error()
	default:
		t.lack = &f
		t.setFailed(err.Error())
		if f.output != "" {
			t.Notes = append(t.Notes, "the check has ended with "+f.output)
		}
		if t.mustRestart {
			t.State = Pending
		}
	}
}

func (t *turn) setFailed(reason string) {
	t.State = Failed
	t.Reason = reason
	t.record = t.result(canary.OutcomeFailed)
	t.record.Reason = reason
}

// test sets the result of a current node, without a restart. The test is repeated until the timeout, because the system may
// still be starting. A node with a recorded failure has had this time.
func (t *turn) test(ctx context.Context) {
	standing := t.node.Standing
	target := t.node.State.Target
	lack := cmp.Or(t.lacks(ctx), t.otherTest(standing))
	mayBeStarting := standing.Failure == "" && !mayRetry(t.node)
	mayPass := lack != nil && !lack.isLasting()
	if mayPass && mayBeStarting && ctx.Err() == nil {
		t.tell("repeating the test until the timeout: " + lack.text())
		lack = t.repeatTest(ctx)
	}
	isOutdated := (t.hasOtherVersion() || t.node.State.Target != target) && !t.node.LocalBoot
	switch {
	case ctx.Err() != nil, isOutdated:
	case lack == nil:
		if !standing.Draft || t.node.LocalBoot { // otherwise the node restarts next: see needsPromotion
			t.State = Current
		}
		if standing.Failure != "" {
			t.record.Outcome = canary.OutcomeHealthy
		}
	case mayRetry(t.node):
		t.mustRestart = true
	default:
		t.State = Failed
		t.Reason = notRestarted + lack.text()
		if !standing.Proven && standing.Failure == "" {
			t.Notes = append(t.Notes, "no canary has tried this version, so other nodes still boot it. If it is at fault, roll it back")
		}
		if standing.Excused {
			t.Notes = append(t.Notes, "after a repair, --force restarts the node")
		}
		if lack.kind == final && !standing.Exact {
			t.Notes = append(t.Notes, "the settings have changed since this boot: --force restarts the node, and --overrule accepts it after a sync")
		} else if standing.Settings == api.SettingsSync {
			t.Notes = append(t.Notes, "the node has older files or accounts, so luna node sync may correct it")
		}
	}
}

func (t *turn) note(format string, args ...any) {
	text := fmt.Sprintf(format, args...)
	t.Notes = append(t.Notes, text)
	t.tell(text)
}

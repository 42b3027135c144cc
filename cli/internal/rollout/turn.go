package rollout

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/internal/node/canary"
	"github.com/clustervision/luna/internal/node/nodestate"
)

const notRestarted = "not restarted, because it has its wanted version: "

// turn is the redeployment or the test of one node.
type turn struct {
	Options
	Result
	rollout string
	cluster Cluster
	node    api.Deployment // State is the last observation
	granted canary.Turn
	seen    <-chan observation
	tell    func(note string)

	isTest   bool
	restarts bool // the turn begins with a restart
	hadSSH   bool

	record      api.TurnResult // for the heads
	isFinal     bool           // a further wait or a second boot cannot cure the failure
	mustRestart bool           // in a further turn
}

func (r *rollout) newTurn(n *node, seen <-chan observation, tell func(string)) *turn {
	return &turn{
		Options: r.Options, Result: n.Result, rollout: r.id, cluster: r.cluster, node: n.api, granted: n.turn, seen: seen, tell: tell,
		isTest: n.isTested, restarts: r.restarts(n), hadSSH: n.ssh.answers, record: api.TurnResult{Node: n.Node},
	}
}

// run sets the result of the node. The state is Pending if the node needs a further turn.
func (t *turn) run(ctx context.Context) {
	if t.isTest {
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

// succeed sets the result of a node that has returned.
func (t *turn) succeed(first api.NodeState) {
	now := t.node.State
	hasWaited := t.Method == ""
	t.record.Outcome = canary.Healthy
	switch {
	case t.node.LocalBoot && (!hasWaited || first.State == api.NodeBooting):
		t.State = Redeployed
		t.To = now.Version
	case now.Outdated && !hasWaited && now.Wanted == t.To:
		t.setFailed("the node has installed version " + now.Version)
	case now.Outdated, hasWaited && t.node.Reinstall && !t.granted.Resumed:
		t.State = Pending
	case hasWaited && t.Force && (!t.node.Standing.Exact || now.Reported.Equal(first.Reported)):
		t.State = Pending
		t.mustRestart = true
	case hasWaited && first.State != api.NodeBooting:
		t.State = Current
	default:
		t.State = Redeployed
		t.To = now.Version
	}
	if t.State == Redeployed {
		for _, p := range nodestate.SetupProblems(now) {
			t.Notes = append(t.Notes, "an old problem remains: "+p)
		}
	}
}

// fail sets the result of a node that has not returned.
func (t *turn) fail(ctx context.Context, err error, first api.NodeState) {
	t.record.Outcome = canary.Untouched
	if t.Method != "" || t.node.Standing.Open {
		t.record.Outcome = canary.Interrupted
	}
	_, isMissed := errors.AsType[missed](err)
	_, isSpared := errors.AsType[spared](err)
	// The wanted system may be the reason why a node cannot be restarted.
	mayBeBroken := t.node.Standing.Exact && first.Version == t.To && nodestate.IsTrying(first, t.To) && !t.hadSSH
	switch {
	case ctx.Err() != nil && t.Method == "":
		t.State = Pending
	case ctx.Err() != nil:
		t.State = Restarted
	case isSpared:
		t.State = Skipped
		t.Reason = err.Error()
	case isMissed && !mayBeBroken:
		t.State = Missed
		t.Reason = err.Error()
	default:
		t.setFailed(err.Error())
		if t.mustRestart {
			t.State = Pending
		}
	}
}

func (t *turn) setFailed(reason string) {
	t.State = Failed
	t.Reason = reason
	t.record.Outcome = canary.Failed
	t.record.Reason = reason
}

// test sets the result of a current node, without a restart. The test is repeated until the timeout, because the system may
// still be starting. A node with a recorded failure has had this time.
func (t *turn) test(ctx context.Context) {
	standing := t.node.Standing
	reason := t.lacks(ctx)
	if reason == "" && standing.Check != "" && standing.Check != t.checkDigest() {
		reason = "another --check has failed (" + standing.Failure + "): repeat that check, or add --overrule"
	}
	if reason != "" && standing.Failure == "" && !standing.Curable && !t.isFinal && ctx.Err() == nil {
		t.tell("repeating the test until the timeout: " + reason)
		reason = t.repeatTest(ctx, reason)
	}
	switch {
	case ctx.Err() != nil, t.node.State.Outdated:
	case reason == "":
		t.State = Current
		if standing.Failure != "" {
			t.record.Outcome = canary.Healthy
		}
	case standing.Curable:
		t.mustRestart = true
	default:
		t.State = Failed
		t.Reason = notRestarted + reason
		if t.isFinal && !standing.Exact {
			t.Notes = append(t.Notes, "the settings have changed since this boot: --force restarts the node, and --overrule accepts it after a sync")
		}
	}
}

func (t *turn) note(format string, args ...any) {
	text := fmt.Sprintf(format, args...)
	t.Notes = append(t.Notes, text)
	t.tell(text)
}

package rollout

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"sync"

	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/internal/lists"
	"github.com/clustervision/luna/node/filesync"
	"github.com/clustervision/luna/rollout/canary"
)

// This file keeps a rollout from killing jobs. A restart over SSH looks for them in its own login, and one through the BMC calls mayUseBMC.

var errNoRoute = errors.New("the node answers the pings of the heads, but this machine does not reach its SSH port")

// sparesJobs reports whether the rollout itself looks for jobs.
func (o Options) sparesJobs() bool { return !o.KillJobs && o.Guard == nil }

func isBusy(err error) bool { return failureOf(err).kind == occupied }

// askGuard comes directly before each restart.
func (t *turn) askGuard(ctx context.Context) error {
	if err := ctx.Err(); err != nil || t.Guard == nil {
		return err
	}
	if err := t.Guard(ctx, t.Node); err != nil {
		return &failure{kind: declined, reason: err.Error()}
	}
	return nil
}

// mayUseBMC comes directly before the power button and the reset.
func (t *turn) mayUseBMC(ctx context.Context) error {
	if !t.sparesJobs() {
		return t.askGuard(ctx)
	}
	if t.Method != "" { // the turn has stopped the system that had the jobs, so the lack of a login means nothing
		if t.cluster.Reach(ctx, t.node) != filesync.Answers {
			return ctx.Err()
		}
		if err := t.cluster.Idle(ctx, t.node); isBusy(err) {
			return err
		}
		return ctx.Err()
	}
	note, err := lookForJobs(ctx, t.cluster, t.node)
	if note != "" && t.node.BMC {
		t.Notes = append(t.Notes, note)
	}
	return cmp.Or(ctx.Err(), err)
}

// lookForJobs returns a [filesync.BusyError] if a node may run jobs. The note says why a system may restart although it cannot be asked.
func lookForJobs(ctx context.Context, c Cluster, d api.Deployment) (note string, _ error) {
	const unasked = "not checked for jobs, because "
	reach := c.Reach(ctx, d)
	noLogin := errNoSSH
	switch {
	case reach == filesync.Answers:
		if noLogin = c.Idle(ctx, d); noLogin == nil || isBusy(noLogin) {
			return "", noLogin
		}
	case reach == filesync.Silent && d.State.Up:
		noLogin = errNoRoute
	case reach == filesync.Silent:
		return unasked + "the node answers neither pings nor SSH", nil
	case !hasSystem(d.State, reach):
		return "", nil
	case reach == filesync.Refuses && !hadSSH(ctx, c, d):
		return unasked + "the node has never had SSH", nil
	}
	// The canary of a change has to get the correction. But a refused login may also mean that the administrator has the wrong keys.
	hasFailedAsCanary := d.Standing.Damaged || d.Standing.Canary
	if hasFailedAsCanary && (reach != filesync.Answers || newPeers(c).showRightKeys(ctx, d, true)) {
		return unasked + "the failed canary allows no login", nil
	}
	return "", filesync.BusyError("cannot look for jobs: " + noLogin.Error())
}

// hadSSH reports whether a rollout has seen the SSH server of a node, or whether other nodes with its version have one.
func hadSSH(ctx context.Context, c Cluster, d api.Deployment) bool {
	s := d.Standing
	alike := lists.Filter(s.Peers, func(p canary.GroupPeer) bool { return p.Version == d.State.Version })
	return s.Health.SSH || s.Keys != "" || newPeers(c).answer(ctx, alike)
}

// markBusy looks for jobs on nodes that wait for their turns, and reports whether all of them are busy. A node behind an idle one is
// marked only in a dry run, because its jobs may end before its turn.
func (r *rollout) markBusy(ctx context.Context, nodes []*node) (all bool) {
	found := make([]error, len(nodes))
	var searches sync.WaitGroup
	for i, n := range nodes {
		if n.action == restart && r.sparesJobs() {
			searches.Go(func() { _, found[i] = lookForJobs(ctx, r.cluster, n.api) })
		}
	}
	searches.Wait()
	all = ctx.Err() == nil
	for i, err := range found {
		all = all && err != nil
		if err != nil && (all || r.DryRun) {
			nodes[i].setBusy(err)
		}
	}
	return all
}

// handOver passes the place of busy canaries on to the next node that is not busy. Otherwise each node of a full cluster would need a
// round of its own.
func (r *rollout) handOver(ctx context.Context, round, open []*node) {
	if slices.ContainsFunc(round, func(n *node) bool { return !n.Canary || n.State != Busy }) {
		return
	}
	next := lists.Filter(open[slices.Index(open, round[0]):], func(n *node) bool { return n.State == Pending })
	for some := range slices.Chunk(next, DefaultBatch) {
		if !r.markBusy(ctx, some) {
			return
		}
	}
}

func (r *Result) setBusy(reason error) {
	r.State = Busy
	r.Reason = reason.Error()
}

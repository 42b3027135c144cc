package rollout

import (
	"cmp"
	"context"
	"slices"

	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/internal/node/canary"
	"github.com/clustervision/luna/internal/node/nodestate"
)

// classify decides about the pending nodes. The results are the nodes that need a turn, in their order, and the current nodes
// that need a test first.
func (r *rollout) classify(ctx context.Context, all []api.Deployment) (open, tested []*node) {
	var nodes []*node
	for _, d := range all {
		n := r.byName[d.State.Name]
		n.api = d
		n.To = d.Wanted
		n.Canary = false
		n.isTested = false
		nodes = append(nodes, n)
	}
	r.probe(ctx, nodes)
	peers := r.newPeers()
	for _, n := range nodes {
		n.State, n.Reason = r.decide(n)
		if n.State == Current {
			r.examine(ctx, n, peers)
		}
		if n.State == Pending && n.isTested {
			tested = append(tested, n)
		} else if n.State == Pending {
			open = append(open, n)
		}
	}
	slices.SortStableFunc(open, func(a, b *node) int { return cmp.Compare(rank(a.api), rank(b.api)) })
	return open, tested
}

// isCurrent reports whether a node runs its wanted version. An answer of the SSH server replaces the answer to pings.
func (n *node) isCurrent() bool {
	d := n.api
	return nodestate.IsCurrent(d.State, d.Wanted, n.ssh.answers) && (!d.Reinstall || d.LocalBoot)
}

// decide returns Pending for a node that needs a restart or a wait.
func (r *rollout) decide(n *node) (state, reason string) {
	d := n.api
	isWanted := d.State.Version == d.Wanted && d.Wanted != ""
	switch {
	case d.Service && !d.LocalBoot:
		return Skipped, "the node is in service mode"
	case d.Refusal != "" && !d.LocalBoot:
		return Missed, d.Refusal
	case r.Force:
		return Pending, ""
	case d.State.State == api.NodeOff:
		return Skipped, "the node is off"
	case d.State.State == api.NodeNew:
		return Skipped, "the node has never booted"
	case n.mustRestart, d.Standing.Busy, d.Standing.Resumable, d.Reinstall && !d.LocalBoot:
		return Pending, ""
	case n.isCurrent(), isWanted && d.LocalBoot && d.Standing.Failure != "":
		return Current, ""
	case isWanted && d.LocalBoot:
		return Skipped, "the node has its wanted version on its disk, but does not answer"
	case d.Installed:
		return Skipped, "the node boots from its disk: an installation needs luna node reinstall"
	case d.LocalBoot:
		return Skipped, "the node boots from its disk: an installation needs localboot=false"
	case isWanted && d.State.State == api.NodeDown && d.Standing.Failure == "" && !d.Standing.Open:
		return Skipped, "the node has its wanted version, but is down"
	}
	return Pending, ""
}

// examine gives a current node a test, unless the node is clearly healthy. A dry run only shows a recorded failure.
func (r *rollout) examine(ctx context.Context, n *node, peers *peers) {
	s := n.api.Standing
	health := s.Health
	if !n.ssh.answers && !s.Open && s.Failure == "" && len(s.Peers) > 0 {
		// If no peer answers, this machine may have no route to the nodes.
		health.SSH = (health.SSH || !s.Known) && peers.answer(ctx, s.Peers)
	}
	lack, _ := health.Lack(n.api.State, n.ssh.answers)
	switch {
	case r.DryRun && (r.Overrule || s.Failure == "" || lack == "" && s.Check == ""):
	case r.DryRun && s.Curable:
		n.State = Pending
		n.mustRestart = true
	case r.DryRun:
		n.State = Failed
		n.Reason = notRestarted + s.Failure
		n.isTested = true
	case lack != "" || r.Check != "" || s.Failure != "":
		n.State = Pending
		n.isTested = true
		n.turn = canary.Turn{Health: health}
	}
}

// restarts reports whether the turn of a node begins with a restart. A restart must not interrupt an installation, or the start
// of the wanted version.
func (r *rollout) restarts(n *node) bool {
	d := n.api
	switch {
	case n.mustRestart:
		return true
	case d.State.State == api.NodeBooting:
		return false
	case r.Force, d.Reinstall && !d.LocalBoot:
		return true
	}
	isStarting := d.State.State == api.NodeBooted && d.State.Version == d.Wanted && d.Standing.Failure == ""
	return !n.isCurrent() && !isStarting && !d.LocalBoot
}

// rank sorts the nodes for their turns. A node that has begun its wanted version, or that an earlier rollout has damaged, is the
// best canary: the node has nothing to lose. Nodes with other problems are the worst canaries.
func rank(d api.Deployment) int {
	s := d.State
	switch {
	case s.State == api.NodeBooting, nodestate.IsTrying(s, d.Wanted) && !nodestate.MayRun(s), d.Standing.Damaged:
		return 0
	case !nodestate.MayRun(s) || s.Incomplete != "" || d.Standing.Failure != "":
		return 3
	case s.Version == d.Wanted:
		return 1
	}
	return 2
}

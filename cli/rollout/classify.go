package rollout

import (
	"cmp"
	"context"
	"slices"

	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/internal/lists"
	"github.com/clustervision/luna/node/maintenance"
	"github.com/clustervision/luna/node/state"
	"github.com/clustervision/luna/rollout/canary"
	"github.com/clustervision/luna/rollout/outdated"
)

// action is what a pending node needs next.
type action int

const (
	restart action = iota // with a turn
	wait                  // for a boot that has begun, with a turn
	test                  // of a current node, without a turn
)

// classify decides about the pending nodes. The results are the nodes that need a turn, in their order, or else the current
// nodes that need a test. The tests of unwell nodes come last.
func (r *rollout) classify(ctx context.Context, all []api.Deployment) (open, tested []*node) {
	var nodes []*node
	for _, d := range all {
		n := r.byName[d.State.Name]
		n.api = d
		n.To = d.Target
		n.Canary = false
		n.Maintenance = d.State.Maintenance
		nodes = append(nodes, n)
	}
	r.probe(ctx, nodes)
	peers := newPeers(r.cluster)
	for _, n := range nodes {
		n.State, n.Reason = r.decide(n)
		n.action = r.actionOf(n)
		if n.State == Current {
			r.planTest(ctx, n, peers)
		}
		if n.State == Pending && n.action == test {
			tested = append(tested, n)
		} else if n.State == Pending {
			open = append(open, n)
		}
	}
	slices.SortStableFunc(open, func(a, b *node) int { // a unit that has failed already shows nothing
		return cmp.Or(cmp.Compare(a.rank(), b.rank()), cmp.Compare(len(a.access.survey.Units.Failed), len(b.access.survey.Units.Failed)))
	})
	if first := lists.Filter(tested, func(n *node) bool { return !n.isUnwell }); first != nil || open != nil {
		tested = first
	}
	return open, tested
}

const bootsEntry = "the node boots netboot entry "

// decide returns Pending for a node that needs a turn. The first rule that applies decides.
func (r *rollout) decide(n *node) (nodeState, reason string) {
	d := n.api
	history := d.Standing.State
	hasTarget := d.Target != "" && d.Target == cmp.Or(d.State.Version, d.Standing.Restored)
	switch {
	case d.State.Maintenance != "" && !r.namesOne:
		return Skipped, maintenance.Skipped(d.State.Maintenance)
	case d.Netboot != "":
		return Skipped, bootsEntry + d.Netboot
	case d.Service && !d.LocalBoot:
		return Skipped, "the node is in service mode"
	case d.Refusal != "" && !d.LocalBoot:
		return Missed, d.Refusal
	case n.access.stranger != nil: // the BMC may belong to that machine, too
		return Missed, n.access.stranger.Error()
	case r.Version != "" && d.Standing.Group == "":
		return Skipped, "the node is pinned to version " + d.Target
	case r.Force:
		return Pending, ""
	case d.State.State == state.Off:
		return Skipped, "the node is off"
	case d.State.State == state.New:
		return Skipped, "the node has never booted"
	case n.mustRestart, history == canary.Restarting, history == canary.Unverified, isReinstalled(d):
		return Pending, ""
	case d.LocalBoot:
		return n.decideLocal()
	case hasTarget && d.State.State == state.Down && !history.MayBeBroken():
		return Skipped, "the node has its target version, but is down"
	case r.needsSettings(d), needsPromotion(d):
		return Pending, ""
	case hasTarget && d.Standing.Restored != "" && d.State.State != state.Booting:
		return Missed, "Luna does not know what the node runs since the restore of a backup: --settings restarts it"
	case n.isCurrent():
		return Current, ""
	}
	return Pending, ""
}

// decideLocal decides about a node that boots from its disk, so that a restart would install nothing.
func (n *node) decideLocal() (state, reason string) {
	d := n.api
	hasTarget := d.Target != "" && d.Target == d.State.Version
	switch {
	case n.isCurrent(), hasTarget && d.Standing.Failure != "":
		return Current, ""
	case hasTarget:
		return Skipped, "the node has its target version on its disk, but does not answer"
	case d.Installed:
		return Skipped, "the node boots from its disk: an installation needs luna node reinstall"
	}
	return Skipped, "the node boots from its disk: an installation needs localboot=false"
}

// isReinstalled reports whether the next boot of a node replaces the system on its disks.
func isReinstalled(d api.Deployment) bool { return d.Reinstall && !d.LocalBoot }

// needsPromotion reports whether a node has to restart as a canary although it may run its version, for example since an earlier pin.
// Otherwise its next boot would take it back to the promoted version.
func needsPromotion(d api.Deployment) bool {
	return d.Standing.Draft && !d.LocalBoot && d.Standing.Failure == ""
}

// isCurrent reports whether a node runs its target version. An answer of the SSH server replaces the answer to pings.
func (n *node) isCurrent() bool {
	return state.IsCurrent(n.api.State, n.api.Target, n.access.hasSSH()) && !isReinstalled(n.api)
}

// needsSettings reports whether --settings restarts a node. A sync is enough for other files, unless the node has failed with them.
func (o Options) needsSettings(d api.Deployment) bool {
	switch outdated.Need(d.Standing.Settings) {
	case outdated.Restart, outdated.Unknown:
		return o.Settings && !d.LocalBoot
	case outdated.Sync:
		return o.Settings && !d.LocalBoot && d.Standing.Failure != ""
	default:
		return false
	}
}

// actionOf returns how the turn of a node begins. A restart must not interrupt an installation, or the start of the target version.
func (r *rollout) actionOf(n *node) action {
	d := n.api
	isStarting := d.State.State == state.Booted && d.State.Version == d.Target && d.Standing.Failure == ""
	switch {
	case n.mustRestart:
		return restart
	case d.State.State == state.Booting:
		return wait
	case r.Force, isReinstalled(d), r.needsSettings(d), needsPromotion(d) && d.Standing.State != canary.Unverified:
		return restart
	case n.isCurrent(), isStarting, d.LocalBoot:
		return wait
	}
	return restart
}

// planTest gives a current node a test, unless the node is clearly healthy. A dry run only shows a recorded failure.
func (r *rollout) planTest(ctx context.Context, n *node, peers *peers) {
	s := n.api.Standing
	health := n.neededHealth(ctx, peers)
	lack, _ := health.Lack(n.api.State, n.access.hasSSH())
	looksWell := lack == "" && (n.access.hasLogin || !health.Login)
	mayBeDamaged := s.Failure != "" || s.Damaged
	brokeByItself := !looksWell && !mayBeDamaged
	n.isUnwell = s.Excused || n.wasOverruled || brokeByItself
	if !r.DryRun {
		hasCheck := r.Check != "" || n.api.Check != ""
		if !looksWell || hasCheck || s.Failure != "" {
			n.State = Pending
			n.action = test
			n.turn = canary.Turn{Health: health}
		}
		return
	}
	switch {
	case r.Overrule, s.Failure == "", looksWell && s.Check == "":
	case mayRetry(n.api):
		n.State = Pending
		n.action = restart
	default:
		n.State = Failed
		n.Reason = notRestarted + s.Failure
		n.action = test
	}
}

// neededHealth returns what a current node must have. If the node and its peers are all silent, or all refuse keys that are new
// to them, then this machine probably lacks a route or a key.
func (n *node) neededHealth(ctx context.Context, peers *peers) state.Health {
	s := n.api.Standing
	health := s.Health
	if !n.access.hasLogin {
		health.Login = s.Check == canary.TestLogin || (health.Login && peers.showRightKeys(ctx, n.api, n.access.hasSSH()))
	}
	if n.access.hasSSH() || s.State.MayBeBroken() || len(s.Peers) == 0 {
		return health
	}
	mayHaveHadSSH := health.SSH || s.State == canary.Fresh
	health.SSH = n.hasLostSSH() || (mayHaveHadSSH && peers.answer(ctx, s.Peers))
	return health
}

// mayRetry reports whether the last turn of a node has no good result, and a restart may have another result.
func mayRetry(d api.Deployment) bool {
	history := d.Standing.State
	return history == canary.Retryable || (history.IsOpen() && !d.LocalBoot)
}

// rank sorts the nodes for their turns. A node that a change has damaged is the best canary, because it has nothing to lose. The heads
// keep unwell nodes back in any case.
func (n *node) rank() int {
	s := n.api.State
	switch {
	case n.api.Standing.Damaged, n.api.Standing.State.IsOpen():
		return 0
	case n.api.Standing.Failure != "", n.wasOverruled:
		return 4
	case !state.MayRun(s), s.Incomplete != "", n.access.survey.Missing != nil:
		return 3
	case s.Version == n.api.Target:
		return 1
	}
	return 2
}

// qualify corrects the result of a healthy node that has its target version, but not its target settings.
func (n *node) qualify() {
	if n.State != Current {
		return
	}
	if n.api.Standing.Blocks && !n.wasOverruled {
		n.Notes = append(n.Notes, "the version counts as failed until this canary has restarted and is healthy: add --force")
	}
	const lacks = "the node has its target version, but older "
	switch outdated.Need(n.api.Standing.Settings) {
	case outdated.Restart:
		n.State, n.Reason = Skipped, lacks+"settings: --settings restarts it"
	case outdated.Reinstall:
		n.State, n.Reason = Skipped, lacks+"settings on its disk: luna node reinstall replaces them"
	case outdated.Sync:
		n.State, n.Reason = Skipped, lacks+"files or accounts: luna node sync is enough"
	case outdated.Unknown, outdated.Unchecked:
		n.Notes = append(n.Notes, "Luna does not know whether the node has its present settings")
	default:
	}
}

package rollout

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"time"

	"github.com/clustervision/luna/internal/lists"
	"github.com/clustervision/luna/internal/plural"
	"github.com/clustervision/luna/internal/sleep"
	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/inventory/hostlist"
	"github.com/clustervision/luna/rollout/canary"
)

// waitInterval is the time between two questions about the canary of another rollout.
const waitInterval = 2 * time.Second

// ask completes a request, and sends it to the heads.
func (r *rollout) ask(ctx context.Context, request canary.TurnRequest) (canary.Turns, error) {
	request.Rollout, request.Canaries, request.Batch, request.Kexec = r.id, r.Canaries, r.Batch, r.Kexec
	request.Check, request.Tests, request.Keys, request.Drafts = r.checkDigest(), r.tests(), r.cluster.Keys(), r.drafts
	answer, err := patiently(ctx, r.noHead, func() (canary.Turns, error) {
		request.Patient = r.isPatient
		return r.cluster.Turns(ctx, request)
	})
	r.promotedFiles = append(r.promotedFiles, answer.PromotedFiles...)
	return answer, err
}

// checkDigest identifies the check. The heads do not get the text, which may contain a secret.
func (o Options) checkDigest() string {
	if o.Check == "" {
		return ""
	}
	sum := sha256.Sum256([]byte(o.Check))
	return hex.EncodeToString(sum[:8])
}

// tests returns the names of the tests that the rollout can make besides the check.
func (o Options) tests() []string {
	if o.Accepted != nil {
		return []string{canary.TestLogin, canary.TestScheduler}
	}
	return []string{canary.TestLogin}
}

func (r *rollout) wishes(ctx context.Context, open []*node) []canary.TurnWish {
	peers := newPeers(r.cluster)
	all := make([]canary.TurnWish, len(open))
	for i, n := range open {
		s := n.api.Standing
		w := canary.TurnWish{Node: n.Node, System: s.System, Reported: n.api.State.Reported, Restart: n.action == restart}
		w.SSH = n.access.hasSSH()
		w.Login = n.access.hasLogin
		w.Interfaces, w.FailedUnits = n.access.survey.Present, n.access.survey.Units.Troubled()
		if !w.SSH {
			w.PeerSSH = n.hasLostSSH() || peers.answer(ctx, s.Peers)
		}
		if !w.Login {
			w.PeerLogin = peers.showRightKeys(ctx, n.api, n.access.hasSSH())
		}
		all[i] = w
	}
	return all
}

// assign gives the turns to their nodes.
func (r *rollout) assign(turns []canary.Turn) (batch []*node) {
	for _, turn := range turns {
		n := r.byName[turn.Node]
		n.turn = turn
		n.Batch = r.batches + turn.Round
		n.Canary = turn.Canary
		if turn.NoKexec != "" {
			n.Notes = append(n.Notes, "no kexec: "+turn.NoKexec)
		}
		if turn.Files != nil && r.DryRun {
			n.Notes = append(n.Notes, "tries the drafts of "+plural.List(turn.Files))
		} else if turn.Files != nil {
			r.progress(n.Node + ": tries the drafts of " + plural.List(turn.Files))
		}
		batch = append(batch, n)
	}
	return batch
}

// overcome returns "" if a further request may get a turn, and otherwise the reason to stop.
func (r *rollout) overcome(ctx context.Context, obstacles []canary.TurnObstacle) (stopped string, _ error) {
	if r.retry(obstacles) {
		return "", nil
	}
	var busy []string
	for _, o := range obstacles {
		if o.Wait {
			busy = lists.AppendNew(busy, o.Node)
		}
	}
	if busy == nil && len(obstacles) > 0 {
		return r.explain(obstacles[0]), nil
	}
	return "", r.await(ctx, busy)
}

// retry orders a further restart for the selected canaries that are healthy now. Only a new boot shows that the system works
// without a repair by hand.
func (r *rollout) retry(obstacles []canary.TurnObstacle) (found bool) {
	for _, o := range obstacles {
		canPass := o.Retry && o.Test == ""
		if n := r.byName[o.Node]; n != nil && canPass && n.tryAgain() {
			found = true
		}
	}
	return found
}

// tryAgain makes a healthy canary pending, unless the rollout has restarted it.
func (n *node) tryAgain() bool {
	hasOnlyWaited := n.State == Redeployed && n.Method == ""
	if n.isRetried || (n.State != Current && !hasOnlyWaited) {
		return false
	}
	n.State = Pending
	n.mustRestart = true
	n.isRetried = true
	return true
}

// await waits until other rollouts have ended the turn of one of the nodes. Without nodes, await only pauses.
func (r *rollout) await(ctx context.Context, busy []string) error {
	nodes := hostlist.Compress(busy)
	if nodes != "" && nodes != r.waitsFor {
		r.waitsFor = nodes
		r.progress("waiting for another command, which redeploys " + nodes)
	}
	for {
		if err := sleep.For(ctx, waitInterval); err != nil {
			return err
		}
		if nodes == "" {
			return nil
		}
		r.showProgress(ctx)
		still, err := patiently(ctx, r.noHead, func() ([]string, error) { return r.cluster.Busy(ctx, nodes) })
		if errors.Is(err, inventory.ErrNotFound) {
			return nil // the heads know the new name of the node
		}
		if err != nil || len(still) < len(busy) {
			return err
		}
	}
}

// plan is the step of a dry run.
func (r *rollout) plan(ctx context.Context, open []*node) (stopped string, _ error) {
	r.markBusy(ctx, open)
	open = lists.Filter(open, func(n *node) bool { return n.State == Pending })
	if stopped := r.review(nil); stopped != "" || open == nil {
		return stopped, nil
	}
	request := canary.TurnRequest{Plan: true, Wishes: r.wishes(ctx, open)}
	if r.Overrule {
		request.Overrule = names(r.nodes)
	}
	answer, err := r.ask(ctx, request)
	if err != nil || r.retry(answer.Obstacles) {
		return "", err
	}
	r.batches = 1
	for _, n := range r.assign(r.divide(answer.Turns)) {
		r.describePlan(n)
	}
	switch {
	case len(answer.Obstacles) == 0:
		return "", nil
	case answer.Obstacles[0].Wait:
		return "the command would wait for another command, which redeploys " + answer.Obstacles[0].Node, nil
	}
	return r.explain(answer.Obstacles[0]), nil
}

// divide splits the rounds of a plan into batches.
func (r *rollout) divide(plan []canary.Turn) (divided []canary.Turn) {
	size := r.Batch
	round := 0
	filled := 0 // places in the present batch
	for i, turn := range plan {
		isFull := size > 0 && filled == size
		if i > 0 && (isFull || turn.Round != plan[i-1].Round) {
			round++
			size = r.grow(size, filled)
			filled = 0
		}
		if !turn.Canary {
			filled++
		}
		turn.Round = round
		divided = append(divided, turn)
	}
	return divided
}

func (r *rollout) describePlan(n *node) {
	n.State = Planned
	switch {
	case n.action == wait:
		n.Reason = "the node has begun a boot, and restarts only if it does not return"
	case n.turn.Kexec:
		n.Method = ByKexec
	case n.api.BMC && !n.access.hasLogin:
		n.Method = ByBMC
	default:
		n.Method = ByReboot
	}
	if n.api.Erases != "" {
		n.Notes = append(n.Notes, "the restart erases "+n.api.Erases)
	}
}

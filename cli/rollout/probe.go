package rollout

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/node/filesync"
	"github.com/clustervision/luna/node/state"
	"github.com/clustervision/luna/rollout/canary"
)

// access is the result of a connection to the SSH server of a node. It is valid until the state of the node changes.
type access struct {
	reach    filesync.Reach
	hasLogin bool
	survey   filesync.Survey
	stranger error // the login has reached another machine

	state    string
	reported time.Time
}

func (a access) hasSSH() bool { return a.reach == filesync.Answers }

// lacksSSH reports whether the node runs without a working SSH server. Unlike silence, this shows that the route works.
func (a access) lacksSSH() bool { return a.reach == filesync.Refuses || a.reach == filesync.Hangs }

func (n *node) hasLostSSH() bool { return n.access.lacksSSH() && n.api.Standing.Health.SSH }

// hasAdmitted reports whether a rollout has logged in to a node with the keys of this one.
func hasAdmitted(c Cluster, d api.Deployment) bool {
	return d.Standing.Keys != "" && d.Standing.Keys == c.Keys()
}

// probe asks the SSH servers of the nodes at the same time.
func (r *rollout) probe(ctx context.Context, nodes []*node) {
	var all sync.WaitGroup
	for _, n := range nodes {
		s := n.api.State
		isKnown := n.access.state == s.State && n.access.reported.Equal(s.Reported)
		if isKnown && !n.access.lacksSSH() { // the server may have started since
			continue
		}
		n.access = access{state: s.State, reported: s.Reported}
		switch {
		case s.State == state.Off, state.NeedsHead(s):
		case s.State != state.New:
			all.Go(func() { n.access = r.tryAccess(ctx, n) })
		case r.Force: // a node is also new after a change of its MAC address, while the earlier machine may run
			all.Go(func() { n.access.stranger = r.tryAccess(ctx, n).stranger })
		}
	}
	all.Wait()
}

// tryAccess returns the access to a node with the answers of its SSH server.
func (r *rollout) tryAccess(ctx context.Context, n *node) access {
	a := n.access
	a.reach = r.cluster.Reach(ctx, n.api)
	if !a.hasSSH() {
		return a
	}
	survey, err := r.cluster.LogIn(ctx, n.api)
	a.survey = survey
	a.hasLogin = err == nil
	if errors.Is(err, filesync.ErrOtherMachine) {
		a.stranger = err
	}
	return a
}

// peers remembers which peers have an SSH server, and which admit the rollout.
type peers struct {
	cluster Cluster
	answers map[string]bool
	admits  map[string]bool
}

func newPeers(c Cluster) *peers { return &peers{c, map[string]bool{}, map[string]bool{}} }

// answer reports whether the SSH server of one of the peers answers.
func (p *peers) answer(ctx context.Context, list []canary.GroupPeer) bool {
	return anyPeer(list, p.answers, func(peer canary.GroupPeer) bool {
		d := api.Deployment{State: state.NodeState{Name: peer.Name}, Address: peer.Address}
		return p.cluster.Reach(ctx, d) == filesync.Answers
	})
}

// showRightKeys reports whether the rollout has the right keys for a node: the node has admitted them before, or a peer admits them.
func (p *peers) showRightKeys(ctx context.Context, d api.Deployment, hasSSH bool) bool {
	if hasSSH && hasAdmitted(p.cluster, d) {
		return true
	}
	return anyPeer(d.Standing.Peers, p.admits, func(peer canary.GroupPeer) bool {
		if !p.answer(ctx, []canary.GroupPeer{peer}) {
			return false
		}
		all, err := p.cluster.Deployments(ctx, peer.Name, false, nil) // has the host keys
		if err != nil || len(all) != 1 {
			return false
		}
		_, err = p.cluster.LogIn(ctx, all[0])
		return err == nil
	})
}

func anyPeer(list []canary.GroupPeer, known map[string]bool, ask func(canary.GroupPeer) bool) bool {
	return slices.ContainsFunc(list, func(peer canary.GroupPeer) bool {
		if _, ok := known[peer.Name]; !ok {
			known[peer.Name] = ask(peer)
		}
		return known[peer.Name]
	})
}

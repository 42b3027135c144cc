package rollout

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/internal/node/canary"
	"github.com/clustervision/luna/internal/node/nodestate"
)

// probe is the result of a connection to the SSH server of a node. It is valid until the state of the node changes.
type probe struct {
	answers bool
	state   string
	at      time.Time // of the last report
}

// probe asks the SSH servers of the nodes at the same time.
func (r *rollout) probe(ctx context.Context, nodes []*node) {
	var all sync.WaitGroup
	for _, n := range nodes {
		s := n.api.State
		if n.ssh.state == s.State && n.ssh.at.Equal(s.Reported) {
			continue
		}
		n.ssh = probe{state: s.State, at: s.Reported}
		if s.State != api.NodeOff && s.State != api.NodeNew && !nodestate.NeedsHead(s) {
			all.Go(func() { n.ssh.answers = r.cluster.Answers(ctx, n.api) })
		}
	}
	all.Wait()
}

// peers remembers which peers have an SSH server.
type peers struct {
	cluster Cluster
	answers map[string]bool
}

func (r *rollout) newPeers() *peers { return &peers{r.cluster, map[string]bool{}} }

// answer reports whether the SSH server of one of the peers answers.
func (p *peers) answer(ctx context.Context, list []canary.GroupPeer) bool {
	return slices.ContainsFunc(list, func(peer canary.GroupPeer) bool {
		if _, ok := p.answers[peer.Name]; !ok {
			p.answers[peer.Name] = p.cluster.Answers(ctx, api.Deployment{State: api.NodeState{Name: peer.Name}, Address: peer.Address})
		}
		return p.answers[peer.Name]
	})
}

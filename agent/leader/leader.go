// Package leader has the tasks of the leading head: to keep Raft's configuration equal to the inventory, to
// assign duties to heads, to advance the clock of the cluster, and to rotate the keys.
package leader

import (
	"cmp"
	"context"
	"net/netip"
	"slices"
	"time"

	"github.com/clustervision/luna/agent/mesh"
	"github.com/clustervision/luna/agent/status"
	"github.com/clustervision/luna/consensus"
	"github.com/clustervision/luna/inventory"
)

const (
	// replaceAfter is how long a voter must be away before a waiting head gets the vote.
	replaceAfter = 10 * time.Minute
	// followTimeout is the time without an answer to the leader after which a head loses the duties. Raft
	// sends messages several times a second, but a head without CPU time answers late.
	followTimeout = 5 * time.Second
	// proposeTimeout and configureTimeout bound an attempt. The next attempt follows within a second.
	proposeTimeout   = 2 * time.Second
	configureTimeout = 5 * time.Second
	// maxLag is the largest number of missing log entries for a new voter.
	maxLag = 1000
)

// Tasks returns the functions that the local head runs while it leads.
func Tasks(m *mesh.Mesh, s *status.Reporter) []func(context.Context) error {
	l := &leader{mesh: m}
	c := &clock{mesh: m}
	m.BeforeAdmission = c.catchUp
	r := &rotation{mesh: m, status: s}
	return []func(context.Context) error{l.run, c.run, r.run}
}

// leader keeps Raft's configuration and the duties up to date.
type leader struct {
	mesh  *mesh.Mesh
	began time.Time // of this term
}

// run repeats the tasks after each change of the inventory or of the members, and once a second. A lost event
// then has no lasting effect.
func (l *leader) run(ctx context.Context) error {
	l.began = time.Now()
	tick := time.NewTicker(time.Second)
	defer tick.Stop()
	for {
		changed, members := l.mesh.Changed(), l.mesh.Peer.MembersChanged()
		inv := l.mesh.View()
		if _, ok := inv.Cluster(); ok {
			l.raiseFormat(ctx, inv)
			l.updateVoters(ctx, inv)
			l.assignDuties(ctx, inv)
			l.stepDown(ctx, inv)
		}
		select {
		case <-ctx.Done():
			return nil
		case <-changed:
		case <-members:
		case <-tick.C:
		}
	}
}

// updateVoters makes Raft's configuration equal to the inventory: up to mesh.MaxVoters heads have a vote, and
// removed heads have no vote. An absent head keeps the vote, unless a new head waits for a vote.
func (l *leader) updateVoters(ctx context.Context, inv *inventory.Inventory) {
	peer := l.mesh.Peer
	servers, err := peer.Servers()
	if err != nil {
		return // the local head does not lead any more
	}
	ctx, cancel := context.WithTimeout(ctx, configureTimeout)
	defer cancel()
	known, votes := map[string]consensus.Server{}, 0
	for _, s := range servers {
		known[s.Name] = s
		if _, ok := inv.Head(s.Name); !ok {
			l.logStep("remove", s.Name, peer.RemoveServer(ctx, s.Name))
			peer.Recheck()
		} else if s.Voter {
			votes++
		}
	}
	fit := l.mesh.Fit()
	var waiting string // a head that could vote
	for h := range inv.Heads() {
		addr := netip.AddrPortFrom(h.Address, uint16(h.RaftPort))
		s, ok := known[h.Name]
		switch {
		case ok && s.Addr != addr && isAt(peer.Members(), h.Name, addr):
			l.logStep("change address", h.Name, peer.AddNonvoter(ctx, h.Name, addr))
		case ok && s.Voter:
		case !fit[h.Name]: // a voter that does not answer can stop all changes
		case !ok:
			l.logStep("add", h.Name, peer.AddNonvoter(ctx, h.Name, addr))
		case !l.nearlyCurrent(ctx, h):
		case votes < mesh.MaxVoters:
			l.logStep("add vote", h.Name, peer.AddVoter(ctx, h.Name, addr))
			votes++
		default:
			waiting = h.Name
		}
	}
	if waiting == "" {
		return
	}
	others := slices.DeleteFunc(servers, func(s consensus.Server) bool { return !s.Voter || s.Name == l.mesh.Name })
	if lost := longAway(others, peer.Members(), l.began, time.Now()); lost != "" {
		l.logStep("remove vote", lost, peer.Demote(ctx, lost)) // the next round gives the vote to the waiting head
	}
}

// isAt reports whether a head is alive at a Raft address. The recorded address of an absent head may belong to another head by now.
func isAt(members []consensus.Member, name string, addr netip.AddrPort) bool {
	return slices.ContainsFunc(members, func(p consensus.Member) bool { return p.Name == name && p.State == consensus.Alive && p.Raft == addr })
}

func (l *leader) logStep(step, head string, err error) {
	if err != nil {
		l.mesh.Log.Warn("raft configuration not changed yet", "step", step, "head", head, "err", err)
		return
	}
	l.mesh.Log.Info("raft configuration changed", "step", step, "head", head)
}

// nearlyCurrent reports whether a head has applied nearly the whole log.
func (l *leader) nearlyCurrent(ctx context.Context, h *inventory.Head) bool {
	s, err := l.mesh.StatusOf(ctx, h)
	return err == nil && s.AppliedIndex+maxLag > l.mesh.Peer.CommitIndex()
}

// longAway returns a voter absent for longer than replaceAfter, or "". For a voter never seen by the leader,
// the time counts from the beginning of the term.
func longAway(voters []consensus.Server, members []consensus.Member, began, now time.Time) string {
	seen := map[string]consensus.Member{}
	for _, p := range members {
		seen[p.Name] = p
	}
	for _, v := range voters {
		if p := seen[v.Name]; p.State != consensus.Alive && now.Sub(cmp.Or(p.Since, began)) > replaceAfter {
			return v.Name
		}
	}
	return ""
}

// stepDown transfers leadership from a drained head or a witness to a better voter.
func (l *leader) stepDown(ctx context.Context, inv *inventory.Inventory) {
	self, ok := inv.Head(l.mesh.Name)
	if !ok || !self.Drained && !self.Witness || !l.mesh.AbleVoter(l.mesh.Name) {
		return
	}
	var avoid []string
	for h := range inv.Heads() {
		if h.Drained || h.Witness {
			avoid = append(avoid, h.Name)
		}
	}
	ctx, cancel := context.WithTimeout(ctx, configureTimeout)
	defer cancel()
	if err := l.mesh.Peer.TransferLeadership(ctx, avoid...); err != nil && ctx.Err() == nil {
		l.mesh.Log.Warn("leadership not transferred yet", "err", err)
	}
}

// raiseFormat starts the newest format of the log when every head supports the format.
func (l *leader) raiseFormat(ctx context.Context, inv *inventory.Inventory) {
	if inv.Format() >= inventory.FormatVersion || !l.mesh.AllUpgraded() {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, proposeTimeout)
	defer cancel()
	if _, err := l.mesh.ProposeFormat(ctx, l.mesh.Self(), inventory.Advance{Held: inv.Held()}, inventory.FormatVersion); err == nil {
		l.mesh.Log.Info("log format raised", "version", inventory.FormatVersion)
	}
}

package membership

import (
	"context"
	"slices"
	"time"

	"github.com/clustervision/luna/agent/mesh"
	"github.com/clustervision/luna/consensus"
	"github.com/clustervision/luna/inventory"
)

// knownTimeout bounds the wait until the voters know a new vote.
const knownTimeout = 15 * time.Second

// waitForVote waits until the local head has applied the log up to the index, and has a vote or waits for one
// beside the largest number of voters.
func waitForVote(ctx context.Context, m *mesh.Mesh, index uint64) error {
	if err := m.Peer.WaitApplied(ctx, index); err != nil {
		return inventory.Errorf(inventory.KindUnavailable, "head", m.Name, "this head is a member now, but does not have the state of the cluster yet (%v): it continues in the background, see `luna head list`", err)
	}
	for {
		servers, err := m.Peer.Servers()
		if err != nil {
			return err
		}
		if hasPlace(servers, m.Name) {
			return nil
		}
		if !mesh.Sleep(ctx, 20*time.Millisecond) { // raft has no event for a new configuration
			return inventory.Errorf(inventory.KindUnavailable, "head", m.Name, "this head is a member, but has no vote yet: the leader gives it a vote soon, see `luna head list`")
		}
	}
}

// hasPlace reports whether a head has a vote, or belongs to the cluster while every vote is taken.
func hasPlace(servers []consensus.Server, name string) bool {
	member, voter, votes := false, false, 0
	for _, s := range servers {
		if s.Voter {
			votes++
		}
		if s.Name == name {
			member, voter = true, s.Voter
		}
	}
	return voter || member && votes >= mesh.MaxVoters
}

// waitUntilVoteIsKnown waits until each working voter knows the vote of the local head. A head that lacks the newest
// configuration of Raft can prevent an election.
func waitUntilVoteIsKnown(ctx context.Context, m *mesh.Mesh) error {
	voters := m.Voters()
	if !slices.Contains(voters, m.Name) {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, knownTimeout)
	defer cancel()
	for _, voter := range voters {
		for lacksVote(ctx, m, voter) {
			if !mesh.Sleep(ctx, 20*time.Millisecond) {
				return inventory.Errorf(inventory.KindUnavailable, "head", m.Name, "this head is a member and has a vote, but head '%s' does not confirm the vote: the failure of a head can stop all changes. Do not join again. `luna doctor` checks the network between the heads", voter)
			}
		}
	}
	return nil
}

// lacksVote reports whether a voter works, and has not confirmed the vote of the local head.
func lacksVote(ctx context.Context, m *mesh.Mesh, voter string) bool {
	h, listed := m.View().Head(voter)
	if !listed {
		return false
	}
	s, err := m.StatusOf(ctx, h)
	if err != nil {
		return m.Fit()[voter]
	}
	return !slices.Contains(s.Voters, m.Name) && !slices.Contains(m.Votes().Unfit, voter)
}

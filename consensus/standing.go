package consensus

import (
	"context"
	"errors"
	"io"
	"slices"
	"sync/atomic"

	"github.com/hashicorp/raft"

	"github.com/clustervision/luna/internal/sleep"
)

// Standing says how far the state machine of the local head can be trusted. The log has checksums, so a head
// stores entries and votes with every standing.
type Standing int32

const (
	// Trusted is the standing after [New].
	Trusted Standing = iota
	// Doubted means that the state may be wrong. The head sends no snapshot.
	Doubted
	// Barred means that other heads have the right state. The head sends no snapshot, and does not lead.
	Barred
)

var (
	errDoubted = errors.New("this head sends no snapshot, because its state may be wrong")
	errBarred  = errors.New("this head does not lead, because its state is wrong")
)

// trust has the present Standing.
type trust struct {
	value   atomic.Int32
	changed signal
}

func (s *trust) is(want Standing) bool { return Standing(s.value.Load()) == want }

// SetStanding changes the standing of the local head. A barred leader hands over leadership.
func (p *Peer) SetStanding(now Standing) {
	s := &p.replica.transport.trust
	if Standing(s.value.Swap(int32(now))) != now {
		s.changed.fire()
		p.leaderChanged.fire()
	}
}

// mustHandOver reports whether the local head is barred, and another voter exists. The only voter leads with
// every state, for example after [Recover].
func (r *core) mustHandOver() bool {
	if !r.transport.trust.is(Barred) {
		return false
	}
	servers, _ := r.Servers() // raft has stopped after an error
	return slices.ContainsFunc(servers, func(s Server) bool { return s.Voter && s.Name != r.name })
}

// resign makes one attempt to hand over leadership.
func (l *leadership) resign(ctx context.Context) {
	attempt, cancel := context.WithTimeout(ctx, handOverTimeout)
	defer cancel()
	if err := l.TransferLeadership(attempt); err != nil {
		l.log.Debug("leadership not handed over yet", "err", err)
	}
	_ = sleep.For(ctx, minBackoff)
}

// InstallSnapshot implements raft.Transport. A snapshot would copy a wrong state to the follower.
func (t *transport) InstallSnapshot(id raft.ServerID, target raft.ServerAddress, req *raft.InstallSnapshotRequest, resp *raft.InstallSnapshotResponse, data io.Reader) error {
	if !t.trust.is(Trusted) {
		return errDoubted
	}
	return t.NetworkTransport.InstallSnapshot(id, target, req, resp, data)
}

package consensus

import (
	"slices"
	"time"

	"github.com/hashicorp/raft"
)

// candidacyLife is how long a request for a vote shows a running election. A candidate repeats its request sooner.
const candidacyLife = 3 * time.Second

// candidacy is the end of the log of a remote candidate.
type candidacy struct {
	term, index uint64
	seen        time.Time
}

// RequestVote implements raft.Transport.
func (t *transport) RequestVote(id raft.ServerID, target raft.ServerAddress, req *raft.RequestVoteRequest, resp *raft.RequestVoteResponse) error {
	if err := t.checkCandidate(req.LastLogTerm, req.LastLogIndex); err != nil {
		return err
	}
	return t.NetworkTransport.RequestVote(id, target, req, resp)
}

// RequestPreVote implements raft.WithPreVote.
func (t *transport) RequestPreVote(id raft.ServerID, target raft.ServerAddress, req *raft.RequestPreVoteRequest, resp *raft.RequestPreVoteResponse) error {
	if err := t.checkCandidate(req.LastLogTerm, req.LastLogIndex); err != nil {
		return err
	}
	return t.NetworkTransport.RequestPreVote(id, target, req, resp)
}

// checkCandidate returns why the local head, whose log ends with the given entry, must not ask for votes.
//
// No head votes for a candidate with a shorter log. If a barred head has seen such a candidate, the election may need
// the barred head. The head then sends the missing entries, and hands over leadership.
func (t *transport) checkCandidate(term, index uint64) error {
	if t.silent() {
		return errSilent
	}
	if !t.trust.is(Barred) {
		return nil
	}
	other := t.candidate.Load()
	if other == nil || time.Since(other.seen) > candidacyLife {
		return errBarred
	}
	if other.term < term || other.term == term && other.index < index {
		return nil
	}
	return errBarred
}

// Consumer implements raft.Transport.
func (t *transport) Consumer() <-chan raft.RPC { return t.received }

// receive passes the requests of remote heads to raft, until the transport is closed.
func (r *core) receive() {
	t := r.transport
	for {
		var rpc raft.RPC
		select {
		case rpc = <-t.NetworkTransport.Consumer():
		case <-t.stream.ctx.Done():
			return
		}
		if err := r.prepare(rpc.Command); err != nil {
			rpc.Respond(nil, err)
			continue
		}
		select {
		case t.received <- rpc:
		case <-t.stream.ctx.Done():
			return
		}
	}
}

// prepare applies the rules about elections to a request. raft does not get the request after an error.
func (r *core) prepare(request any) error {
	switch req := request.(type) {
	case *raft.RequestPreVoteRequest:
		r.transport.candidate.Store(&candidacy{term: req.LastLogTerm, index: req.LastLogIndex, seen: time.Now()})
		req.ID = r.asVoter(req.ID)
	case *raft.RequestVoteRequest:
		req.ID = r.asVoter(req.ID)
	case *raft.TimeoutNowRequest:
		if r.transport.trust.is(Barred) {
			return errBarred
		}
	}
	return nil
}

// asVoter returns the ID of any voter for a candidate that the local head knows as a follower without a vote.
//
// The candidate may have got its vote with an entry that the local head lacks. raft v1.7.3 refuses such a candidate,
// whose longer log also prevents the election of the local head. raft uses the ID only for this refusal, and
// records the vote by the address. A head that has lost its vote still loses the election, because its log is too old.
func (r *core) asVoter(candidate []byte) []byte {
	servers, _ := r.Servers() // raft has stopped after an error
	follower := slices.ContainsFunc(servers, func(s Server) bool { return s.Name == string(candidate) && !s.Voter })
	voter := slices.IndexFunc(servers, func(s Server) bool { return s.Voter })
	if !follower || voter < 0 {
		return candidate
	}
	return []byte(servers[voter].Name)
}

package consensus

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"

	"github.com/clustervision/luna/internal/sleep"
)

const (
	// rpcTimeout bounds one raft request, including the write to the disk of the follower.
	// Snapshots have more time, depending on their size.
	rpcTimeout = 5 * time.Second

	// absentTimeout bounds how long replication waits for an absent head, before raft counts
	// another failure.
	absentTimeout = 30 * time.Second

	// refusalBackoff is the delay before entries are sent again to a head that could not write
	// them.
	refusalBackoff = 200 * time.Millisecond
)

// errSilent is returned for requests of a head that cannot write its raft log.
var errSilent = errors.New("the raft log of this head cannot be written")

// transport is raft's network transport with these changes:
//
//   - Each address contains the name of the head ("name@address:port"), because the stream layer
//     compares the name with the certificate.
//   - Replication continues as soon as a head returns. raft alone doubles the backoff up to ten
//     seconds. Therefore transport delays a failed replication request until a heartbeat
//     succeeds; raft sends several heartbeats per second.
//   - Replication to a follower with a full disk repeats the request until the follower can write.
//   - The local head sends no heartbeats and vote requests while the local disk fails.
//   - Elections and snapshots have further rules: see election.go and standing.go.
type transport struct {
	*raft.NetworkTransport
	stream *stream

	// ready is closed when address and disk are set. raft may send requests earlier.
	ready   chan struct{}
	address func(name string) (netip.AddrPort, bool)
	disk    func() error // [Peer.DiskError]

	trust     trust
	candidate atomic.Pointer[candidacy] // the last remote candidate
	received  chan raft.RPC             // see core.receive

	answers   answers       // of the followers, while the local head is the leader
	lastEntry atomic.Uint64 // the last entry in the log of the local head
	stored    signal        // fired after a change of lastEntry or noDelay
	noDelay   atomic.Int32  // the number of running transfers of leadership: see sendAll

	begun     time.Time     // see nextHeartbeat
	heartbeat time.Duration // see delayHeartbeat
	verify    signal        // fired by sendHeartbeats
	verified  atomic.Int64  // the time of the last sendHeartbeats, in nanoseconds

	mu     sync.Mutex
	absent map[raft.ServerID]chan struct{} // closed when a heartbeat succeeds
}

var _ raft.WithPreVote = (*transport)(nil)

func newTransport(s *stream, logger hclog.Logger) *transport {
	t := &transport{stream: s, begun: time.Now(), ready: make(chan struct{}), absent: make(map[raft.ServerID]chan struct{})}
	t.received = make(chan raft.RPC)
	t.NetworkTransport = raft.NewNetworkTransportWithConfig(&raft.NetworkTransportConfig{
		ServerAddressProvider: t,
		Logger:                logger,
		Stream:                s,
		MaxPool:               3,
		Timeout:               rpcTimeout,
		// This value disables pipelining, which can cause a deadlock in raft v1.7.3: when a
		// follower refuses a request while the next request is being sent,
		// netPipeline.AppendEntries and decodeResponses wait for a goroutine that has ended
		// (hashicorp/raft issue 612). Entries are sent in batches anyway.
		MaxRPCsInFlight: 1,
	})
	return t
}

// open allows raft to send requests.
func (t *transport) open(address func(name string) (netip.AddrPort, bool), disk func() error) {
	t.address, t.disk = address, disk
	close(t.ready)
}

func (t *transport) isOpen() bool {
	select {
	case <-t.ready:
		return true
	default:
		return false
	}
}

// silent reports whether the local head must not be leader or candidate.
func (t *transport) silent() bool { return t.isOpen() && t.disk() != nil }

// ServerAddr implements raft.ServerAddressProvider.
func (t *transport) ServerAddr(id raft.ServerID) (raft.ServerAddress, error) {
	select {
	case <-t.ready:
	case <-t.stream.ctx.Done():
		return "", ErrClosed
	}
	addr, ok := t.address(string(id))
	if !ok {
		return "", fmt.Errorf("the address of head %s is not known", id)
	}
	return raft.ServerAddress(string(id) + "@" + addr.String()), nil
}

// splitServer splits an address of ServerAddr into name and address.
func splitServer(server raft.ServerAddress) (name, addr string, err error) {
	name, addr, found := strings.CutLast(string(server), "@")
	if !found || name == "" {
		return "", "", fmt.Errorf("not dialing %s: the name of the head is not known", server)
	}
	return name, addr, nil
}

// EncodePeer returns the address without a name. raft writes the result to messages and to disk,
// and compares it there.
func (t *transport) EncodePeer(_ raft.ServerID, addr raft.ServerAddress) []byte {
	return []byte(addr)
}

// AppendEntries implements raft.Transport.
func (t *transport) AppendEntries(id raft.ServerID, target raft.ServerAddress, req *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse) error {
	heartbeat := req.PrevLogEntry == 0 && req.PrevLogTerm == 0 && len(req.Entries) == 0 && req.LeaderCommitIndex == 0
	if heartbeat {
		t.delayHeartbeat(id, req.Term)
	} else {
		t.delayRepetition(id, req)
	}
	err := t.send(id, target, req, resp)
	switch {
	case heartbeat && err == nil:
		t.heartbeatSucceeded(id)
		return nil
	case heartbeat || err != nil && !t.waitForHeartbeat(id):
		return err
	case err != nil:
		err = t.send(id, target, req, resp)
	}
	// After a refusal, raft would increase the backoff and send more old entries with each attempt.
	for end := time.Now().Add(absentTimeout); err == nil && notWritten(req, resp) && time.Now().Before(end); {
		if sleep.For(t.stream.ctx, refusalBackoff) != nil {
			return ErrClosed
		}
		err = t.send(id, target, req, resp)
	}
	return err
}

// notWritten reports whether a follower has refused entries because of a failed write.
func notWritten(req *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse) bool {
	return !resp.Success && !resp.NoRetryBackoff && resp.Term <= req.Term && len(req.Entries) > 0
}

// send sends a request to a follower and records the answer.
func (t *transport) send(id raft.ServerID, target raft.ServerAddress, req *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse) error {
	if t.silent() {
		return errSilent
	}
	sent := time.Now()
	err := t.NetworkTransport.AppendEntries(id, target, req, resp)
	if err != nil {
		t.answers.forget(string(id))
	} else if resp.Term <= req.Term {
		now := answer{term: req.Term, sent: sent}
		if resp.Success {
			now.matched, now.committed = req.PrevLogEntry+uint64(len(req.Entries)), req.LeaderCommitIndex
		}
		t.answers.add(string(id), now)
	}
	return err
}

func (t *transport) heartbeatSucceeded(id raft.ServerID) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if ch, ok := t.absent[id]; ok {
		close(ch)
		delete(t.absent, id)
	}
}

// waitForHeartbeat waits until a heartbeat to the head succeeds. The result is false after
// absentTimeout.
func (t *transport) waitForHeartbeat(id raft.ServerID) bool {
	t.mu.Lock()
	ch, ok := t.absent[id]
	if !ok {
		ch = make(chan struct{})
		t.absent[id] = ch
	}
	t.mu.Unlock()
	ctx, cancel := context.WithTimeout(t.stream.ctx, absentTimeout)
	defer cancel()
	select {
	case <-ch:
		return true
	case <-ctx.Done():
		return false
	}
}

// Close closes the transport and every connection. raft's Close would keep incoming connections.
func (t *transport) Close() error {
	err := t.NetworkTransport.Close() // also closes the stream layer
	t.CloseStreams()
	return err
}

package consensus

import (
	"context"
	"errors"
	"log/slog"
	"sync"
	"time"

	"github.com/hashicorp/raft"
	"golang.org/x/sync/errgroup"
)

// handOverTimeout bounds how long a leader that stops looks for a new leader.
const handOverTimeout = 2 * time.Second

// Peer is the local head in the cluster: a member of gossip and a replica of the state. The methods
// can be called from any goroutine, between New and Close.
type Peer struct {
	*gossip  // Join, Members, MembersChanged, GossipAddr
	*replica // Apply, ReadIndex, Barrier, WaitApplied, Leader, Servers, AddVoter and more

	log       *slog.Logger
	functions []func(context.Context) error // of WhileLeader
	closing   chan struct{}
	close     sync.Once
	closeErr  error
}

// New opens the ports, restores the state machine from disk and starts raft and gossip. The head
// answers remote heads from now on, and may become leader. The caller must call Run or Close.
//
// After New, raft calls the state machine from its own goroutine. If Apply or Restore of the state machine returns an error, the
// head applies nothing more, and New or Run returns the error.
func New(cfg Config, machine raft.FSM) (_ *Peer, err error) {
	if err := cfg.prepare(); err != nil {
		return nil, err
	}
	limit := new(limiter)
	stream, err := listenStream(&cfg, limit)
	if err != nil {
		return nil, err
	}
	logger := newRaftLog(stream.ctx, cfg.Logger, limit)
	trans := newTransport(stream, logger)
	p := &Peer{log: cfg.Logger, closing: make(chan struct{})}
	if p.replica, err = openReplica(&cfg, machine, trans, logger); err != nil {
		_ = trans.Close()
		return nil, err
	}
	if p.gossip, err = openGossip(&cfg, stream.advertise, limit); err != nil {
		return nil, errors.Join(err, p.replica.close())
	}
	p.voters.members = p.gossip
	trans.open(p.replica.address, p.DiskError)
	return p, nil
}

// WhileLeader registers a function for the leader. Call WhileLeader before Run. The function runs in
// each term in which the local head is the leader, and starts when the local state contains the entries
// of earlier terms. The context ends with the term, and the function must then return, because the
// next term waits for the return. After an error, the function is called again with a backoff.
// After nil, the function is not called again in the same term.
func (p *Peer) WhileLeader(f func(ctx context.Context) error) { p.functions = append(p.functions, f) }

// Run runs the peer until ctx ends or Close is called. After the end of ctx, Run transfers
// leadership, leaves gossip and closes the peer. Each step has a timeout, a few seconds in total. A
// failed transfer is not an error, because the last head of a cluster finds no new leader.
func (p *Peer) Run(ctx context.Context) error {
	running, cancel := context.WithCancel(ctx)
	defer cancel()
	parts, running := errgroup.WithContext(running)
	parts.Go(func() error {
		p.keepJoined(running)
		return nil
	})
	parts.Go(func() error {
		p.publishHealth(running, p.disk, &p.replica.transport.trust)
		return nil
	})
	parts.Go(func() error {
		l := leadership{replica: p.replica, log: p.log, functions: p.functions}
		return l.run(running)
	})
	select {
	case <-running.Done(): // ctx has ended, or a part has failed
	case <-p.machine.running.Done():
	case <-p.closing:
	}
	cancel()
	err := errors.Join(p.machine.halted(), parts.Wait())
	select {
	case <-p.closing:
	default:
		p.HandOver()
		p.leave()
	}
	return errors.Join(err, p.Close())
}

// HandOver transfers leadership to any remote voter, if the local head is the leader. The timeout is
// two seconds. Run calls HandOver at the end. Callers with a longer shutdown should call HandOver
// before the shutdown.
func (p *Peer) HandOver() {
	if !p.IsLeader() {
		return
	}
	ctx, cancel := context.WithTimeout(context.Background(), handOverTimeout)
	defer cancel()
	if err := p.TransferLeadership(ctx); err != nil {
		p.log.Info("leadership not handed over", "err", err)
	}
}

// Recheck closes raft connections to heads whose certificates are no longer accepted. Call Recheck
// after a change of Config.TLS or Config.Authorize.
func (p *Peer) Recheck() { p.replica.transport.stream.Recheck() }

// Close stops the peer immediately without a message, and the remote heads detect a failure. Use
// Close instead of Run, and in tests of a sudden failure.
func (p *Peer) Close() error {
	p.close.Do(func() {
		close(p.closing)
		p.closeErr = errors.Join(p.gossip.close(), p.replica.close())
	})
	return p.closeErr
}

package consensus

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
)

const (
	// raft takes a snapshot when the log has snapshotThreshold entries since the last
	// snapshot. raft keeps trailingLogs older entries: after a short absence, a head receives
	// entries instead of the whole state. compact.go has further limits for expensive entries.
	snapshotThreshold = 8192
	trailingLogs      = 10240
	snapshotInterval  = 2 * time.Minute
	snapshotsKept     = 2

	// lockTimeout is how long to wait until another process unlocks raft.db.
	lockTimeout = time.Second

	// enqueueTimeout bounds how long a busy leader may take to accept a proposal whose context
	// has no deadline.
	enqueueTimeout = 10 * time.Second

	// drainTimeout bounds how long close waits for running calls.
	drainTimeout = time.Second
)

// core is raft with the methods that the other parts of replica use.
type core struct {
	name      string
	raft      *raft.Raft
	transport *transport
	started   time.Time

	leaderChanged signal
	calls         calls
}

// replica is the copy of the replicated log and of the state on the local head.
type replica struct {
	*core
	*reads
	*voters
	*storage
	machine *machine

	synced  atomic.Uint64 // the result of SyncApplied
	syncing atomic.Bool   // SyncApplied runs an fsync
	closed  chan struct{}
}

// openReplica restores the state from disk and starts raft.
func openReplica(cfg *Config, fsm raft.FSM, trans *transport, logger hclog.Logger) (r *replica, err error) {
	disk, err := openStorage(cfg, logger)
	if err != nil {
		return nil, err
	}
	defer func() {
		if err != nil {
			_ = disk.close()
		}
	}()
	c := &core{name: cfg.Name, transport: trans, started: time.Now()}
	r = &replica{
		core:    c,
		reads:   &reads{core: c},
		voters:  &voters{core: c, log: cfg.Logger},
		storage: disk,
		machine: newMachine(fsm),
		closed:  make(chan struct{}),
	}
	if err := r.restore(r.machine, cfg.Logger); err != nil {
		return nil, fmt.Errorf("restoring the state from %s: %w", cfg.Dir, err)
	}
	r.machine.file = r.applied

	trans.heartbeat = cfg.Timing.Heartbeat * 4 / 10
	conf := raft.DefaultConfig()
	conf.LocalID = raft.ServerID(cfg.Name)
	conf.HeartbeatTimeout = cfg.Timing.Heartbeat
	conf.ElectionTimeout = cfg.Timing.Election
	conf.LeaderLeaseTimeout = cfg.Timing.Lease
	conf.CommitTimeout = cfg.Timing.Commit
	conf.SnapshotThreshold = snapshotThreshold
	conf.SnapshotInterval = snapshotInterval
	conf.TrailingLogs = trailingLogs
	conf.NoSnapshotRestoreOnStart = true // see storage.restore
	conf.ShutdownOnRemove = false        // a removed leader steps down, and the caller decides what follows
	conf.NoLegacyTelemetry = true
	conf.Logger = logger
	r.disk.update(func() { r.disk.handOver = r.requestElection })
	if r.raft, err = raft.NewRaft(conf, r.machine, watchedLog{r.store, trans}, r.store, r.snaps, trans); err != nil {
		return nil, fmt.Errorf("starting raft from %s: %w", cfg.Dir, err)
	}
	// raft calls the filter function synchronously after each change. The observer has no
	// channel, because a full channel would lose changes.
	r.raft.RegisterObserver(raft.NewObserver(nil, false, func(o *raft.Observation) bool {
		switch o.Data.(type) {
		case raft.LeaderObservation, raft.RaftState:
			r.leaderChanged.fire()
		}
		return false
	}))
	go r.receive()
	go r.compact(cfg.Logger)
	return r, nil
}

// close stops raft without informing the remote heads.
func (r *replica) close() error {
	// raft drops the queue of the state machine when it stops, and callers would wait forever
	// for the dropped entries.
	r.calls.drain(drainTimeout)
	close(r.closed)
	stopped := r.raft.Shutdown()
	// The transport is closed first, because raft waits for its running requests.
	errs := []error{r.transport.Close(), stopped.Error(), r.storage.close()}
	if err := errors.Join(errs...); err != nil {
		return fmt.Errorf("closing the raft log: %w", err)
	}
	return nil
}

// RaftAddr returns the address at which the local head receives raft messages.
func (r *replica) RaftAddr() netip.AddrPort { return r.transport.stream.advertise }

// HasState reports whether the local head is or was member of a cluster. A head without state waits
// for the leader of a cluster.
func (r *replica) HasState() (bool, error) {
	has, err := raft.HasExistingState(r.store, r.store, r.snaps)
	if err != nil {
		return false, fmt.Errorf("looking for the state of a cluster: %w", err)
	}
	return has, nil
}

// Bootstrap makes the local head the only voter of a new cluster. If the disk contains any state,
// the error is [ErrHasState]. Bootstrap does not wait for the election, which takes up to twice
// Timing.Heartbeat.
func (r *replica) Bootstrap(ctx context.Context) error {
	err := r.await(ctx, func(time.Duration) raft.Future {
		return r.raft.BootstrapCluster(raft.Configuration{Servers: []raft.Server{{
			Suffrage: raft.Voter,
			ID:       raft.ServerID(r.name),
			Address:  r.transport.LocalAddr(),
		}}})
	})
	if errors.Is(err, raft.ErrCantBootstrap) {
		return ErrHasState
	}
	if err != nil {
		return fmt.Errorf("beginning a new cluster: %w", err)
	}
	return nil
}

// Apply proposes an entry and waits until the local state machine has applied the entry.
// Apply returns the result of the state machine and the index of the entry, for
// WaitApplied on remote heads.
//
// Only the leader can apply entries. A follower returns [ErrNotLeader] with the name of the
// leader, or [ErrNoLeader]. With these errors, and with the error of the context alone, the
// entry was not written. If leadership is lost or ctx ends after raft has accepted the
// entry, the error is [ErrOutcomeUnknown].
func (r *core) Apply(ctx context.Context, data []byte) (any, uint64, error) {
	if r.IsLeader() && r.mustHandOver() {
		return nil, 0, fmt.Errorf("%w: %w", ErrNoLeader, errBarred)
	}
	return r.propose(ctx, raft.Log{Data: data})
}

// Barrier writes an entry without a command and returns the index. When Barrier returns, the local
// state contains every entry that was committed before the call. A remote head has the same state
// after WaitApplied with the index. Restarted heads use a barrier to detect the end of replication.
func (r *reads) Barrier(ctx context.Context) (uint64, error) {
	term := r.raft.CurrentTerm()
	_, index, err := r.propose(ctx, raft.Log{Extensions: barrier})
	if err == nil && r.raft.CurrentTerm() == term {
		r.barrierTerm.Store(term)
	}
	return index, err
}

func (r *core) propose(ctx context.Context, log raft.Log) (any, uint64, error) {
	var future raft.ApplyFuture
	err := r.await(ctx, func(enqueue time.Duration) raft.Future {
		future = r.raft.ApplyLog(log, enqueue)
		return future
	})
	if err == nil {
		err, _ = future.Response().(error) // the state machine has halted
	}
	if err != nil {
		return nil, 0, r.explain(err)
	}
	return future.Response(), future.Index(), nil
}

// AppliedIndex returns the index of the last entry in the local state machine. After [New], the index is the same as before the head stopped.
func (r *replica) AppliedIndex() uint64 { return r.machine.applied.get() }

// CommitIndex returns the last known commit index. The index is 0 until the local head is the leader
// or has received a message of the leader.
func (r *replica) CommitIndex() uint64 { return r.raft.CommitIndex() }

// WaitApplied waits until the local state machine has applied an entry. The index may
// come from Apply, Barrier or CommitIndex on any head. With the index of the leader,
// WaitApplied waits for the end of replication.
func (r *replica) WaitApplied(ctx context.Context, index uint64) error {
	return r.machine.applied.wait(ctx, index, r.closed)
}

// await starts a raft operation and waits for the result or for the end of ctx. The operation
// continues after the end of ctx, because raft has no contexts.
func (r *core) await(ctx context.Context, begin func(enqueue time.Duration) raft.Future) error {
	if ctx.Err() != nil {
		return fmt.Errorf("%w: %w", errNotBegun, context.Cause(ctx))
	}
	enqueue := enqueueTimeout
	if deadline, ok := ctx.Deadline(); ok {
		enqueue = max(time.Until(deadline), time.Nanosecond) // 0 means no timeout
	}
	if !r.calls.begin() {
		return ErrClosed
	}
	done := make(chan error, 1)
	go func() {
		defer r.calls.end()
		done <- begin(enqueue).Error()
	}()
	select {
	case err := <-done:
		return err
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

// explain converts an error of raft into an error of this package.
func (r *core) explain(err error) error {
	switch {
	case errors.Is(err, ErrClosed), errors.Is(err, errNotBegun):
		return err
	case errors.Is(err, raft.ErrNotLeader):
		if leader, ok := r.Leader(); ok && leader != r.name {
			return &NotLeaderError{Leader: leader}
		}
		return ErrNoLeader
	case errors.Is(err, raft.ErrLeadershipTransferInProgress):
		return ErrNoLeader
	case errors.Is(err, errNotStored):
		return fmt.Errorf("%w: this head was the leader and cannot write its log: %w", ErrNoLeader, err)
	case errors.Is(err, raft.ErrEnqueueTimeout):
		return fmt.Errorf("%w: the leader did not accept the proposal in time: %w", errNotBegun, context.DeadlineExceeded)
	}
	return fmt.Errorf("%w: %w", ErrOutcomeUnknown, err)
}

package consensus

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"
)

// barrier marks the entries of Barrier, in Log.Extensions. The state machine of the caller
// does not receive barriers.
//
// Followers do not apply raft's own barriers, and could not wait for them.
var barrier = []byte("barrier")

// machine wraps the state machine of the caller and records the last applied entry.
// raft.AppliedIndex is less useful, because it includes entries in the queue of the state machine.
//
// raft passes commands, configurations and snapshots to a state machine, but not the empty
// entry at the beginning of a term. Therefore each new leader writes a barrier (see leadership), and
// callers of WaitApplied are woken soon, for every committed index.
//
// If the state machine returns an error for an entry or a snapshot, machine halts: the state stays as it is, and [Peer.Run]
// returns the error. The entry or the snapshot remains on the disk, for a release that can read it.
type machine struct {
	fsm     raft.FSM
	applied watermark
	file    *appliedFile // nil during storage.restore

	running context.Context // its cause is the reason of the halt
	halt    context.CancelCauseFunc

	restored uint64 // the last entry that storage.restore has applied
	behind   bool   // raft has not reached the restored entry yet

	replay atomic.Int64 // nanoseconds that the entries since the newest snapshot have taken
}

var _ raft.ConfigurationStore = (*machine)(nil)

func newMachine(fsm raft.FSM) *machine {
	m := &machine{fsm: fsm}
	m.running, m.halt = context.WithCancelCause(context.Background())
	return m
}

// halted returns the reason of the halt, or nil.
func (m *machine) halted() error { return context.Cause(m.running) }

// Apply implements raft.FSM.
func (m *machine) Apply(log *raft.Log) any {
	if err := m.halted(); err != nil {
		return err
	}
	if m.skip(log.Index) {
		return nil
	}
	var result any
	if !bytes.Equal(log.Extensions, barrier) {
		start := time.Now()
		result = m.fsm.Apply(log)
		m.replay.Add(int64(time.Since(start)))
	}
	if err, failed := result.(error); failed {
		m.halt(fmt.Errorf("applying entry %d: %w", log.Index, err))
		return m.halted()
	}
	if m.file != nil {
		m.file.write(log.Index, log.Term)
	}
	m.applied.raise(log.Index)
	return result
}

// skip reports whether storage.restore has already applied an entry.
func (m *machine) skip(index uint64) bool {
	m.behind = index < m.restored
	return index <= m.restored
}

// StoreConfiguration implements raft.ConfigurationStore. raft calls it in the order of the log.
func (m *machine) StoreConfiguration(index uint64, _ raft.Configuration) {
	if m.halted() == nil && !m.skip(index) {
		m.applied.raise(index)
	}
}

// Snapshot implements raft.FSM. raft labels the snapshot with the last entry from raft. If the state
// is newer, because of storage.restore, there must be no snapshot yet.
func (m *machine) Snapshot() (raft.FSMSnapshot, error) {
	if err := m.halted(); err != nil {
		return nil, err
	}
	if m.behind {
		return nil, raft.ErrNothingNewToSnapshot
	}
	m.replay.Store(0) // if the snapshot fails, further entries cause the next attempt
	return m.fsm.Snapshot()
}

// Restore implements raft.FSM. The reader contains the index of the snapshot, because raft does not
// pass the index.
func (m *machine) Restore(src io.ReadCloser) error {
	inner := src
	if w, ok := src.(raft.ReadCloserWrapper); ok {
		inner = w.WrappedReadCloser()
	}
	snapshot, ok := inner.(*snapshotReader)
	if !ok {
		return errors.New("restoring a snapshot of unknown index") // a bug: snapshots.Open returns all readers
	}
	if err := m.fsm.Restore(src); err != nil {
		m.halt(fmt.Errorf("restoring the snapshot of entry %d: %w", snapshot.index, err))
		return err
	}
	m.restored, m.behind = 0, false
	m.replay.Store(0)
	m.applied.raise(snapshot.index)
	return nil
}

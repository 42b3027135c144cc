package consensus

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net/netip"
	"time"

	"github.com/hashicorp/raft"
)

// Restore replaces the state of the whole cluster with an earlier snapshot of the state machine,
// which has size bytes. Only the leader can restore; the errors are the
// errors of Apply. The voters stay the same. Restore returns when a majority has the snapshot,
// and absent heads receive the snapshot later.
//
// Restore reads the whole snapshot before the first change. The state machine must accept the
// snapshot, otherwise raft panics.
func (r *replica) Restore(ctx context.Context, snapshot io.Reader, size int64) error {
	state, err := complete(snapshot, size)
	if err != nil {
		return fmt.Errorf("reading the snapshot to restore: %w", err)
	}
	if !r.IsLeader() {
		return r.explain(raft.ErrNotLeader)
	}
	meta := &raft.SnapshotMeta{Version: raft.SnapshotVersionMax, Size: size}
	err = r.await(ctx, func(enqueue time.Duration) raft.Future {
		return finished{r.raft.Restore(meta, state, enqueue)}
	})
	if err != nil {
		return fmt.Errorf("restoring a snapshot: %w", r.explain(err))
	}
	return nil
}

// complete verifies that a snapshot is readable and has the size, and returns a reader at the start of the snapshot. A file is
// read twice, because a snapshot can be too large for the memory.
func complete(snapshot io.Reader, size int64) (io.Reader, error) {
	var state bytes.Buffer
	to := io.Writer(&state)
	file, seeks := snapshot.(io.ReadSeeker)
	if seeks {
		to = io.Discard
	}
	n, err := io.Copy(to, io.LimitReader(snapshot, size+1))
	switch {
	case err != nil:
		return nil, err
	case n != size:
		return nil, fmt.Errorf("the size is not %d bytes", size)
	case seeks:
		_, err = file.Seek(-size, io.SeekCurrent)
		return file, err
	}
	return &state, nil
}

// finished is a raft.Future with a known result.
type finished struct{ err error }

func (f finished) Error() error { return f.err }

// Recover makes the local head the only voter of its cluster, after the majority of the voters
// is lost for good. The Peer of the local head must be closed. Recover keeps the entries of the
// local head. Recover uses fsm for the conversion, and fsm must not be used afterwards. Then [New]
// returns a Peer for a cluster with a single head, and more heads can join.
//
// Recover is the last resort and has disadvantages:
//
//   - Committed entries are lost if the local head had not received them.
//   - Uncommitted entries become committed, although the proposer may have received
//     [ErrOutcomeUnknown].
//   - The lost heads must never return with their old state, because together they would be
//     a majority of the old cluster. Erase their data first.
func Recover(cfg Config, fsm raft.FSM) (err error) {
	if err := cfg.prepare(); err != nil {
		return err
	}
	logger := newRaftLog(context.Background(), cfg.Logger, new(limiter))
	disk, err := openStorage(&cfg, logger)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, disk.close()) }()
	if has, err := raft.HasExistingState(disk.store, disk.store, disk.snaps); err != nil || !has {
		return errors.Join(err, fmt.Errorf("recovering from %s: there is no state of a cluster, so nothing to recover", cfg.Dir))
	}
	conf := raft.DefaultConfig()
	conf.LocalID = raft.ServerID(cfg.Name)
	conf.Logger = logger
	self := raft.ServerAddress(netip.AddrPortFrom(cfg.Advertise, uint16(cfg.RaftPort)).String())
	_, trans := raft.NewInmemTransport(self) // only encodes the address
	alone := raft.Configuration{Servers: []raft.Server{{Suffrage: raft.Voter, ID: conf.LocalID, Address: self}}}
	if err := raft.RecoverCluster(conf, newMachine(fsm), disk.store, disk.store, disk.snaps, trans, alone); err != nil {
		return fmt.Errorf("recovering from %s: %w", cfg.Dir, err)
	}
	return nil
}

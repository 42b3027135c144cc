package mesh

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"time"

	"github.com/clustervision/luna/consensus"
	"github.com/clustervision/luna/fsm"
	"github.com/clustervision/luna/inventory"
)

// Replica reads and changes the replicated state. Every head accepts reads and changes, and passes
// them on to the leader if necessary.
type Replica struct {
	// BeforeAdmission is called on the leader before the admission of a head. The leader then moves
	// the cluster's clock to the present time, because join tokens expire by that clock.
	BeforeAdmission func(context.Context)

	name    string
	peer    *consensus.Peer
	machine *fsm.Machine
	members *Members
	monitor *Monitor
	clients *clients
	shared  sharedCall
	log     *slog.Logger
}

// View returns the inventory of the local head.
func (r *Replica) View() *inventory.Inventory { return r.machine.View() }

// Changed returns a channel that is closed at the next change of the state. Take the channel before
// View, to miss no change.
func (r *Replica) Changed() <-chan struct{} { return r.machine.Changed() }

// errDisk means a failed disk: the local head cannot apply changes.
var errDisk = errors.New("its disk fails")

// Fresh returns when the local head has applied every change from before the call. Without a leader, Fresh
// returns an error with the age of the local inventory.
func (r *Replica) Fresh(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, readTimeout)
	defer cancel()
	old := func(age time.Duration, why error) error {
		return fmt.Errorf("this is the state of head '%s' at %s, and may be old: %w", r.name, timeOfDay(time.Now().Add(-age)), why)
	}
	for {
		if err := r.monitor.Excluded(); err != nil {
			return old(r.monitor.Age(), err)
		}
		leader := r.peer.LeaderChanged()
		index, err := r.readIndex(ctx)
		if err == nil {
			if err = r.waitApplied(ctx, index); errors.Is(err, context.DeadlineExceeded) && r.peer.CommitIndex() >= index {
				return old(r.monitor.Age(), errors.New("the head is still applying changes"))
			}
		}
		if err == nil {
			return nil
		}
		if errors.Is(err, errDisk) {
			return old(r.monitor.Age(), err)
		}
		if contact := r.peer.LastContact(); ctx.Err() != nil || contact > contactTimeout {
			return old(contact, errors.New(r.members.MissingVoters()))
		}
		Wait(ctx, leader, 50*time.Millisecond)
	}
}

// FreshForChange is Fresh for a change that depends on the newest state. A read soon answers from the last inventory, but a change
// has no such way out, so it waits for a slow election like every other change.
func (r *Replica) FreshForChange(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, writeTimeout)
	defer cancel()
	for {
		err := r.Fresh(ctx)
		isHopeless := errors.Is(err, errDisk) || r.monitor.Excluded() != nil || r.members.NoLeaderPossible()
		if err == nil || isHopeless || !Sleep(ctx, 100*time.Millisecond) {
			return err
		}
	}
}

// CatchUp makes a short attempt to apply every change from before the call.
func (r *Replica) CatchUp(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, catchUpTimeout)
	defer cancel()
	index, err := r.readIndex(ctx)
	if err != nil {
		return err
	}
	return r.peer.WaitApplied(ctx, index)
}

// SharedCatchUp is CatchUp for requests of unknown senders. Concurrent requests share a call, and cannot
// overload the leader.
func (r *Replica) SharedCatchUp(ctx context.Context) error { return r.shared.call(ctx, r.CatchUp) }

// readIndex returns Raft's read index: after a head has applied the log up to the index, the inventory of the
// head is the newest. The leader first asks a majority to confirm the leadership.
func (r *Replica) readIndex(ctx context.Context) (uint64, error) {
	index, err := r.peer.ReadIndex(ctx)
	if leader, ok := r.leaderOf(err); ok {
		return r.clients.of(leader).ReadIndex(ctx)
	}
	return index, err
}

// HasLeader reports whether a head leads and has contact to a majority.
func (r *Replica) HasLeader(ctx context.Context) bool {
	_, err := r.readIndex(ctx)
	return err == nil
}

// leaderOf returns the leader from a NotLeaderError. For a different error, and for a leader unknown to the
// inventory, leaderOf returns false.
func (r *Replica) leaderOf(err error) (*inventory.Head, bool) {
	var other *consensus.NotLeaderError
	if !errors.As(err, &other) {
		return nil, false
	}
	return r.View().Head(other.Leader)
}

// ReadIndex answers the readIndex of a remote head, if the local head leads.
func (r *Replica) ReadIndex(ctx context.Context) (uint64, error) {
	index, err := r.peer.ReadIndex(ctx)
	if err != nil {
		return 0, inventory.Errorf(inventory.KindUnavailable, "head", r.name, "%v", err)
	}
	return index, nil
}

// WaitFor waits until the state meets a condition.
func (r *Replica) WaitFor(ctx context.Context, condition func(*inventory.Inventory) bool) error {
	for {
		changed := r.Changed()
		if condition(r.View()) {
			return nil
		}
		select {
		case <-ctx.Done():
			return inventory.Errorf(inventory.KindUnavailable, "head", r.name, "timeout: this head does not have the newest state yet: %s", r.members.MissingVoters())
		case <-changed:
		}
	}
}

// waitApplied waits until the local head has applied a log entry. If the disk fails, waitApplied returns
// errDisk at once, because the wait may last until a person has repaired the disk.
func (r *Replica) waitApplied(ctx context.Context, index uint64) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	go func() { // ends with this call
		for {
			changed := r.peer.DiskChanged()
			if err := r.peer.DiskError(); err != nil {
				cancel(fmt.Errorf("%w: %w", errDisk, err))
			}
			select {
			case <-changed:
			case <-ctx.Done():
				return
			}
		}
	}()
	err := r.peer.WaitApplied(ctx, index)
	if cause := context.Cause(ctx); err != nil && errors.Is(cause, errDisk) {
		return cause
	}
	return err
}

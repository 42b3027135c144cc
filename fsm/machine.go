// Package fsm implements the replicated state machine. The state machine applies the commands of package inventory in
// the order of the Raft log. DESIGN.md describes the steps.
//
// [Machine.Apply] depends only on the state and the command: the same log leads to the same state on every head. For
// this reason, Apply reads no clock, no disk and no map in random order. Times and random IDs are fields of the
// command. A command is applied completely or not at all. If a command is refused, the result contains the error.
//
// [Machine.View] returns an immutable state, and readers need no lock. A program that follows the state repeats three
// steps: get the channel of [Machine.Changed], process the View, and wait for the channel.
package fsm

import (
	"errors"
	"fmt"
	"io"
	"sync"
	"sync/atomic"

	"github.com/hashicorp/raft"

	"github.com/clustervision/luna/inventory"
)

// Machine contains the inventory of a head. New returns an empty Machine.
type Machine struct {
	view atomic.Pointer[inventory.Inventory]

	mu        sync.Mutex
	changed   chan struct{} // closed and replaced after each change
	checksums *checksums    // never empty
}

var _ raft.FSM = (*Machine)(nil)

// New returns a machine with an empty inventory.
func New() *Machine {
	m := &Machine{changed: make(chan struct{}), checksums: &checksums{{}}}
	m.view.Store(inventory.Empty())
	return m
}

// View returns the current inventory.
func (m *Machine) View() *inventory.Inventory { return m.view.Load() }

// Changed returns a channel that is closed at the next change of the state. Call Changed before View: otherwise a
// change between the two calls is missed.
func (m *Machine) Changed() <-chan struct{} {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.changed
}

// Apply applies a committed entry of the Raft log and returns an inventory.Result. If the agent cannot decode the entry,
// Apply returns an error, and the head must stop: a head that skips an entry would have a different state.
//
// The command must have passed [inventory.Inventory.CheckRequest] of this release or of an earlier release.
func (m *Machine) Apply(entry *raft.Log) any {
	e, err := inventory.Decode(entry.Data)
	if err != nil {
		return err
	}
	inv, sum := m.Checksum()
	// A head can send an old version shortly after the mesh has changed to a new format. The new rules apply, because
	// every head supports the new format.
	e.Version = max(e.Version, inv.Format())
	if e.Request != "" {
		if r, ok := inv.Receipt(e.Request); ok {
			return r
		}
	}
	tx := inv.Begin()
	defer tx.Abort()
	result := execute(tx, e, entry.Index)
	if result.Error != nil {
		return result
	}
	result.Entry = tx.Log(e)
	if undo, ok := e.Command.(inventory.UndoChange); ok {
		tx.MarkUndone(undo.Entry, result.Entry)
	}
	if e.Request != "" {
		tx.Remember(e.Request, result)
	}
	if tx.Format() == inv.Format() {
		sum += inventory.ChecksumChange(tx)
	} else {
		sum = tx.Checksum() // the records have more fields now
	}
	m.publish(tx.Commit(entry.Index), sum, false)
	return result
}

// execute applies a command to an open Tx, by the rules of the version in the envelope.
func execute(tx *inventory.Tx, e inventory.Envelope, index uint64) inventory.Result {
	enterFormat(tx, e)
	value, err := dispatch(tx, e)
	if err == nil {
		err = follow(tx, e, index)
	}
	if err != nil {
		return inventory.Result{Error: inventory.AsError(err)}
	}
	var result inventory.Result
	if value != nil {
		result.Value = tx.Marshal(value)
	}
	return result
}

// follow draws the conclusions from the changes of any command.
func follow(tx *inventory.Tx, e inventory.Envelope, index uint64) error {
	if predates(tx, formatUnplugged) {
		return followBefore11(tx, e, index)
	}
	if err := followAddresses(tx); err != nil {
		return err
	}
	endRequests(tx, e)
	unbooted := unbootedMachines(tx)
	followMachines(tx, e.At)
	tx.Retire(index)
	freeUnbooted(tx, unbooted)
	tx.FollowImages()
	if predates(tx, formatGroupVersions) {
		followStaging(tx, e.Command)
	} else {
		followPromotions(tx)
	}
	if !predates(tx, formatFileDrafts) {
		tx.FollowFiles()
	}
	followUploads(tx)
	return nil
}

// Preview checks a new command and applies the command to a copy of the state. Preview returns the result, the changes
// and the new state. The state of the machine does not change.
func (m *Machine) Preview(e inventory.Envelope) (inventory.Result, []inventory.Change, *inventory.Inventory) {
	tx := m.View().Fork()
	e.Version = tx.Format()
	defer tx.Abort()
	err := tx.CheckRequest(e.Command)
	if err == nil && e.Version < inventory.FormatVersion {
		_, err = e.Encode() // refuses what the older heads do not know
	}
	if err != nil {
		return inventory.Result{Error: inventory.AsError(err)}, nil, nil
	}
	result := execute(tx, e, tx.Index+1)
	if result.Error != nil {
		return result, nil, nil
	}
	changes := tx.Changes()
	return result, changes, tx.Commit(tx.Index)
}

// publish replaces the state. The checksums between the former state and a restored state are unknown.
func (m *Machine) publish(next *inventory.Inventory, sum uint64, restored bool) {
	m.mu.Lock()
	if restored {
		*m.checksums = nil
	}
	*m.checksums = m.checksums.add(next.Index, sum)
	m.view.Store(next)
	close(m.changed)
	m.changed = make(chan struct{})
	m.mu.Unlock()
}

// Snapshot returns the current state. Raft writes the snapshot while the machine applies more commands.
func (m *Machine) Snapshot() (raft.FSMSnapshot, error) { return snapshot{m.View()}, nil }

// Restore replaces the state by the state in a snapshot.
func (m *Machine) Restore(r io.ReadCloser) error {
	defer r.Close()
	inv, err := inventory.Read(r)
	if err != nil {
		return err
	}
	m.publish(inv, inv.Checksum(), true)
	return nil
}

type snapshot struct{ inv *inventory.Inventory }

func (s snapshot) Persist(sink raft.SnapshotSink) error {
	if _, err := s.inv.WriteTo(sink); err != nil {
		return errors.Join(fmt.Errorf("write snapshot: %w", err), sink.Cancel())
	}
	return sink.Close()
}

func (snapshot) Release() {}

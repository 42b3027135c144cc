package api

import (
	"bytes"
	"context"
	"encoding/json"
	"slices"
	"strings"

	"github.com/clustervision/luna/checks/addresses"
	"github.com/clustervision/luna/checks/erasure"
	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/node/maintenance"
	"github.com/clustervision/luna/rollout/targets"
)

// Written is the answer to a change or to the dry run of a change.
type Written struct {
	Entry   uint64   `json:"entry" doc:"number of the log entry, for undo; 0 after a dry run or if nothing changed"`
	Names   []string `json:"names,omitempty" doc:"names of the added nodes"`
	Notice  string   `json:"notice,omitempty" doc:"notices about the change, one per line"`
	Changes []Change `json:"changes,omitempty" doc:"expected changes; only in the answer to a dry run"`
	// The following fields depend only on the recorded changes, not on the type of the command.
	Summary  string   `json:"summary,omitempty" doc:"short description of the changes"`
	Undoable bool     `json:"undoable,omitempty" doc:"an undo of the entry can revert the change"`
	Warnings []string `json:"warnings,omitempty" doc:"side effects beyond the request, for example the loss of a node's MAC address"`
	// Sync is no part of Notice, because Ansible turns notices into warnings.
	Sync string `json:"sync,omitempty" doc:"selection with the running nodes whose files or accounts the change affects; missing after a dry run"`
}

// Describe sets Summary, Undoable and Warnings from the changes of a command. now is the state after the changes.
func (w *Written) Describe(c inventory.Command, changes []inventory.Change, now *inventory.Inventory) {
	w.describe(inventory.IntentOf(c), changes, now)
}

func (w *Written) describe(intent inventory.Intent, changes []inventory.Change, now *inventory.Inventory) {
	w.Summary, w.Undoable, w.Warnings = inventory.Summary(changes, now), inventory.Undoable(changes), intent.Losses(changes, now)
	w.Warnings = append(w.Warnings, lostKeys(changes, now)...)
}

// WrittenOf returns the answer to an applied command.
func WrittenOf(inv *inventory.Inventory, c inventory.Command, r inventory.Result) Written {
	return writtenOf(inv, inventory.IntentOf(c), r)
}

func writtenOf(inv *inventory.Inventory, intent inventory.Intent, r inventory.Result) Written {
	w := Written{Entry: r.Entry}
	if e, ok := inv.Entry(r.Entry); ok && r.Entry != 0 {
		w.describe(intent, e.Changes, inv)
	}
	return w
}

// Change is an object before and after a change. Both have the fields of documents (luna export), except for heads
// and image versions.
type Change struct {
	Object string `json:"object" doc:"type of the object"`
	Name   string `json:"name"`
	Was    string `json:"was,omitempty" doc:"previous name of a renamed object"`
	Before any    `json:"before" doc:"previous state; null if the object is new"`
	After  any    `json:"after" doc:"new state; null if the object was deleted"`
}

// changesOf renders the changes between two states. Without secrets, the passwords are masked, but not the scripts.
func changesOf(ctx context.Context, before, after *inventory.Inventory, changes []inventory.Change, secrets bool) []Change {
	list := make([]Change, 0, len(changes))
	reveal(ctx, secrets || slices.ContainsFunc(changes, func(c inventory.Change) bool { return c.Object == "group" }))
	for _, c := range changes {
		was, is := c.Docs(before, after)
		if !secrets {
			was, is = inventory.MaskChange(was, is)
		}
		change := Change{Object: c.Object, Name: c.Name, Before: encoded(was), After: encoded(is)}
		var old struct {
			Name string `json:"name"`
		}
		if json.Unmarshal(c.Before, &old) == nil && old.Name != c.Name {
			change.Was = old.Name
		}
		list = append(list, change)
	}
	return list
}

// encoded returns the JSON of an object, which needs a third of the memory of the object. After an error, encoded returns the
// object, and the encoder of the answer reports the error.
func encoded(o any) any {
	if m, ok := o.(json.Marshaler); ok {
		if b, err := m.MarshalJSON(); err == nil {
			return json.RawMessage(bytes.Clone(b)) // without spare capacity
		}
	}
	return o
}

// StateBackend reads and changes the replicated state.
type StateBackend interface {
	// View returns the inventory of the local head.
	View() *inventory.Inventory
	// Fresh returns when View has all changes from before the call. If the local head cannot confirm the newest
	// state, the error has the reason. An *inventory.Error means that the head must not answer at all.
	Fresh(ctx context.Context) error
	// Prepare completes a command. Prepare returns an error if the local head lacks a directory, a kernel or a user
	// for the command.
	Prepare(ctx context.Context, c inventory.Command) (inventory.Command, error)
	// Notices returns warnings about a valid command, for example about a setting without effect.
	Notices(c inventory.Command) []string
	// Preview returns the result, the changes and the resulting state of a command without applying the command.
	Preview(by inventory.Asker, c inventory.Command) (inventory.Result, []inventory.Change, *inventory.Inventory, error)
	// Propose commits a command and returns when the local head has applied the command. If the state machine
	// refuses the command, the error is in the result.
	Propose(ctx context.Context, by inventory.Asker, c inventory.Command) (inventory.Result, error)
	// Forwarded applies a command of a remote head, if the local head is the leader. Otherwise Forwarded returns an
	// error and does not forward the command again.
	Forwarded(ctx context.Context, command []byte) (Applied, error)
	// ReadIndex returns the index of the newest state in the Raft log, if the local head is the leader.
	ReadIndex(ctx context.Context) (uint64, error)
}

// reviewer is a StateBackend that examines the result of each command.
type reviewer interface {
	// Review returns an error to refuse the command, or warnings.
	Review(c inventory.Command, before, after *inventory.Inventory) (warnings []string, err error)
}

// review applies the rules of the head to the result of a command.
func review(b StateBackend, c inventory.Command, before, after *inventory.Inventory) (warnings []string, err error) {
	err = inventory.CheckGrowth(c, before, after)
	if judge, ok := b.(reviewer); ok && err == nil {
		return judge.Review(c, before, after)
	}
	return nil, err
}

type dryRunKey struct{}

// preview returns an error if a command would exceed the capacity of the cluster, or fails the review. For a dry run, preview also
// returns the result and the expected changes. Otherwise the leader decides about all other errors, because the local state may be old.
func preview(ctx context.Context, b Backend, c inventory.Command, dry bool) (r inventory.Result, out Written, err error) {
	now := b.View()
	r, changes, then, err := b.Preview(caller(ctx).asker(), c)
	if err != nil && dry {
		return r, out, err
	}
	if then == nil {
		return r, out, nil
	}
	if by := caller(ctx); by.Role < RoleAdmin && erasure.EnablesNetboot(now, then) {
		refusal := denied(by, RoleAdmin)
		refusal.Text = "without localboot, a node would start its netboot entry. " + refusal.Text
		return r, out, refusal
	}
	warnings, err := review(b, c, now, then)
	if err == nil && dry {
		out.Describe(c, changes, then)
		out.Changes = changesOf(ctx, now, then, changes, false)
		out.Notice = strings.Join(append(lostKeys(changes, then), warnings...), "\n") // for confirmations, and for clients that print no warnings of a dry run
	}
	if err == nil && !dry && len(changes) > 0 {
		out.Sync = unsynced(now, then)
	}
	out.Warnings = append(out.Warnings, warnings...)
	out.announce(addresses.Announce(now, then), dry)
	out.announce(addresses.WaitForHeads(now, then, func() []string { return absentHeads(ctx, b) }), dry)
	out.announce(targets.Warnings(c, now, then), dry)
	out.announce(maintenance.Warnings(c, now, then), dry)
	out.announce(lostFiles(now, then), dry)
	out.announce(hiddenFiles(now, then), dry)
	out.announce(erasure.Announce(now, then), dry)
	return r, out, err
}

// absentHeads returns the heads that miss a change although they can serve nodes.
func absentHeads(ctx context.Context, b StatusBackend) (names []string) {
	heads, _ := b.Heads(ctx) // a missing warning must not stop the change
	for _, h := range heads {
		if h.State != "alive" && !h.Witness {
			names = append(names, h.Name)
		}
	}
	return names
}

// commit applies a command within the capacity of the cluster. Propose is the last use of the command, so the memory of a large
// document is free while the state machine applies its own copy.
func commit(ctx context.Context, b Backend, c inventory.Command) (inventory.Result, Written, error) {
	r, previewed, err := preview(ctx, b, c, false)
	if err != nil {
		return r, previewed, err
	}
	intent := inventory.IntentOf(c)
	r, err = b.Propose(ctx, caller(ctx).asker(), c)
	out := writtenOf(b.View(), intent, r)
	out.Warnings = append(out.Warnings, previewed.Warnings...)
	out.Sync = previewed.Sync
	return r, out, err
}

// write applies a command, or returns the expected changes if the request is a dry run.
func (s *server) write(ctx context.Context, c inventory.Command) (*body[Written], error) {
	c, err := backend(ctx).Prepare(ctx, c)
	if err != nil {
		return nil, err
	}
	notices := backend(ctx).Notices(c) // compares with the state before the change
	dry, _ := ctx.Value(dryRunKey{}).(bool)
	var added []string
	if apply, ok := c.(inventory.Apply); ok && apply.Mode == inventory.ModeAdd {
		added = apply.Document.Names("node")
	}
	var r inventory.Result
	var out Written
	if dry {
		r, out, err = preview(ctx, backend(ctx), c, true)
	} else {
		r, out, err = commit(ctx, backend(ctx), c)
	}
	if err != nil {
		return nil, err
	}
	if err := r.Into(nil); err != nil {
		return nil, err
	}
	if out.Names = added; added != nil && r.Value != nil {
		err = json.Unmarshal(r.Value, &out.Names) // an automatic name
	}
	out.Undoable = out.Undoable && caller(ctx).Role >= RoleAdmin // an undo needs the role admin
	if out.Entry != 0 || len(out.Changes) > 0 {
		out.Notice = strings.TrimSpace(strings.Join(append(notices, out.Notice), "\n"))
	}
	return &body[Written]{out}, err
}

// apply makes the same change to all named objects.
func apply[T any](ctx context.Context, s *server, names []string, p inventory.Patch[T], in EditQuery, mode inventory.Mode) (*body[Written], error) {
	d, err := inventory.Edit(names, p, in.Increment)
	if err == nil {
		err = d.ValidateIn(backend(ctx).View()) // an invalid request needs no entry in the Raft log
	}
	if err != nil {
		return nil, err
	}
	return s.write(ctx, inventory.Apply{Document: d, Mode: mode, Force: in.Force})
}

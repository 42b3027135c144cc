package server

import (
	"bytes"
	"context"
	"encoding/json"
	"slices"
	"strings"

	"github.com/clustervision/luna/agent/mesh"
	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/checks"
	"github.com/clustervision/luna/inventory"
)

// changesOf renders the changes between two states. Without secrets, the passwords are masked, but not the scripts.
func changesOf(ctx context.Context, before, after *inventory.Inventory, changes []inventory.Change, secrets bool) []api.Change {
	list := make([]api.Change, 0, len(changes))
	reveal(ctx, secrets || slices.ContainsFunc(changes, func(c inventory.Change) bool { return c.Object == "group" }))
	for _, c := range changes {
		was, is := c.Docs(before, after)
		if !secrets {
			was, is = inventory.MaskChange(was, is)
		}
		change := api.Change{Object: c.Object, Name: c.Name, Before: encoded(was), After: encoded(is)}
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
	// PortNotices is the check of the switch ports that a command sets.
	PortNotices(c inventory.Command, before, after *inventory.Inventory) ([]string, error)
	// Preview returns the result, the changes and the resulting state of a command without applying the command.
	Preview(by inventory.Asker, c inventory.Command) (inventory.Result, []inventory.Change, *inventory.Inventory, error)
	// Propose commits a command and returns when the local head has applied the command. If the state machine
	// refuses the command, the error is in the result.
	Propose(ctx context.Context, by inventory.Asker, c inventory.Command) (inventory.Result, error)
	// Forwarded applies a command of a remote head, if the local head is the leader. Otherwise Forwarded returns an
	// error and does not forward the command again.
	Forwarded(ctx context.Context, command []byte) (api.Applied, error)
	// ReadIndex returns the index of the newest state in the Raft log, if the local head is the leader.
	ReadIndex(ctx context.Context) (uint64, error)
}

type dryRunKey struct{}

// preview returns an error if a check refuses a command. For a dry run, preview also returns the result and the expected
// changes. Otherwise the leader decides about all other errors, because the local state may be old.
func preview(ctx context.Context, b Backend, c inventory.Command, dry bool) (r inventory.Result, out api.Written, err error) {
	now := b.View()
	r, changes, then, err := b.Preview(caller(ctx).Asker(), c)
	if err != nil && dry {
		return r, out, err
	}
	if then == nil {
		return r, out, nil
	}
	head := checksFor(ctx, b, caller(ctx))
	faults, err := head.Run(checks.Fault, c, now, then)
	if err != nil {
		return r, out, err
	}
	effects, err := head.Run(checks.Effect, c, now, then)
	if err != nil {
		return r, out, err
	}
	if dry {
		mesh.Describe(&out, inventory.IntentOf(c), changes, then)
		out.Changes = changesOf(ctx, now, then, changes, false)
		out.Notice = strings.Join(append(checks.LostKeys(changes, then), faults...), "\n") // for confirmations, and for clients that print no warnings of a dry run
	} else if len(changes) > 0 {
		out.Sync = unsynced(now, then)
	}
	out.Warnings = append(out.Warnings, faults...)
	announce(&out, effects, dry)
	return r, out, nil
}

// announce adds the effects of a change. Clients print no warnings of a dry run, so these become notices, too.
func announce(w *api.Written, effects []string, dry bool) {
	w.Warnings = append(w.Warnings, effects...)
	if dry {
		for _, text := range effects {
			w.Notice = strings.TrimSpace(w.Notice + "\nafter this change, " + text)
		}
	}
}

// commit applies a command that passes the checks. Propose is the last use of the command, so the memory of a large
// document is free while the state machine applies its own copy.
func commit(ctx context.Context, b Backend, c inventory.Command) (inventory.Result, api.Written, error) {
	r, previewed, err := preview(ctx, b, c, false)
	if err != nil {
		return r, previewed, err
	}
	intent := inventory.IntentOf(c)
	r, err = b.Propose(ctx, caller(ctx).Asker(), c)
	out := mesh.WrittenOf(b.View(), intent, r)
	out.Warnings = append(out.Warnings, previewed.Warnings...)
	out.Sync = previewed.Sync
	return r, out, err
}

// write applies a command, or returns the expected changes if the request is a dry run.
func (s *server) write(ctx context.Context, c inventory.Command) (*body[api.Written], error) {
	c, err := backend(ctx).Prepare(ctx, c)
	if err != nil {
		return nil, err
	}
	notices, err := checksFor(ctx, backend(ctx), caller(ctx)).Run(checks.Hint, c, backend(ctx).View(), nil)
	if err != nil {
		return nil, err
	}
	dry, _ := ctx.Value(dryRunKey{}).(bool)
	var added []string
	if apply, ok := c.(inventory.Apply); ok && apply.Mode == inventory.ModeAdd {
		added = apply.Document.Names("node")
	}
	var r inventory.Result
	var out api.Written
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
	out.Undoable = out.Undoable && caller(ctx).Role >= api.RoleAdmin // an undo needs the role admin
	if out.Entry != 0 || len(out.Changes) > 0 {
		out.Notice = strings.TrimSpace(strings.Join(append(notices, out.Notice), "\n"))
	}
	return &body[api.Written]{out}, err
}

// apply makes the same change to all named objects.
func apply[T any](ctx context.Context, s *server, names []string, p inventory.Patch[T], in EditQuery, mode inventory.Mode) (*body[api.Written], error) {
	d, err := inventory.Edit(names, p, in.Increment)
	if err == nil {
		err = d.ValidateIn(backend(ctx).View()) // an invalid request needs no entry in the Raft log
	}
	if err != nil {
		return nil, err
	}
	return s.write(ctx, inventory.Apply{Document: d, Mode: mode, Force: in.Force})
}

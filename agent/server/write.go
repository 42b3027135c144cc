package server

import (
	"bytes"
	"context"
	"encoding/json"
	"slices"
	"strings"

	"github.com/clustervision/luna/agent/checks"
	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/checks/addresses"
	"github.com/clustervision/luna/checks/erasure"
	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/node/maintenance"
	"github.com/clustervision/luna/rollout/targets"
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
	// Notices returns warnings about a valid command, for example about a setting without effect.
	Notices(c inventory.Command) []string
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
func preview(ctx context.Context, b Backend, c inventory.Command, dry bool) (r inventory.Result, out api.Written, err error) {
	now := b.View()
	r, changes, then, err := b.Preview(caller(ctx).Asker(), c)
	if err != nil && dry {
		return r, out, err
	}
	if then == nil {
		return r, out, nil
	}
	if by := caller(ctx); by.Role < api.RoleAdmin && erasure.EnablesNetboot(now, then) {
		refusal := denied(by, api.RoleAdmin)
		refusal.Text = "without localboot, a node would start its netboot entry. " + refusal.Text
		return r, out, refusal
	}
	warnings, err := review(b, c, now, then)
	if err == nil && dry {
		checks.Describe(&out, inventory.IntentOf(c), changes, then)
		out.Changes = changesOf(ctx, now, then, changes, false)
		out.Notice = strings.Join(append(checks.LostKeys(changes, then), warnings...), "\n") // for confirmations, and for clients that print no warnings of a dry run
	}
	if err == nil && !dry && len(changes) > 0 {
		out.Sync = unsynced(now, then)
	}
	out.Warnings = append(out.Warnings, warnings...)
	announce(&out, addresses.Announce(now, then), dry)
	announce(&out, addresses.WaitForHeads(now, then, func() []string { return absentHeads(ctx, b) }), dry)
	announce(&out, targets.Warnings(c, now, then), dry)
	announce(&out, maintenance.Warnings(c, now, then), dry)
	announce(&out, lostFiles(now, then), dry)
	announce(&out, hiddenFiles(now, then), dry)
	announce(&out, erasure.Announce(now, then), dry)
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
func commit(ctx context.Context, b Backend, c inventory.Command) (inventory.Result, api.Written, error) {
	r, previewed, err := preview(ctx, b, c, false)
	if err != nil {
		return r, previewed, err
	}
	intent := inventory.IntentOf(c)
	r, err = b.Propose(ctx, caller(ctx).Asker(), c)
	out := checks.WrittenOf(b.View(), intent, r)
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
	notices := backend(ctx).Notices(c) // compares with the state before the change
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

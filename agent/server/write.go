package server

import (
	"context"
	"encoding/json"
	"slices"
	"strings"

	"github.com/clustervision/luna/agent/mesh"
	"github.com/clustervision/luna/agent/prepare"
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
		change := api.Change{Object: c.Object, Name: c.Name, Before: was, After: is}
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

// preview returns an error if a check refuses a command. For a dry run, preview also returns the result and the expected
// changes. Otherwise the leader decides about all other errors, because the local state may be old.
func (s *Server) preview(ctx context.Context, c inventory.Command, dry bool) (r inventory.Result, out api.Written, err error) {
	now := s.Mesh.View()
	r, changes, then, err := s.Mesh.Preview(caller(ctx).Asker(), c)
	if err != nil && dry {
		return r, out, err
	}
	if then == nil {
		return r, out, nil
	}
	head := s.checksFor(ctx, caller(ctx))
	faults, err := head.Run(checks.Fault, c, now, then)
	if err != nil {
		return r, out, err
	}
	effects, err := head.Run(checks.Effect, c, now, then)
	if err != nil {
		return r, out, err
	}
	if dry {
		mesh.Describe(&out, c, changes, then)
		out.Changes = changesOf(ctx, now, then, changes, false)
		out.Notice = strings.Join(append(checks.LostKeys(changes, then), faults...), "\n") // for confirmations, and for clients that print no warnings of a dry run
	} else if len(changes) > 0 {
		out.Sync = unsynced(now, then)
		out.Draft = makesDrafts(now, then)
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

// commit applies a command that passes the checks.
func (s *Server) commit(ctx context.Context, c inventory.Command) (inventory.Result, api.Written, error) {
	r, previewed, err := s.preview(ctx, c, false)
	if err != nil {
		return r, previewed, err
	}
	r, err = s.Mesh.Propose(ctx, caller(ctx).Asker(), c)
	out := mesh.WrittenOf(s.Mesh.View(), c, r)
	out.Warnings = append(out.Warnings, previewed.Warnings...)
	out.Sync, out.Draft = previewed.Sync, previewed.Draft
	return r, out, err
}

// write applies a command, or returns the expected changes if the request is a dry run.
func (s *Server) write(ctx context.Context, c inventory.Command) (*api.Written, error) {
	ignored := prepare.IgnoredKernels(c, s.Mesh.View())
	c, err := s.Prepare(ctx, c)
	if err != nil {
		return nil, err
	}
	notices, err := s.checksFor(ctx, caller(ctx)).Run(checks.Hint, c, s.Mesh.View(), nil)
	if err != nil {
		return nil, err
	}
	var added []string
	if apply, ok := c.(inventory.Apply); ok && apply.Mode == inventory.ModeAdd {
		added = apply.Document.Names("node")
	}
	var r inventory.Result
	var out api.Written
	if isDryRun(ctx) {
		r, out, err = s.preview(ctx, c, true)
	} else {
		r, out, err = s.commit(ctx, c)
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
	out.Warnings = append(out.Warnings, ignored...)
	if isDryRun(ctx) { // luna apply ends after a dry run without changes, and prints only its notice
		out.Notice = strings.TrimSpace(strings.Join(append(ignored, out.Notice), "\n"))
	}
	out.Undoable = out.Undoable && caller(ctx).Role >= api.RoleAdmin // an undo needs the role admin
	if out.Entry != 0 || len(out.Changes) > 0 {
		out.Notice = strings.TrimSpace(strings.Join(append(notices, out.Notice), "\n"))
	}
	return &out, err
}

// apply makes the same change to all named objects.
func apply[T any](ctx context.Context, s *Server, names []string, p inventory.Patch[T], in EditQuery, mode inventory.Mode) (*api.Written, error) {
	d, err := inventory.Edit(names, p, in.Increment)
	if err == nil {
		err = d.ValidateIn(s.Mesh.View()) // an invalid request needs no entry in the Raft log
	}
	if err != nil {
		return nil, err
	}
	return s.write(ctx, inventory.Apply{Document: d, Mode: mode, Force: in.Force})
}

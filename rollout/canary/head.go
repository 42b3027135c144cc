package canary

import (
	"cmp"
	"context"
	"time"

	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/node/filesync"
)

// Head applies the requests of rollouts to the replicated inventory.
type Head struct {
	// Read returns the newest inventory, and the time.
	Read func(context.Context) (*inventory.Inventory, time.Time, error)
	// Commit returns after the heads have applied a command.
	Commit func(context.Context, inventory.Command) error
}

// Turns handles a request of a rollout.
func (h *Head) Turns(ctx context.Context, r TurnRequest) (answer Turns, _ error) {
	err := h.decide(ctx, r.Drafts, func(l *Ledger) (hasChanges bool) {
		answer = l.Handle(r)
		return !r.Plan && (len(l.attempts) > 0 || r.Overrule != nil)
	})
	return answer, err
}

// RecordTrial handles the message of a sync about its canary.
func (h *Head) RecordTrial(ctx context.Context, t filesync.SyncTrial) (refusal error) {
	err := h.decide(ctx, nil, func(l *Ledger) (hasChanges bool) {
		refusal = l.files.Handle(t, l.Now)
		return l.files.Record() != nil
	})
	return cmp.Or(err, refusal)
}

// decide stores the changes of a decision. If another request changes the same records first, it decides again.
func (h *Head) decide(ctx context.Context, chosen Drafts, decision func(*Ledger) (hasChanges bool)) error {
	for ctx.Err() == nil {
		inv, now, err := h.Read(ctx)
		if err != nil {
			return err
		}
		l := NewView(inv, now, chosen).ledger
		if !decision(l) {
			return nil
		}
		changes, err := l.changes()
		if err == nil {
			err = h.Commit(ctx, changes)
		}
		if err == nil || inventory.AsError(err).Kind != inventory.KindInUse {
			return err
		}
	}
	return ctx.Err()
}

// EndHolds lets the nodes of killed commands boot the version of their group again. The leader calls it every RenewInterval.
func (h *Head) EndHolds(ctx context.Context, inv *inventory.Inventory, now time.Time) error {
	var c inventory.RecordRollout
	for n := range inv.Nodes() {
		if a := inv.Attempt(n.ID); a.Holds && !wasSeen(a, now, longPatience) {
			a.Holds = false
			c.Attempts = append(c.Attempts, a)
		}
	}
	if c.Attempts == nil {
		return nil
	}
	return h.Commit(ctx, c)
}

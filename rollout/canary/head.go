package canary

import (
	"context"
	"time"

	"github.com/clustervision/luna/inventory"
)

// Head applies the requests of rollouts to the replicated inventory.
type Head struct {
	// Read returns the newest inventory, and the time.
	Read func(context.Context) (*inventory.Inventory, time.Time, error)
	// Commit returns after the heads have applied a command.
	Commit func(context.Context, inventory.Command) error
}

// Turns handles a request. If another request changes the same records first, Turns decides again.
func (h *Head) Turns(ctx context.Context, r TurnRequest) (Turns, error) {
	for ctx.Err() == nil {
		inv, now, err := h.Read(ctx)
		if err != nil {
			return Turns{}, err
		}
		l := NewView(inv, now, r.Drafts).ledger
		answer := l.Handle(r)
		hasChanges := len(l.attempts) > 0 || r.Overrule != nil
		if r.Plan || !hasChanges {
			return answer, nil
		}
		changes, err := l.changes()
		if err == nil {
			err = h.Commit(ctx, changes)
		}
		if err == nil || inventory.AsError(err).Kind != inventory.KindInUse {
			return answer, err
		}
	}
	return Turns{}, ctx.Err()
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

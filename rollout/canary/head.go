package canary

import (
	"context"
	"time"

	"github.com/clustervision/luna/inventory"
)

// maxDeleted is the number of deleted versions whose failures the heads remember. A build of the same image directory brings a version back.
const maxDeleted = 100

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
		err = h.commit(ctx, l)
		if err == nil {
			return answer, nil
		}
		if inventory.AsError(err).Kind != inventory.KindInUse {
			return Turns{}, err
		}
	}
	return Turns{}, ctx.Err()
}

// commit stores the changed records.
func (h *Head) commit(ctx context.Context, l *Ledger) error {
	l.forgetDeleted()
	changes, err := l.changes()
	if err != nil {
		return err
	}
	return h.Commit(ctx, changes)
}

// forgetDeleted deletes the proofs of deleted versions.
func (l *Ledger) forgetDeleted() {
	kept := 0
	for p := range l.inv.Proofs() {
		if _, exists := l.inv.Version(p.Version); exists {
			continue
		}
		if FailedOn(l.inv, p.Version) != "" && kept < maxDeleted {
			kept++
			continue
		}
		l.proof(p.Version).Trials = nil
	}
}

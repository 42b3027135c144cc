package canary

import (
	"context"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/clustervision/luna/internal/node/boothistory"
	"github.com/clustervision/luna/internal/node/nodestate"
	"github.com/clustervision/luna/internal/node/nodesync"
	"github.com/clustervision/luna/inventory"
)

// maxDeleted is the number of deleted versions whose failures the heads remember. A pack of the same tree brings a version back.
const maxDeleted = 100

// Head applies the requests of rollouts to the replicated inventory.
type Head struct {
	// Read returns the newest inventory, and the time.
	Read func(context.Context) (*inventory.Inventory, time.Time, error)
	// Commit returns after the heads have applied a command.
	Commit func(context.Context, inventory.Command) error

	digests atomic.Pointer[digests]
}

// Turns handles a request. If another request changes the same records first, Turns decides again.
func (h *Head) Turns(ctx context.Context, r TurnRequest) (Turns, error) {
	for ctx.Err() == nil {
		inv, now, err := h.Read(ctx)
		if err != nil {
			return Turns{}, err
		}
		l := h.View(inv, now).ledger
		answer := l.Handle(r)
		if r.Plan || len(l.attempts) == 0 && r.Overrule == nil {
			return answer, nil
		}
		l.forgetDeleted()
		err = h.Commit(ctx, l.changes())
		if err == nil {
			return answer, nil
		}
		if inventory.AsError(err).Kind != inventory.KindInUse {
			return Turns{}, err
		}
	}
	return Turns{}, ctx.Err()
}

// forgetDeleted deletes the proofs of deleted versions.
func (l *Ledger) forgetDeleted() {
	kept := 0
	for p := range l.inv.Proofs() {
		if _, exists := l.inv.Version(p.Version); exists {
			continue
		}
		if IsSuspect(*p) && kept < maxDeleted {
			kept++
			continue
		}
		l.proof(p.Version).Trials = nil
	}
}

// View describes the nodes in one state of the inventory. A View is not safe for concurrent use.
type View struct {
	inv     *inventory.Inventory
	ledger  *Ledger
	review  *nodestate.Review
	wanted  boothistory.Wanted
	digests *digests
	known   map[string]Facts
	samples map[inventory.ID]Sample
}

// View returns a View. The views of a head share the digests until a setting changes.
func (h *Head) View(inv *inventory.Inventory, now time.Time) *View {
	d := newDigests(inv)
	if last := h.digests.Load(); last != nil && last.revisions == d.revisions {
		d = last
	}
	h.digests.Store(d)
	v := &View{
		inv: inv, review: nodestate.NewReview(inv, now, nil), wanted: boothistory.NewWanted(inv), digests: d,
		known: map[string]Facts{}, samples: map[inventory.ID]Sample{},
	}
	v.ledger = NewLedger(inv, now, v.facts)
	return v
}

func (v *View) facts(name string) (Facts, bool) {
	if f, ok := v.known[name]; ok {
		return f, true
	}
	n, ok := v.inv.Node(name)
	if !ok {
		return Facts{}, false
	}
	f := Facts{ID: n.ID, Group: n.Group, State: v.review.State(n), Local: v.inv.BootsLocally(n)}
	if g, ok := v.inv.GroupByID(n.Group); ok {
		f.Wanted = inventory.System{Version: v.wanted.Of(n), Settings: v.digests.of(g, n)}
	}
	f.Exact = v.review.HasPresentSettings(n, f.State)
	v.known[name] = f
	return f, true
}

// Standing describes a node.
func (v *View) Standing(n *inventory.Node) *Standing {
	f, _ := v.facts(n.Name)
	return v.ledger.Standing(f, v.sample(n.Group))
}

// Refusal returns why a client that asks for no turns must not restart a node, or "".
func (v *View) Refusal(n *inventory.Node) string {
	f, _ := v.facts(n.Name)
	doubts := v.ledger.doubts(f)
	if f.Local || len(doubts) == 0 {
		return ""
	}
	return fmt.Sprintf("the canary %s has not returned with version %s: repeat the command with the luna of a head", v.ledger.nameOf(doubts[0].Canary), f.Wanted.Version)
}

func (v *View) sample(group inventory.ID) Sample {
	sample, ok := v.samples[group]
	if ok {
		return sample
	}
	for n := range v.inv.NodesOf(group) {
		version := boothistory.Version(n, nodestate.StatusOf(v.inv, n))
		if version == "" || !sample.Needs(version) || isUnsettled(v.inv.Attempt(n.ID)) {
			continue
		}
		if s := v.review.State(n); nodestate.MayRun(s) {
			sample = append(sample, GroupPeer{Name: n.Name, Address: nodesync.Locate(v.inv, n).Address, Version: version, Problems: nodestate.SetupProblems(s)})
		}
	}
	v.samples[group] = sample
	return sample
}

package redeploy

import (
	"context"
	"time"

	"github.com/clustervision/luna/agent/mesh"
	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/rollout/canary"
)

func newTurns(m *mesh.Mesh) *canary.Head {
	return &canary.Head{
		Read: func(ctx context.Context) (*inventory.Inventory, time.Time, error) {
			if err := m.Fresh(ctx); err != nil {
				return nil, time.Time{}, inventory.Errorf(inventory.KindUnavailable, "", "", "%v", err)
			}
			return m.View(), m.Clocks.Now().UTC(), nil
		},
		Commit: func(ctx context.Context, c inventory.Command) error { return m.Do(ctx, m.ForPerson(), c) },
	}
}

// EndLapsedTurns records the failures of canaries whose commands have ended, until ctx ends. The leader runs it.
func (s *Steps) EndLapsedTurns(ctx context.Context) error {
	lapses := canary.Lapses{Head: s.turns}
	for mesh.Sleep(ctx, canary.RenewInterval) {
		if err := lapses.Check(ctx, s.mesh.View(), s.mesh.Clocks.Now().UTC()); err != nil && ctx.Err() == nil {
			s.mesh.Log.Info("the result of a canary is not recorded yet", "err", err)
		}
	}
	return nil
}

// AddStandings completes deployments. If the caller asks for no turns, an unproven canary also becomes a refusal.
func (s *Steps) AddStandings(inv *inventory.Inventory, all []api.Deployment, asksForTurns bool) {
	view := canary.NewView(inv, s.mesh.Clocks.Now())
	for i := range all {
		d := &all[i]
		n, _ := inv.Node(d.State.Name)
		d.Standing = view.Standing(n)
		d.Target = d.Standing.System.Version
		if !asksForTurns && d.Refusal == "" {
			d.Refusal = view.Refusal(n)
		}
	}
}

// Turns handles a request of a rollout.
func (s *Steps) Turns(ctx context.Context, r canary.TurnRequest) (canary.Turns, error) {
	return s.turns.Turns(ctx, r)
}

// Busy returns those of the nodes on which a rollout works.
func (s *Steps) Busy(inv *inventory.Inventory, nodes []*inventory.Node) []string {
	busy := []string{}
	for _, n := range nodes {
		if canary.IsBusy(inv.Attempt(n.ID), s.mesh.Clocks.Now()) {
			busy = append(busy, n.Name)
		}
	}
	return busy
}

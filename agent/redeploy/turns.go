package redeploy

import (
	"context"
	"time"

	"github.com/clustervision/luna/agent/mesh"
	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/rollout/canary"
)

// turnsOf returns the turns for a person, to whom the log credits promotions and rollbacks.
func turnsOf(m *mesh.Mesh, by inventory.Asker) *canary.Head {
	return &canary.Head{
		Read: func(ctx context.Context) (*inventory.Inventory, time.Time, error) {
			if err := m.Fresh(ctx); err != nil {
				return nil, time.Time{}, inventory.Errorf(inventory.KindUnavailable, "", "", "%v", err)
			}
			return m.View(), m.Clocks.Now().UTC(), nil
		},
		Commit: func(ctx context.Context, c inventory.Command) error { return m.Do(ctx, by, c) },
	}
}

// EndHolds runs [canary.Head.EndHolds] on the leader, until ctx ends.
func (s *Steps) EndHolds(ctx context.Context) error {
	for mesh.Sleep(ctx, canary.RenewInterval) {
		_ = turnsOf(s.mesh, s.mesh.ForPerson()).EndHolds(ctx, s.mesh.View(), s.mesh.Clocks.Now()) // the next round tries again
	}
	return nil
}

// Turns handles a request of a rollout.
func (s *Steps) Turns(ctx context.Context, by inventory.Asker, r canary.TurnRequest) (canary.Turns, error) {
	return turnsOf(s.mesh, by).Turns(ctx, r)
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

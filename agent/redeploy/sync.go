package redeploy

import (
	"context"

	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/node/filesync"
)

// This file stores what syncs report: see [filesync.Heads].

// RecordTrial applies the message about a canary. The log credits a promotion to a person.
func (s *Steps) RecordTrial(ctx context.Context, by inventory.Asker, t filesync.SyncTrial) error {
	return turnsOf(s.mesh, by).RecordTrial(ctx, t)
}

// RecordSyncs stores which files and accounts nodes have got.
func (s *Steps) RecordSyncs(ctx context.Context, receipts []filesync.Receipt) error {
	inv := s.mesh.View()
	var c inventory.RecordStatus
	for _, r := range receipts {
		if n, exists := inv.Node(r.Node); exists {
			c.Sent = append(c.Sent, inventory.SentRecord{Node: n.ID, Part: inventory.SentSync, Boot: r.Boot, Files: r.Files})
		}
	}
	return s.mesh.Do(ctx, s.mesh.Self(), c)
}

// RecordSurveys stores the missing cards as problems of the present boots, if they have changed.
func (s *Steps) RecordSurveys(ctx context.Context, surveys []filesync.Survey) error {
	inv := s.mesh.View()
	var c inventory.RecordStatus
	for _, survey := range surveys {
		if r, isNews := filesync.RecordOf(inv, survey); isNews {
			c.Cards = append(c.Cards, r)
		}
	}
	if c.Cards == nil {
		return nil
	}
	return s.mesh.Do(ctx, s.mesh.Self(), c)
}

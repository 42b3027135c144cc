package bootserver

import (
	"context"
	"slices"
	"time"

	"github.com/clustervision/luna/agent/mesh"
	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/rollout/outdated"
)

// sentRecords records the settings that the local head sends to nodes.
type sentRecords struct {
	mesh  *mesh.Mesh
	batch *mesh.Batch[[]inventory.SentRecord]
}

func newSentRecords(m *mesh.Mesh) sentRecords {
	return sentRecords{m, mesh.NewBatch("settings", mergeSent)}
}

// mergeSent keeps the last record of each part, because an installer can ask for its plan every few seconds.
func mergeSent(older, newer []inventory.SentRecord) []inventory.SentRecord {
	all := slices.Clone(older)
	for _, r := range newer {
		all = slices.DeleteFunc(all, func(old inventory.SentRecord) bool { return old.Part == r.Part })
		all = append(all, r)
	}
	return all
}

func (r sentRecords) add(inv *inventory.Inventory, n *inventory.Node, part string) {
	record := outdated.Record(inv, n, part, r.mesh.Clocks.Now())
	r.batch.Add(n.Name, []inventory.SentRecord{record}, mesh.Urgent)
}

// recordTimeout is the time after which a record counts as lost. A busy head stores its records once per second.
const recordTimeout = 2 * time.Second

// awaitPlanRecord waits for the record of the plan of a boot, which may come from another head. A fast node ends its installation
// within a second, and would otherwise appear with unknown settings until the record arrives.
func awaitPlanRecord(ctx context.Context, m *mesh.Mesh, n *inventory.Node, boot uint64) {
	ctx, cancel := context.WithTimeout(ctx, recordTimeout)
	defer cancel()
	_ = m.WaitFor(ctx, func(inv *inventory.Inventory) bool { // the node continues without the record too
		sent, _ := inv.StoredStatus(n.ID).SentFor(boot)
		isStored := inv.FinishedBoots(n.ID) > boot // by another head, which has already waited
		return sent.Files != "" || isStored
	})
}

// run stores the records until ctx ends.
func (r sentRecords) run(ctx context.Context) error {
	return r.batch.Run(ctx, r.mesh.Log, func(ctx context.Context, byNode map[string][]inventory.SentRecord) error {
		var c inventory.RecordStatus
		for _, records := range byNode {
			c.Sent = append(c.Sent, records...)
		}
		_, err := r.mesh.Propose(ctx, r.mesh.Self(), c)
		return err
	})
}

// RecordSent records that a node gets a part of its settings from an inventory. It does not wait for the other heads.
func (s *Server) RecordSent(inv *inventory.Inventory, n *inventory.Node, part string) {
	s.sent.add(inv, n, part)
}

package bootserver

import (
	"context"
	"maps"
	"slices"

	"github.com/clustervision/luna/agent/mesh"
	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/node/hardware"
	"github.com/clustervision/luna/plan"
)

// hardwareReports records the hardware of nodes. Only a change goes through Raft.
type hardwareReports struct {
	mesh  *mesh.Mesh
	batch *mesh.Batch[inventory.HardwareRecord]
}

func newHardwareReports(m *mesh.Mesh) hardwareReports {
	newest := func(_, newer inventory.HardwareRecord) inventory.HardwareRecord { return newer }
	return hardwareReports{m, mesh.NewBatch("hardware", newest)}
}

func (r hardwareReports) add(n *inventory.Node, reported plan.Hardware) {
	if record, isNew := hardwareRecord(r.mesh.View(), n, reported); isNew {
		record.Since = r.mesh.Clocks.Now().UTC()
		r.batch.Add(n.Name, record, stageDelay)
	}
}

// hardwareRecord returns what the heads can store of a report, and whether it differs from the stored record.
func hardwareRecord(inv *inventory.Inventory, n *inventory.Node, reported plan.Hardware) (_ inventory.HardwareRecord, isNew bool) {
	record := inventory.HardwareRecord{Node: n.ID, MAC: n.MAC, Hardware: hardware.Limited(reported)}
	known, ok := inv.Hardware(n.ID)
	return record, !ok || known.MAC != record.MAC || !hardware.Same(known.Hardware, record.Hardware)
}

// run stores the reports until ctx ends.
func (r hardwareReports) run(ctx context.Context) error {
	return r.batch.Run(ctx, r.mesh.Log, func(ctx context.Context, records map[string]inventory.HardwareRecord) error {
		_, err := r.mesh.Propose(ctx, r.mesh.Self(), inventory.RecordStatus{Hardware: slices.Collect(maps.Values(records))})
		return err
	})
}

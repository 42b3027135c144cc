package nodes

import (
	"context"
	"maps"
	"slices"

	"github.com/clustervision/luna/agent/mesh"
	"github.com/clustervision/luna/internal/install/plan"
	"github.com/clustervision/luna/internal/node/hardware"
	"github.com/clustervision/luna/inventory"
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
	reported = hardware.Limited(reported)
	if known, ok := r.mesh.View().Hardware(n.ID); !ok || !hardware.Same(known.Hardware, reported) {
		r.batch.Add(n.Name, inventory.HardwareRecord{Node: n.ID, Since: r.mesh.Clocks.Now().UTC(), Hardware: reported}, stageDelay)
	}
}

// run stores the reports until ctx ends.
func (r hardwareReports) run(ctx context.Context) error {
	return r.batch.Run(ctx, r.mesh.Log, func(ctx context.Context, records map[string]inventory.HardwareRecord) error {
		_, err := r.mesh.Propose(ctx, r.mesh.Self(), inventory.RecordStatus{Hardware: slices.Collect(maps.Values(records))})
		return err
	})
}

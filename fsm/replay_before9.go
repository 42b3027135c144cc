package fsm

import (
	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/node/history"
	"github.com/clustervision/luna/plan"
)

// statusBefore9 is statusAfter for the formats before 9.
func statusBefore9(tx *inventory.Tx, n *inventory.Node, earlier inventory.Status, report inventory.NodeStatus) inventory.Status {
	if isFormat1(tx) {
		status := report.Replacing(earlier)
		status.Boots = status.AddBoot(earlier)
		return status
	}
	if marked, isLate := history.RecordLate(earlier, report); isLate {
		return marked
	}
	return history.Record(n, earlier, report.Status)
}

// disksBefore9 is disksAfter for the formats before 9.
func disksBefore9(earlier, report inventory.Status) inventory.DiskStatus {
	d := earlier.Disks
	switch {
	case report.Stage == plan.StageSuccess && !report.Failed && (earlier.Run == "" || earlier.Run == report.Run):
		d.Bootable = false
		if report.Disks.MAC != "" {
			d = report.Disks
			d.Request = max(d.Request, earlier.Disks.Request)
		}
	case report.Stage == plan.StagePartScript && earlier.Run == report.Run:
		d.Bootable = false
	}
	return d
}

package state

import (
	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/plan"
)

// OfReport returns the record for a report from the present machine of a node, without the time and the head.
func OfReport(inv *inventory.Inventory, n *inventory.Node, r plan.Report) inventory.Status {
	s := inventory.Status{
		Node: n.ID, Stage: r.Stage, Version: r.Version, Failed: r.Failed, Message: r.Message,
		Run: r.Run, Number: r.Number, Problems: r.Problems, FinishedBoots: r.FinishedBoots, CompleteInitrd: r.CompleteInitrd,
	}
	s.Machine = inv.StoredStatus(n.ID).Machine
	if d := r.Disks; d != nil {
		s.Disks = inventory.DiskStatus{Request: d.Request, MAC: n.MAC, Bootable: d.Root}
	}
	return s
}

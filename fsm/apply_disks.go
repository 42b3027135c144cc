package fsm

import (
	"github.com/clustervision/luna/internal/plan"
	"github.com/clustervision/luna/inventory"
)

// reinstallNodes replaces the order of each node. The new order has a higher number than the installation that may run at the
// moment, so only a later installation fulfills the order.
func reinstallNodes(tx *inventory.Tx, c inventory.ReinstallNodes) error {
	for _, name := range c.Nodes {
		old, ok := tx.Node(name)
		if !ok {
			return inventory.NotFound("node", name)
		}
		n, done := *old, uint64(0)
		if s, ok := tx.Status(n.ID); ok {
			done = s.Disks.Order
		}
		switch {
		case !c.Cancel:
			n.Reinstall = inventory.Reinstallation{Order: max(n.Reinstall.Order, done) + 1, Wipe: c.Wipe, EraseKept: c.EraseKept, MAC: n.MAC}
		case n.Reinstall.Order > done:
			n.Reinstall = inventory.Reinstallation{}
		default:
			continue
		}
		tx.Put(&n)
	}
	return nil
}

// disksAfter returns the state of the disks of a node after a report. Every installation may write to the disks from its
// partscript on. Only the run that the heads know as the present run counts: a head without a leader delivers old reports late.
func disksAfter(earlier, report inventory.Status) inventory.DiskStatus {
	d := earlier.Disks
	switch {
	case report.Stage == plan.StageSuccess && !report.Failed && (earlier.Run == "" || earlier.Run == report.Run):
		if d.Bootable = false; report.Disks.MAC != "" {
			d = report.Disks
			d.Order = max(d.Order, earlier.Disks.Order)
		}
	case report.Stage == plan.StagePartScript && earlier.Run == report.Run:
		d.Bootable = false
	}
	return d
}

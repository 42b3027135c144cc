package fsm

import (
	"time"

	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/node/history"
	"github.com/clustervision/luna/plan"
)

// This file has the rules for a node that gets another machine. Tokens and reports name the machine by Status.Machine.

// followMachines finds the nodes that have got another machine. It reads the changes of the Tx, and so works for every command.
func followMachines(tx *inventory.Tx, at time.Time) {
	for was, is := range inventory.Changed[inventory.Node](tx) {
		if was != nil && is != nil && was.MAC != is.MAC {
			replaceMachine(tx, was, at)
			if was.MAC != "" { // a selection for a node without a machine is for its first one
				selectOnce(tx, *is, 0)
			}
		}
	}
}

// replaceMachine ends the tokens and the results of the machine that a node had.
func replaceMachine(tx *inventory.Tx, was *inventory.Node, at time.Time) {
	s := tx.StoredStatus(was.ID)
	if was.MAC != "" {
		s = withoutBoots(tx, was, s)
	}
	s.Machine = max(s.Machine+1, uint64(max(0, at.UnixMilli()))) // tokens may have numbers that a restored backup lacks
	tx.Put(&s)
}

// withoutBoots returns the status for the next machine of a node, with the conclusions from the boots that it loses.
func withoutBoots(tx *inventory.Tx, n *inventory.Node, s inventory.Status) inventory.Status {
	next := survive(tx, n, newMachine)
	next.Installed = history.Installed(&s)
	if mayFinish(s) { // the heads will refuse its result
		next.Disks = withLostResult(tx, n, s.Disks, tx.PendingReinstallation(n).Request)
	}
	return next
}

// isOfEarlierMachine reports whether a report was still on its way when the node got another machine. Records without the ID of the
// node are observations of the heads.
func isOfEarlierMachine(tx *inventory.Tx, report inventory.Status) bool {
	return report.Node != 0 && report.Machine != tx.StoredStatus(report.Node).Machine
}

// dropReport handles a report of an earlier machine. Its result proves nothing about the present machine.
func dropReport(tx *inventory.Tx, n *inventory.Node, report inventory.Status) {
	if report.Disks.MAC != "" && !report.Failed {
		changeDisks(tx, n, func(d *inventory.DiskStatus) { *d = withLostResult(tx, n, *d, report.Disks.Request) })
	}
}

// withLostResult notes that an earlier machine may have a finished installation, and may have carried out a reinstall request.
func withLostResult(tx *inventory.Tx, n *inventory.Node, d inventory.DiskStatus, order uint64) inventory.DiskStatus {
	if g, ok := tx.GroupByID(n.Group); ok && hasDiskRoot(g) {
		d.Unsure = !d.Bootable
	}
	d.Doubted = max(d.Doubted, order)
	return d
}

// mayFinish reports whether an installer works with a plan that it has already received.
func mayFinish(s inventory.Status) bool {
	return s.Run != "" && !s.Failed && s.Stage != plan.StageSuccess
}

package fsm

import (
	"reflect"
	"slices"

	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/plan"
)

// This file has what the heads conclude about the disks of a node from its reports. Reports can be lost, late or repeated.

var (
	// closingStages follow the unpacking of the image.
	closingStages = []string{plan.StageSetNet, plan.StagePostScript}
	// writingStages are the stages in which any installation may have written to the disks.
	writingStages = []string{plan.StagePartScript, plan.StageDownload, plan.StageUnpack, plan.StageSetNet, plan.StagePostScript, plan.StageSuccess}
)

// withoutIdleDisks returns the remains of a status without the facts about disks, unless the node has used disk layouts.
func withoutIdleDisks(tx *inventory.Tx, s inventory.Status) inventory.Status {
	if predates(tx, formatFinalRequests) || s.Disks == (inventory.DiskStatus{}) {
		s.Disks = inventory.DiskStatus{}
		s.Installed = ""
	}
	return s
}

// forgetNode deletes the records of a deleted node, except for the part of its status that an undo needs.
func forgetNode(tx *inventory.Tx, n *inventory.Node) {
	remains := withoutIdleDisks(tx, survive(tx, n, deletion))
	tx.ForgetStatus(n.ID)
	if !reflect.DeepEqual(remains, inventory.Status{Node: n.ID}) {
		tx.Put(&remains)
	}
}

// disksAfter returns the state of the disks of a node after a report.
func disksAfter(tx *inventory.Tx, n *inventory.Node, earlier, report inventory.Status) inventory.DiskStatus {
	if predates(tx, formatFinalRequests) {
		return disksBefore9(earlier, report)
	}
	d := earlier.Disks
	hasResult := report.Stage == plan.StageSuccess || report.Stage == plan.StageFound
	switch {
	case hasResult && !report.Failed && report.Disks.MAC != "":
		d = afterResult(n, earlier, report)
		d.Scripted = false
	case slices.Contains(writingStages, report.Stage) && earlier.Run == report.Run:
		d.Unsure = d.Unsure || d.Bootable
		d.Bootable = false
		d.Scripted = d.Scripted || d != (inventory.DiskStatus{}) && hasRunPartscript(tx, n, report)
	}
	if request := tx.PendingReinstallation(n); d.Foreign && request.Wipe && hasRunPartscript(tx, n, report) {
		d.Foreign = false
		d.Request = request.Request
	}
	switch {
	case report.Run == d.ClosingRun && (hasResult || report.Failed), d.Bootable && d.ClosingRequest <= d.Request && hasResult:
		d.ClosingRun = ""
		d.ClosingRequest = 0
	case slices.Contains(closingStages, report.Stage) && !report.Failed && report.Run != "":
		g, _ := tx.GroupByID(n.Group)
		request := tx.PendingReinstallation(n).Request
		if report.Run != d.ClosingRun && (request > 0 || hasDiskRoot(g)) {
			d.Unsure = d.Unsure || d.ClosingRun != "" && hasDiskRoot(g) // the earlier run stays without a result
			d.Doubted = max(d.Doubted, d.ClosingRequest)
			d.ClosingRun = report.Run
			d.ClosingRequest = request
		}
	}
	return d
}

// hasRunPartscript reports whether a node has finished an installation without a disk layout, in a group with a partscript.
func hasRunPartscript(tx *inventory.Tx, n *inventory.Node, report inventory.Status) bool {
	g, _ := tx.GroupByID(n.Group)
	hasFinished := report.Stage == plan.StageSuccess && !report.Failed
	return !predates(tx, formatImpliedRoots) && hasFinished && impliedRoot(g) == plan.RootScript
}

// afterResult returns the state after an installer has finished with a disk layout. Each result ends its request. Only the result of
// the present run proves that the disks boot, because a head without a leader delivers old reports late.
func afterResult(n *inventory.Node, earlier, report inventory.Status) inventory.DiskStatus {
	d := earlier.Disks
	result := report.Disks
	switch {
	case !result.Bootable: // scratch replaces a system only with a reinstall request
		isReplaced := result.Request > d.Request && result.Request == n.Reinstall.Request && n.Reinstall.Replaces()
		d.Unsure = (d.Unsure || d.Bootable) && !isReplaced
		d.Bootable = false
		if !d.Unsure || d.MAC == "" {
			d.MAC = result.MAC
		}
	case earlier.Run == "" || earlier.Run == report.Run:
		d.MAC = result.MAC
		d.Bootable = true
		d.Unsure = false
	default:
		d.Unsure = !d.Bootable
	}
	d.Request = max(d.Request, result.Request)
	return d
}

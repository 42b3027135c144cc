package state

import (
	"slices"
	"time"

	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/node/history"
	"github.com/clustervision/luna/plan"
)

// Version returns the image version that a node boots or runs, or "" if it is unknown. A backup does not show what a node runs now.
func Version(n *inventory.Node, s *inventory.Status) string {
	if s.Restored {
		return ""
	}
	return history.Version(n, s)
}

// HasSystem reports whether a node has received a kernel from Luna for its present boot, or boots a system that Luna has installed.
func HasSystem(n *inventory.Node, s *inventory.Status) bool {
	return history.Version(n, s) != "" || isInstalling(s)
}

// isInstalling reports whether a node is between its boot script and the end of its installation.
func isInstalling(s *inventory.Status) bool {
	isRefused := s.Stage == inventory.StageRequest && s.Failed
	hasScript := s.Stage != inventory.StageAddress && s.Stage != StageMACAssigned && !isRefused
	return hasScript && !s.MayRun() && history.Netboot(s) == ""
}

// SentTo returns the settings of the system that a node boots or runs.
func SentTo(n *inventory.Node, s *inventory.Status) (inventory.Sent, bool) {
	if isInstalling(s) && len(s.Boots) > 0 {
		return sentIn(s.Boots[len(s.Boots)-1], s, s.FinishedBoots)
	}
	if !HasSystem(n, s) || s.FinishedBoots == 0 {
		return inventory.Sent{}, false
	}
	for _, b := range slices.Backward(s.Boots) {
		if history.Reached(b, plan.StageSuccess) {
			return sentIn(b, s, s.FinishedBoots-1)
		}
		if history.Reached(b, plan.StageFound) { // the disks have a system whose installation no head has recorded
			return inventory.Sent{}, false
		}
	}
	return s.SentFor(s.FinishedBoots - 1) // the history has only boots from the disk
}

// reportDelay is the time by which the first report of a boot can follow the request for its plan.
const reportDelay = 10 * time.Second

// sentIn returns the record of a boot. If a head has lost this record, the stored one belongs to an earlier boot that has failed.
func sentIn(b inventory.Boot, s *inventory.Status, finishedBefore uint64) (inventory.Sent, bool) {
	sent, ok := s.SentFor(finishedBefore)
	if !ok || b.Start.Sub(sent.At) > reportDelay {
		return inventory.Sent{}, false
	}
	return sent, true
}

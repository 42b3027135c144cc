package nodestate

import (
	"slices"

	"github.com/clustervision/luna/internal/install/plan"
	"github.com/clustervision/luna/internal/node/boothistory"
	"github.com/clustervision/luna/inventory"
)

// Version returns the image version that a node boots or runs, or "" if it is unknown. A backup does not show what a node runs now.
func Version(n *inventory.Node, s *inventory.Status) string {
	if s.Restored {
		return ""
	}
	return boothistory.Version(n, s)
}

// HasSystem reports whether a node has received a kernel from Luna for its present boot, or boots a system that Luna has installed.
func HasSystem(n *inventory.Node, s *inventory.Status) bool {
	return boothistory.Version(n, s) != "" || isInstalling(s)
}

// isInstalling reports whether a node is between its boot script and the end of its installation.
func isInstalling(s *inventory.Status) bool {
	isRefused := s.Stage == inventory.StageRequest && s.Failed
	hasScript := s.Stage != inventory.StageAddress && s.Stage != StageMACAssigned && !isRefused
	return hasScript && !s.MayRun()
}

// SentTo returns the settings of the system that a node boots or runs.
func SentTo(n *inventory.Node, s *inventory.Status) (inventory.Sent, bool) {
	switch {
	case isInstalling(s):
		return s.SentFor(s.FinishedBoots)
	case !HasSystem(n, s), s.FinishedBoots == 0, hasFoundSystem(s):
		return inventory.Sent{}, false
	}
	return s.SentFor(s.FinishedBoots - 1)
}

// hasFoundSystem reports whether the disks of a node have a system whose installation no head has recorded.
func hasFoundSystem(s *inventory.Status) bool {
	for _, b := range slices.Backward(s.Boots) {
		if boothistory.Reached(b, inventory.StageSuccess) {
			return false
		}
		if boothistory.Reached(b, plan.StageFound) {
			return true
		}
	}
	return false
}

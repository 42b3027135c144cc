package erasure

import (
	"bytes"
	"slices"
	"time"

	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/plan"
)

// A node with a partscript is installed at each boot, so only localboot protects its system. The heads store no record of this
// system. They know of its protection from the log, and from the boots that have started it.

const (
	unprotected  = "whatever the partscript erases, also the system that localboot has protected"
	protectAgain = "to keep the system on the disks of " + nodes + ": " + setLocalBoot
	setLocalBoot = "luna node set " + nodes + " localboot=yes"
)

// findLosses returns when each node has last lost localboot. It does not decode the changes, because one entry can have all nodes.
func findLosses(inv *inventory.Inventory) map[inventory.ID]time.Time {
	isOn := []byte(`"localboot":true`)
	losses := map[inventory.ID]time.Time{}
	for e := range inv.Entries() {
		for _, c := range e.Changes {
			isLoss := c.Object == "node" && bytes.Contains(c.Before, isOn) && !bytes.Contains(c.After, isOn)
			if _, hasNewer := losses[c.ID]; isLoss && !hasNewer {
				losses[c.ID] = e.At
			}
		}
	}
	return losses
}

// hasLostLocalBoot reports whether a node without localboot has not been installed since it had localboot. A new MAC address does not
// end this, because a new board usually gets the old disks.
func (r reader) hasLostLocalBoot(n *inventory.Node, s *inventory.Status) bool {
	if r.before != nil { // the preview of a command has no entry in the log
		if old, existed := r.before.NodeByID(n.ID); existed && old.LocalBoot {
			return true
		}
	}
	protectedUntil, wasProtected := r.losses()[n.ID]
	for _, b := range s.Boots {
		if b.Message == inventory.MessageLocalBoot && b.Start.After(protectedUntil) {
			protectedUntil = b.Start
			wasProtected = true
		}
	}
	hasInstalledSince := func(b inventory.Boot) bool {
		return slices.ContainsFunc([]string{plan.StagePartScript, plan.StageSuccess}, func(stage string) bool {
			at, isReached := b.At(stage)
			return isReached && !at.Before(protectedUntil)
		})
	}
	return wasProtected && !slices.ContainsFunc(s.Boots, hasInstalledSince)
}

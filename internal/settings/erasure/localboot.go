package erasure

import (
	"bytes"
	"slices"
	"time"

	"github.com/clustervision/luna/inventory"

	"github.com/clustervision/luna/internal/install/plan"
)

// A node with a partscript is installed at each boot, so only localboot protects its system. The heads store no record of this
// system. They find the end of its protection in the log.

const (
	unprotected  = "whatever the partscript erases, also the system that localboot has protected"
	protectAgain = "to keep the system on the disks of " + nodes + ": luna node set " + nodes + " localboot=yes"
)

// loss is a change that has switched localboot off.
type loss struct {
	at   time.Time
	node []byte // after the change, as stored
}

// findLosses returns the newest loss of each node. It does not decode the changes, because one entry can have all nodes.
func findLosses(inv *inventory.Inventory) map[inventory.ID]loss {
	isOn := []byte(`"localboot":true`)
	losses := map[inventory.ID]loss{}
	for e := range inv.Entries() {
		for _, c := range e.Changes {
			isLoss := c.Object == "node" && bytes.Contains(c.Before, isOn) && !bytes.Contains(c.After, isOn)
			if _, hasNewer := losses[c.ID]; isLoss && !hasNewer {
				losses[c.ID] = loss{e.At, c.After}
			}
		}
	}
	return losses
}

// hasLostLocalBoot reports whether the machine of a node has not been installed since the node has lost localboot.
func (r reader) hasLostLocalBoot(n *inventory.Node, s *inventory.Status) bool {
	lost, found := r.losses()[n.ID]
	if !found || !bytes.Contains(lost.node, []byte(n.MAC)) {
		return false
	}
	hasInstalledSince := func(b inventory.Boot) bool {
		return slices.ContainsFunc([]string{plan.StagePartScript, plan.StageSuccess}, func(stage string) bool {
			at, isReached := b.At(stage)
			return isReached && !at.Before(lost.at)
		})
	}
	return !slices.ContainsFunc(s.Boots, hasInstalledSince)
}

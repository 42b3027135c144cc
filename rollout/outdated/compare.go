package outdated

import (
	"time"

	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/node/state"
)

// Need says what brings the settings of a node up to date. It is empty for a node that runs no system of Luna, and until all
// heads can record settings.
type Need string

// The needs of a node.
const (
	Current   Need = "current"   // nothing
	Sync      Need = "sync"      // only files or accounts differ
	Restart   Need = "restart"   // the kernel options or the plan differ
	Reinstall Need = "reinstall" // the same, for a node that boots from its disk
	Unknown   Need = "unknown"   // the heads have no record of the boot
	Unchecked Need = "unchecked" // no restart is needed, and the templates were too slow for a comparison of the files
)

// Comparison compares the recorded settings of nodes with the settings that they would get now.
type Comparison struct {
	*Settings
	inv      *inventory.Inventory // has the records
	deadline time.Time
}

// Compare returns a Comparison for one request. The nodes would get the promoted files, and the given drafts.
func Compare(inv *inventory.Inventory, drafts ...inventory.ID) *Comparison {
	return &Comparison{Settings: Trying(inv, drafts), inv: inv, deadline: time.Now().Add(patience)}
}

// Need returns the need of a node.
func (c *Comparison) Need(n *inventory.Node) Need {
	status := state.StatusOf(c.inv, n)
	isLocal := c.inv.BootsLocally(n)
	hasSystem := state.HasSystem(n, status) && (isLocal || !status.Off)
	if !hasSystem {
		return ""
	}
	sent, isKnown := state.SentTo(n, status)
	if !isKnown {
		return Unknown
	}
	target := c.System(n)
	needsInstallation := sent.Options != target.Options || sent.Plan != target.Plan
	switch {
	case needsInstallation && isLocal:
		return Reinstall
	case needsInstallation:
		return Restart
	case sent.Files == "": // only the boot script is recorded
		return c.needBeforePlan(n, sent, status)
	case c.isTooSlow(n):
		return Unchecked
	case sent.Files != c.Files(n):
		return Sync
	}
	return Current
}

// Needs returns the need of a node, followed by Sync if the node needs an installation and has older files or accounts as well.
func (c *Comparison) Needs(n *inventory.Node) []Need {
	need := c.Need(n)
	if need != Restart && need != Reinstall {
		return []Need{need}
	}
	sent, _ := state.SentTo(n, state.StatusOf(c.inv, n))
	if sent.Files == "" || c.isTooSlow(n) || sent.Files == c.Files(n) {
		return []Need{need}
	}
	return []Need{need, Sync}
}

func (c *Comparison) needBeforePlan(n *inventory.Node, sent inventory.Sent, status *inventory.Status) Need {
	if sent.Boot == status.FinishedBoots && sent.Own == c.Own(n) {
		return Current // the node is booting, and will get its files
	}
	return Unknown
}

// isTooSlow reports whether the request has no time left for the files of a node. A later request continues with these nodes.
func (c *Comparison) isTooSlow(n *inventory.Node) bool {
	_, isKnown := c.knownFiles(n)
	return !isKnown && time.Now().After(c.deadline)
}

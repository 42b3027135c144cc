package nodeconfig

import (
	"github.com/clustervision/luna/internal/node/nodestate"
	"github.com/clustervision/luna/inventory"
)

// HasOtherFiles reports whether a node is known to have other files or accounts than it would get now. Unlike Need, it does not
// compare the kernel options and the plan.
func (c *Comparison) HasOtherFiles(n *inventory.Node) bool {
	sent, _ := nodestate.SentTo(n, nodestate.StatusOf(c.inv, n))
	return sent.Files != "" && !c.isTooSlow(n) && sent.Files != c.Files(n)
}

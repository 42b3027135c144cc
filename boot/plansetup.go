package boot

import (
	"slices"

	"github.com/clustervision/luna/internal/install/plan"
	setups "github.com/clustervision/luna/internal/settings/render"
	"github.com/clustervision/luna/inventory"
)

// installerSetup is the feature of an installer that writes files and accounts.
const installerSetup = "setup"

// setupCache keeps the results that are the same for many nodes.
type setupCache = setups.Cache

// setupMark returns an empty setup if the node has files or accounts, and otherwise nil. Only the request of an installer
// gets the contents, which can be secret: see addSetup.
func (in installation) setupMark() *plan.Setup {
	if !setups.Needed(in.site.Inventory, in.node) {
		return nil
	}
	return &plan.Setup{}
}

// addSetup adds the files and the accounts to the plan of an installer that can write them.
func (h *Handler) addSetup(p *Plan, inv *inventory.Inventory, n *inventory.Node) {
	if v, ok := inv.Version(p.ImageVersion); !ok || p.Setup == nil || !slices.Contains(v.Features, installerSetup) {
		p.Setup = nil
		return
	}
	setup, problems := h.setups.For(inv).Setup(n)
	for _, problem := range problems {
		h.Logger.Warn("cannot render a file", "node", n.Name, "problem", problem)
	}
	p.Setup = &setup
}

package boot

import (
	"slices"
	"time"

	"github.com/clustervision/luna/internal/install/plan"
	setups "github.com/clustervision/luna/internal/settings/render"
	"github.com/clustervision/luna/inventory"
)

// installerSetup is the feature of an installer that writes files and accounts.
const installerSetup = "setup"

// setupCache keeps the results that are the same for many nodes.
type setupCache = setups.Cache

// setupMark returns a setup without contents if the node has files or accounts, and otherwise nil. Only the request of an installer
// gets the contents, which can be secret: see addSetup.
func (in installation) setupMark() *plan.Setup {
	if !setups.Needed(in.site.Inventory, in.node) {
		return nil
	}
	if slices.Contains(in.features(), plan.FeatureDates) {
		return &plan.Setup{}
	}
	for a := range in.site.Inventory.Accounts() {
		if a.ShadowDates() != "" {
			return &plan.Setup{Accounts: []plan.Account{{Dates: ":::::"}}} // shows that the plan uses the feature
		}
	}
	return &plan.Setup{}
}

// addSetup adds the files and the accounts to the plan of an installer that can write them.
func (h *Handler) addSetup(p *Plan, inv *inventory.Inventory, n *inventory.Node) {
	v, ok := inv.Version(p.ImageVersion)
	if !ok || p.Setup == nil || !slices.Contains(v.Features, installerSetup) {
		p.Setup = nil
		return
	}
	setup, problems := h.setups.For(inv).Setup(n)
	for _, problem := range problems {
		h.Logger.Warn("cannot render a file", "node", n.Name, "problem", problem)
	}
	if !slices.Contains(v.Features, plan.FeatureDates) {
		setup.Accounts = plan.LockEnded(setup.Accounts, time.Now())
	}
	p.Setup = &setup
}

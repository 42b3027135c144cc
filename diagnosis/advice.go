package diagnosis

import (
	"slices"
	"strings"

	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/checks/erasure"
	"github.com/clustervision/luna/internal/finding"
	"github.com/clustervision/luna/inventory/hostlist"
)

// Short names for the tables of the rules.
type remedies = []finding.Advice

var try = finding.Try

const (
	restarts      = finding.Restarts
	endsLocalBoot = finding.EndsLocalBoot
	reinstalls    = finding.Reinstalls
	startsService = finding.StartsService
	needsBMC      = finding.NeedsBMC
	ofImage       = finding.OfImage
	ofSettings    = finding.OfSettings
)

// erasedBy asks package erasure about the boot to which a remedy leads. It returns a warning, or "".
func (n *node) erasedBy(r finding.Advice) string {
	after := *n.Node
	after.LocalBoot = n.LocalBoot && !r.Has(endsLocalBoot)
	switch {
	case r.Has(reinstalls):
		return n.site.restarts.OfRequest(n.Node, strings.Fields(r.Command))
	case r.Has(restarts | endsLocalBoot):
		return n.site.restarts.Of(&after)
	}
	return ""
}

// adapt returns the command that has the effect of a remedy on the node.
func (n *node) adapt(r finding.Advice, nodes string) finding.Advice {
	r.Command = strings.TrimSpace(r.Command) // without options
	failed, exists := n.site.Inventory.Version(n.lastFailure().System.Version)
	switch {
	case exists && n.site.Inventory.IsDraft(failed, n.group) && r.Command == "luna node redeploy "+nodes+" --force":
		r.Command += " --version " + failed.ID // or the options of the draft would test the promoted version
	case r.Has(startsService) && n.LocalBoot: // localboot has priority over service
		r.Command += " localboot=no"
		r.Effect += ". Afterwards, set service=no and localboot=yes together"
		r.Traits |= endsLocalBoot
	case r.Has(endsLocalBoot) && !n.LocalBoot && n.site.Inventory.IsInstalled(n.Node):
		return try(reinstall+nodes, r.Effect, reinstalls)
	}
	return r
}

// advise returns the commands that work for the node, which stands for the nodes of a hostlist. A command that can erase a disk
// says so, and comes after the harmless commands.
func (n *node) advise(all remedies, nodes string) (list remedies) {
	var harmful remedies
	for _, r := range all {
		r = n.adapt(r, nodes)
		warning := n.erasedBy(r)
		r.Effect = erasure.After(r.Effect, warning)
		switch {
		case r.Has(needsBMC) && !n.hasBMC():
		case n.isRefusedRollback(r.Command):
		case n.site.IsTest && !r.Has(ofSettings):
		case r.Has(ofImage) && n.isLocal:
		case slices.ContainsFunc(list, func(has finding.Advice) bool { return has.Command == r.Command }):
		case warning != "" || r.Has(finding.Erases):
			harmful = append(harmful, r)
		default:
			list = append(list, r)
		}
	}
	if len(list) == 0 && !n.site.IsTest {
		list = remedies{try(showNode(n), "show the settings and the last boots of the node")}
	}
	return append(list, harmful...)
}

// adviseUnlike returns the commands of a rule for nodes that need not be alike. The commands name only the nodes with a BMC.
func (s *site) adviseUnlike(r *rule, m *match, nodes []string) remedies {
	nodes = slices.DeleteFunc(slices.Clone(nodes), func(name string) bool { return !s.byName[name].hasBMC() })
	all := m.with("nodes", hostlist.Compress(nodes)).remedies(r)
	all = slices.DeleteFunc(all, func(c finding.Advice) bool { return c.Has(needsBMC) && len(nodes) == 0 })
	return s.withErasures(all, nodes)
}

// withErasures adds to the remedies that restart nodes what these boots erase. The nodes need not be alike.
func (s *site) withErasures(all remedies, nodes []string) remedies {
	list := remedies{}
	for _, r := range all {
		if r.Has(restarts) {
			r.Effect = erasure.After(r.Effect, s.restarts.OfAll(nodes))
		}
		list = append(list, r)
	}
	return list
}

// published returns remedies as the API has them.
func published(all remedies) []api.Remedy {
	list := []api.Remedy{}
	for _, r := range all {
		list = append(list, api.Remedy{Command: r.Command, Effect: r.Effect})
	}
	return list
}

func showNode(n *node) string { return "luna node show " + n.Name }

// byHand returns the step of a rule that needs a person at the machine, in place of the commands for a BMC.
func (n *node) byHand(r *rule) remedies {
	if r.manual == "" || n.hasBMC() {
		return nil
	}
	return remedies{try(showNode(n), "the node has no BMC, so "+r.manual+". This command shows the progress of the boot")}
}

package diagnosis

import (
	"slices"
	"strings"

	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/internal/install/plan"
	"github.com/clustervision/luna/internal/settings/bootpath"
	"github.com/clustervision/luna/internal/text/lazyregexp"
	"github.com/clustervision/luna/inventory"
)

// erases ends the effect of each command that can lead to an installation on a disk.
const erases = ". An installation can erase the disk"

var (
	// bootsAgain matches the commands after which a machine boots from the heads.
	bootsAgain = lazyregexp.New(`^lpower \S+ (on|reset|cycle)$|^ssh \S+ reboot$| nextboot \S+ pxe| service=no$|^luna node (assign|redeploy) `)
	// aboutImage matches the commands for the osimage and the scripts, which a system on a disk no longer uses.
	aboutImage = lazyregexp.New(`^(lchroot|luna osimage|luna log group/)`)
	// needsBMC matches the commands that work only with a BMC.
	needsBMC = lazyregexp.New(`^(lpower|luna node bmc|luna node console|luna node nextboot) `)
)

// hasScriptRoot reports whether a script provides the root file system. Such a script usually creates partitions.
func hasScriptRoot(g *inventory.Group) bool { return bootpath.Root(g.GroupSettings) == plan.RootScript }

func (n *node) installsOnDisk() bool {
	return n.group != nil && (hasScriptRoot(n.group) || bootpath.Root(n.group.GroupSettings) == plan.RootDisk)
}

// bootErases reports whether the next boot of the node can erase its disk.
func (n *node) bootErases() bool {
	return n.installsOnDisk() && !n.LocalBoot && !n.site.Inventory.IsInstalled(n.Node)
}

// advise returns the commands that work for the node. A command that can erase a disk says so, and comes after a harmless command.
func (n *node) advise(all []api.Remedy) (list []api.Remedy) {
	var harmful []api.Remedy
	for _, r := range all {
		r.Command = strings.TrimSpace(r.Command)                         // without options
		if n.LocalBoot && strings.HasSuffix(r.Command, " service=yes") { // localboot has priority over service
			r.Command += " localboot=no"
			r.Effect += ". Afterwards, set service=no and localboot=yes together"
		}
		if strings.HasSuffix(r.Command, " localboot=no") || n.bootErases() && bootsAgain.MatchString(r.Command) {
			r.Effect += erases
		}
		if nodes, ok := strings.CutSuffix(r.Command, " localboot=no"); ok && !n.LocalBoot && n.site.Inventory.IsInstalled(n.Node) {
			r.Command = strings.Replace(nodes, "node set", "node reinstall", 1)
		}
		switch {
		case needsBMC.MatchString(r.Command) && !n.hasBMC():
		case n.isRefusedRollback(r.Command):
		case n.isLocal && aboutImage.MatchString(r.Command):
		case slices.ContainsFunc(list, func(has api.Remedy) bool { return has.Command == r.Command }):
		case strings.HasSuffix(r.Effect, erases):
			harmful = append(harmful, r)
		default:
			list = append(list, r)
		}
	}
	if len(list) == 0 {
		list = try(showNode(n), "show the settings and the last boots of the node")
	}
	return append(list, harmful...)
}

func showNode(n *node) string { return "luna node show " + n.Name }

// byHand returns the step of a rule that needs a person at the machine, in place of the commands for a BMC.
func (n *node) byHand(r *rule) []api.Remedy {
	if r.manual == "" || n.hasBMC() {
		return nil
	}
	return try(showNode(n), "the node has no BMC, so "+r.manual+". This command shows the progress of the boot")
}

package diagnosis

import (
	"strings"

	"github.com/clustervision/luna/internal/bootpath"
	"github.com/clustervision/luna/internal/plan"
	"github.com/clustervision/luna/inventory"
)

const diskFields = "group root disks"

// diskRules explain an installer that does not write to its declared disks. The message of the installer names the option that helps.
var diskRules = []rule{
	{
		name: "disks-without-tools", fields: diskFields + " osimage version withdrawn", node: beforeInstaller(lacksDiskTools),
		cause: "osimage {image} lacks tools for the declared disks",
		remedies: try(
			"lchroot {image}", "install the missing packages",
			"luna osimage pack {image}", "make a version with the tools, on the head with the tree"),
	},
	{
		name: "disks-kept", fields: diskFields, node: refusesDisks("--erase-kept"), apart: true,
		cause: "the installation would lose a kept file system: {reason}",
		remedies: try(
			"luna log group/{group} --diff", "show the changes of the field disks; the node continues when the layout fits",
			"luna node reinstall {nodes} {options}", "erase the kept file systems of the node"),
	},
	{
		name: "disks-not-permitted", fields: diskFields, node: refusesDisks("--wipe"),
		cause: "the installer waits before its first write: {reason}",
		remedies: try(
			"luna group edit {group}", "select different disks in the field disks",
			"luna node reinstall {nodes} --wipe", "permit one installation to erase the selected disks"),
	},
	{
		name: "disks-unsuitable", fields: diskFields + " osimage version kernmodules", node: refusesDisks(""),
		cause: "the machine cannot get the declared disks: {reason}",
		remedies: try(
			"luna group edit {group}", "change the field disks; the node continues automatically",
			"luna osimage pack {image}", "make a new version, if a tool or a driver was missing",
			"lpower {nodes} reset", "look for the disks again"),
	},
}

// refusesDisks matches a refusal that names the option of luna node reinstall. The evidence lists the disks of the machine.
func refusesDisks(option string) func(*node) *match {
	return func(n *node) *match {
		reason, ok := strings.CutPrefix(inventory.LastLine(n.status.Message), plan.DisksRefused)
		reason, _, _ = strings.Cut(reason, ". The node waits")
		reason, options, _ := strings.Cut(reason, ". To permit this: luna node reinstall "+n.Name+" ")
		if !n.status.Failed || !ok || !strings.Contains(options, option) {
			return nil
		}
		m := because()
		for line := range strings.Lines(n.status.Message) {
			if strings.HasPrefix(line, plan.DiskLine) {
				m.evidence = append(m.evidence, strings.TrimSpace(line))
			}
		}
		return n.withGroup(m).with("reason", reason).with("options", options)
	}
}

func lacksDiskTools(n *node) *match {
	inv := n.site.Inventory
	v, err := inv.WantedVersion(n.group, n.Node)
	if err != nil {
		return nil
	}
	if _, missing, ok := strings.Cut(bootpath.Of(inv, n.Node, v).Reason, bootpath.MissingTools); ok {
		return because("missing: " + missing)
	}
	return nil
}

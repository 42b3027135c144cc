package diagnosis

import (
	"slices"
	"strings"

	"github.com/clustervision/luna/boot/method"
	"github.com/clustervision/luna/internal/released"
	"github.com/clustervision/luna/inventory"
)

const (
	diskFields = "group root disks"
	reinstall  = "luna node reinstall "
	adopt      = "luna node adopt {nodes}"
)

// diskRules explain an installer that does not write to its disk layout. The message of the installer names the option that helps.
var diskRules = []rule{
	{
		name: "disks-without-tools", fields: diskFields + " osimage version", node: beforeInstaller(lacksDiskTools),
		heading: "the image lacks tools for the disk layout",
		cause:   "osimage {image} lacks tools for the disk layout",
		remedies: remedies{
			try("lchroot {image}", "install the missing packages", ofImage, ofSettings),
			try("luna osimage build {image}", "make a version with the tools, on the head with the image directory", ofImage),
		},
	},
	{
		name: "disks-other-card", fields: "mac other_macs", node: lacksFirstCard, apart: true,
		heading: "the machine lacks the primary boot card",
		cause:   "the machine has booted from the card {mac} in other_macs, but lacks the card {first} in mac, so the installer leaves its disks unchanged",
		remedies: remedies{
			try("luna node set {node} other_macs-={mac}", "if this is another machine. Switch that machine off, because it has the address of the node"),
			try("luna node set {node} mac={mac}", "if the card in mac is defective or removed"),
		},
	},
	{
		name: "disks-of-another-node", fields: diskFields + " mac", node: hasOtherOwner, apart: true,
		heading: "the disks belong to another node",
		cause:   "Luna has installed the disks for a deleted node, another node or an earlier cluster: {reason}",
		remedies: remedies{
			try(adopt, "keep the system and all its data"),
			try("luna node reinstall {nodes} --adopt", "install again, and take over the preserved file systems", reinstalls),
			try("luna node reinstall {nodes} {options}", "install again", reinstalls),
		},
	},
	{
		name: "disks-used-before", fields: diskFields, node: hasUsedDisk, apart: true,
		heading:  "a disk holds data of another node",
		cause:    "a disk was used by another node before: {reason}",
		remedies: remedies{try("luna node reinstall {nodes} {options}", "install again", reinstalls)},
	},
	{
		name: "disks-kept", fields: diskFields, node: refusesDisks("--erase-kept"), apart: true,
		heading: "the installation would erase preserved data",
		cause:   "the installation would lose a preserved file system: {reason}",
		remedies: remedies{
			try("luna log group/{group} --diff", "show the changes of the field disks; the node continues when the layout fits", ofImage, ofSettings),
			try("luna node reinstall {nodes} {options}", "install again", reinstalls),
		},
	},
	{
		name: "disks-not-permitted", fields: diskFields, node: refusesDisks("--wipe"),
		heading: "existing data on the disks blocks the installation",
		cause:   "the installer waits before its first write: {reason}",
		remedies: remedies{
			try("luna group edit {group}", "select different disks in the field disks"),
			try("luna node reinstall {nodes} {options}", "permit one installation", reinstalls),
		},
	},
	{
		name: "disks-installed", fields: diskFields, node: refusesDisks(reinstall),
		heading: "the disks already hold an installation",
		cause:   "the installer does not replace an installation without a new reinstall request: {reason}",
		remedies: remedies{
			try("luna node set {nodes} localboot=yes", "start the system on the disks at the next boot"),
			try("luna node reinstall {nodes} {options}", "install again", reinstalls),
		},
	},
	{
		name: "disks-unsuitable", fields: diskFields + " osimage version kernmodules", node: refusesDisks(""),
		heading: "the disks do not fit the disk layout",
		cause:   "the disk layout cannot be applied to the machine: {reason}",
		remedies: remedies{
			try("luna group edit {group}", "change the field disks; the node continues automatically"),
			try("luna osimage build {image}", "make a new version, if a tool or a driver was missing", ofImage),
			try("lpower {nodes} reset", "look for the disks again", restarts, needsBMC),
		},
	},
}

// refusesDisks matches a refusal that names the option of luna node reinstall. The evidence lists the disks of the machine.
func refusesDisks(option string) func(*node) *match {
	return func(n *node) *match {
		reason, ok := strings.CutPrefix(refusalOf(n), released.DisksRefused)
		reason, _, _ = strings.Cut(reason, released.Waits)
		reason, command, _ := strings.Cut(reason, released.ToPermit)
		reason, _, _ = strings.Cut(reason, released.ToAdopt)
		_, options, _ := strings.Cut(strings.TrimPrefix(command, reinstall), " ")
		if !n.status.Failed || !ok || !strings.Contains(command, option) {
			return nil
		}
		m := because()
		for line := range strings.Lines(n.status.Message) {
			if strings.HasPrefix(line, released.DiskLine) {
				m.evidence = append(m.evidence, strings.TrimSpace(line))
			}
		}
		return n.withGroup(m).with("reason", reason).with("options", options)
	}
}

// lacksFirstCard matches the refusal of a machine that may not be the node, as long as the node has its card.
func lacksFirstCard(n *node) *match {
	rest, isRefused := strings.CutPrefix(refusalOf(n), released.OtherCard)
	card, _, _ := strings.Cut(rest, " ")
	if !n.status.Failed || !isRefused || !n.HasMAC(inventory.MAC(card)) {
		return nil
	}
	return because().with("mac", card).with("first", string(n.MAC))
}

// refusalOf returns the last line of the message of a node.
func refusalOf(n *node) string { return inventory.LastLine(n.status.Message) }

// hasOtherOwner matches a refusal of disks that the node can adopt.
func hasOtherOwner(n *node) *match {
	if !strings.Contains(refusalOf(n), released.ToAdopt) {
		return nil
	}
	return hasUsedDisk(n)
}

// hasUsedDisk matches a refusal of disks with Luna's partitions of another node.
func hasUsedDisk(n *node) *match {
	m := refusesDisks(reinstall)(n)
	isOther := func(line string) bool {
		return strings.Contains(line, released.Selected) && strings.Contains(line, released.OtherOwner)
	}
	if m == nil || !slices.ContainsFunc(m.evidence, isOther) && !strings.Contains(refusalOf(n), released.OtherOwner) {
		return nil
	}
	return m
}

func lacksDiskTools(n *node) *match {
	inv := n.site.Inventory
	v, err := inv.TargetVersion(n.group, n.Node)
	if err != nil {
		return nil
	}
	if missing := method.MissingTools(n.group, v); missing != nil && method.Refusal(inv, n.group, n.Node, v) != nil {
		return because("missing: " + strings.Join(missing, "; "))
	}
	return nil
}

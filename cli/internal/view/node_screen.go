package view

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/inventory"
)

// bootStages are the stages in the history of a node, in their order.
var bootStages = []string{
	inventory.StageAddress, "boot.mac_assigned", "boot.request",
	"install.request", "install.prescript", "install.setupbmc", "install.checkdisks", "install.found", "install.partscript", "install.download", "install.unpack",
	"install.setnet", "install.postscript", "install.handover", "install.success",
	inventory.StageUp, inventory.StageDown,
}

// Node prints the screen of luna node show.
func (s *Screen) Node(n api.Node, state api.NodeState, now time.Time) {
	title := n.Name + ": " + state.State
	if !state.Since.IsZero() {
		title += " for " + duration(now.Sub(state.Since))
	}
	if state.Reason != "" {
		title += ": " + state.Reason
	}
	s.line("%s", title)
	s.line("")
	field := func(name, text string) {
		if text != "" {
			s.row([]int{10}, name, text)
		}
	}
	if n.Status != nil && n.Status.Stage != "" {
		stage := n.Status.Stage
		if state.Percent > 0 {
			stage += fmt.Sprintf(" %.0f %%", state.Percent)
		}
		field("Stage", fmt.Sprintf("%s, since %s, reported to head %s", stage, duration(now.Sub(n.Status.Time)), n.Status.Head))
	}
	field("Node", settingsText(n))
	field("Addresses", interfacesText(n))
	field("Image", imageText(n, state))
	field("Netboot", netbootText(n))
	if n.Disks != nil {
		field("Disks", disksText(*n.Disks))
	}
	if n.Initrd != nil {
		field("Initrd", initrdText(n.Initrd))
	}
	if n.Hardware != nil {
		field("Hardware", hardwareSummary(n.Hardware))
	}
	field("BMC", strings.Join(bmcLines(n.BMC, now), ", "))
	field("Comment", Deref(n.Comment))
	s.boots(n.Boots)
	section := func(name string, lines []string) {
		for i, l := range lines {
			if i == 0 {
				s.line("")
			}
			field(name, strings.TrimSpace(l))
			name = " "
		}
	}
	if n.Status != nil {
		section("Problems", n.Status.Problems)
		if n.Status.Failed {
			section("Output", strings.Split(strings.TrimSpace(n.Status.Message), "\n"))
		}
	}
	section("Commands", commandsFor(n, state))
}

// imageText returns the osimage and the version of a node. A node with localboot keeps the version of its installation.
func imageText(n api.Node, state api.NodeState) string {
	switch {
	case n.Restored:
		return n.OSImage + ", the version is unknown since the restore of a backup"
	case n.LocalBoot && (n.OSImageVersion == "" || n.Status == nil):
		return n.OSImage + ", the version on the disk is unknown"
	case n.LocalBoot, n.Disks != nil && n.Disks.State == api.DisksInstalled:
		return n.OSImage + ", installed version " + versionText(n.OSImageVersion, state)
	}
	return strings.TrimSpace(n.OSImage + " " + versionText(n.OSImageVersion, state))
}

// disksText returns what the next boot of a node does with its declared disks.
func disksText(d api.NodeDisks) string {
	text := map[string]string{
		api.DisksInstalled: "installed: the node boots from its disk until luna node reinstall",
		api.DisksInstall:   "no finished installation is known: the next boot installs the node, unless the disks have one",
		api.DisksReinstall: "reinstallation ordered: the next boot installs the node",
		api.DisksScratch:   "each boot creates the file systems without keep",
	}[d.State]
	if d.Wipe {
		text += "; foreign data may be erased"
	}
	if d.EraseOthers {
		text += "; the kept file systems of other nodes are erased"
	}
	if d.EraseKept {
		text += "; the node's own kept file systems are erased"
	}
	if d.Erase != "" {
		text += "; the node's own kept " + d.Erase + " is erased"
	}
	if d.Adopt {
		text += "; the disks of another node or cluster are adopted"
	}
	return text
}

// initrdText returns the initrd for the next boot of a node, with the reason.
func initrdText(i *api.Initrd) string { return i.Kind + ": " + i.Reason }

// settingsText returns the group, the tags, the MAC address and the switch port of a node, and settings for the boot.
func settingsText(n api.Node) string {
	list := []string{"group " + n.Group}
	add := func(name, value string) {
		if value != "" {
			list = append(list, strings.TrimSpace(name+" "+value))
		}
	}
	add("tags", strings.Join(n.Tags, ","))
	add("MAC", string(n.MAC))
	add("other_macs", inventory.JoinMACs(n.OtherMACs))
	add("switch", strings.TrimSpace(n.Switch+" "+Deref(n.Port)))
	add("bmc_of", n.BMCOf)
	add("bmc_system", n.BMCSystem)
	if n.BMCVLAN != nil {
		add("bmc_vlan", fmt.Sprint(*n.BMCVLAN))
	}
	add("netboot", n.Netboot)
	add("version", Deref(n.Version))
	add("kernopts", n.KernOpts)
	if n.LocalBoot {
		add("", "localboot")
	}
	if n.Service {
		add("", "service")
	}
	return strings.Join(list, ", ")
}

// interfacesText returns the addresses of the interfaces of a node.
func interfacesText(n api.Node) string {
	var list []string
	for _, name := range slices.Sorted(maps.Keys(n.Interfaces)) {
		list = append(list, name+" "+strings.Join(addresses(n.Interfaces[name], Unset), " "))
	}
	return strings.Join(list, ", ")
}

// commandsFor returns commands for a node in a state. A restart can erase a disk, so only luna why proposes it, with a warning.
func commandsFor(n api.Node, state api.NodeState) []string {
	all := fmt.Sprintf("luna node show %s --all", n.Name)
	switch state.State {
	case api.NodeUp, api.NodeBooting, api.NodeBooted:
		return []string{all}
	case api.NodeNew:
		return []string{"luna node list --unknown", fmt.Sprintf("lpower %s status", n.Name), all}
	case api.NodeOff, api.NodeDown, api.NodeService:
		return []string{fmt.Sprintf("luna why %s", n.Name), fmt.Sprintf("lpower %s status", n.Name), all}
	}
	return []string{fmt.Sprintf("luna why %s", n.Name), fmt.Sprintf("luna node console %s", n.Name), all}
}

// boots prints the stages of the last two boots side by side.
func (s *Screen) boots(boots []inventory.Boot) {
	if len(boots) == 0 {
		return
	}
	shown := slices.Clone(boots[max(0, len(boots)-2):])
	slices.Reverse(shown)
	widths := []int{22, 28}
	start, versions := []string{"start"}, []string{"image version"}
	for _, b := range shown {
		start = append(start, b.Start.Local().Format(time.DateTime))
		versions = append(versions, versionText(b.Version, api.NodeState{}))
	}
	s.line("")
	s.row(widths, []string{"", "last boot", "previous boot"}[:len(shown)+1]...)
	s.row(widths, start...)
	for _, stage := range bootStages {
		cells, reached := []string{stage}, false
		for _, b := range shown {
			cell := stageCell(b, stage)
			cells, reached = append(cells, cell), reached || cell != ""
		}
		if reached {
			s.row(widths, cells...)
		}
	}
	s.row(widths, versions...)
}

// stageCell returns the time between the start of the boot and the stage, and the head that received the report.
func stageCell(b inventory.Boot, stage string) string {
	i := slices.IndexFunc(b.Stages, func(s inventory.BootStage) bool { return s.Stage == stage })
	if i < 0 {
		return ""
	}
	cell := "+" + duration(time.Duration(b.Stages[i].After*float64(time.Second)))
	if h := b.Stages[i].Head; h != "" {
		cell += "  " + h
	}
	if b.Failed && stage == b.Last() || stage == "install.handover" { // nodes report this stage only if it fails
		cell += "  failed"
	}
	return cell
}

package view

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/node/state"
)

// bootStages are the stages in the history of a node, in their order.
var bootStages = []string{
	inventory.StageAddress, "boot.mac_assigned", "boot.request",
	"install.request", "install.prescript", "install.setupbmc", "install.checkdisks", "install.found", "install.partscript", "install.download", "install.unpack",
	"install.setnet", "install.postscript", "install.handover", "install.success",
	inventory.StageUp, inventory.StageDown,
}

// NodeSettings returns the settings of a node, followed by what the heads know about the machine.
func NodeSettings(n Node, now time.Time) *Table {
	t := Settings("node", n.Node)
	t.Add("State", stateText(n.Details, now))
	if n.Status != nil && n.Status.Stage != "" {
		stage := n.Status.Stage
		if n.Details.Percent > 0 {
			stage += fmt.Sprintf(" %.0f %%", n.Details.Percent)
		}
		t.Add("Stage", fmt.Sprintf("%s, since %s, reported to head %s", stage, duration(now.Sub(n.Status.Time)), n.Status.Head))
	}
	t.Add("Image", n.OSImage+usualWords.Replace(imageText(n.Node, n.Details)))
	t.Add("Netboot", netbootText(n.Node))
	if n.Disks != nil {
		t.Add("Disks", released(disksText(*n.Disks)))
	}
	if n.Initrd != nil {
		t.Add("Initrd", initrdText(n.Initrd))
	}
	if n.Hardware != nil {
		t.Add("Hardware", strings.Join(hardwareLines(n.Hardware), "\n"))
	}
	t.Add("BMC reports", strings.Join(bmcLines(n.BMC, now), "\n"))
	if n.Status != nil {
		t.Add("Problems", strings.Join(n.Status.Problems, "\n"))
	}
	return t
}

func stateText(state state.NodeState, now time.Time) string {
	text := state.State
	if !state.Since.IsZero() {
		text += " for " + sinceText(state, now)
	}
	if state.Reason != "" {
		text += ": " + state.Reason
	}
	return text
}

// Node prints the screen of luna node show for a single node.
func (s *Screen) Node(n api.Node, state state.NodeState, now time.Time) {
	s.line("%s: %s", n.Name, stateText(state, now))
	s.line("")
	t := NodeSettings(Node{Node: n, Details: state}, now)
	t.rows = slices.DeleteFunc(t.rows, func(cells []any) bool { return cells[0] == "name" || cells[0] == "State" }) // as in the title
	s.WriteString(t.plainText(s.columns))
	s.boots(n.Boots)
	section := func(name string, lines []string) {
		for i, l := range lines {
			if i == 0 {
				s.line("")
			}
			s.row([]int{10}, name, strings.TrimSpace(l))
			name = " "
		}
	}
	if n.Status != nil && n.Status.Failed {
		section("Output", strings.Split(strings.TrimSpace(n.Status.Message), "\n"))
	}
	section("Commands", commandsFor(n, state))
}

// imageText returns the version of a node, as it follows the name of the osimage. A node with localboot keeps the version of its installation.
func imageText(n api.Node, state state.NodeState) string {
	switch {
	case n.Restored:
		return ", the version is unknown since the restore of a backup"
	case n.LocalBoot && (n.OSImageVersion == "" || n.Status == nil):
		return ", the version on the disk is unknown"
	case n.LocalBoot, n.Disks != nil && n.Disks.State == api.DisksInstalled:
		return ", installed version " + versionText(n.OSImageVersion, state)
	}
	return strings.TrimRight(" "+versionText(n.OSImageVersion, state), " ")
}

// disksText returns what the next boot of a node does with its disk layout.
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
	if d.ErasePreserved {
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

// commandsFor returns commands for a node in a state. A restart can erase a disk, so only luna why proposes it, with a warning.
func commandsFor(n api.Node, nodeState state.NodeState) []string {
	events := "luna events " + n.Name
	switch nodeState.State {
	case state.Up, state.Booting, state.Booted:
		return []string{events}
	case state.New:
		return []string{"luna node list --unknown", fmt.Sprintf("lpower %s status", n.Name), events}
	case state.Off, state.Down, state.Service:
		return []string{fmt.Sprintf("luna why %s", n.Name), fmt.Sprintf("lpower %s status", n.Name), events}
	}
	return []string{fmt.Sprintf("luna why %s", n.Name), fmt.Sprintf("luna node console %s", n.Name), events}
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
		versions = append(versions, versionText(b.Version, state.NodeState{}))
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

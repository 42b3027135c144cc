package diagnosis

import (
	"maps"
	"slices"
	"strings"

	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/internal/released"
	"github.com/clustervision/luna/node/history"
	"github.com/clustervision/luna/node/state"
)

// netbootRules explain the nodes that boot a netboot entry, or have booted one.
var netbootRules = []rule{
	{
		name: "netboot-permanent", node: runsPermanentEntry,
		heading: "netboot entry {entry} replaces each boot",
		cause:   "the node starts netboot entry {entry} at each boot, and the program sends no reports",
		remedies: remedies{
			try("luna node console {node}", "watch the program", needsBMC),
			try("luna netboot show {entry}", "show the groups and nodes that have the entry in their field netboot"),
		},
	},
	{
		name: "netboot", node: runsEntry,
		heading: "netboot entry {entry} is running",
		cause:   "the node has started netboot entry {entry}, and the program sends no reports",
		remedies: remedies{
			try("luna node console {node}", "watch the program", needsBMC),
			try("lpower {nodes} reset", "restart the machine, after the program has finished", restarts, needsBMC),
		},
	},
	{
		name: "netboot-failed", node: failedEntry,
		heading: "the netboot entry cannot start",
		cause:   "{reason}",
		remedies: remedies{
			try("luna node console {node}", "read the message of iPXE or of the program", needsBMC),
			try("luna netboot list", "show the entries, and which nodes start them"),
		},
	},
	{
		name: "netboot-data", node: waitsForWipe,
		heading: "a netboot entry may have left data on the disks",
		cause:   released.ForeignData,
		remedies: remedies{
			try("luna node set {nodes} localboot=yes", "boot the system on the disks"),
			try("luna node reinstall {nodes} --wipe", "let the partscript run", reinstalls),
		},
	},
}

func runsEntry(n *node) *match {
	if n.state.State != state.Netboot {
		return nil
	}
	return because("the node received its boot script "+n.site.ago(n.status.Time)).with("entry", n.state.Netboot)
}

func runsPermanentEntry(n *node) *match {
	next, ok := n.site.Inventory.NextNetboot(n.Node)
	if !ok || n.NetbootOnce != 0 || next.Name != n.state.Netboot {
		return nil
	}
	return runsEntry(n)
}

func failedEntry(n *node) *match {
	if !n.status.Failed || !strings.HasPrefix(n.status.Message, released.OfEntry) {
		return nil
	}
	return because().with("reason", n.status.Message)
}

func waitsForWipe(n *node) *match {
	if !n.status.Failed || !strings.Contains(n.status.Message, released.ForeignData) {
		return nil
	}
	return because()
}

// netbootNotes names the entries that selected nodes will start, because many remedies restart a node.
func netbootNotes(f Facts) (notes []api.Finding) {
	byEntry := map[string][]string{}
	for _, name := range f.Selected {
		n, exists := f.Inventory.Node(name)
		if !exists {
			continue
		}
		entry, ok := f.Inventory.NextNetboot(n)
		if ok && entry.Name != history.Netboot(state.StatusOf(f.Inventory, n)) {
			byEntry[entry.Name] = append(byEntry[entry.Name], name)
		}
	}
	for _, entry := range slices.Sorted(maps.Keys(byEntry)) {
		notes = append(notes, api.Finding{
			Rule: "netboot-selected", Note: true, Nodes: byEntry[entry], Others: []string{}, State: state.Up, Evidence: []string{},
			Problem: "has a netboot entry", Cause: "the next boot starts netboot entry " + entry + " instead of the osimage",
			Remedies: []api.Remedy{{Command: "luna netboot show " + entry, Effect: "show which nodes start the entry once, and which at each boot"}},
		})
	}
	return notes
}

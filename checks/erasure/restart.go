package erasure

import (
	"cmp"
	"strings"

	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/plan"
)

// MayErase is the warning for a boot whose installation prepares the disks.
const MayErase = "An installation can erase the disk"

const nextBoot = "The next boot erases "

// Restarts tells what a restart of a node erases. Each advice that restarts a node needs its answer.
type Restarts struct{ reader }

// RestartsIn returns the Restarts of an inventory. Use one result for many nodes.
func RestartsIn(inv *inventory.Inventory) Restarts { return Restarts{newReader(inv)} }

// Of returns a sentence about what the next boot of a node erases, or "" if it erases nothing. To ask about a change of the node,
// pass a changed copy.
func (r Restarts) Of(n *inventory.Node) string {
	if known := r.Known(n); known != "" {
		return nextBoot + known
	}
	g, exists := r.inv.GroupByID(n.Group)
	if !exists || n.LocalBoot || r.inv.IsInstalled(n) {
		return ""
	}
	if root := r.rootOf(g); root == plan.RootScript || root == plan.RootDisk {
		return MayErase
	}
	return ""
}

// OfAll is Of for several nodes. It names the nodes whose boots erase data.
func (r Restarts) OfAll(names []string) string {
	all := messages{}
	for _, name := range names {
		n, exists := r.inv.Node(name)
		if !exists {
			continue
		}
		if known := r.Known(n); known != "" {
			all.add(n, "The next boot of "+nodes+" erases "+known)
		} else if r.Of(n) != "" {
			all.add(n, MayErase+" of "+nodes)
		}
	}
	return strings.Join(all.texts(), ". ")
}

// After returns advice that ends with a warning of [Restarts.Of], if there is one.
func After(advice, warning string) string {
	if advice == "" || warning == "" {
		return advice + warning
	}
	return advice + ". " + warning
}

// Known returns the data that the next boot of a node erases according to [Armed], or "".
func (r Restarts) Known(n *inventory.Node) string {
	if entry, ok := r.inv.NextNetboot(n); ok && entry.MayWrite() {
		return erasedByEntry(entry)
	}
	return r.outlook(n).erases
}

// Prevention returns the command that keeps the data of [Restarts.Known]. hostlist names nodes that are like n.
func (r Restarts) Prevention(n *inventory.Node, hostlist string) string {
	entry, hasEntry := r.inv.NextNetboot(n)
	switch {
	case hasEntry && entry.MayWrite() && n.NetbootOnce != 0:
		return "luna node netboot " + hostlist + " --cancel"
	case r.inv.PendingReinstallation(n).Request > 0:
		return "luna node reinstall " + hostlist + " --cancel"
	}
	return strings.ReplaceAll(setLocalBoot, nodes, hostlist)
}

// OfRequest is Of after luna node reinstall with the arguments.
func (r Restarts) OfRequest(n *inventory.Node, arguments []string) string {
	var request inventory.Reinstallation
	for _, argument := range arguments {
		switch option, mounts, _ := strings.Cut(argument, "="); option {
		case "--wipe":
			request.Wipe = true
		case "--erase-others":
			request.EraseOthers = true
		case "--erase-kept":
			request.ErasePreserved = mounts == ""
			request.Erase = mounts
		}
	}
	g, _ := r.inv.GroupByID(n.Group)
	if r.rootOf(g) == plan.RootScript {
		return nextBoot + ErasedAfterNetboot
	}
	return nextBoot + erasedOn(n, request)
}

// OfChange returns the result of [Restarts.Of] for the first node whose next boot erases something else after a change, or "".
func OfChange(before, after *inventory.Inventory) string {
	earlier, later := RestartsIn(before), RestartsIn(after)
	later.before = before
	for _, id := range affected(before, after) {
		n, exists := after.NodeByID(id)
		if !exists || n.Service {
			continue
		}
		warning := later.Of(n)
		if warning == "" {
			continue
		}
		old, existed := before.NodeByID(id)
		erasedBefore := existed && !old.Service && earlier.Of(old) == warning
		if !erasedBefore || earlier.partscriptOf(old) != later.partscriptOf(n) {
			return warning
		}
	}
	return ""
}

// partscriptOf returns the script that provides the root of a node, or "".
func (r reader) partscriptOf(n *inventory.Node) string {
	g, _ := r.inv.GroupByID(n.Group)
	if r.rootOf(g) != plan.RootScript {
		return ""
	}
	return *cmp.Or(g.PartScript, new(""))
}

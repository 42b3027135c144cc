package erasure

import (
	"fmt"
	"slices"

	"github.com/clustervision/luna/boot/method"
	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/plan"
)

// effectOf describes an entry for the warning that each selection gets. Luna cannot know what a program does.
func effectOf(entry *inventory.Netboot) string {
	if entry.MayWrite() {
		return "the program may erase the disks"
	}
	return "with after=osimage, Luna trusts the program to leave the disks alone"
}

// ErasedAfterNetboot is what a reinstall request erases on a node with a partscript.
const ErasedAfterNetboot = "whatever the partscript erases, also the data of a netboot entry"

func erasedByEntry(entry *inventory.Netboot) string {
	return "whatever netboot entry '" + entry.Name + "' erases"
}

// selection is a netboot entry that a node will start.
type selection struct {
	warning string // "" without an entry
	machine inventory.MAC
	program inventory.NetbootSettings
}

// selections returns the selection for one boot, and the permanent one.
func (r reader) selections(n *inventory.Node) (once, permanent selection) {
	if entry, ok := r.inv.NetbootByID(n.NetbootOnce); ok {
		once = r.selection(n, entry, "the next boot of "+nodes)
	}
	if entry, ok := r.inv.PermanentNetboot(n); ok && n.LocalBoot {
		permanent = r.selection(n, entry, "as soon as localboot is off, each boot of "+nodes)
	} else if ok {
		permanent = r.selection(n, entry, "each boot of "+nodes)
	}
	return once, permanent
}

func (r reader) selection(n *inventory.Node, entry *inventory.Netboot, when string) selection {
	text := fmt.Sprintf("%s starts netboot entry '%s': %s", when, entry.Name, effectOf(entry))
	g, _ := r.inv.GroupByID(n.Group)
	if entry.Installs() {
		text += ". Its start sets localboot=yes"
	} else if entry.MayWrite() && method.Root(g.GroupSettings) == plan.RootScript {
		text += ". Afterwards, the partscript waits for luna node reinstall, unless the entry has after=osimage"
	}
	if entry.MayWrite() && r.inv.PendingReinstallation(n).Request > 0 {
		text += ". The pending reinstall request ends when the entry starts"
	}
	program := entry.NetbootSettings
	program.After, program.Comment = nil, nil
	return selection{text, n.MAC, program}
}

// startsWriter reports whether the next boot of a node starts an entry that may write to the disks.
func (r reader) startsWriter(n *inventory.Node) bool {
	entry, ok := r.inv.NextNetboot(n)
	return ok && entry.MayWrite()
}

const lostProtection = "a netboot entry may have written to the disks of " + nodes + ". If the machine becomes another node, this data is not protected from the partscript"

// holdsPartscript reports whether the heads keep the partscript of a node from the data of an entry.
func (r reader) holdsPartscript(n *inventory.Node) bool {
	g, _ := r.inv.GroupByID(n.Group)
	return method.HasForeignData(r.inv, g, n)
}

// selectionChanges returns a warning for each new or changed selection.
func selectionChanges(was, is outlook) (texts []string) {
	if is.once != was.once && is.once.warning == "" {
		texts = append(texts, "the netboot entry for the next boot of "+nodes+" is cancelled")
	} else if is.once != was.once {
		texts = append(texts, is.once.warning)
	}
	if is.permanent != was.permanent && is.permanent.warning != "" {
		texts = append(texts, is.permanent.warning)
	}
	return texts
}

// emptyGroups returns a warning for each group without nodes that has got an entry.
func emptyGroups(before, after *inventory.Inventory) (texts []string) {
	for g := range after.Groups() {
		entry, ok := after.NetbootByID(g.Netboot)
		if !ok || after.CountNodes(g.ID) > 0 {
			continue
		}
		if old, existed := before.GroupByID(g.ID); !existed || old.Netboot != g.Netboot {
			texts = append(texts, fmt.Sprintf("each future node of group '%s' starts netboot entry '%s': %s", g.Name, entry.Name, effectOf(entry)))
		}
	}
	return texts
}

// EnablesNetboot reports whether a change ends the localboot that has kept a node from its permanent entry.
func EnablesNetboot(before, after *inventory.Inventory) bool {
	return slices.ContainsFunc(affected(before, after), func(id inventory.ID) bool {
		was, existed := before.NodeByID(id)
		is, exists := after.NodeByID(id)
		if !existed || !exists {
			return false
		}
		_, hasEntry := after.PermanentNetboot(is)
		return hasEntry && was.LocalBoot && !is.LocalBoot
	})
}

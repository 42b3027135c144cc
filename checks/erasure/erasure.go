// Package erasure tells what the next boot of a node does to the data on its disks. The status lists the result, and a head compares
// the results before and after each command. So no command needs its own warning.
package erasure

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/clustervision/luna/boot/method"
	"github.com/clustervision/luna/internal/released"
	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/inventory/hostlist"
	"github.com/clustervision/luna/plan"
)

// nodes stands for the names of the nodes in a text. No mount point has this character.
const nodes = "\x00"

// messages has the names of the nodes for each text.
type messages map[string][]string

func (m messages) add(n *inventory.Node, texts ...string) {
	for _, text := range texts {
		m[text] = append(m[text], n.Name)
	}
}

func (m messages) texts() (all []string) {
	for _, text := range slices.Sorted(maps.Keys(m)) {
		all = append(all, strings.ReplaceAll(text, nodes, hostlist.Compress(m[text])))
	}
	return all
}

// outlook describes the next boot of a node.
type outlook struct {
	request inventory.Reinstallation
	erases  string // what the boot erases, or ""
	note    string // what the boot does in place of an erasure, or ""
	target  string // the machine, and the layout or the partscript of an erasure

	once, permanent selection
}

// reader reads the layout of each group once.
type reader struct {
	inv      *inventory.Inventory
	before   *inventory.Inventory // if not nil, the state before the command that has led to inv
	hasDisks map[inventory.ID]bool
	roots    map[inventory.ID]string
	losses   func() map[inventory.ID]time.Time
}

func newReader(inv *inventory.Inventory) reader {
	losses := sync.OnceValue(func() map[inventory.ID]time.Time { return findLosses(inv) })
	return reader{inv: inv, hasDisks: map[inventory.ID]bool{}, roots: map[inventory.ID]string{}, losses: losses}
}

func (r reader) rootOf(g *inventory.Group) string {
	if r.roots[g.ID] == "" {
		r.roots[g.ID] = method.Root(g.GroupSettings)
	}
	return r.roots[g.ID]
}

func (r reader) hasDiskLayout(g *inventory.Group) bool {
	has, known := r.hasDisks[g.ID]
	if !known {
		sets, _ := method.DiskSets(g.GroupSettings)
		has = sets != nil
		r.hasDisks[g.ID] = has
	}
	return has
}

func (r reader) outlook(n *inventory.Node) outlook {
	s := r.inv.StoredStatus(n.ID)
	o := outlook{request: r.inv.PendingReinstallation(n)}
	o.once, o.permanent = r.selections(n)
	g, _ := r.inv.GroupByID(n.Group)
	root := r.rootOf(g)
	if o.request.Request == 0 && s.Disks == (inventory.DiskStatus{}) && root != plan.RootScript {
		return o
	}
	switch {
	case o.request.Replaces() && r.hasDiskLayout(g):
		o.erases = erasedOn(n, o.request)
		o.target = string(n.MAC) + *cmp.Or(g.Disks, new(""))
	case o.request.Wipe && method.HasForeignData(r.inv, g, n):
		o.erases = ErasedAfterNetboot
		if n.LocalBoot {
			o.erases += ", as soon as localboot is off"
		}
	case n.LocalBoot, o.permanent.warning != "":
	case method.HasForeignData(r.inv, g, n):
		o.note = "the osimage of " + nodes + " waits, because " + released.ForeignData + ". To permit this: luna node reinstall " + nodes + " --wipe"
	case root == plan.RootScript:
		o.erases, o.note = erasedByScript(s, g)
		if o.erases == "" && r.hasLostLocalBoot(n, &s) {
			o.erases, o.note = unprotected, protectAgain
		}
		if o.erases != "" {
			o.target = string(n.MAC) + *cmp.Or(g.PartScript, new(""))
		}
	case !method.MayHaveSystem(s, g), r.inv.IsInstalled(n):
	case root == plan.RootDisk && !o.request.KeepSystem:
		o.note = "the next boot of " + nodes + " looks at the disks. A finished installation stays, and empty disks are installed"
		if s.Disks.MAC != "" && s.Disks.MAC != n.MAC {
			o.note += ". The installer writes the network settings again, for the new MAC address"
		}
	case root != plan.RootDisk && r.hasDiskLayout(g):
		o.note = "the disks of " + nodes + " may have a finished installation. The boot stops if the layout needs these disks. To erase the installation: luna node reinstall " + nodes
	}
	return o
}

// erasedOn returns what a reinstall request erases with the settings of a node.
func erasedOn(n *inventory.Node, request inventory.Reinstallation) string {
	if n.LocalBoot {
		return erasedBy(request) + ", as soon as localboot is off"
	}
	return erasedBy(request)
}

// erasedByScript describes the next run of a partscript, if Luna has prepared the disks of the node before. The heads do not know which
// of their file systems are kept.
func erasedByScript(s inventory.Status, g *inventory.Group) (erases, note string) {
	switch {
	case s.Disks.Bootable:
		return "whatever the partscript erases, also the finished installation and its preserved file systems", ""
	case s.Disks.MAC == "" && !method.MayHaveSystem(s, g):
		return "", ""
	case s.Disks.Scripted:
		return "", "the disks of " + nodes + " may have a finished installation and preserved file systems, which the partscript can erase"
	}
	return "whatever the partscript erases, also any installation and preserved file systems of an earlier layout", ""
}

// erasedBy returns what a reinstall request erases.
func erasedBy(request inventory.Reinstallation) string {
	text := "the layout's file systems without keep"
	if request.ErasePreserved {
		text = "all file systems of the layout, also the node's own preserved ones"
	} else if request.Erase != "" {
		text += ", and the node's own preserved " + strings.ReplaceAll(request.Erase, ",", " and ")
	}
	if request.Wipe {
		text += ", and all other data on the selected disks"
	}
	if request.Wipe && !request.ErasePreserved {
		text += " that is not preserved"
	}
	switch {
	case request.ErasePreserved:
	case request.EraseOthers && request.Erase == "":
		text += ", and the preserved file systems of other nodes and clusters, but not the node's own"
	case request.EraseOthers:
		text += ", and the preserved file systems of other nodes and clusters"
	case request.Wipe && request.Erase != "":
		text += ", and the preserved " + strings.ReplaceAll(request.Erase, ",", " and ") + " of other nodes and clusters"
	}
	return text
}

// PendingWipes returns the names of the nodes whose next boot erases data, by the description of the data. Scratch is left out.
func PendingWipes(inv *inventory.Inventory) map[string][]string {
	pendingWipes := map[string][]string{}
	r := newReader(inv)
	for g := range inv.Groups() {
		if !r.hasDiskLayout(g) && method.Root(g.GroupSettings) != plan.RootScript {
			continue
		}
		for n := range inv.NodesOf(g.ID) {
			if o := r.outlook(n); o.erases != "" {
				pendingWipes[o.erases] = append(pendingWipes[o.erases], n.Name)
			}
		}
	}
	if inv.Count("netboot") == 0 {
		return pendingWipes
	}
	for n := range inv.Nodes() {
		if entry, ok := inv.NextNetboot(n); ok && entry.MayWrite() {
			erases := erasedByEntry(entry)
			pendingWipes[erases] = append(pendingWipes[erases], n.Name)
		}
	}
	return pendingWipes
}

// AfterRestore returns the warnings for a state that a restore is about to load.
func AfterRestore(backup *inventory.Inventory) []string {
	all := messages{}
	r := newReader(backup)
	for n := range backup.Nodes() {
		if backup.PendingReinstallation(n).Request > 0 {
			all.add(n, "the pending reinstall request for "+nodes+" is cancelled, because it may have been carried out after the backup")
		}
		if n.NetbootOnce != 0 {
			all.add(n, "the netboot entry for the next boot of "+nodes+" is cancelled, because it may have run after the backup")
		}
		if _, permanent := r.selections(n); permanent.warning != "" {
			all.add(n, permanent.warning)
			continue
		}
		g, _ := backup.GroupByID(n.Group)
		d := backup.StoredStatus(n.ID).Disks
		switch root := method.Root(g.GroupSettings); {
		case n.LocalBoot:
		case root == plan.RootScript && (d.Foreign || r.startsWriter(n)): // the partscript waits
		case root == plan.RootScript:
			all.add(n, "the next boot of "+nodes+" runs the partscript, which can erase the disks. To prevent this: luna node set "+nodes+" localboot=yes")
		case root != plan.RootDisk, d.Bootable && d.MAC == n.MAC:
		default:
			all.add(n, "the backup knows no installation of "+nodes+". At the next boot, a finished installation stays, and empty disks are installed")
		}
	}
	return append(all.texts(), emptyGroups(inventory.Empty(), backup)...)
}

package fsm

import (
	"cmp"
	"reflect"
	"slices"
	"time"

	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/plan"
)

// This file has the rules of the reinstall requests. Only ReinstallNodes begins a reinstall request. A reinstall request ends when the number in the status of
// the node reaches the number of the request. No command lowers the number in the status.

// reinstallNodes replaces the request of each node. The new request has a higher number than the installation that may run at the
// moment, so only a later installation fulfills the request.
func reinstallNodes(tx *inventory.Tx, c inventory.ReinstallNodes, at time.Time) error {
	for _, name := range c.Nodes {
		old, ok := tx.Node(name)
		if !ok {
			return inventory.NotFound("node", name)
		}
		n := *old
		ended := tx.StoredStatus(n.ID).Disks.Request
		number := max(n.Reinstall.Request, ended) + 1
		if !predates(tx, formatFinalRequests) { // the disks may know requests that a restored backup does not have
			number = max(number, uint64(max(0, at.Unix())))
		}
		switch {
		case !c.Cancel:
			n.Reinstall = inventory.Reinstallation{
				Request: number, MAC: n.MAC, Wipe: c.Wipe, ErasePreserved: c.ErasePreserved, Erase: c.Erase, Adopt: c.Adopt, KeepSystem: c.KeepSystem,
				EraseOthers: c.EraseOthers,
			}
		case n.Reinstall.Request > ended:
			n.Reinstall = inventory.Reinstallation{}
		default:
			continue
		}
		tx.Put(&n)
	}
	return nil
}

// endRequests ends the requests and permissions whose conditions a command has changed. It reads the changes of the Tx, and so works
// for every command.
func endRequests(tx *inventory.Tx, e inventory.Envelope) {
	if _, ok := e.Command.(inventory.AdoptCluster); ok {
		// The state may lack the newest changes. Disks may have the IDs of nodes that were added in those changes.
		inventory.SkipIDs(tx, inventory.ID(max(0, e.At.UnixMilli())))
		for _, n := range slices.Collect(tx.Nodes()) {
			distrust(tx, n)
		}
		return
	}
	followLayouts(tx)
	_, isUndo := e.Command.(inventory.UndoChange)
	for was, is := range inventory.Changed[inventory.Node](tx) {
		if was == nil && isUndo {
			distrust(tx, is)
		}
		if was == nil || is == nil {
			continue
		}
		if was.Reinstall != is.Reinstall {
			endRequest(tx, was)
			if isUndo {
				endRequest(tx, is)
			}
		}
		if was.MAC != "" && was.MAC != is.MAC {
			endPermissions(tx, is)
		}
	}
}

// followLayouts finds the nodes that get another group or layout. One document can move a node and change both groups.
func followLayouts(tx *inventory.Tx) {
	former := map[inventory.ID]*inventory.Group{}
	var changed []*inventory.Group
	for was, is := range inventory.Changed[inventory.Group](tx) {
		if was != nil {
			former[was.ID] = was
		}
		if was != nil && is != nil && !sameLayout(tx, was, is) {
			changed = append(changed, is)
		}
	}
	moved := map[inventory.ID]bool{}
	for was, is := range inventory.Changed[inventory.Node](tx) {
		if was != nil && is != nil && was.Group != is.Group {
			from, _ := tx.GroupByID(was.Group)
			to, _ := tx.GroupByID(is.Group)
			changeLayout(tx, is, cmp.Or(former[was.Group], from), to)
			moved[is.ID] = true
		}
	}
	for _, g := range changed {
		for _, n := range slices.Collect(tx.NodesOf(g.ID)) {
			if !moved[n.ID] {
				changeLayout(tx, n, former[g.ID], g)
			}
		}
	}
}

func sameLayout(tx *inventory.Tx, a, b *inventory.Group) bool {
	return sameRoot(tx, a, b) && reflect.DeepEqual(a.Disks, b.Disks)
}

// sameRoot compares the field root, and the root that a partscript implies.
func sameRoot(tx *inventory.Tx, a, b *inventory.Group) bool {
	isImpliedSame := predates(tx, formatImpliedRoots) || impliedRoot(a) == impliedRoot(b)
	return reflect.DeepEqual(a.Root, b.Root) && isImpliedSame
}

func hasDiskRoot(g *inventory.Group) bool { return g.Root != nil && *g.Root == plan.RootDisk }

// changeLayout ends the permissions of a node that gets another group or layout. Another root ends the whole request, and so does
// the loss of all disk layouts.
func changeLayout(tx *inventory.Tx, n *inventory.Node, from, to *inventory.Group) {
	endPermissions(tx, n)
	hasNoDisks := !predates(tx, formatImpliedRoots) && to.Disks == nil && !hasDiskRoot(to)
	if sameRoot(tx, from, to) && !hasNoDisks {
		return
	}
	endRequest(tx, n)
	s := tx.StoredStatus(n.ID)
	if hasDiskRoot(from) && (mayFinish(s) || s.Disks.ClosingRun != "") {
		changeDisks(tx, n, func(d *inventory.DiskStatus) { d.Unsure = !d.Bootable })
	}
}

// distrust handles a node that returns from the log or from a backup. The machine may have finished an installation since.
func distrust(tx *inventory.Tx, n *inventory.Node) {
	endRequest(tx, n)
	if g, ok := tx.GroupByID(n.Group); ok && hasDiskRoot(g) {
		changeDisks(tx, n, func(d *inventory.DiskStatus) { d.Unsure = !d.Bootable })
	}
}

func endRequest(tx *inventory.Tx, n *inventory.Node) {
	changeDisks(tx, n, func(d *inventory.DiskStatus) { d.Request = max(d.Request, n.Reinstall.Request) })
}

func endPermissions(tx *inventory.Tx, n *inventory.Node) {
	changeDisks(tx, n, func(d *inventory.DiskStatus) { d.Revoked = max(d.Revoked, n.Reinstall.Request) })
}

func changeDisks(tx *inventory.Tx, n *inventory.Node, change func(*inventory.DiskStatus)) {
	s := tx.StoredStatus(n.ID)
	was := s.Disks
	change(&s.Disks)
	if s.Disks != was {
		tx.Put(&s)
	}
}

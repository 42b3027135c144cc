package fsm

import (
	"slices"

	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/node/history"
)

// This file has the rules of netboot entries. Only SelectNetboot selects an entry for one boot.

func (d *document) netboots() (err error) {
	for _, name := range d.doc.Names("netboot") {
		p := d.doc.Netboots[name]
		entry := inventory.Netboot{Name: name}
		if old, ok := d.tx.Netboot(name); ok {
			entry = *old
		} else if entry.ID, err = add(d, "netboot", name, p); err != nil {
			return err
		}
		p.IntoFormat(&entry.NetbootSettings, d.tx.Format())
		d.tx.Put(&entry)
	}
	return nil
}

func selectNetboot(tx *inventory.Tx, c inventory.SelectNetboot) error {
	entry, err := refer(tx, "netboot", c.Entry)
	if err != nil {
		return err
	}
	for _, name := range c.Nodes {
		n, ok := tx.Node(name)
		if !ok {
			return inventory.NotFound("node", name)
		}
		selectOnce(tx, *n, entry)
	}
	return nil
}

func selectOnce(tx *inventory.Tx, n inventory.Node, entry inventory.ID) {
	if n.NetbootOnce != entry {
		n.NetbootOnce = entry
		tx.Put(&n)
	}
}

func startNetboot(tx *inventory.Tx, c inventory.StartNetboot) error {
	old, ok := tx.NodeByMAC(c.MAC)
	if !ok {
		return inventory.NotFound("node", string(c.MAC))
	}
	if started, ok := tx.StartedNetboot(old, c.Ticket); ok && started.ID == c.Entry {
		return nil // the machine has asked another head before
	}
	entry, ok := tx.NextNetboot(old)
	if !ok || entry.ID != c.Entry {
		return inventory.Errorf(inventory.KindRefused, "node", old.Name, "node '%s' no longer boots this netboot entry", old.Name)
	}
	n := *old
	n.NetbootOnce = 0
	n.LocalBoot = n.LocalBoot || entry.Installs()
	tx.Put(&n)
	protectDisks(tx, &n, entry)
	endsSelection := old.NetbootOnce != 0 || entry.Installs()
	if endsSelection {
		s := tx.StoredStatus(n.ID)
		s.Netboot = c.NetbootStart
		tx.Put(&s)
	}
	return nil
}

// isLateStart reports whether the report about the start of an entry arrives after another head has reported its failure, or the
// next boot script. No further report would correct the status.
func isLateStart(report, known *inventory.Status) bool {
	return history.Netboot(report) != "" && known.Stage == report.Stage && report.Time.Before(known.Time)
}

// protectDisks notes that an entry may have written to the disks of a node. A pending request was given for other data, and ends.
func protectDisks(tx *inventory.Tx, n *inventory.Node, entry *inventory.Netboot) {
	if !entry.MayWrite() {
		return
	}
	endRequest(tx, n)
	changeDisks(tx, n, func(d *inventory.DiskStatus) {
		d.Foreign = true
		if entry.Installs() {
			d.Unsure = d.Unsure || d.Bootable
			d.Bootable = false
		}
	})
}

// distrustNetboots handles a state from a backup, or from a head that was cut off. Each selected entry may have run since.
func distrustNetboots(tx *inventory.Tx) {
	for _, n := range slices.Collect(tx.Nodes()) {
		if entry, ok := tx.NextNetboot(n); ok {
			protectDisks(tx, n, entry)
			selectOnce(tx, *n, 0)
		}
	}
}

// dropSelection removes a selection for one boot from a node that an undo restores, unless the selection is still pending.
func dropSelection(before, after any) (isDropped bool) {
	n, ok := before.(*inventory.Node)
	if !ok || n.NetbootOnce == 0 {
		return false
	}
	if now, exists := after.(*inventory.Node); exists && now.NetbootOnce == n.NetbootOnce {
		return false
	}
	n.NetbootOnce = 0
	return true
}

// lacksNetboot reports whether a reference names an entry that does not exist.
func lacksNetboot(inv *inventory.Inventory, id inventory.ID) bool {
	_, exists := inv.NetbootByID(id)
	return id != 0 && !exists
}

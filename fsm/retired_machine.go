package fsm

import (
	"net/netip"
	"slices"

	"github.com/clustervision/luna/inventory"
)

// This file ends the wait for absent heads if the earlier machine of an address will not ask them for it.

// unbootedMachines returns the machines that a command has replaced before their first boot. It needs the status of these machines,
// so it runs before followMachines. After a restore or a recovery, the heads may have lost the records of a boot.
func unbootedMachines(tx *inventory.Tx) map[inventory.MAC]bool {
	if wasRestored(tx) {
		return nil
	}
	unbooted := map[inventory.MAC]bool{}
	for was, is := range inventory.Changed[inventory.Node](tx) {
		isReplaced := was != nil && is != nil && was.MAC != is.MAC && was.MAC != ""
		if isReplaced && !mayHaveBooted(tx, was) {
			unbooted[was.MAC] = true
		}
	}
	if len(unbooted) == 0 {
		return nil
	}
	for l := range tx.Leases() {
		delete(unbooted, l.MAC)
	}
	for r := range tx.RetiredAddresses() { // of a lease, or of an earlier node of the machine
		delete(unbooted, r.MAC)
	}
	return unbooted
}

// mayHaveBooted reports whether the heads have a sign of life from the machine of a node. The status forgets a machine that leaves
// the node, so only the other records show that a machine has returned, for example after an undo.
func mayHaveBooted(tx *inventory.Tx, n *inventory.Node) bool {
	s := tx.StoredStatus(n.ID)
	if s.Stage != "" || s.Up || s.Disks.MAC == n.MAC || isKnownMachine(tx, &n.MAC) {
		return true
	}
	if hardware, ok := tx.Hardware(n.ID); ok && hardware.MAC != "" {
		return hardware.MAC == n.MAC
	}
	return s.FinishedBoots > 0 // of an unknown machine
}

// freeUnbooted ends the retirement of all addresses of machines.
func freeUnbooted(tx *inventory.Tx, machines map[inventory.MAC]bool) {
	if len(machines) > 0 {
		tx.EndRetirement(func(r *inventory.Retired) bool { return machines[r.MAC] })
	}
}

// freeUnplugged ends the retirement of addresses whose earlier machines are unplugged.
func freeUnplugged(tx *inventory.Tx, addresses []netip.Addr) {
	sorted := slices.SortedFunc(slices.Values(addresses), netip.Addr.Compare)
	tx.EndRetirement(func(r *inventory.Retired) bool {
		_, isNamed := slices.BinarySearchFunc(sorted, r.Addr, netip.Addr.Compare)
		return isNamed
	})
}

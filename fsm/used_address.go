package fsm

import (
	"net/netip"
	"slices"

	"github.com/clustervision/luna/inventory"
)

// This file reserves the addresses that machines may still have. used_report.go learns them from the reports about machines.

// maxFormer limits inventory.Head.Former.
const maxFormer = 16

// followAddresses compares the used addresses with the result of a command, and returns an error if the command gives a used address
// to another machine. It reads the changes of the Tx, and so works for every command.
func followAddresses(tx *inventory.Tx) error {
	for was, is := range inventory.Changed[inventory.Head](tx) {
		followHead(tx, was, is)
	}
	for _, u := range touchedAddresses(tx) {
		settle(tx, *u)
	}
	correctBMCs(tx)
	var conflict *inventory.Owner
	for was, is := range inventory.Changed[inventory.Owner](tx) {
		isNew := is != nil && (was == nil || was.ID != is.ID)
		if !isNew || takeOver(tx, is) {
			continue
		}
		if conflict == nil || is.Addr.Less(conflict.Addr) { // the same error on all heads
			conflict = is
		}
	}
	if conflict != nil {
		return refuseUsed(&tx.Inventory, conflict)
	}
	return nil
}

// followHead reserves the addresses of a removed head. A member reports its real addresses, so a lost address is free at once.
func followHead(tx *inventory.Tx, was, is *inventory.Head) {
	for _, a := range addressesOfHead(is) {
		if u, ok := tx.Used(a); ok && u.Interface == "" { // a head proves nothing about the machine of a node
			tx.Delete(u)
		}
	}
	var lost []netip.Addr
	for _, a := range addressesOfHead(was) {
		if is == nil || !is.Has(a) {
			lost = append(lost, a)
		}
	}
	if is != nil {
		rememberFormer(tx, is, lost)
		return
	}
	for _, a := range lost {
		u, isUsed := tx.Used(a)
		isOfNode := isUsed && !u.Reserved
		if !isOfNode && !isHeadAddress(&tx.Inventory, a) {
			tx.Put(&inventory.UsedAddress{Addr: a, Holder: was.ID, Name: was.Name, Seen: true, Reserved: true})
		}
	}
}

func rememberFormer(tx *inventory.Tx, old *inventory.Head, lost []netip.Addr) {
	h := *old
	h.Former = slices.DeleteFunc(slices.Concat(old.Former, lost), old.Has)
	h.Former = h.Former[max(0, len(h.Former)-maxFormer):]
	if !slices.Equal(h.Former, old.Former) {
		tx.Put(&h)
	}
}

func addressesOfHead(h *inventory.Head) []netip.Addr {
	if h == nil {
		return nil
	}
	all := []netip.Addr{h.Address}
	for _, p := range h.Addresses {
		if p.Addr() != h.Address {
			all = append(all, p.Addr())
		}
	}
	return all
}

// touchedAddresses returns the used addresses of the changed nodes and of their machines.
func touchedAddresses(tx *inventory.Tx) (all []*inventory.UsedAddress) {
	for was, is := range inventory.Changed[inventory.Node](tx) {
		if was != nil {
			all = slices.AppendSeq(all, tx.UsedBy(was.ID))
		} else {
			all = slices.AppendSeq(all, tx.UsedBy(is.ID)) // after an undo
		}
		if is == nil {
			continue
		}
		for _, mac := range is.MACs() {
			if was == nil || !was.HasMAC(mac) {
				all = slices.AppendSeq(all, tx.UsedByMAC(mac))
			}
		}
	}
	return all
}

// settle stores a used address for the node that has the machine now, and reserves the address if this node has another one.
// Only the same machine gets a reserved address back.
func settle(tx *inventory.Tx, u inventory.UsedAddress) {
	wasReserved := u.Reserved
	u.Reserved = true
	if n, ok := holderOf(&tx.Inventory, &u); ok {
		u.Holder = n.ID
		u.Name = n.Name
		mayReturn := !wasReserved || n.MAC == "" || u.IsOf(n)
		for iface, a := range tx.AddressesOf(n) {
			if mayReturn && a == u.Addr && u.IsBMC() == (iface == inventory.BMC) {
				u.Interface = iface
				u.Reserved = false
			}
		}
	}
	if stored, ok := tx.Used(u.Addr); !ok || *stored != u {
		tx.Put(&u)
	}
}

// holderOf returns the node with the machine of a used address. An address follows the boot card to another node. The address of a
// BMC follows only if the machine has written it: otherwise nothing shows that the BMC belongs to the card.
func holderOf(inv *inventory.Inventory, u *inventory.UsedAddress) (*inventory.Node, bool) {
	n, ok := inv.NodeByID(u.Holder)
	followsCard := u.MAC != "" && (!u.IsBMC() || u.Stored || !ok)
	if moved, found := inv.NodeByMAC(u.MAC); found && followsCard {
		n, ok = moved, true
	}
	if ok && u.IsBMC() {
		return inv.BMCOwner(n), true
	}
	return n, ok
}

// correctBMCs lets nodes exchange BMCs that Luna knows only by their addresses. Such a command says which BMC belongs to which node.
func correctBMCs(tx *inventory.Tx) {
	isUnbound := func(u *inventory.UsedAddress) bool { return u.IsBMC() && u.Reserved && !u.Stored }
	var corrected []inventory.UsedAddress
	for _, o := range inventory.Changed[inventory.Owner](tx) {
		if o == nil || o.Type != inventory.OwnerNode {
			continue
		}
		u, isUsed := tx.Used(o.Addr)
		if !isUsed || !isUnbound(u) {
			continue
		}
		former, exists := tx.NodeByID(u.Holder)
		if !exists {
			continue
		}
		if next, ok := tx.Used(tx.BMCAddresses(former).Main()); ok && isUnbound(next) {
			n, _ := tx.NodeByID(o.ID)
			corrected = append(corrected, inventory.UsedAddress{Addr: u.Addr, Holder: n.ID, MAC: n.MAC, Interface: inventory.BMC, Seen: u.Seen})
		}
	}
	for _, u := range corrected {
		settle(tx, u)
	}
}

// forgetMachines ends the records of all nodes. The next cluster begins with free networks, as in Luna 1.2.
func forgetMachines(tx *inventory.Tx) {
	for _, u := range slices.Collect(tx.UsedAddresses()) {
		if u.Interface != "" {
			tx.Delete(u)
		}
	}
}

// takeOver reports whether the new owner of an address may have it. A node that is added again with its name and its address
// continues the deleted node, unless it is another machine.
func takeOver(tx *inventory.Tx, o *inventory.Owner) bool {
	u, ok := tx.Used(o.Addr)
	if !ok || !u.Reserved {
		return true
	}
	switch o.Type {
	case inventory.OwnerNetwork, inventory.OwnerReserved: // no machine gets the address
		return true
	case inventory.OwnerOtherDev:
		d, _ := tx.OtherDevByID(o.ID)
		if d.MAC != nil && *d.MAC == u.MAC && !u.IsBMC() {
			tx.Delete(u)
			return true
		}
	case inventory.OwnerNode:
		n, _ := tx.NodeByID(o.ID)
		_, holderExists := tx.NodeByID(u.Holder)
		if u.Interface != "" && !holderExists && u.Name == n.Name {
			continued := *u
			continued.Holder = n.ID
			settle(tx, continued)
			now, _ := tx.Used(o.Addr)
			return !now.Reserved
		}
	case inventory.OwnerSwitch:
	}
	return false
}

func refuseUsed(inv *inventory.Inventory, o *inventory.Owner) error {
	u, _ := inv.Used(o.Addr)
	n, _ := inv.NetworkByID(o.Network)
	return inventory.Errorf(inventory.KindRefused, "network", n.Name,
		"%s cannot get %s, because %s may still have this address: choose another address, or run `luna address release %[2]s` if the machine no longer has it",
		ownerName(inv, o), o.Addr, inv.UserOf(u))
}

func releaseAddresses(tx *inventory.Tx, c inventory.ReleaseAddresses) {
	for _, a := range c.Addresses {
		if u, ok := tx.Used(a); ok {
			releaseUsed(tx, u)
		}
	}
}

// releaseUsed deletes a record. A machine that has left its old address probably has the new one, and a node that answers pings has the
// released address if that is its own.
func releaseUsed(tx *inventory.Tx, u *inventory.UsedAddress) {
	tx.Delete(u)
	if n, exists := tx.NodeByID(u.Holder); exists && u.Reserved && u.IsOf(n) {
		useSuccessor(tx, n, u)
	}
	o, isOwned := tx.Owner(u.Addr)
	if !isOwned || o.Type != inventory.OwnerNode || u.IsBMC() {
		return
	}
	if n, _ := tx.NodeByID(o.ID); !u.IsOf(n) && tx.StoredStatus(n.ID).Up {
		useSuccessor(tx, n, u)
	}
}

// useSuccessor records that the machine of a node has the address of the inventory on the interface of a released record.
func useSuccessor(tx *inventory.Tx, n *inventory.Node, released *inventory.UsedAddress) {
	for iface, a := range tx.AddressesOf(n) {
		if _, isKnown := tx.Used(a); iface == released.Interface && !isKnown {
			use(tx, n, iface, a, func(next *inventory.UsedAddress) {
				next.Seen = released.Seen
				next.Stored = released.Stored && !released.IsBMC()
			})
		}
	}
}

// isUsedByOther reports whether another machine than that with the MAC address may have an address.
func isUsedByOther(inv *inventory.Inventory, a netip.Addr, mac inventory.MAC) bool {
	u, ok := inv.Used(a)
	return ok && (u.MAC != mac || u.IsBMC())
}

package fsm

import (
	"slices"

	"github.com/clustervision/luna/inventory"
)

// This file gives a machine its own addresses again, for example after its node was deleted and added.

// returnAddresses gives the missing addresses of a node back to its machine, if the machine may still have them. It returns the node.
func returnAddresses(tx *inventory.Tx, name string) *inventory.Node {
	n, _ := tx.Node(name)
	g, _ := tx.GroupByID(n.Group)
	if complete(n, g) {
		return n
	}
	for _, u := range addressesOfMachine(tx, n) {
		i, hasInterface := g.Interface(u.Interface)
		network, hasNetwork := tx.NetworkOf(u.Addr)
		hasNoOwnBMC := u.IsBMC() && n.BMCOf != 0
		if !hasInterface || !hasNetwork || hasNoOwnBMC {
			continue
		}
		has := n.Interfaces[i.ID]
		isMissing4 := i.Network4 == network.ID && !has.V4.IsValid()
		isMissing6 := i.Network6 == network.ID && !has.V6.IsValid()
		if !isMissing4 && !isMissing6 {
			continue
		}
		if claim(tx, network, inventory.Owner{Addr: u.Addr, Type: inventory.OwnerNode, ID: n.ID, Iface: i.ID}) == nil {
			next := *n
			next.Interfaces = cloneMap(n.Interfaces)
			next.Interfaces[i.ID] = with(has, network, u.Addr)
			n = &next
			tx.Put(n)
		}
	}
	return n
}

// addressesOfMachine returns the used addresses of the machine of a node, also those from an earlier node of this machine.
func addressesOfMachine(tx *inventory.Tx, n *inventory.Node) []*inventory.UsedAddress {
	records := tx.UsedBy(n.ID)
	if n.MAC != "" {
		records = tx.UsedByMAC(n.MAC)
	}
	return slices.DeleteFunc(slices.Collect(records), func(u *inventory.UsedAddress) bool {
		holder, exists := holderOf(&tx.Inventory, u)
		return !exists || holder.ID != n.ID || u.MAC != n.MAC
	})
}

// isKnownMachine reports whether a machine may still have addresses.
func isKnownMachine(tx *inventory.Tx, mac *inventory.MAC) bool {
	return mac != nil && *mac != "" && len(slices.Collect(tx.UsedByMAC(*mac))) > 0
}

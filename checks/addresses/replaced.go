package addresses

import (
	"fmt"
	"slices"

	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/inventory/hostlist"
)

// This file has the warnings about nodes that get another machine, or lose a card.

// replacedMachines returns a warning about the nodes that keep their addresses for another machine.
func replacedMachines(inv *inventory.Inventory, replaced []*inventory.Node) []string {
	var nodes []string
	var example *inventory.UsedAddress
	for _, n := range replaced {
		if u, ok := contested(inv, n); ok {
			nodes = append(nodes, n.Name)
			example = u
		}
	}
	switch len(nodes) {
	case 0:
		return nil
	case 1:
		return []string{fmt.Sprintf("the machine %s may still use %s, an address of node '%s': unless it is the same machine, disconnect it and its BMC before the node boots", example.MAC, example.Addr, nodes[0])}
	}
	return []string{fmt.Sprintf("other machines may still use the addresses of nodes %s: disconnect them and their BMCs before the nodes boot", hostlist.Compress(nodes))}
}

// contested returns an address of a node that another machine may have, preferably not that of the BMC.
func contested(inv *inventory.Inventory, n *inventory.Node) (found *inventory.UsedAddress, _ bool) {
	for _, a := range inv.AddressesOf(n) {
		u, ok := inv.UsedByOther(n, a)
		isContested := ok && !inv.IsLeftBMC(u)
		isBetter := found == nil || found.IsBMC()
		if isContested && isBetter {
			found = u
		}
	}
	return found, found != nil
}

// leftBMCs returns a warning about the BMCs that have not followed a MAC address to another node.
func leftBMCs(inv *inventory.Inventory, replaced []*inventory.Node) []string {
	var left []*inventory.UsedAddress
	for _, n := range replaced {
		for u := range inv.UsedByMAC(n.MAC) {
			if inv.IsLeftBMC(u) {
				left = append(left, u)
			}
		}
	}
	if left == nil {
		return nil
	}
	holderOf := func(u *inventory.UsedAddress) string { return "node '" + u.Name + "'" }
	return []string{fmt.Sprintf("the addresses of BMCs do not move with the MAC addresses, because Luna cannot tell which machine has these BMCs: %s. "+
		"`lpower` stops their nodes only together, until you exchange these addresses with one `luna apply`, or confirm them with `luna address release ADDRESS`", list(left, holderOf))}
}

// removedCards returns a warning about the nodes that keep their machine and lose a further card. If the card was a mistake,
// another machine can have booted as the node.
func removedCards(before, after *inventory.Inventory, changed []*inventory.Node) []string {
	var nodes []string
	for _, n := range changed {
		old, existed := before.NodeByID(n.ID)
		if !existed || old.MAC != n.MAC {
			continue
		}
		lostCard := slices.ContainsFunc(old.OtherMACs, func(card inventory.MAC) bool { return !n.HasMAC(card) })
		hasBooted := after.StoredStatus(n.ID).Stage != ""
		if lostCard && hasBooted {
			nodes = append(nodes, n.Name)
		}
	}
	if nodes == nil {
		return nil
	}
	return []string{fmt.Sprintf("a machine that has booted as %s from a removed card of other_macs still has the addresses of the node: "+
		"if it is the wrong machine, switch it off", hostlist.Compress(nodes))}
}

// withNewMAC returns the nodes that have got another MAC address.
func withNewMAC(before *inventory.Inventory, changed []*inventory.Node) []*inventory.Node {
	return slices.DeleteFunc(slices.Clone(changed), func(n *inventory.Node) bool {
		old, existed := before.NodeByID(n.ID)
		return n.MAC == "" || existed && old.MAC == n.MAC
	})
}

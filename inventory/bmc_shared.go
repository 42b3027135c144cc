package inventory

import "iter"

// Several nodes can share a BMC. One node is the owner, and has the address, the logins and the pinned keys of the BMC.
// The other nodes are guests, and refer to the owner with bmc_of.

// BMCOwner returns the owner of the BMC of a node. A node without bmc_of owns its BMC.
func (inv *Inventory) BMCOwner(n *Node) *Node {
	if n.BMCOf == 0 {
		return n
	}
	if owner, ok := inv.NodeByID(n.BMCOf); ok {
		return owner
	}
	return n
}

// BMCGuests returns the other nodes that use the BMC of a node, sorted by ID.
func (inv *Inventory) BMCGuests(owner ID) iter.Seq[*Node] {
	return each[Node](inv, tNode, "bmc", idKey(owner)...)
}

// NodesByBMCMAC returns the nodes with a bmc_mac, sorted by ID. Only an unfinished change has several such nodes.
func (inv *Inventory) NodesByBMCMAC(mac MAC) iter.Seq[*Node] {
	return each[Node](inv, tNode, "device", nameKey(string(mac))...)
}

// SharesBMC reports whether another node has the same BMC.
func (inv *Inventory) SharesBMC(n *Node) bool {
	for range inv.BMCGuests(n.ID) {
		return true
	}
	return n.BMCOf != 0
}

// BMCAddresses returns the addresses of the BMC of a node, also for a guest.
func (inv *Inventory) BMCAddresses(n *Node) Addresses {
	owner := inv.BMCOwner(n)
	g, ok := inv.GroupByID(owner.Group)
	if !ok {
		return Addresses{}
	}
	i, _ := g.Interface(BMC)
	return owner.Interfaces[i.ID]
}

// guestKey returns nil for a node that owns its BMC.
func guestKey(n *Node) []byte {
	if n.BMCOf == 0 {
		return nil
	}
	return idKey(n.BMCOf)
}

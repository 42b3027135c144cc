package inventory

// BMCVLAN returns the VLAN ID that the BMC of a node should have, with 0 for untagged. The result is false if neither the node nor
// its group has a value.
func (inv *Inventory) BMCVLAN(n *Node) (int, bool) {
	n = inv.BMCOwner(n)
	if n.BMCVLAN != nil {
		return *n.BMCVLAN, true
	}
	g, ok := inv.GroupByID(n.Group)
	if !ok {
		return 0, false
	}
	i, _ := g.Interface(BMC)
	return i.VLAN, i.VLAN != 0
}

// vlanKey returns the key of the record with the VLAN. The record belongs to the machine, because another machine may have got its
// VLAN by hand.
func vlanKey(n *Node) string { return "vlan " + string(n.MAC) }

// RecordedVLAN returns the VLAN ID that an installer has set in the BMC of a node, or 0.
func (inv *Inventory) RecordedVLAN(n *Node) int {
	r, _ := inv.bmcRecord(vlanKey(n))
	return r.VLAN
}

// RecordVLAN stores the VLAN ID that an installer has set in the BMC of a node. 0 ends the record.
func (tx *Tx) RecordVLAN(n *Node, id int) {
	if n.MAC != "" && id != tx.RecordedVLAN(n) {
		tx.put(tBMC, &BMCRecord{Of: vlanKey(n), VLAN: id})
	}
}

package fsm

import (
	"slices"

	"github.com/clustervision/luna/inventory"
)

// This file gives MAC addresses to nodes. The field mac identifies the machine, and other_macs are further cards of this machine.

// claimNode assigns a MAC address to a node. The node must have no MAC address except the replaced one.
func claimNode(tx *inventory.Tx, c inventory.ClaimNode) error {
	old, ok := tx.Node(c.Node)
	if !ok {
		return inventory.NotFound("node", c.Node)
	}
	if slices.Contains(old.OtherMACs, c.MAC) { // an administrator was faster than the boot menu or the switch
		return nil
	}
	if old.MAC != "" && old.MAC != c.Replaces && old.MAC != c.MAC {
		return inventory.Errorf(inventory.KindRefused, "node", c.Node, "node '%s' is the machine with %s", c.Node, old.MAC)
	}
	n := *old
	setMAC(tx, &n, c.MAC)
	tx.Put(&n)
	return nil
}

// setMAC sets the MAC address of a node and deletes the address from the former node. A machine has moved to a new
// place, or a mainboard was replaced.
func setMAC(tx *inventory.Tx, n *inventory.Node, mac inventory.MAC) {
	if n.MAC != mac {
		dropMAC(n, n.MAC)
	}
	n.MAC = mac
	if had, ok := tx.NodeByMAC(mac); ok && had.ID != n.ID {
		former := *had
		dropMAC(&former, mac)
		tx.Put(&former)
	}
}

// dropMAC takes a card from a node. Without the card that identifies its machine, the node has no cards.
func dropMAC(n *inventory.Node, mac inventory.MAC) {
	if mac == n.MAC {
		n.MAC = ""
		n.OtherMACs = nil
		return
	}
	n.OtherMACs = keepMACs(n.OtherMACs, func(other inventory.MAC) bool { return other != mac })
}

func keepMACs(macs []inventory.MAC, keep func(inventory.MAC) bool) (kept []inventory.MAC) {
	for _, mac := range macs {
		if keep(mac) {
			kept = append(kept, mac)
		}
	}
	return kept
}

// freeMACs takes the cards from a node that a document replaces, so that other nodes of the document can get them.
func freeMACs(n *inventory.Node, p inventory.Patch[inventory.NodeSpec]) {
	if p.Has("mac") && (p.Value.MAC == nil || *p.Value.MAC != n.MAC) {
		dropMAC(n, n.MAC)
	}
	if n.OtherMACs != nil {
		wanted := wantedMACs(n, p)
		n.OtherMACs = keepMACs(n.OtherMACs, func(mac inventory.MAC) bool { return slices.Contains(wanted, mac) })
	}
}

// wantedMACs returns the other_macs of a node after a patch. People also list the mac there.
func wantedMACs(n *inventory.Node, p inventory.Patch[inventory.NodeSpec]) []inventory.MAC {
	result := struct {
		OtherMACs []inventory.MAC `json:"other_macs"`
	}{n.OtherMACs}
	p.Into(&result)
	return keepMACs(result.OtherMACs, func(mac inventory.MAC) bool { return mac != n.MAC })
}

// otherMACs gives the nodes of a document their further cards, after all nodes have their mac. Unlike a mac, such a card is never taken
// from another node: a wrong address would make two machines one node.
func (d *document) otherMACs() error {
	for name, p := range d.sorted.all {
		if !p.Changes("other_macs") {
			continue
		}
		old, _ := d.tx.Node(name)
		n := *old
		n.OtherMACs = wantedMACs(old, p)
		if slices.Equal(n.OtherMACs, old.OtherMACs) {
			continue
		}
		if err := checkOtherMACs(d.tx, &n); err != nil {
			return err
		}
		d.tx.Put(&n)
	}
	return nil
}

func checkOtherMACs(tx *inventory.Tx, n *inventory.Node) error {
	refuse := func(format string, args ...any) error {
		return inventory.Errorf(inventory.KindInvalid, "node", n.Name, format, args...)
	}
	if len(n.OtherMACs) > maxOtherMACs {
		return refuse("node '%s' would have %d other_macs: at most %d are possible", n.Name, len(n.OtherMACs), maxOtherMACs)
	}
	for _, mac := range n.OtherMACs {
		if n.MAC == "" {
			return refuse("node '%s' would have other_macs, but no mac: set the mac to the address of one card, or remove the other_macs too", n.Name)
		}
		if has, ok := tx.NodeByMAC(mac); ok && has.ID != n.ID {
			return refuse("nodes '%s' and '%s' would have the same MAC address %s: correct the other_macs of '%[2]s', or remove the address from '%[1]s'", has.Name, n.Name, mac)
		}
	}
	return nil
}

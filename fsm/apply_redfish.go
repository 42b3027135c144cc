package fsm

import (
	"maps"
	"slices"

	"github.com/clustervision/luna/inventory"
)

func recordRedfish(tx *inventory.Tx, c inventory.RecordRedfish) {
	for _, s := range c.States {
		if _, ok := tx.NodeByID(s.Node); ok {
			tx.Put(new(tx.Redfish(s.Node).Merge(s)))
		}
	}
}

func acceptCertificates(tx *inventory.Tx, c inventory.AcceptCertificates) error {
	for _, name := range slices.Sorted(maps.Keys(c.Certificates)) {
		n, ok := tx.Node(name)
		if !ok {
			return inventory.NotFound("node", name)
		}
		n = tx.BMCOwner(n)
		tx.ForgetFactoryChange(n)
		// The BMC may be new. The facts and the refusals of the old BMC are then invalid.
		tx.Put(&inventory.RedfishState{Node: n.ID, Certificate: c.Certificates[name], Only: tx.Redfish(n.ID).Only, SSH: tx.Redfish(n.ID).SSH})
	}
	for _, name := range slices.Sorted(maps.Keys(c.HostKeys)) {
		n, ok := tx.Node(name)
		if !ok {
			return inventory.NotFound("node", name)
		}
		s := tx.Redfish(tx.BMCOwner(n).ID)
		s.SSH = inventory.SSHState{Pinned: c.HostKeys[name], Presented: c.HostKeys[name]}
		tx.Put(&s)
	}
	return nil
}

// forgetRefusals lets the heads use a login at once after the node has configured its BMC.
func forgetRefusals(tx *inventory.Tx, n *inventory.Node) {
	if s := tx.Redfish(n.ID); len(s.Refused) > 0 {
		s.Refused = nil
		tx.Put(&s)
	}
}

package inventory

import (
	"cmp"
	"fmt"
)

// BMCChanges is the knowledge about the changes of `luna node bmc --setup` in a BMC.
type BMCChanges struct {
	// Revision counts the records. Of two concurrent setups, only one can store its next step.
	Revision int `json:"revision"`
	// Rotation is the number of the derived password that the BMC should have.
	Rotation int `json:"rotation,omitempty"`
	// Next is a login that a setup sends to the BMC after this record. The BMC has not accepted the login yet.
	Next BMCLogin `json:"next,omitzero"`
	// NextFirst lets the heads try Next before the recorded login.
	NextFirst bool `json:"next_first,omitempty"`
	// Abandoned is the last value of Next that was replaced. A slow BMC can still apply the login.
	Abandoned BMCLogin `json:"abandoned,omitzero"`
	// Factory is the factory login at the time of the setup, and FactoryPassword is the present password of its user.
	// FactoryPassword is empty if the user is disabled, or has become the user of the bmcsetup.
	Factory         BMCLogin `json:"factory,omitzero"`
	FactoryPassword string   `json:"factory_password,omitempty"`
}

// RecordBMCSetup stores a step of the setup of a BMC. Changes.Revision must follow the stored revision.
type RecordBMCSetup struct {
	Node    ID         `json:"node"`
	Login   BMCLogin   `json:"login"` // that the BMC has accepted
	Changes BMCChanges `json:"changes"`
}

func (c RecordBMCSetup) Validate() error { return nil }

// BMCChanges returns the changes in the BMC of a node. The record of the node has priority, because a setup usually
// runs before the node has its MAC address.
func (inv *Inventory) BMCChanges(n *Node) BMCChanges {
	n = inv.BMCOwner(n)
	r, _ := inv.bmcRecord(append([]string{nodeKey(n), string(n.MAC)}, inv.bmcKeys(n)...)...)
	return r.Changes
}

// RecordChanges stores the login of the BMC of a node, with the changes.
func (tx *Tx) RecordChanges(n *Node, login BMCLogin, changes BMCChanges) {
	n = tx.BMCOwner(n)
	keys := recordKeys(n)
	if changes.Revision > 0 {
		keys = append(keys, tx.bmcKeys(n)...)
	}
	for _, key := range keys {
		tx.put(tBMC, &BMCRecord{Of: key, BMCLogin: login, Changes: changes})
	}
}

// bmcKeys returns the further keys for the record of a setup. The BMC may have no other working login, and the node may
// have no MAC address. So the next node with the same BMC finds the record by the addresses of the BMC.
func (inv *Inventory) bmcKeys(n *Node) (keys []string) {
	if n.BMCMAC != nil {
		keys = append(keys, "bmc "+string(*n.BMCMAC))
	}
	addresses := inv.BMCAddresses(n)
	if a := cmp.Or(addresses.V4, addresses.V6); a.IsValid() {
		keys = append(keys, "bmc "+a.String())
	}
	return keys
}

// LoginAtAddress returns the login of the last setup at the address of the BMC, for any node. The login can be empty.
func (inv *Inventory) LoginAtAddress(n *Node) BMCLogin {
	r, _ := inv.bmcRecord(inv.bmcKeys(inv.BMCOwner(n))...)
	return r.BMCLogin
}

// ForgetFactoryChange lets the heads try the factory login again, because the BMC of the node may be new.
func (tx *Tx) ForgetFactoryChange(n *Node) {
	for _, key := range append(recordKeys(n), tx.bmcKeys(n)...) {
		if r, _ := tx.bmcRecord(key); r.Changes.Factory.User != "" {
			r.Changes.Factory = BMCLogin{}
			tx.put(tBMC, &r)
		}
	}
}

// refusalsKey returns the key of the record with the refused logins of a deleted node.
func (inv *Inventory) refusalsKey(n *Node) string {
	addresses := inv.BMCAddresses(n)
	return fmt.Sprint("refused ", cmp.Or(addresses.V4, addresses.V6))
}

// keepRefusals stores the refused logins of a deleted node, because its BMC still counts the failures.
func (tx *Tx) keepRefusals(n *Node) {
	state := tx.Redfish(n.ID)
	if state.Certificate != "" && n.BMCOf == 0 && !tx.predates(formatKeptRefusals) {
		r := BMCRecord{Of: tx.refusalsKey(n)}
		if len(state.Refused) > 0 {
			r.Refused = &state.Refused
		}
		tx.put(tBMC, &r)
	}
}

// InheritedRefusals returns the logins that the BMC of a node has refused for a deleted node.
func (inv *Inventory) InheritedRefusals(node ID) []RefusedLogin {
	n, ok := inv.NodeByID(node)
	if !ok {
		return nil
	}
	r, _ := inv.bmcRecord(inv.refusalsKey(n))
	if r.Refused == nil {
		return nil
	}
	return *r.Refused
}

// HasInheritedLogin reports whether the recorded login comes from a setup for another node with the same address of the BMC.
func (inv *Inventory) HasInheritedLogin(n *Node) bool {
	_, own := inv.bmcRecord(recordKeys(inv.BMCOwner(n))...)
	return !own && inv.BMCChanges(n).Revision > 0
}

// FactoryLogin returns the login with which the BMC of a node was delivered. The fields of the node have priority
// over those of the bmcsetup. The user is empty if neither has a user.
func (inv *Inventory) FactoryLogin(n *Node) BMCLogin {
	n = inv.BMCOwner(n)
	b, ok := inv.BMCSetupOf(n)
	if !ok {
		return BMCLogin{}
	}
	return BMCLogin{User: cmp.Or(n.BMCUser, b.InitialUser), Password: cmp.Or(n.BMCPassword, b.InitialPassword)}
}

// ForcedPassword returns a password for a BMC that demands a change for another user than that of the bmcsetup, or a temporary
// password. Each number gives another password.
func (inv *Inventory) ForcedPassword(n *Node, number int) string {
	c, _ := inv.Cluster()
	return c.Secrets.derivedPassword(fmt.Sprintf("luna bmc forced password %d %d", inv.BMCOwner(n).ID, number), true)
}

package inventory

import (
	"fmt"
	"iter"
	"strings"
)

// BMCLogin is a user of a BMC and the password of this user.
type BMCLogin struct {
	User     string `json:"user"`
	Password string `json:"password"`
}

// Validate returns an error if the login exceeds the limits of IPMI. The error names the node.
func (l BMCLogin) Validate(node string) error {
	if len(l.User) > 16 || len(l.Password) > 20 || strings.ContainsAny(l.User+l.Password, "\x00\r\n") {
		return invalid("node", node, "a BMC cannot have this login: IPMI allows a user name of 16 bytes and a password of 20 bytes, in one line")
	}
	return nil
}

// BMCRecord is the login that a BMC accepted last, or that a node configured last. A changed bmcsetup reaches a BMC
// only with a setup or a boot. Until then the heads need the old login.
//
// Each login is stored twice. The record of the MAC address follows a machine that becomes a different node, also
// after the old node was deleted. The record of the node remains valid when a network card is replaced.
type BMCRecord struct {
	Of string `json:"of"` // a MAC address, "node 12" with the ID of the node, or a key of [Inventory.bmcKeys]
	BMCLogin
	Changes BMCChanges      `json:"changes,omitzero" since:"9"`
	Refused *[]RefusedLogin `json:"refused,omitempty" since:"9"` // only with a key of [Inventory.refusalsKey]; a pointer keeps the type comparable
	VLAN    int             `json:"vlan,omitempty" since:"10"`   // only with a key of [vlanKey]
}

// BMCRecords returns all records, including those of deleted nodes.
func BMCRecords(inv *Inventory) iter.Seq[*BMCRecord] { return each[BMCRecord](inv, tBMC, "id") }

func nodeKey(n *Node) string { return fmt.Sprintf("node %d", n.ID) }

// recordKeys returns the keys of the records of a node. The first existing record is valid.
func recordKeys(n *Node) []string {
	if n.MAC == "" {
		return []string{nodeKey(n)}
	}
	return []string{string(n.MAC), nodeKey(n)}
}

// bmcRecord returns the first existing record with one of the keys.
func (inv *Inventory) bmcRecord(keys ...string) (BMCRecord, bool) {
	for _, key := range keys {
		if r, ok := get[BMCRecord](inv, tBMC, "id", nameKey(key)); ok {
			return *r, true
		}
	}
	return BMCRecord{}, false
}

// RecordedLogin returns the recorded login of the BMC of a node. The result is false without a record.
func (inv *Inventory) RecordedLogin(n *Node) (BMCLogin, bool) {
	n = inv.BMCOwner(n)
	r, ok := inv.bmcRecord(append(recordKeys(n), inv.bmcKeys(n)...)...)
	return r.BMCLogin, ok
}

// RecordLogin stores the login of the BMC of a node.
func (tx *Tx) RecordLogin(n *Node, login BMCLogin) {
	changes := tx.BMCChanges(n)
	if changes.Next == login {
		changes.Next = BMCLogin{}
	}
	tx.RecordChanges(n, login, changes)
}

// ForgetLogin deletes the record of a deleted node. The other records remain.
func (tx *Tx) ForgetLogin(n *Node) {
	tx.keepRefusals(n)
	r, ok := tx.bmcRecord(nodeKey(n))
	if !ok {
		return
	}
	if r.Changes.Revision > 0 && n.BMCOf == 0 { // the addresses can be newer than the setup
		login, _ := tx.RecordedLogin(n)
		tx.RecordChanges(n, login, r.Changes)
	}
	stored, _ := get[BMCRecord](&tx.Inventory, tBMC, "id", nameKey(r.Of))
	tx.drop(tBMC, stored)
}

// BMCSetupOf returns the bmcsetup for the BMC of a node.
func (inv *Inventory) BMCSetupOf(n *Node) (*BMCSetup, bool) {
	g, ok := inv.GroupByID(inv.BMCOwner(n).Group)
	if !ok {
		return nil, false
	}
	return inv.BMCSetupByID(g.BMCSetup)
}

// SetupLogin returns the login that the bmcsetup of the group configures in the BMC of the node. The result is
// false if the group has no bmcsetup.
func (inv *Inventory) SetupLogin(n *Node) (BMCLogin, bool) {
	return inv.RotatedLogin(n, inv.BMCChanges(n).Rotation)
}

// RotatedLogin is [Inventory.SetupLogin] after a number of rotations.
func (inv *Inventory) RotatedLogin(n *Node, rotation int) (BMCLogin, bool) {
	b, ok := inv.BMCSetupOf(n)
	if !ok {
		return BMCLogin{}, false
	}
	login := BMCLogin{User: b.User, Password: b.Password}
	if login.Password == "" {
		login.Password = inv.DerivedPassword(n, rotation)
	}
	return login, true
}

// DerivedPassword returns the password with a number for the BMC of a node. It is empty without a cluster.
func (inv *Inventory) DerivedPassword(n *Node, rotation int) string {
	switch c, ok := inv.Cluster(); {
	case !ok:
		return ""
	case rotation == 0:
		return c.Secrets.bmcPassword(inv.BMCOwner(n).ID)
	default:
		return c.Secrets.derivedPassword(fmt.Sprintf("luna bmc rotation %d %d", inv.BMCOwner(n).ID, rotation), true)
	}
}

// bmcPassword returns the first password for the BMC of a node.
func (s Secrets) bmcPassword(node ID) string {
	return s.derivedPassword(fmt.Sprintf("luna bmc password %d", node), false)
}

// derivedPassword returns the password with a label. The password is derived from a key of the cluster, so every
// head and every backup can compute the password.
//
// The password has 16 characters, because IPMI 1.5 allows 16 bytes. Some BMCs require small letters, capital
// letters and digits, or also a symbol. Characters that look alike in some fonts (0 and O, 1, l and I) are left out, because people
// type passwords.
func (s Secrets) derivedPassword(label string, symbol bool) string {
	const length = 16
	classes := []string{"23456789", "ABCDEFGHJKLMNPQRSTUVWXYZ", "abcdefghijkmnopqrstuvwxyz"}
	if symbol {
		classes = append(classes, "@")
	}
	alphabet := strings.Join(classes, "")
	key := s.BMCKey
	if len(key) == 0 { // the cluster is older than BMCKey
		key = s.NodeKey()
	}
	for try := 0; ; try++ {
		var password strings.Builder
		for _, b := range derive(key, fmt.Sprintf("%s %d", label, try), 4*length) {
			// Higher values would make the first characters of the alphabet more likely.
			if int(b) < 256/len(alphabet)*len(alphabet) && password.Len() < length {
				password.WriteByte(alphabet[int(b)%len(alphabet)])
			}
		}
		complete := password.Len() == length
		for _, class := range classes {
			complete = complete && strings.ContainsAny(password.String(), class)
		}
		if complete {
			return password.String()
		}
	}
}

// RecordBMCs stores the logins and the VLANs of the BMCs of nodes. Unknown nodes are ignored.
type RecordBMCs struct {
	Logins map[string]BMCLogin `json:"logins"` // by the name of the node
	// Revisions has [BMCChanges].Revision at the start of the contact. After a newer setup, the login is ignored.
	Revisions map[string]int `json:"revisions,omitempty" since:"9"`
	// VLANs has the VLAN IDs that installers have set, by the name of the node.
	VLANs map[string]int `json:"vlans,omitempty" since:"10"`
}

func (c RecordBMCs) Validate() error { return nil }

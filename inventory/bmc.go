package inventory

import (
	"fmt"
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
// only when the node boots. Until then the heads need the old login.
//
// Each login is stored twice. The record of the MAC address follows a machine that becomes a different node, also
// after the old node was deleted. The record of the node remains valid when a network card is replaced.
type BMCRecord struct {
	Of string `json:"of"` // a MAC address, or "node 12" with the ID of the node
	BMCLogin
}

// recordKeys returns the keys of the records of a node. The first existing record is valid.
func recordKeys(n *Node) []string {
	node := fmt.Sprintf("node %d", n.ID)
	if n.MAC == "" {
		return []string{node}
	}
	return []string{string(n.MAC), node}
}

// RecordedLogin returns the recorded login of the BMC of a node. The result is false without a record.
func (inv *Inventory) RecordedLogin(n *Node) (BMCLogin, bool) {
	for _, key := range recordKeys(inv.BMCOwner(n)) {
		if r, ok := get[BMCRecord](inv, tBMC, "id", nameKey(key)); ok {
			return r.BMCLogin, true
		}
	}
	return BMCLogin{}, false
}

// RecordLogin stores the login of the BMC of a node.
func (tx *Tx) RecordLogin(n *Node, login BMCLogin) {
	for _, key := range recordKeys(tx.BMCOwner(n)) {
		tx.put(tBMC, &BMCRecord{Of: key, BMCLogin: login})
	}
}

// ForgetLogin deletes the record of a deleted node. The record of the MAC address remains.
func (tx *Tx) ForgetLogin(n *Node) {
	if r, ok := get[BMCRecord](&tx.Inventory, tBMC, "id", nameKey(fmt.Sprintf("node %d", n.ID))); ok {
		tx.drop(tBMC, r)
	}
}

// SetupLogin returns the login that the bmcsetup of the group configures in the BMC of the node. The result is
// false if the group has no bmcsetup.
func (inv *Inventory) SetupLogin(n *Node) (BMCLogin, bool) {
	n = inv.BMCOwner(n)
	g, ok := inv.GroupByID(n.Group)
	if !ok {
		return BMCLogin{}, false
	}
	b, ok := inv.BMCSetupByID(g.BMCSetup)
	if !ok {
		return BMCLogin{}, false
	}
	login := BMCLogin{User: b.User, Password: b.Password}
	if c, ok := inv.Cluster(); ok && b.Password == "" {
		login.Password = c.Secrets.bmcPassword(n.ID)
	}
	return login, true
}

// bmcPassword returns the password for the BMC of a node. The password is derived from a key of the cluster: every
// head can compute the password, and nothing is stored for each node.
//
// The password has 16 characters, because IPMI 1.5 allows 16 bytes. Some BMCs require small letters, capital
// letters and digits. Characters that look alike in some fonts (0 and O, 1, l and I) are left out, because people
// type passwords.
func (s Secrets) bmcPassword(node ID) string {
	const length = 16
	classes := []string{"23456789", "ABCDEFGHJKLMNPQRSTUVWXYZ", "abcdefghijkmnopqrstuvwxyz"}
	alphabet := strings.Join(classes, "")
	key := s.BMCKey
	if len(key) == 0 { // the cluster is older than BMCKey
		key = s.NodeKey()
	}
	for try := 0; ; try++ {
		var password strings.Builder
		for _, b := range derive(key, fmt.Sprintf("luna bmc password %d %d", node, try), 4*length) {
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

// RecordBMCs stores the logins of the BMCs of nodes. Unknown nodes are ignored.
type RecordBMCs struct {
	Logins map[string]BMCLogin `json:"logins"` // by the name of the node
}

func (c RecordBMCs) Validate() error { return nil }

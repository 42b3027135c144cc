package fsm

import (
	"maps"
	"slices"

	"github.com/clustervision/luna/inventory"
)

func recordBMCs(tx *inventory.Tx, c inventory.RecordBMCs) error {
	for _, name := range slices.Sorted(maps.Keys(c.VLANs)) {
		if n, ok := tx.Node(name); ok {
			tx.RecordVLAN(n, c.VLANs[name])
		}
	}
	for _, name := range slices.Sorted(maps.Keys(c.Logins)) {
		n, ok := tx.Node(name)
		if !ok {
			continue
		}
		seen, isFromHead := c.Revisions[name]
		if isFromHead && seen != tx.BMCChanges(n).Revision {
			continue
		}
		endDerivedPassword(tx, n, c.Logins[name])
		tx.RecordLogin(n, c.Logins[name])
		if !isFromHead || predates(tx, formatLateLogins) { // a head has forgotten the refusals before its login already
			forgetRefusals(tx, tx.BMCOwner(n))
		}
	}
	return nil
}

// endDerivedPassword takes the next number for a BMC whose derived password has given way to a fixed one. Otherwise the derived
// password would return when the bmcsetup loses the fixed password.
func endDerivedPassword(tx *inventory.Tx, n *inventory.Node, login inventory.BMCLogin) {
	b, hasSetup := tx.BMCSetupOf(n)
	if !hasSetup || predates(tx, formatNewPasswords) {
		return
	}
	recorded, _ := tx.RecordedLogin(n)
	changes := tx.BMCChanges(n)
	isFixed := b.Password != "" && login.Password == b.Password
	if isFixed && recorded.Password == tx.DerivedPassword(n, changes.Rotation) {
		changes.Rotation = tx.PasswordNumbers().After(changes.Rotation)
		tx.RecordChanges(n, recorded, changes)
	}
}

func wasRestored(tx *inventory.Tx) bool {
	c, ok := tx.Cluster()
	return ok && c.Generation > 0
}

func recordBMCSetup(tx *inventory.Tx, c inventory.RecordBMCSetup) error {
	n, ok := tx.NodeByID(c.Node)
	if !ok {
		return inventory.Errorf(inventory.KindNotFound, "node", "", "the node was deleted during the setup of its BMC")
	}
	stored := tx.BMCChanges(n)
	if c.Changes.Revision != stored.Revision+1 {
		return inventory.Errorf(inventory.KindRefused, "node", n.Name, "another setup works on the BMC of node '%s': wait for its end", n.Name)
	}
	c.Changes.Abandoned = stored.Abandoned
	if stored.Next.User != "" && stored.Next != c.Login && stored.Next != c.Changes.Next {
		c.Changes.Abandoned = stored.Next
	}
	tx.RecordChanges(n, c.Login, c.Changes)
	return nil
}

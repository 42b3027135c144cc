package fsm

import (
	"maps"
	"slices"

	"github.com/clustervision/luna/inventory"
)

func recordBMCs(tx *inventory.Tx, c inventory.RecordBMCs) error {
	for _, name := range slices.Sorted(maps.Keys(c.Logins)) {
		n, ok := tx.Node(name)
		if !ok {
			continue
		}
		seen, isFromHead := c.Revisions[name]
		if isFromHead && seen != tx.BMCChanges(n).Revision {
			continue
		}
		tx.RecordLogin(n, c.Logins[name])
		if !isFromHead || tx.Format() < inventory.FormatLateLogins { // a head has forgotten the refusals before its login already
			forgetRefusals(tx, tx.BMCOwner(n))
		}
	}
	return nil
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

package fsm

import (
	"slices"

	"github.com/clustervision/luna/inventory"
)

// The name of a user follows only an account with a uid, and the name of a group only an account with a gid. Otherwise the name
// belongs to the osimage, which keeps it.

// renameInAccounts gives members and primary groups the new name of an account.
func renameInAccounts(tx *inventory.Tx, old *inventory.Account, name string) {
	for _, a := range slices.Collect(tx.Accounts()) {
		isMember := old.UID != nil && slices.Contains(a.Members, old.Name)
		isPrimary := old.GID != nil && a.Group != nil && *a.Group == old.Name
		changed := *a
		if isMember {
			members := slices.Clone(a.Members)
			members[slices.Index(members, old.Name)] = name
			slices.Sort(members)
			changed.Members = slices.Compact(members)
		}
		if isPrimary {
			changed.Group = &name
		}
		if isMember || isPrimary {
			tx.Put(&changed)
		}
	}
}

// renameInOwners gives the owners of files the new name of an account.
func renameInOwners(tx *inventory.Tx, old *inventory.Account, name string) {
	for _, f := range slices.Collect(tx.Files()) {
		if changed := f.WithOwnerRenamed(old, name); changed != f {
			tx.Put(changed)
		}
	}
}

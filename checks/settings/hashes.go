package settings

import (
	"fmt"
	"strings"

	"github.com/clustervision/luna/inventory"
)

// namedAccounts is the largest number of accounts that a message lists.
const namedAccounts = 20

// ofHashes returns the passwords that the versions of the groups cannot verify.
func ofHashes(inv *inventory.Inventory, s scope) []fault {
	seen := map[string]bool{}
	return each(s.accounts, inv.Groups(), func(g *inventory.Group) []fault {
		v, err := inv.TargetVersion(g, nil)
		if err != nil || seen[v.ID] {
			return nil
		}
		seen[v.ID] = true
		return ofMissingHashes(inv, v)
	})
}

// ofMissingHashes returns advice, because the users may need only their keys.
func ofMissingHashes(inv *inventory.Inventory, v *inventory.ImageVersion) (all []fault) {
	o, ok := inv.OSImageByID(v.Image)
	if !ok {
		return nil // an import adds the osimage after the build
	}
	for _, prefix := range v.MissingHashes {
		var accounts []*inventory.Account
		for a := range inv.Accounts() {
			if strings.HasPrefix(a.Password, prefix) {
				accounts = append(accounts, a)
			}
		}
		who := names
		if len(accounts) > namedAccounts {
			who = fmt.Sprintf("%d accounts, such as %s,", len(accounts), accounts[0].Name)
		}
		text := fmt.Sprintf("%s cannot log in with a password on osimage '%s', whose libcrypt has no hashes of the type %s: set a hash from 'openssl passwd -6'", who, o.Name, prefix)
		for _, a := range accounts {
			all = append(all, fault{"account", a.Name, text, fmt.Sprint("hash ", a.ID, o.ID, prefix), advice, nil})
		}
	}
	return all
}

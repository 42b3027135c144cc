package faults

import (
	"fmt"
	"path"
	"slices"

	"github.com/clustervision/luna/inventory"
)

// ofHomes returns the users who can log in, and have the home of another such user. Two accounts never have the same uid.
func ofHomes(inv *inventory.Inventory, s scope) []fault {
	first := map[string]string{"/root": "root"} // by home
	return each(s.accounts, inv.Accounts(), func(a *inventory.Account) []fault {
		home := loginHome(a)
		if first[home] == "" {
			first[home] = a.Name
		}
		if home == "" || first[home] == a.Name {
			return nil
		}
		return plain(warning, fmt.Sprintf("users '%s' and '%s' have the same home %s, but a node gives a local home and its SSH keys to only one uid: "+
			"set another home", first[home], a.Name, home))
	})
}

// loginHome returns the home of a user. The result is "" if the user has neither keys nor a login shell, or if only the osimage knows the home.
func loginHome(a *inventory.Account) string {
	switch {
	case len(a.Keys()) == 0 && a.Shell != nil && slices.Contains([]string{"nologin", "false", "true"}, path.Base(*a.Shell)):
		return ""
	case a.Home != nil:
		return *a.Home
	case a.UID != nil && *a.UID != 0:
		return "/home/" + a.Name
	}
	return ""
}

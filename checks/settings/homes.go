package settings

import (
	"cmp"
	"fmt"
	"path"
	"slices"
	"sync"

	"github.com/clustervision/luna/inventory"
)

// ofHomes returns the users whose home is the home of another user, or is inside it. Two accounts never have the same uid.
func ofHomes(inv *inventory.Inventory, s scope) []fault {
	owners := sync.OnceValue(func() map[string]string { return homeOwners(inv) })
	return each(s.accounts, inv.Accounts(), func(a *inventory.Account) []fault {
		home := loginHome(a)
		for dir := home; len(dir) > 1; dir = path.Dir(dir) {
			switch other := owners()[dir]; {
			case other == "" || other == a.Name:
			case dir == home:
				return plain(warning, fmt.Sprintf("users '%s' and '%s' have the same home %s, but a node gives a local home and its SSH keys to only one uid: "+
					"set another home", other, a.Name, home))
			default:
				return plain(advice, fmt.Sprintf("the home of '%s' is inside the home %s of '%s', so a node creates only one of them: set another home", a.Name, dir, other))
			}
		}
		return nil
	})
}

// homeOwners returns the first user of each home.
func homeOwners(inv *inventory.Inventory) map[string]string {
	owners := map[string]string{"/root": "root"}
	for a := range inv.Accounts() {
		home := loginHome(a)
		owners[home] = cmp.Or(owners[home], a.Name)
	}
	return owners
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

package checks

import (
	"fmt"
	"strings"

	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/plan/authkeys"
)

// LostKeys names each SSH key that changes take from an account, or give other options. It reads the recorded changes, so it
// also describes a command that the leader has applied to a newer state.
func LostKeys(changes []inventory.Change, now *inventory.Inventory) (texts []string) {
	for _, c := range changes {
		if c.Object != "account" || c.Before == nil {
			continue
		}
		before, after, _ := c.Objects()
		old, ok := before.(*inventory.Account)
		if !ok {
			continue
		}
		name := old.Name
		if renamed, ok := after.(*inventory.Account); ok && old.UID != nil { // a user of the osimage keeps the name, and loses the keys
			name = renamed.Name
		}
		var remaining []string
		if account, exists := now.Account(name); exists {
			remaining = account.Keys()
		}
		removed, changed := authkeys.Compare(strings.Join(old.Keys(), "\n"), strings.Join(remaining, "\n"))
		for _, key := range removed {
			texts = append(texts, fmt.Sprintf("account '%s' loses the SSH key %s", old.Name, key.Name()))
		}
		for _, key := range changed {
			texts = append(texts, fmt.Sprintf("account '%s' gets other options for the SSH key %s", old.Name, key.Name()))
		}
		if old.Name == "root" && len(removed) > 0 && len(remaining) == 0 {
			texts = append(texts, "root has no SSH key left in its account: after their next boot, nodes accept only the keys of their osimage and files")
		}
	}
	return texts
}

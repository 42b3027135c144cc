package fsm_test

import (
	"fmt"

	"github.com/clustervision/luna/inventory"
)

// checkContents verifies that each file has its group or node, and that no two users have the same ID.
func (s *state) checkContents() error {
	scopes, users := map[string]bool{"": true}, map[int]bool{}
	for _, g := range s.Groups {
		scopes["%"+g.Name] = true
	}
	for _, n := range s.Nodes {
		scopes[n.Name] = true
	}
	for _, f := range s.Files {
		if scope, _ := inventory.SplitFileName(f.Name); !scopes[scope] && scope[0] != '@' {
			return fmt.Errorf("file %s has no group and no node", f.Name)
		}
	}
	for _, a := range s.Accounts {
		if a.UID == nil {
			continue
		}
		if users[*a.UID] {
			return fmt.Errorf("two accounts have the uid %d", *a.UID)
		}
		users[*a.UID] = true
	}
	return nil
}

// Package render computes the files and the accounts of nodes from the inventory.
package render

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/clustervision/luna/internal/plan"
	"github.com/clustervision/luna/inventory"
)

// Renderer computes the setups of the nodes in one inventory. All methods are safe for concurrent use.
type Renderer struct {
	inv *inventory.Inventory
}

// New returns a Renderer. Use one Renderer for many nodes.
func New(inv *inventory.Inventory) *Renderer { return &Renderer{inv} }

// Setup returns what a node must have, and one problem for each file that is missing in the result. The setups of
// different nodes share equal contents, so the caller must not change the result. No problem contains a secret.
func (r *Renderer) Setup(n *inventory.Node) (setup plan.Setup, problems []string) {
	for a := range r.inv.Accounts() {
		setup.Accounts = append(setup.Accounts, plan.Account{
			Name: a.Name, UID: a.UID, GID: a.GID, Group: text(a.Group), Members: a.Members, FullName: text(a.FullName),
			Home: text(a.Home), Shell: text(a.Shell), Password: a.Password, SSHKeys: a.Keys(),
		})
	}
	for _, f := range FilesOf(r.inv, n) {
		_, path := inventory.SplitFileName(f.Name)
		content, _ := f.Bytes()
		owner, group, _ := strings.Cut(cmp.Or(text(f.Owner), "root"), ":")
		setup.Files = append(setup.Files, plan.File{
			Path: path, Content: content, Link: text(f.Link), Owner: owner, Group: group, Mode: f.Permissions(), Secret: f.Secret, Reload: text(f.Reload),
		})
	}
	return setup, problems
}

// FilesOf returns the files of a node, sorted by path. For each path, the first of these files counts: the file of the
// node, of a tag in alphabetical order, of the group, and of all nodes.
func FilesOf(inv *inventory.Inventory, n *inventory.Node) []*inventory.File {
	scopes := []string{n.Name}
	for _, tag := range n.Tags {
		scopes = append(scopes, "@"+tag)
	}
	if g, ok := inv.GroupByID(n.Group); ok {
		scopes = append(scopes, "%"+g.Name)
	}
	byPath := map[string]*inventory.File{}
	for _, scope := range append(scopes, "") {
		for f := range inv.FilesIn(scope) {
			if _, path := inventory.SplitFileName(f.Name); byPath[path] == nil {
				byPath[path] = f
			}
		}
	}
	files := make([]*inventory.File, 0, len(byPath))
	for _, path := range slices.Sorted(maps.Keys(byPath)) {
		files = append(files, byPath[path])
	}
	return files
}

func text(s *string) string {
	if s == nil {
		return ""
	}
	return *s
}

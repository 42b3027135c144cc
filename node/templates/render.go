// Package templates computes the files and the accounts of nodes from the inventory.
//
// Heads render on request, so a result is never outdated. A Renderer keeps the parts of results that are the same for
// many nodes: see template.go.
package templates

import (
	"bytes"
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/plan"
)

// The limits of results.
const (
	maxOutput = 8 << 20  // bytes of one file
	maxSetup  = 16 << 20 // bytes of all files of a node
	// maxCheckSeconds limits the rendering of one file in a check. maxSeconds limits all other renderings, and leaves a reserve
	// for a busy head.
	maxCheckSeconds = 2
	maxSeconds      = 10
)

// Renderer computes the setups of the nodes in one inventory. All methods are safe for concurrent use.
type Renderer struct {
	inv      *inventory.Inventory
	site     *site
	limit    time.Duration
	accounts func() []plan.Account
	sources  sync.Map // *inventory.File to func() *source

	missingKey  string // the option of text/template
	accountsSum func() sum
}

// New returns a Renderer. Use one Renderer for many nodes.
func New(inv *inventory.Inventory) *Renderer {
	r := &Renderer{inv: inv, site: newSite(inv), limit: maxSeconds * time.Second, missingKey: "error"}
	r.accounts = sync.OnceValue(func() []plan.Account { return accountsOf(inv) })
	r.accountsSum = sync.OnceValue(r.sumAccounts)
	return r
}

// Sources lists the types of objects on which setups depend.
var Sources = [...]string{"cluster", "network", "osimage", "group", "node", "switch", "otherdev", "head", "account", "file", "promoted-file"}

// Cache keeps a Renderer until one of the Sources changes. The zero value is ready for use.
type Cache struct {
	mu        sync.Mutex
	revisions [len(Sources)]inventory.Revision
	renderer  *Renderer
}

// For returns a Renderer for the inventory.
func (c *Cache) For(inv *inventory.Inventory) *Renderer {
	var revisions [len(Sources)]inventory.Revision
	for i, object := range Sources {
		revisions[i] = inv.Revision(object)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.renderer == nil || revisions != c.revisions {
		c.revisions = revisions
		c.renderer = New(inv)
	}
	return c.renderer
}

// Setup returns what a node must have, and one problem for each file that is missing in the result. The setups of
// different nodes share equal contents, so the caller must not change the result. No problem contains a secret.
func (r *Renderer) Setup(n *inventory.Node) (setup plan.Setup, problems []string) {
	setup.Accounts = r.accounts()
	node := r.site.node(n)
	size := 0
	for _, f := range FilesOf(r.inv, n) {
		file := planFile(f)
		parts, err := r.parts(f, node)
		if err == nil && size+sizeOf(parts) > maxSetup {
			err = tooMuch(f, node)
		}
		if err != nil {
			setup.Unrendered = append(setup.Unrendered, file.Path)
			problems = append(problems, err.Error())
			continue
		}
		size += sizeOf(parts)
		file.Content = r.source(f).join(parts)
		setup.Files = append(setup.Files, file)
	}
	return setup, problems
}

// planFile returns a file as a node gets it, without the content.
func planFile(f *inventory.File) plan.File {
	_, path := inventory.SplitFileName(f.Name)
	owner, group, _ := strings.Cut(cmp.Or(text(f.Owner), "root"), ":")
	return plan.File{Path: path, Link: text(f.Link), Owner: owner, Group: group, Mode: f.Permissions(), Secret: f.Secret, Reload: text(f.Reload)}
}

// ErrTooMuch is the end of the error for files that are too large together.
var ErrTooMuch = fmt.Errorf("more than %d MiB: put large files into the osimage", maxSetup>>20)

func tooMuch(f *inventory.File, n *Node) error {
	return fmt.Errorf("%s: with this file, the files of node '%s' have %w", f.Name, n.Name, ErrTooMuch)
}

// Content returns the content of a file on a node. The caller must not change the result.
func (r *Renderer) Content(f *inventory.File, n *inventory.Node) ([]byte, error) {
	parts, err := r.parts(f, r.site.node(n))
	return joined(parts), err
}

// source returns the decoded or compiled content of a file.
func (r *Renderer) source(f *inventory.File) *source {
	known, ok := r.sources.Load(f)
	if !ok {
		known, _ = r.sources.LoadOrStore(f, sync.OnceValue(func() *source { return compile(f, r.site, r.missingKey) }))
	}
	return known.(func() *source)()
}

func (r *Renderer) parts(f *inventory.File, n *Node) ([][]byte, error) {
	return r.source(f).render(n, r.limit)
}

func sizeOf(parts [][]byte) (size int) {
	for _, p := range parts {
		size += len(p)
	}
	return size
}

// joined returns the parts as one content. A single part is not copied.
func joined(parts [][]byte) []byte {
	if len(parts) == 1 {
		return parts[0]
	}
	return bytes.Join(parts, nil)
}

func accountsOf(inv *inventory.Inventory) (all []plan.Account) {
	for a := range inv.Accounts() {
		all = append(all, plan.Account{
			Name: a.Name, UID: a.UID, GID: a.GID, Group: text(a.Group), Members: a.Members, FullName: text(a.FullName),
			Home: text(a.Home), Shell: text(a.Shell), Password: a.Password, SSHKeys: a.Keys(), Dates: a.ShadowDates(),
		})
	}
	return all
}

// Needed reports whether the setup of a node has a file or an account.
func Needed(inv *inventory.Inventory, n *inventory.Node) bool {
	return inv.Count("account") > 0 || len(FilesOf(inv, n)) > 0
}

// FilesOf returns the files of a node, sorted by path. For each path, the first of these files counts: the file of the
// node, of a tag in alphabetical order, of the group, and of all nodes.
func FilesOf(inv *inventory.Inventory, n *inventory.Node) []*inventory.File {
	byPath := map[string]*inventory.File{}
	for _, scope := range ScopesOf(inv, n) {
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

// Gets reports whether f is among the FilesOf a node.
func Gets(inv *inventory.Inventory, n *inventory.Node, f *inventory.File) bool {
	_, path := inventory.SplitFileName(f.Name)
	for _, scope := range ScopesOf(inv, n) {
		if first, exists := inv.File(inventory.FileName(scope, path)); exists {
			return first.ID == f.ID
		}
	}
	return false
}

// NodesByScope returns the nodes in each scope that a file can have.
func NodesByScope(inv *inventory.Inventory) map[string][]*inventory.Node {
	all := map[string][]*inventory.Node{}
	for n := range inv.Nodes() {
		for _, scope := range ScopesOf(inv, n) {
			all[scope] = append(all[scope], n)
		}
	}
	return all
}

// ScopesOf returns the scopes of a node's files, the most specific first.
func ScopesOf(inv *inventory.Inventory, n *inventory.Node) []string {
	scopes := []string{n.Name}
	for _, tag := range n.Tags {
		scopes = append(scopes, "@"+tag)
	}
	if g, ok := inv.GroupByID(n.Group); ok {
		scopes = append(scopes, "%"+g.Name)
	}
	return append(scopes, "")
}

func text(s *string) string {
	if s == nil {
		return ""
	}
	return *s
}

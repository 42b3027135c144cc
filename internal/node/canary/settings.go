package canary

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"

	"github.com/clustervision/luna/inventory"
)

// digests computes the field Settings of the systems for one state of the inventory. A digest depends only on values, so an undo
// brings the earlier digest back, and groups with equal settings share their canaries.
type digests struct {
	inv       *inventory.Inventory
	revisions [len(settingsTables)]inventory.Revision

	mu     sync.Mutex
	groups map[inventory.ID]string
	scopes map[string]string
}

var settingsTables = [...]string{"cluster", "network", "osimage", "group", "node", "account", "file"}

func newDigests(inv *inventory.Inventory) *digests {
	d := &digests{inv: inv, groups: map[inventory.ID]string{}, scopes: map[string]string{}}
	for i, table := range settingsTables {
		d.revisions[i] = inv.Revision(table)
	}
	return d
}

// of returns the digest for a node. Nodes that differ only in the values of their own variables and files have the same digest.
// Otherwise each of these nodes would be a canary.
func (d *digests) of(g *inventory.Group, n *inventory.Node) string {
	d.mu.Lock()
	defer d.mu.Unlock()
	var own []string
	for _, tag := range n.Tags {
		if files := d.files("@" + tag); files != "" {
			own = append(own, files)
		}
	}
	for f := range d.inv.FilesIn(n.Name) {
		_, path := inventory.SplitFileName(f.Name)
		own = append(own, path)
	}
	for option := range strings.FieldsSeq(n.KernOpts) {
		name, _, _ := strings.Cut(option, "=")
		own = append(own, name)
	}
	return d.group(g) + "-" + d.sum(own, slices.Sorted(maps.Keys(n.Vars)))
}

// shared returns the part of a digest that all nodes of a group have.
func shared(settings string) string {
	part, _, _ := strings.Cut(settings, "-")
	return part
}

// group returns the digest of all settings that reach a group or one of its nodes, without the files of tags.
func (d *digests) group(g *inventory.Group) string {
	if sum, ok := d.groups[g.ID]; ok {
		return sum
	}
	settings := g.GroupSettings
	settings.Comment = nil
	settings.Version = nil
	settings.Console = false
	parts := []any{settings, pairs(g.Vars), g.Domain, d.files(""), d.files("%" + g.Name)}
	if c, ok := d.inv.Cluster(); ok {
		parts = append(parts, pairs(c.Vars), c.FrontendHTTPS)
	}
	if o, ok := d.inv.OSImageByID(g.OSImage); ok {
		parts = append(parts, o.KernOpts, o.KeepIdentity)
	}
	for a := range d.inv.Accounts() {
		account := a.AccountSettings
		account.Comment = nil
		parts = append(parts, a.Name, account)
	}
	for _, i := range g.Interfaces {
		if i.Name != inventory.BMC {
			parts = append(parts, i.Name, i.InterfaceSettings, d.network(i.Network4), d.network(i.Network6))
		}
	}
	values := map[string]bool{}
	for n := range d.inv.NodesOf(g.ID) {
		if files := d.files(n.Name); files != "" || len(n.Vars) > 0 || n.KernOpts != "" {
			values[d.sum(files, pairs(n.Vars), n.KernOpts)] = true
		}
	}
	d.groups[g.ID] = d.sum(parts, values)
	return d.groups[g.ID]
}

// pairs makes no difference between an empty map and nil.
func pairs(v inventory.Vars) inventory.Vars {
	if len(v) == 0 {
		return nil
	}
	return v
}

func (d *digests) network(id inventory.ID) string {
	n, ok := d.inv.NetworkByID(id)
	if !ok {
		return ""
	}
	return d.sum(n.Name, n.Prefix, n.Gateway, n.MTU, n.Search, fmt.Sprint(n.DNS, n.NTP))
}

// files returns the digest of the files in a scope, or "" for a scope without files.
func (d *digests) files(scope string) string {
	if sum, ok := d.scopes[scope]; ok {
		return sum
	}
	var parts []any
	for f := range d.inv.FilesIn(scope) {
		_, path := inventory.SplitFileName(f.Name)
		settings := f.FileSettings
		settings.Comment = nil
		settings.Reload = nil
		parts = append(parts, path, settings)
	}
	if parts == nil {
		return ""
	}
	d.scopes[scope] = d.sum(parts)
	return d.scopes[scope]
}

// sum has a secret key, so that an operator cannot guess a secret file from a digest.
func (d *digests) sum(parts ...any) string {
	var key []byte
	if c, ok := d.inv.Cluster(); ok {
		key = c.Secrets.IdentityKey
		if len(key) == 0 {
			key = c.Secrets.BootKey
		}
	}
	h := hmac.New(sha256.New, key)
	_ = json.NewEncoder(h).Encode(parts) // stored values have a JSON form
	return hex.EncodeToString(h.Sum(nil)[:8])
}

package settings

import (
	"iter"
	"maps"
	"slices"

	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/node/templates"
)

// scope limits a list to the faults that a command can have changed.
type scope struct {
	settings  bool // read all networks, osimages and netboot entries, and the pins and kernel options of all nodes
	groups    bool // read all groups
	zones     bool // read all names, switches and otherdevs
	files     bool // render the files of all nodes
	sameFiles bool // no node has other files than before
	accounts  bool // compare the accounts with the images
	// addresses is set if networks or heads may have left addresses.
	addresses bool
	// nodes have changed. Their MAC addresses and their names are read.
	nodes    iter.Seq[*inventory.Node]
	renaming bool                 // one of the nodes has other names or addresses
	before   *inventory.Inventory // the state before the command, which is not in the log yet
	apply    inventory.Apply      // the command, if it sets fields
	// ownBoot returns the result of withOwnBoot, which several rules need.
	ownBoot func() []*inventory.Node
}

func everything(inv *inventory.Inventory) scope {
	return scope{settings: true, groups: true, zones: true, files: true, accounts: true, addresses: true, nodes: inv.Nodes(), before: inv}
}

// scopeOf returns the scope in inv for the differences between two inventories.
func scopeOf(inv, before, after *inventory.Inventory) scope {
	differ := func(objects ...string) bool {
		return slices.ContainsFunc(objects, func(o string) bool { return before.Revision(o) != after.Revision(o) })
	}
	s := scope{settings: differ("network", "group", "osimage", "netboot"), zones: differ("network", "group", "switch", "otherdev"), nodes: inv.Nodes()}
	s.before = before
	s.groups = s.settings || differ("cluster")
	s.files = differ("file", "promoted-file", "cluster", "network", "group")
	s.addresses = s.groups || differ("head")
	s.accounts = s.files || differ("account", "osimage")
	s.sameFiles = !s.files && !templates.MayDiffer(before, after)
	ids, few := after.NodesChangedSince(before)
	if !few {
		s.zones = true
		return s
	}
	var nodes []*inventory.Node
	for _, id := range ids {
		was, existed := before.NodeByID(id)
		is, exists := after.NodeByID(id)
		s.renaming = s.renaming || !existed || !exists || was.Name != is.Name || was.Group != is.Group || !maps.Equal(was.Interfaces, is.Interfaces)
		if n, ok := inv.NodeByID(id); ok {
			nodes = append(nodes, n)
		}
	}
	s.nodes = slices.Values(nodes)
	return s
}

// given returns the fields that the command gives for an object, or nil.
func (s scope) given(object, name string) []string {
	d := s.apply.Document
	switch object {
	case "network":
		return d.Networks[name].Names()
	case "osimage":
		return d.OSImages[name].Names()
	case "group":
		return d.Groups[name].Names()
	case "bmcsetup":
		return d.BMCSetups[name].Names()
	case "switch":
		return d.Switches[name].Names()
	case "node":
		return d.Nodes[name].Names()
	case "account":
		return d.Accounts[name].Names()
	case "file":
		return d.Files[name].Names()
	}
	return nil
}

// restores reports whether an object comes from a document that may fill an empty cluster, and not from `add`.
func (s scope) restores(object, name string) bool {
	return s.before.Named(object, name) == nil && s.apply.Mode != inventory.ModeAdd
}

// withOwnBoot returns the nodes in the scope that can boot differently from their group.
func (s scope) withOwnBoot(inv *inventory.Inventory) (found []*inventory.Node) {
	nodes := s.nodes
	if s.settings {
		nodes = inv.Nodes()
	}
	for n := range nodes {
		hasEntry := n.Netboot != 0 || n.NetbootOnce != 0
		if n.Version != nil || n.KernOpts != "" || n.Service || hasEntry {
			found = append(found, n)
		}
	}
	return found
}

// rendering returns the nodes whose files can have new faults.
func (s scope) rendering(inv *inventory.Inventory) iter.Seq[*inventory.Node] {
	if s.files {
		return inv.Nodes()
	}
	return s.nodes
}

// each returns the faults of the objects, if they are in the scope.
func each[T any](inScope bool, objects iter.Seq[T], find func(T) []fault) (all []fault) {
	if !inScope {
		return nil
	}
	for o := range objects {
		all = append(all, find(o)...)
	}
	return all
}

func eachGroup(find func(*inventory.Inventory, *inventory.Group) []fault) finder {
	return func(inv *inventory.Inventory, s scope) []fault {
		return each(s.groups, inv.Groups(), func(g *inventory.Group) []fault { return find(inv, g) })
	}
}

func eachOSImage(find func(*inventory.Inventory, *inventory.OSImage) []fault) finder {
	return func(inv *inventory.Inventory, s scope) []fault {
		return each(s.settings, inv.OSImages(), func(o *inventory.OSImage) []fault { return find(inv, o) })
	}
}

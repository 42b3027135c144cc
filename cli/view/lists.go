package view

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/inventory/hostlist"
	"github.com/clustervision/luna/node/state"
)

// This file has the plain lists whose columns differ from those of the bordered tables.

// List returns a function that makes a table with one row for each object.
func List[T any](header []string, row func(T) []any) func([]T) *Table {
	return func(all []T) *Table {
		t := &Table{Header: header}
		for _, o := range all {
			t.Add(row(o)...)
		}
		return t
	}
}

// NetworkList returns the plain form of luna network list.
var NetworkList = List([]string{"Name", "Network", "Gateway", "DHCP server", "DHCP range"}, func(n api.Network) []any {
	values := JSONFields(n)
	return []any{n.Name, n.Prefix, values["gateway"], dhcpServer(n), values["dhcp_range"]}
})

func dhcpServer(n api.Network) string {
	if !n.ServesDHCP() {
		return ""
	}
	return cmp.Or(n.DHCPHolder, "missing")
}

// GroupList returns the plain form of luna group list.
var GroupList = List([]string{"Name", "Nodes", "Osimage", "Netboot", "Interfaces"}, func(g api.Group) []any {
	var interfaces []string
	for _, name := range slices.Sorted(maps.Keys(g.Interfaces)) {
		networks := strings.Trim(g.Interfaces[name].Network4+","+g.Interfaces[name].Network6, ",")
		interfaces = append(interfaces, strings.TrimSuffix(name+"="+networks, "="))
	}
	return []any{g.Name, g.Nodes, g.OSImage, g.Netboot, strings.Join(interfaces, " ")}
})

// OSImageList returns the plain form of luna osimage list.
var OSImageList = List([]string{"Name", "Version", "Kernel", "Path"}, func(o api.OSImage) []any {
	v, _ := bootVersion(o)
	return []any{o.Name, shortID(v.ID), cmp.Or(v.KernVer, o.KernVer), o.Path}
})

func bootVersion(o api.OSImage) (api.Version, bool) {
	for _, v := range o.Versions {
		if o.Torrent != nil && v.ID == *o.Torrent {
			return v, true
		}
	}
	return api.Version{}, false
}

// shortID returns the beginning of the ID of an image version, which commands accept in place of the ID.
func shortID(id string) string { return fmt.Sprintf("%.8s", id) }

// VersionList returns the table of luna osimage versions.
func VersionList(versions []api.Version) *Table {
	t := &Table{Header: []string{"Version", "Built", "Author", "Kernel", "Size", "State", "Heads", "Nodes", "Notes"}}
	for _, v := range versions {
		t.Add(shortID(v.ID), shortTime(v.Created), cmp.Or(v.Author, v.BuiltBy), v.KernVer, size(v.Size), strings.ReplaceAll(v.State, "-", " "), hostlist.Compress(v.Heads),
			shorten(v.Running, maxHostlist), strings.Join(versionNotes(v), "; "))
	}
	return t
}

// SwitchList returns the plain form of luna switch list.
var SwitchList = List([]string{"Name", "Network", "Address", "Polled by"}, func(w api.Switch) []any {
	return []any{w.Name, w.Network, w.Addr, w.Holder}
})

// OtherDevList returns the plain form of luna otherdev list.
var OtherDevList = List([]string{"Name", "MAC", "Addresses"}, func(d api.OtherDev) []any {
	values := JSONFields(d)
	return []any{d.Name, values["mac"], VarsText(values["connected"])}
})

// Node is a node with its present state. Its JSON has the keys of the API, and the key state.
type Node struct {
	api.Node
	State   string          `json:"state,omitempty"` // empty with heads that know no states
	Details state.NodeState `json:"-"`
}

var nodeHeader = []string{"Name", "State", "Group", "Osimage", "Address", "MAC"}

func nodeRow(n Node) []any {
	boot := addresses(n.Interfaces[inventory.BootIF])
	return []any{n.Name, n.State, n.Group, n.OSImage, boot[0], n.MAC}
}

// WithMaintenance adds the reasons of maintenance to a plain list of nodes, if one of the nodes has a reason.
func WithMaintenance(t *Table, nodes []Node) *Table {
	if !slices.ContainsFunc(nodes, Node.InMaintenance) {
		return t
	}
	t.Header = slices.Concat(t.Header, []string{"Maintenance"})
	for i, n := range nodes {
		t.rows[i] = append(t.rows[i], n.Maintenance)
	}
	return t
}

// NodeList returns the plain form of luna node list.
var NodeList = List(nodeHeader, nodeRow)

// LongNodeList returns the plain form of luna node list --long.
func LongNodeList(nodes []Node, now time.Time) *Table {
	t := &Table{Header: slices.Concat(nodeHeader, []string{"BMC", "Switch", "Port", "Tags", "Since", "Version"})}
	for _, n := range nodes {
		bmc := addresses(n.Interfaces[inventory.BMC])
		version := released(versionText(n.Details.Version, n.Details))
		t.Add(append(nodeRow(n), bmc[0], n.Switch, n.Port, strings.Join(n.Tags, ","), sinceText(n.Details, now), version)...)
	}
	return t
}

// AddressList returns the plain form of luna node list -1, with a column for each interface.
func AddressList(nodes []Node) *Table {
	all := map[string]inventory.Addresses{}
	for _, n := range nodes {
		maps.Copy(all, n.Interfaces)
	}
	interfaces := slices.Sorted(maps.Keys(all))
	t := &Table{Header: append([]string{"Name", "State", "Group", "MAC"}, interfaces...)}
	for _, n := range nodes {
		cells := []any{n.Name, n.State, n.Group, n.MAC}
		for _, name := range interfaces {
			cells = append(cells, strings.Join(addresses(n.Interfaces[name]), ","))
		}
		t.Add(cells...)
	}
	return t
}

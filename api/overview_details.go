package api

import (
	"slices"
	"time"

	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/inventory/hostlist"
	"github.com/clustervision/luna/node/hardware"
	"github.com/clustervision/luna/node/history"
	"github.com/clustervision/luna/node/state"

	"github.com/clustervision/luna/node/templates"
)

// GroupProgress counts the nodes of a group on their way to the wanted version. A node is in at most one counter besides Nodes.
type GroupProgress struct {
	Group    string   `json:"group"`
	Wanted   []string `json:"wanted" doc:"target image versions; several if nodes are pinned"`
	Nodes    int      `json:"nodes" doc:"all nodes of the group"`
	Current  int      `json:"current" doc:"nodes that have booted their target version, and are not known to lack a setting"`
	Booting  int      `json:"booting" doc:"nodes that boot, or start their system"`
	Outdated int      `json:"outdated" doc:"nodes that have booted another version, or lack a setting"`
	Problems int      `json:"problems" doc:"failed, looping, stalled and down nodes"`
}

// isStarting reports whether a node starts its system. Later, a node without an answer probably has a firewall.
func isStarting(s state.NodeState, now time.Time) bool {
	return s.State == state.Booted && now.Sub(s.Since) <= recentBoot
}

func isProblem(nodeState string) bool {
	return nodeState == state.Failed || nodeState == state.Looping || nodeState == state.Stalled || nodeState == state.Down
}

func progressOf(inv *inventory.Inventory, states []state.NodeState, now time.Time) (all []GroupProgress) {
	wanted := history.NewWanted(inv)
	groups := map[inventory.ID]*GroupProgress{}
	for _, s := range states {
		n, ok := inv.Node(s.Name)
		if !ok {
			continue // deleted a moment ago
		}
		if groups[n.Group] == nil {
			groups[n.Group] = &GroupProgress{Group: nameOf(inv.GroupByID(n.Group)), Wanted: []string{}}
		}
		groups[n.Group].count(s, wanted.Of(n), now)
	}
	for _, g := range groups {
		all = append(all, *g)
	}
	slices.SortFunc(all, func(a, b GroupProgress) int { return hostlist.Natural(a.Group, b.Group) })
	return all
}

func (g *GroupProgress) count(s state.NodeState, wanted string, now time.Time) {
	g.Nodes++
	if wanted != "" && !slices.Contains(g.Wanted, wanted) {
		g.Wanted = append(g.Wanted, wanted)
	}
	switch {
	case s.Maintenance != "":
	case isProblem(s.State):
		g.Problems++
	case s.State == state.Booting || isStarting(s, now):
		g.Booting++
	case s.State != state.Up && s.State != state.Booted:
	case IsOutdated(s):
		g.Outdated++
	case wanted != "" && s.Version == wanted:
		g.Current++
	}
}

// NodeOverview has the hardware and the files of a node, for the web page.
type NodeOverview struct {
	Hardware   []hardware.Fact          `json:"hardware,omitempty" doc:"missing before the first report of the node"`
	Comparison []hardware.GroupHardware `json:"comparison,omitempty" doc:"one element, with the differences of the node from its group"`
	Files      []FileInfo               `json:"files"`
}

func nodeOverviewOf(inv *inventory.Inventory, n *inventory.Node) NodeOverview {
	o := NodeOverview{Files: []FileInfo{}}
	if record, ok := state.Hardware(inv, n); ok {
		o.Hardware = hardware.Facts(record.Hardware)
		o.Comparison = hardware.Compare(inv, []*inventory.Node{n})
	}
	for _, f := range templates.FilesOf(inv, n) {
		o.Files = append(o.Files, fileInfoOf(f))
	}
	return o
}

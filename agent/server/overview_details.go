package server

import (
	"slices"
	"time"

	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/inventory/hostlist"
	"github.com/clustervision/luna/node/hardware"
	"github.com/clustervision/luna/node/history"
	"github.com/clustervision/luna/node/state"
	"github.com/clustervision/luna/node/templates"
)

// isStarting reports whether a node starts its system. Later, a node without an answer probably has a firewall.
func isStarting(s state.NodeState, now time.Time) bool {
	return s.State == state.Booted && now.Sub(s.Since) <= recentBoot
}

func progressOf(inv *inventory.Inventory, states []state.NodeState, now time.Time) (all []api.GroupProgress) {
	target := history.NewTarget(inv)
	groups := map[inventory.ID]*api.GroupProgress{}
	for _, s := range states {
		n, ok := inv.Node(s.Name)
		if !ok {
			continue // deleted a moment ago
		}
		if groups[n.Group] == nil {
			groups[n.Group] = &api.GroupProgress{Group: nameOf(inv.GroupByID(n.Group)), Target: []string{}}
		}
		countProgress(groups[n.Group], s, target.Of(n), now)
	}
	for _, g := range groups {
		all = append(all, *g)
	}
	slices.SortFunc(all, func(a, b api.GroupProgress) int { return hostlist.Natural(a.Group, b.Group) })
	return all
}

func countProgress(g *api.GroupProgress, s state.NodeState, target string, now time.Time) {
	g.Nodes++
	if target != "" && !slices.Contains(g.Target, target) {
		g.Target = append(g.Target, target)
	}
	switch {
	case s.Maintenance != "":
	case api.IsProblem(s):
		g.Problems++
	case s.State == state.Booting || isStarting(s, now):
		g.Booting++
	case s.State != state.Up && s.State != state.Booted:
	case api.IsOutdated(s):
		g.Outdated++
	case target != "" && s.Version == target:
		g.Current++
	}
}

func nodeOverviewOf(inv *inventory.Inventory, n *inventory.Node) api.NodeOverview {
	o := api.NodeOverview{Files: []api.FileInfo{}}
	if record, ok := state.Hardware(inv, n); ok {
		o.Hardware = hardware.Facts(record.Hardware)
		o.Comparison = hardware.Compare(inv, []*inventory.Node{n})
	}
	for _, f := range templates.FilesOf(inv.Promoted(), n) {
		o.Files = append(o.Files, fileInfoOf(f))
	}
	return o
}

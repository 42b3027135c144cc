package server

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"time"

	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/inventory/hostlist"
	"github.com/clustervision/luna/node/state"
	"github.com/clustervision/luna/plan"
)

// stateLetters are the letters of OverviewRow.States.
var stateLetters = map[string]byte{
	state.Failed: 'f', state.Looping: 'l', state.Stalled: 's', state.Down: 'd', state.Booting: 'b', state.Service: 'v', state.New: 'n',
	state.Off: 'o', state.Booted: 'i', state.Up: 'u', state.Netboot: 'e', api.NodeMaintenance: 'm',
}

const (
	recentBoot = 15 * time.Minute // Overview.Booting contains finished boots of this age
	maxSlowest = 20
)

func (s *Server) webRoutes() {
	on(s, api.RoleReader, "GET", "/v1/overview/nodes", "Show one page of the filtered and sorted table of nodes", s.nodeTable)
	on(s, api.RoleReader, "POST", "/v1/web-links", "Create a link to the web page", func(ctx context.Context, _ *none) (api.WebLink, error) {
		return s.Page.WebLink(caller(ctx))
	})
	on(s, api.RoleReader, "GET", "/v1/overview", "Show the states of all nodes in a compact form", func(ctx context.Context, in *struct {
		By string `query:"by" enum:"group,tag,switch" default:"group" doc:"a row for each group, tag or switch"`
	},
	) (api.Overview, error) {
		return recently(ctx, s, "overview by "+in.By, func() (api.Overview, error) { return s.overview(ctx, in.By) })
	})
	on(s, api.RoleReader, "GET", "/v1/nodes/{name}/overview", "Show the hardware of a node, and its files without contents", func(_ context.Context, in *named) (api.NodeOverview, error) {
		inv := s.Mesh.View()
		n, ok := inv.Node(in.Name)
		if !ok {
			return api.NodeOverview{}, inventory.NotFound("node", in.Name)
		}
		return nodeOverviewOf(inv, n), nil
	})
}

func (s *Server) overview(ctx context.Context, by string) (api.Overview, error) {
	now := s.Config.Now().UTC()
	states := s.Reporter.States(ctx, nil)
	o := overviewOf(s.Mesh.View(), states, by, now)
	o.Groups = progressOf(s.Mesh.View(), states, now)
	o.Head = s.Mesh.Name
	return o, nil
}

// overviewOf returns the overview of all nodes, with a row for each group, tag or switch.
func overviewOf(inv *inventory.Inventory, states []state.NodeState, by string, now time.Time) api.Overview {
	o := api.Overview{Time: now, Counts: map[string]int{}, Stages: map[string]int{}, Rows: []api.OverviewRow{}, Slowest: []state.NodeState{}}
	rows := map[string]*api.OverviewRow{}
	letters := map[string]*strings.Builder{}
	for _, s := range states {
		n, ok := inv.Node(s.Name)
		if !ok {
			continue // deleted a moment ago
		}
		o.Total++
		o.Counts[api.CountsAs(s)]++
		countBoot(&o, s)
		for _, name := range rowsOf(inv, n, by) {
			if rows[name] == nil {
				rows[name], letters[name] = &api.OverviewRow{Name: name}, &strings.Builder{}
			}
			rows[name].Nodes = append(rows[name].Nodes, s.Name)
			letters[name].WriteByte(cmp.Or(stateLetters[api.CountsAs(s)], '?'))
		}
	}
	for name, r := range rows {
		r.States = letters[name].String()
		o.Rows = append(o.Rows, *r)
	}
	slices.SortFunc(o.Rows, func(a, b api.OverviewRow) int { return hostlist.Natural(a.Name, b.Name) })
	slices.SortStableFunc(o.Slowest, func(a, b state.NodeState) int { return a.Since.Compare(b.Since) })
	o.Slowest = o.Slowest[:min(len(o.Slowest), maxSlowest)]
	return o
}

// countBoot counts the node if the node boots, or has finished a boot recently.
func countBoot(o *api.Overview, s state.NodeState) {
	stage := s.Stage
	switch api.CountsAs(s) {
	case state.Booting:
		o.Slowest = append(o.Slowest, s)
	case state.Failed, state.Looping, state.Stalled:
	case state.Booted:
		if !isStarting(s, o.Time) {
			return
		}
		stage = plan.StageSuccess // also of a local boot
	case state.Up:
		if o.Time.Sub(s.Since) > recentBoot {
			return
		}
		stage = inventory.StageUp
	default:
		return
	}
	o.Booting++
	o.Stages[stage]++
}

// rowsOf returns the names of the rows with the node.
func rowsOf(inv *inventory.Inventory, n *inventory.Node, by string) []string {
	switch {
	case by == "switch":
		return []string{nameOf(inv.SwitchByID(n.Switch))}
	case by == "tag" && len(n.Tags) > 0:
		return n.Tags
	case by == "tag":
		return []string{""}
	}
	return []string{nameOf(inv.GroupByID(n.Group))}
}

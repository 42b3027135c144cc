package server

import (
	"context"
	"maps"
	"slices"

	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/node/hardware"
	"github.com/clustervision/luna/node/state"
)

type statesQuery struct {
	Names string `query:"names" doc:"selection of nodes: a hostlist, @tag or %group; all nodes by default"`
	Brief bool   `query:"brief" doc:"leave out the field settings, for which the head renders the templates of the nodes"`
}

func (s *Server) stateRoutes() {
	on(s, api.RoleReader, "GET", "/v1/states", "List the present states of nodes", func(ctx context.Context, in *statesQuery) ([]state.NodeState, error) {
		names, err := s.selectNames(in.Names)
		if err != nil {
			return nil, err
		}
		if in.Brief {
			return s.Reporter.BriefStates(ctx, names), nil
		}
		return s.Reporter.States(ctx, names), nil
	})
	on(s, api.RoleReader, "GET", "/v1/node-names", "List only the names and the tags of all nodes", func(context.Context, *none) (api.NodeNames, error) {
		out := api.NodeNames{Names: []string{}, Tags: []string{}}
		tags := map[string]bool{}
		for n := range s.Mesh.View().Nodes() {
			out.Names = append(out.Names, n.Name)
			for _, tag := range n.Tags {
				tags[tag] = true
			}
		}
		out.Tags = append(out.Tags, slices.Sorted(maps.Keys(tags))...)
		return out, nil
	})
	on(s, api.RoleReader, "GET", "/v1/hardware", "Compare the hardware of nodes with their groups", func(_ context.Context, in *struct {
		Names string `query:"names" doc:"selection of nodes: a hostlist, @tag or %group; all nodes by default"`
	},
	) ([]hardware.GroupHardware, error) {
		inv := s.Mesh.View()
		nodes, err := selectNodes(inv, "", in.Names)
		if err != nil {
			return nil, err
		}
		return hardware.Compare(inv, nodes), nil
	})
}

func hardwareOf(inv *inventory.Inventory, n *inventory.Node) *api.NodeHardware {
	if r, ok := state.Hardware(inv, n); ok {
		return &api.NodeHardware{Since: r.Since, Hardware: r.Hardware}
	}
	return nil
}

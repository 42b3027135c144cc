package server

import (
	"context"

	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/node/state"
)

type statesQuery struct {
	Names string `query:"names" doc:"selection of nodes: a hostlist, @tag or %group; all nodes by default"`
	Brief bool   `query:"brief" doc:"leave out the field settings, for which the head renders the templates of the nodes"`
}

func (s *Server) states() {
	on(s, api.RoleReader, "GET", "/v1/states", "List the present states of nodes", func(ctx context.Context, in *statesQuery) (*body[[]state.NodeState], error) {
		states := s.Reporter.States
		if in.Brief {
			states = s.Reporter.BriefStates
		}
		if in.Names == "" {
			return &body[[]state.NodeState]{states(ctx, nil)}, nil
		}
		nodes, err := selectNodes(s.Mesh.View(), "", in.Names)
		if err != nil {
			return nil, err
		}
		names := make([]string, 0, len(nodes))
		for _, n := range nodes {
			names = append(names, n.Name)
		}
		return &body[[]state.NodeState]{states(ctx, names)}, nil
	})
}

package server

import (
	"context"

	"github.com/clustervision/luna/agent/audit"
	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/inventory/hostlist"
	"github.com/clustervision/luna/rollout/canary"
)

func turnRoutes(s *Server) {
	// A thousand commands can wait for one canary, so this request is much cheaper than a deployment.
	on(s, api.RoleOperator, "GET", "/v1/turns/{name}", "List the selected nodes on which a rollout works", func(_ context.Context, in *named) (*body[[]string], error) {
		inv := s.Mesh.View()
		nodes, err := selectNodes(inv, "", in.Name)
		if err != nil {
			return nil, err
		}
		return &body[[]string]{s.Redeploy.Busy(inv, nodes)}, nil
	})
	on(s, api.RoleOperator, "POST", "/v1/turns", "Record the results of a rollout, and ask which nodes may restart", func(ctx context.Context, in *body[canary.TurnRequest]) (*body[canary.Turns], error) {
		if in.Body.Overrule != nil && !in.Body.Plan {
			if c := caller(ctx); c.Role < api.RoleAdmin {
				return nil, denied(c, api.RoleAdmin)
			}
			audit.Of(ctx).Begin("POST /v1/turns (overrule)", hostlist.Compress(in.Body.Overrule))
		}
		answer, err := s.Redeploy.Turns(ctx, in.Body)
		return &body[canary.Turns]{answer}, err
	})
}

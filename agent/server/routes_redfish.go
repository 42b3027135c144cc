package server

import (
	"context"

	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/inventory"
)

func redfishRoutes(s *Server) {
	on(s, api.RoleReader, "GET", "/v1/nodes/{name}/bmc/facts", "Show serial numbers, firmware versions and health, and ask the BMCs for newer values", func(ctx context.Context, in *struct {
		Name string `path:"name" doc:"name, hostlist such as node[001-003,007], @tag or %group"`
	},
	) (*body[map[string]inventory.BMCFacts], error) {
		nodes, err := selectNodes(s.Mesh.View(), "", in.Name)
		out := &body[map[string]inventory.BMCFacts]{map[string]inventory.BMCFacts{}}
		if err == nil {
			out.Body = s.Power.BMCFacts(ctx, nodes)
		}
		return out, err
	})
	on(s, api.RoleAdmin, "POST", "/v1/bmc-certificates", "Accept new certificates of BMCs", func(ctx context.Context, in *struct {
		Body inventory.AcceptCertificates
	},
	) (*body[api.Written], error) {
		return s.write(ctx, in.Body)
	})
}

package server

import (
	"context"

	"github.com/clustervision/luna/api"
)

func (s *Server) nodePorts() {
	on(s, api.RoleReader, "GET", "/v1/switches/{name}/ports", "Compare the ports of the nodes at a switch with the table of the switch", func(ctx context.Context, in *struct {
		Name string `path:"name" doc:"name of the switch"`
	},
	) (*body[[]api.NodePort], error) {
		r, err := s.Switches.NodePorts(ctx, in.Name)
		return &body[[]api.NodePort]{r}, err
	})
}

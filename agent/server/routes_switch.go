package server

import (
	"context"
	"encoding/json"

	"github.com/clustervision/luna/api"
)

func (s *Server) switchRoutes() {
	on(s, api.RoleReader, "GET", "/v1/switches/{name}/ports", "Compare the ports of the nodes at a switch with the table of the switch", func(ctx context.Context, in *struct {
		Name string `path:"name" doc:"name of the switch"`
	},
	) (*body[[]api.NodePort], error) {
		r, err := s.Switches.NodePorts(ctx, in.Name)
		return &body[[]api.NodePort]{r}, err
	})
	on(s, api.RoleReader, "GET", "/v1/macs", "List the MAC addresses on the ports of the switches", func(ctx context.Context, _ *none) (*body[[]api.PortMAC], error) {
		r, err := s.Switches.MACs(ctx)
		return &body[[]api.PortMAC]{r}, err
	})
	on(s, api.RoleHead, "GET", api.PathSwitchTables, "Return the tables of the switches that the head polls", func(ctx context.Context, _ *none) (*body[json.RawMessage], error) {
		r, err := s.Switches.Tables(ctx)
		return &body[json.RawMessage]{r}, err
	})
}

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
	) ([]api.NodePort, error) {
		return s.Switches.NodePorts(ctx, in.Name)
	})
	on(s, api.RoleReader, "GET", "/v1/macs", "List the MAC addresses on the ports of the switches", func(ctx context.Context, _ *none) ([]api.PortMAC, error) {
		return s.Switches.MACs(ctx)
	})
	on(s, api.RoleHead, "GET", api.PathSwitchTables, "Return the tables of the switches that the head polls", func(ctx context.Context, _ *none) (json.RawMessage, error) {
		return s.Switches.Tables(ctx)
	})
}

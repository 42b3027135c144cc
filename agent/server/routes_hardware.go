package server

import (
	"context"

	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/node/hardware"
	"github.com/clustervision/luna/node/state"
)

func hardwareOf(inv *inventory.Inventory, n *inventory.Node) *api.NodeHardware {
	if r, ok := state.Hardware(inv, n); ok {
		return &api.NodeHardware{Since: r.Since, Hardware: r.Hardware}
	}
	return nil
}

// hardwareRoutes registers the comparison of hardware.
func hardwareRoutes(s *Server) {
	on(s, api.RoleReader, "GET", "/v1/hardware", "Compare the hardware of nodes with their groups", func(_ context.Context, in *struct {
		Names string `query:"names" doc:"selection of nodes: a hostlist, @tag or %group; all nodes by default"`
	},
	) (*body[[]hardware.GroupHardware], error) {
		inv := s.Mesh.View()
		nodes, err := selectNodes(inv, "", in.Names)
		if err != nil {
			return nil, err
		}
		return &body[[]hardware.GroupHardware]{hardware.Compare(inv, nodes)}, nil
	})
}

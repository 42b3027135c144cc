package server

import (
	"context"

	"github.com/clustervision/luna/api"
)

// PortBackend compares the ports of nodes with the tables of the switches. A Backend can lack the method.
type PortBackend interface {
	// NodePorts returns the ports of the nodes at a switch.
	NodePorts(ctx context.Context, name string) ([]api.NodePort, error)
}

func (s *server) nodePorts() {
	on(s, api.RoleReader, "GET", "/v1/switches/{name}/ports", "Compare the ports of the nodes at a switch with the table of the switch", func(ctx context.Context, in *struct {
		Name string `path:"name" doc:"name of the switch"`
	},
	) (*body[[]api.NodePort], error) {
		r, err := backend(ctx).NodePorts(ctx, in.Name)
		return &body[[]api.NodePort]{r}, err
	})
}

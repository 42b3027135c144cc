package server

import (
	"context"

	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/inventory"
)

func caRoute(s *Server) {
	on(s, api.RoleReader, "GET", "/v1/ca", "Show the CA certificates of the cluster in PEM", func(context.Context, *none) (*body[string], error) {
		cluster, ok := s.Mesh.View().Cluster()
		if !ok {
			return nil, inventory.NotFound("cluster", "general")
		}
		certificates := cluster.Secrets.CACert
		for _, keys := range cluster.Secrets.Trust.Accepted() {
			certificates += keys.CACert
		}
		return &body[string]{certificates}, nil
	})
}

package server

import (
	"context"
	"encoding/json"

	"github.com/clustervision/luna/api"
)

func (s *Server) doctor() {
	on(s, api.RoleOperator, "GET", "/v1/doctor", "Check the networks of the heads with test packets", func(ctx context.Context, _ *none) (*body[api.Checkup], error) {
		return &body[api.Checkup]{s.Doctor.CheckNetworks(ctx)}, nil
	})
	on(s, api.RoleHead, "GET", api.PathNetworkTests, "Test the networks of the answering head", func(ctx context.Context, _ *none) (*body[json.RawMessage], error) {
		r, err := s.Doctor.TestNetworks(ctx)
		return &body[json.RawMessage]{r}, err
	})
}

package server

import (
	"context"
	"encoding/json"

	"github.com/clustervision/luna/api"
)

// DoctorBackend checks the networks of the heads.
type DoctorBackend interface {
	// CheckNetworks checks the networks from all live heads.
	CheckNetworks(ctx context.Context) api.Checkup
	// TestNetworks returns the results of the tests of the local head, for a remote head.
	TestNetworks(ctx context.Context) (json.RawMessage, error)
}

func (s *server) doctor() {
	on(s, api.RoleOperator, "GET", "/v1/doctor", "Check the networks of the heads with test packets", func(ctx context.Context, _ *none) (*body[api.Checkup], error) {
		return &body[api.Checkup]{backend(ctx).CheckNetworks(ctx)}, nil
	})
	on(s, api.RoleHead, "GET", api.PathNetworkTests, "Test the networks of the answering head", func(ctx context.Context, _ *none) (*body[json.RawMessage], error) {
		r, err := backend(ctx).TestNetworks(ctx)
		return &body[json.RawMessage]{r}, err
	})
}

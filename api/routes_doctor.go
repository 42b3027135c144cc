package api

import (
	"context"
	"encoding/json"
)

// DoctorBackend checks the networks of the heads.
type DoctorBackend interface {
	// CheckNetworks checks the networks from all live heads.
	CheckNetworks(ctx context.Context) Checkup
	// TestNetworks returns the results of the tests of the local head, for a remote head.
	TestNetworks(ctx context.Context) (json.RawMessage, error)
}

// Checkup is the result of a check of the networks.
type Checkup struct {
	Problems []Finding `json:"problems" doc:"problems with their causes and the commands against them"`
	Unknown  []string  `json:"unknown" doc:"checks without a result, with the reason"`
	Passed   []string  `json:"passed" doc:"checks that found no problem"`
}

func (s *server) doctor() {
	on(s, RoleOperator, "GET", "/v1/doctor", "Check the networks of the heads with test packets", func(ctx context.Context, _ *none) (*body[Checkup], error) {
		return &body[Checkup]{backend(ctx).CheckNetworks(ctx)}, nil
	})
	on(s, RoleHead, "GET", networkTests, "Test the networks of the answering head", func(ctx context.Context, _ *none) (*body[json.RawMessage], error) {
		r, err := backend(ctx).TestNetworks(ctx)
		return &body[json.RawMessage]{r}, err
	})
}

// CheckNetworks checks the networks from all live heads. The check takes a few seconds.
func (c *Client) CheckNetworks(ctx context.Context) (Checkup, error) {
	return fetch[Checkup](ctx, c, "GET", "/v1/doctor", nil)
}

// TestNetworks returns the results of the tests of a remote head.
func (c *Client) TestNetworks(ctx context.Context) (json.RawMessage, error) {
	return fetch[json.RawMessage](ctx, c, "GET", networkTests, nil)
}

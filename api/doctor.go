package api

import (
	"context"
	"encoding/json"
)

// Checkup is the result of a check of the networks.
type Checkup struct {
	Problems []Finding `json:"problems" doc:"problems with their causes and the commands against them"`
	Unknown  []string  `json:"unknown" doc:"checks without a result, with the reason"`
	Passed   []string  `json:"passed" doc:"checks that found no problem"`
}

// CheckNetworks checks the networks from all live heads. The check takes a few seconds.
func (c *Client) CheckNetworks(ctx context.Context) (Checkup, error) {
	return fetch[Checkup](ctx, c, "GET", "/v1/doctor", nil)
}

// TestNetworks returns the results of the tests of a remote head.
func (c *Client) TestNetworks(ctx context.Context) (json.RawMessage, error) {
	return fetch[json.RawMessage](ctx, c, "GET", PathNetworkTests, nil)
}

package api

import (
	"context"
	"encoding/json"
	"net/url"
)

// Why returns the problems of the selected nodes with their probable causes, the worst problem first. An empty selection means
// the whole cluster.
func (c *Client) Why(ctx context.Context, names string) ([]Finding, error) {
	return fetch[[]Finding](ctx, c, "GET", "/v1/why?names="+url.QueryEscape(names), nil)
}

// WhyWithNotes is like Why, and also returns the hints about the selected nodes that are no problems.
func (c *Client) WhyWithNotes(ctx context.Context, names string) (problems, notes []Finding, _ error) {
	all, err := fetch[[]Finding](ctx, c, "GET", "/v1/why?notes=true&names="+url.QueryEscape(names), nil)
	for _, f := range all {
		if f.Note {
			notes = append(notes, f)
		} else {
			problems = append(problems, f)
		}
	}
	return problems, notes, err
}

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

package api

import (
	"context"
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

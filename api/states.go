package api

import (
	"context"
	"net/url"

	"github.com/clustervision/luna/node/state"
)

// BriefStates is like [Client.States], but quicker, because the head can leave out the field Settings.
func (c *Client) BriefStates(ctx context.Context, names string) ([]state.NodeState, error) {
	return fetch[[]state.NodeState](ctx, c, "GET", "/v1/states?brief=true&names="+url.QueryEscape(names), nil)
}

package api

import (
	"context"
	"encoding/json"
	"net/url"
	"strconv"

	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/rollout/canary"
)

// DeploymentsFor is [Client.Deployments] for a rollout, which restarts a node only with a turn, and aims at its own versions.
func (c *Client) DeploymentsFor(ctx context.Context, nodes string, kexec bool, aim inventory.Aim) ([]Deployment, error) {
	query := url.Values{"turns": {"true"}, "kexec": {strconv.FormatBool(kexec)}}
	if aim.Drafts || aim.Kept != nil {
		text, err := json.Marshal(aim)
		if err != nil {
			return nil, err
		}
		query.Set("aim", string(text))
	}
	return fetch[[]Deployment](ctx, c, "GET", p("/v1/nodes/%s/deployment", nodes)+"?"+query.Encode(), nil)
}

// Turns records the results of a rollout, and asks which nodes may restart.
func (c *Client) Turns(ctx context.Context, r canary.TurnRequest) (canary.Turns, error) {
	return fetch[canary.Turns](ctx, c, "POST", "/v1/turns", r)
}

// Busy returns the selected nodes on which a rollout works.
func (c *Client) Busy(ctx context.Context, nodes string) ([]string, error) {
	return fetch[[]string](ctx, c, "GET", p("/v1/turns/%s", nodes), nil)
}

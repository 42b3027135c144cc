package api

import (
	"context"
	"encoding/json"
	"net/url"
	"strconv"

	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/inventory/hostlist"
	"github.com/clustervision/luna/rollout/canary"
)

// TurnBackend keeps the results of canaries for all rollouts.
type TurnBackend interface {
	// AddStandings completes deployments. If the caller asks for no turns, an unproven canary also becomes a refusal.
	AddStandings(inv *inventory.Inventory, all []Deployment, asksForTurns bool)
	// Busy returns those of the nodes on which a rollout works.
	Busy(inv *inventory.Inventory, nodes []*inventory.Node) []string
	// Turns handles a request of a rollout.
	Turns(ctx context.Context, r canary.TurnRequest) (canary.Turns, error)
}

func turnRoutes(s *server) {
	// A thousand commands can wait for one canary, so this request is much cheaper than a deployment.
	on(s, RoleOperator, "GET", "/v1/turns/{name}", "List the selected nodes on which a rollout works", func(ctx context.Context, in *named) (*body[[]string], error) {
		inv := backend(ctx).View()
		nodes, err := selectNodes(inv, "", in.Name)
		if err != nil {
			return nil, err
		}
		return &body[[]string]{backend(ctx).Busy(inv, nodes)}, nil
	})
	on(s, RoleOperator, "POST", "/v1/turns", "Record the results of a rollout, and ask which nodes may restart", func(ctx context.Context, in *body[canary.TurnRequest]) (*body[canary.Turns], error) {
		if in.Body.Overrule != nil && !in.Body.Plan {
			if c := caller(ctx); c.Role < RoleAdmin {
				return nil, denied(c, RoleAdmin)
			}
			actionOf(ctx).begin("POST /v1/turns (overrule)", hostlist.Compress(in.Body.Overrule))
		}
		answer, err := backend(ctx).Turns(ctx, in.Body)
		return &body[canary.Turns]{answer}, err
	})
}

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

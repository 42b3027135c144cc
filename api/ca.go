package api

import (
	"context"
)

// CA returns the CA certificate of the cluster in PEM. During a key rotation, a second certificate follows.
func (c *Client) CA(ctx context.Context) (string, error) {
	return fetch[string](ctx, c, "GET", "/v1/ca", nil)
}

package api

import (
	"context"
	"encoding/json"
	"fmt"
)

// ExportJSON is Export without decoding. The result also has the fields that only the release of the head knows.
func (c *Client) ExportJSON(ctx context.Context, secrets bool) (json.RawMessage, error) {
	return fetch[json.RawMessage](ctx, c, "GET", fmt.Sprintf("/v1/document?secrets=%t", secrets), nil)
}

package api

import (
	"context"
	"net/url"
)

// Rollback lets the nodes of an osimage boot the version with the ID to. An empty ID selects the newest earlier version that
// has run and has not failed.
func (c *Client) Rollback(ctx context.Context, image, to string) (Written, error) {
	return fetch[Written](ctx, c, "POST", "/v1/osimages/"+url.PathEscape(image)+"/rollback?"+url.Values{"to": {to}}.Encode(), nil)
}

// Promote lets all groups of a staged osimage boot a version. An empty ID selects the newest version that is not rolled back.
func (c *Client) Promote(ctx context.Context, image, version string) (Written, error) {
	return fetch[Written](ctx, c, "POST", "/v1/osimages/"+url.PathEscape(image)+"/promote?"+url.Values{"version": {version}}.Encode(), nil)
}

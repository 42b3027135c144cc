package api

import (
	"context"

	"github.com/clustervision/luna/node/filesync"
)

// SyncNotRecorded begins the warning after a sync whose receipts no head has stored.
const SyncNotRecorded = "the heads have not recorded the sync, so they still list the nodes as outdated: "

// RecordSyncs tells the heads which files and accounts a sync has given to nodes.
func (c *Client) RecordSyncs(ctx context.Context, receipts []filesync.Receipt) error {
	return c.do(ctx, "POST", "/v1/syncs", receipts, nil)
}

// RecordSurveys tells the heads which configured network cards running nodes lack.
func (c *Client) RecordSurveys(ctx context.Context, surveys []filesync.Survey) error {
	return c.do(ctx, "POST", "/v1/surveys", surveys, nil)
}

// Setups returns the files and accounts of the selected nodes.
func (c *Client) Setups(ctx context.Context, nodes string) (filesync.Setups, error) {
	return fetch[filesync.Setups](ctx, c, "GET", p("/v1/nodes/%s/setup", nodes), nil)
}

// Sync makes the head give the selected nodes their files and accounts. The first event lists the nodes.
func (c *Client) Sync(ctx context.Context, nodes string, r filesync.SyncRequest, progress func(JobEvent)) error {
	_, err := c.job(ctx, p("/v1/nodes/%s/sync", nodes), r, progress)
	return err
}

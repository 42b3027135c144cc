package api

import (
	"context"
	"net/url"
)

// Report has the files for a bug report, without secrets.
type Report struct {
	Files   map[string]string `json:"files" doc:"contents by the name of the file; names and formats can change with each release"`
	Missing map[string]string `json:"missing" doc:"reasons for missing and incomplete parts, by the name of the part"`
}

// HeadLog is the contribution of a head to a report. Only heads receive a HeadLog, because the texts can contain secrets.
type HeadLog struct {
	System    string `json:"system"`
	Recent    string `json:"recent"`
	Journal   string `json:"journal"`
	NoJournal string `json:"no_journal"` // reason for an empty Journal
	Change    uint64 `json:"change"`     // number of the newest change on a remote head
}

// HeadLog returns the log of the head behind the client, for another head.
func (c *Client) HeadLog(ctx context.Context) (HeadLog, error) {
	return fetch[HeadLog](ctx, c, "GET", PathHeadLog, nil)
}

// Report returns the data for a bug report. An empty selection means the nodes with a problem.
func (c *Client) Report(ctx context.Context, names string) (Report, error) {
	return fetch[Report](ctx, c, "GET", "/v1/report?names="+url.QueryEscape(names), nil)
}

// Get returns the answer to any read, with the fields that only the release of the head knows.
func (c *Client) Get(ctx context.Context, path string) (any, error) {
	return fetch[any](ctx, c, "GET", path, nil)
}

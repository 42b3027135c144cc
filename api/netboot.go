package api

import (
	"context"
	"io"

	"github.com/clustervision/luna/inventory"
)

// Netboot is a netboot entry: a program that nodes can boot in place of their osimage.
type Netboot struct {
	Name string `json:"name"`
	inventory.NetbootSettings
	Size    int64    `json:"size" doc:"bytes of all files"`
	Heads   []string `json:"heads" doc:"heads that have all files"`
	Ready   bool     `json:"ready" doc:"as many heads have the files as the setting replicas demands"`
	Missing []string `json:"missing" doc:"files that no head has"`
	Groups  []string `json:"groups" doc:"groups with this entry in their field netboot"`
	Nodes   []string `json:"nodes" doc:"nodes with this entry in their field netboot"`
	Once    []string `json:"once" doc:"nodes that start this entry only at their next boot"`
}

// NetbootOnce selects a netboot entry for one boot.
type NetbootOnce struct {
	Entry string `json:"entry" doc:"name of the entry; an empty name cancels the selection"`
}

// Netboots lists the netboot entries.
func (c *Client) Netboots(ctx context.Context) ([]Netboot, error) {
	return list[Netboot](ctx, c, "netboot", false)
}

// NetbootOnce selects an entry for the next boot of a selection of nodes. An empty name withdraws the selection.
func (c *Client) NetbootOnce(ctx context.Context, nodes, entry string) (Written, error) {
	return fetch[Written](ctx, c, "POST", p("/v1/nodes/%s/netboot", nodes), NetbootOnce{entry})
}

// Upload sends a file for netboot entries.
func (c *Client) Upload(ctx context.Context, sha256 string, size int64, content io.ReaderAt) error {
	req, err := c.request(ctx, "PUT", p(PathUploads+"%s", sha256), []byte{})
	if err != nil {
		return err
	}
	if size > 0 {
		req.ContentLength = size
		req.GetBody = func() (io.ReadCloser, error) { return io.NopCloser(io.NewSectionReader(content, 0, size)), nil }
		req.Body, _ = req.GetBody()
	}
	resp, err := c.exchange(req)
	if err != nil {
		return err
	}
	return resp.Body.Close()
}

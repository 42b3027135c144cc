package api

import (
	"context"
)

// NodeNames has the words of a selection of nodes, for the completion in a shell.
type NodeNames struct {
	Names []string `json:"names"`
	Tags  []string `json:"tags" doc:"each tag that a node has"`
}

// NodeNames returns the names and the tags of all nodes.
func (c *Client) NodeNames(ctx context.Context) (NodeNames, error) {
	return fetch[NodeNames](ctx, c, "GET", "/v1/node-names", nil)
}

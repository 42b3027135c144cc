package api

import (
	"context"
	"maps"
	"slices"
)

// NodeNames has the words of a selection of nodes, for the completion in a shell.
type NodeNames struct {
	Names []string `json:"names"`
	Tags  []string `json:"tags" doc:"each tag that a node has"`
}

func nameRoutes(s *server) {
	on(s, RoleReader, "GET", "/v1/node-names", "List only the names and the tags of all nodes", func(ctx context.Context, _ *none) (*body[NodeNames], error) {
		out := NodeNames{Names: []string{}, Tags: []string{}}
		tags := map[string]bool{}
		for n := range backend(ctx).View().Nodes() {
			out.Names = append(out.Names, n.Name)
			for _, tag := range n.Tags {
				tags[tag] = true
			}
		}
		out.Tags = append(out.Tags, slices.Sorted(maps.Keys(tags))...)
		return &body[NodeNames]{out}, nil
	})
}

// NodeNames returns the names and the tags of all nodes.
func (c *Client) NodeNames(ctx context.Context) (NodeNames, error) {
	return fetch[NodeNames](ctx, c, "GET", "/v1/node-names", nil)
}

package server

import (
	"context"
	"maps"
	"slices"

	"github.com/clustervision/luna/api"
)

func nameRoutes(s *Server) {
	on(s, api.RoleReader, "GET", "/v1/node-names", "List only the names and the tags of all nodes", func(context.Context, *none) (*body[api.NodeNames], error) {
		out := api.NodeNames{Names: []string{}, Tags: []string{}}
		tags := map[string]bool{}
		for n := range s.Mesh.View().Nodes() {
			out.Names = append(out.Names, n.Name)
			for _, tag := range n.Tags {
				tags[tag] = true
			}
		}
		out.Tags = append(out.Tags, slices.Sorted(maps.Keys(tags))...)
		return &body[api.NodeNames]{out}, nil
	})
}

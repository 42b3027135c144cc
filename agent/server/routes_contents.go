package server

import (
	"context"

	"github.com/clustervision/luna/api"
)

func contentsRoutes(s *Server) {
	on(s, api.RoleReader, "GET", "/v1/osimages/{name}/diff", "Compare the packages of two versions of an osimage, and for admins also the paths", func(ctx context.Context, in *struct {
		Name string `path:"name"`
		From string `query:"from" doc:"ID of a version, or its beginning; by default the version that nodes boot, or else an earlier one"`
		To   string `query:"to" doc:"ID of a version, or its beginning; by default the newest version that is not rolled back"`
	},
	) (*body[api.VersionDiff], error) {
		// Paths name the files in private directories, and cost the head a read of both versions.
		withPaths := caller(ctx).Role >= api.RoleAdmin
		d, err := s.Images.DiffVersions(ctx, in.Name, in.From, in.To, withPaths)
		return &body[api.VersionDiff]{d}, err
	})
	on(s, api.RoleReader, "GET", "/v1/osimages/{name}/packages", "List the packages of the versions of an osimage, with the nodes that run them", func(ctx context.Context, in *struct {
		Name    string `path:"name"`
		Pattern string `query:"pattern" maxLength:"200" doc:"shell pattern for the whole name of a package; all packages by default"`
	},
	) (*body[api.ImagePackages], error) {
		all, err := s.Images.Packages(ctx, in.Name, in.Pattern)
		return &body[api.ImagePackages]{all}, err
	})
}

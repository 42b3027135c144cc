package server

import (
	"context"

	"github.com/clustervision/luna/api"
)

// ContentsBackend tells what the versions of an osimage contain.
type ContentsBackend interface {
	// DiffVersions compares two versions. An ID may be abbreviated, and an empty ID selects the default.
	DiffVersions(ctx context.Context, image, from, to string, withPaths bool) (api.VersionDiff, error)
	// Packages returns the packages whose names match a shell pattern. An empty pattern selects all.
	Packages(ctx context.Context, image, pattern string) (api.ImagePackages, error)
}

func contentsRoutes(s *server) {
	on(s, api.RoleReader, "GET", "/v1/osimages/{name}/diff", "Compare the packages of two versions of an osimage, and for admins also the paths", func(ctx context.Context, in *struct {
		Name string `path:"name"`
		From string `query:"from" doc:"ID of a version, or its beginning; by default the version that nodes boot, or else an earlier one"`
		To   string `query:"to" doc:"ID of a version, or its beginning; by default the newest version that is not rolled back"`
	},
	) (*body[api.VersionDiff], error) {
		// Paths name the files in private directories, and cost the head a read of both versions.
		withPaths := caller(ctx).Role >= api.RoleAdmin
		d, err := backend(ctx).DiffVersions(ctx, in.Name, in.From, in.To, withPaths)
		return &body[api.VersionDiff]{d}, err
	})
	on(s, api.RoleReader, "GET", "/v1/osimages/{name}/packages", "List the packages of the versions of an osimage, with the nodes that run them", func(ctx context.Context, in *struct {
		Name    string `path:"name"`
		Pattern string `query:"pattern" maxLength:"200" doc:"shell pattern for the whole name of a package; all packages by default"`
	},
	) (*body[api.ImagePackages], error) {
		all, err := backend(ctx).Packages(ctx, in.Name, in.Pattern)
		return &body[api.ImagePackages]{all}, err
	})
}

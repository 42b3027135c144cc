package server

import (
	"context"

	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/node/history"
)

// versionRoutes registers the operations on the versions of osimages.
func (s *Server) versionRoutes() {
	on(s, api.RoleAdmin, "DELETE", "/v1/versions/{name}", "Delete a version of an osimage, unless nodes boot or run the version", func(ctx context.Context, in *named) (*api.Written, error) {
		return s.write(ctx, inventory.DeleteVersion{Version: in.Name})
	})
	on(s, api.RoleAdmin, "POST", "/v1/osimages/{name}/rollback", "Let the nodes of an osimage boot an earlier version", func(ctx context.Context, in *struct {
		Name string `path:"name"`
		To   string `query:"to" doc:"ID of the version, or its beginning; by default the one that was promoted before"`
	},
	) (*api.Written, error) {
		return s.changeVersion(ctx, in.Name, in.To, rollbackOf)
	})
	on(s, api.RoleAdmin, "POST", "/v1/osimages/{name}/promote", "Promote a version of an osimage for all groups", func(ctx context.Context, in *struct {
		Name    string `path:"name"`
		Version string `query:"version" doc:"ID of the version, or its beginning; by default the newest version that is not rolled back"`
	},
	) (*api.Written, error) {
		return s.changeVersion(ctx, in.Name, in.Version, promotionOf)
	})
	on(s, api.RoleReader, "GET", "/v1/osimages/{name}/diff", "Compare the packages of two versions of an osimage, and for admins also the paths", func(ctx context.Context, in *struct {
		Name string `path:"name"`
		From string `query:"from" doc:"ID of a version, or its beginning; by default the version that nodes boot, or else an earlier one"`
		To   string `query:"to" doc:"ID of a version, or its beginning; by default the newest version that is not rolled back"`
	},
	) (api.VersionDiff, error) {
		// Paths name the files in private directories, and cost the head a read of both versions.
		withPaths := caller(ctx).Role >= api.RoleAdmin
		return s.Images.DiffVersions(ctx, in.Name, in.From, in.To, withPaths)
	})
	on(s, api.RoleReader, "GET", "/v1/osimages/{name}/packages", "List the packages of the versions of an osimage, with the nodes that run them", func(ctx context.Context, in *struct {
		Name    string `path:"name"`
		Pattern string `query:"pattern" maxLength:"200" doc:"shell pattern for the whole name of a package; all packages by default"`
	},
	) (api.ImagePackages, error) {
		return s.Images.Packages(ctx, in.Name, in.Pattern)
	})
}

// usesOf returns the uses of versions by the groups of an osimage and their nodes.
func usesOf(inv *inventory.Inventory, image inventory.ID) map[string]history.Use {
	return history.Uses(inv, func(yield func(*inventory.Node) bool) {
		for _, g := range inv.GroupsOf(image) {
			for n := range inv.NodesOf(g.ID) {
				if !yield(n) {
					return
				}
			}
		}
	})
}

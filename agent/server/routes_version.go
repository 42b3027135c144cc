package server

import (
	"context"
	"slices"
	"strings"

	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/inventory/hostlist"
	"github.com/clustervision/luna/node/history"
	"github.com/clustervision/luna/rollout/canary"
	"github.com/clustervision/luna/rollout/targets"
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
		before := s.Mesh.View()
		o, exists := before.OSImage(in.Name)
		if !exists {
			return nil, inventory.NotFound("osimage", in.Name)
		}
		c, err := rollbackOf(before, o, in.To)
		if err != nil {
			return nil, err
		}
		out, err := s.write(ctx, c)
		if err == nil && (out.Entry != 0 || len(out.Changes) > 0) {
			describeRollback(out, before, s.resultOf(ctx, c), o, c)
		}
		return out, err
	})
	on(s, api.RoleAdmin, "POST", "/v1/osimages/{name}/promote", "Promote a version of an osimage for all groups", func(ctx context.Context, in *struct {
		Name    string `path:"name"`
		Version string `query:"version" doc:"ID of the version, or its beginning; by default the newest version that is not rolled back"`
	},
	) (*api.Written, error) {
		c, err := promotionOf(s.Mesh.View(), in.Name, in.Version)
		if err != nil {
			return nil, err
		}
		out, err := s.write(ctx, c)
		if err == nil && (out.Entry != 0 || len(out.Changes) > 0) {
			describePromotion(out, s.resultOf(ctx, c), c)
		}
		return out, err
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

// resultOf returns the state after a command that a request has written, or would write in a dry run.
func (s *Server) resultOf(ctx context.Context, c inventory.Command) *inventory.Inventory {
	if isDryRun(ctx) {
		if _, _, then, _ := s.Mesh.Preview(caller(ctx).Asker(), c); then != nil {
			return then
		}
	}
	return s.Mesh.View()
}

// describeRollback adds the new boot version, and the nodes that still run the rolled-back versions.
func describeRollback(w *api.Written, before, inv *inventory.Inventory, o *inventory.OSImage, c inventory.Command) {
	lines := []string{targets.Moves(before, inv, o.ID) + ". The image directory does not change"}
	uses := history.Uses(inv, inv.Nodes())
	r, _ := c.(inventory.RollBack)
	for _, id := range r.Versions {
		line := "version " + id + " is rolled back"
		use := uses[id]
		leaving, pinned := use.Running, []string(nil)
		if use.Pins() != "" {
			leaving = use.Outdated
			pinned = slices.DeleteFunc(slices.Clone(use.Running), func(name string) bool { return slices.Contains(leaving, name) })
		}
		if len(leaving) > 0 {
			line += ", and stays on these nodes until their next installation: " + hostlist.Compress(leaving)
		}
		if len(pinned) > 0 {
			line += ". These nodes keep booting it as long as they are pinned: " + hostlist.Compress(pinned)
		}
		lines = append(lines, line)
	}
	if draft, exists := inv.Draft(o.NewGroup()); exists && !slices.Contains(r.Versions, draft.ID) {
		lines = append(lines, "version "+canary.Describe(draft)+" stays a draft, which the redeployment of a whole group tries unless you add --promoted")
	}
	if w.Entry == 0 {
		lines[0] = "after this change, " + lines[0]
	}
	w.Notice = strings.TrimSpace(strings.Join(append(lines, w.Notice), "\n"))
}

// usesOf returns the uses of versions by the groups of an osimage and their nodes.
func usesOf(inv *inventory.Inventory, image inventory.ID) map[string]history.Use {
	return history.Uses(inv, func(yield func(*inventory.Node) bool) {
		for g := range inv.Groups() {
			if g.OSImage != image {
				continue
			}
			for n := range inv.NodesOf(g.ID) {
				if !yield(n) {
					return
				}
			}
		}
	})
}

package server

import (
	"context"
	"slices"

	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/node/filesync"
	"github.com/clustervision/luna/rollout/drafts"
)

// draftRoutes registers the operations on the drafts of files.
func (s *Server) draftRoutes() {
	on(s, api.RoleReader, "GET", "/v1/drafts", "List the changes of files that booting nodes do not get yet", func(_ context.Context, in *struct {
		Name string `query:"name" doc:"file, or directory with a final slash"`
	},
	) ([]api.FileDraft, error) {
		return draftsOf(s.Mesh.View(), in.Name)
	})
	on(s, api.RoleAdmin, "POST", "/v1/drafts/promote", "Promote the drafts of files without a canary", func(ctx context.Context, in *body[api.FilePromotion]) (*api.Written, error) {
		c, warnings, err := drafts.Promotion(s.Mesh.View(), in.Body.Names, in.Body.Overrule)
		if err != nil || len(c.Promoted) == 0 {
			return &api.Written{}, err
		}
		w, err := s.write(ctx, c)
		if err == nil {
			announce(w, warnings, isDryRun(ctx))
		}
		return w, err
	})
	register(s, api.RoleAdmin, "POST", "/v1/drafts/trials", "Record that a sync tries drafts on a node, or its result", func(ctx context.Context, in *body[filesync.SyncTrial]) (*none, error) {
		return &none{}, s.Redeploy.RecordTrial(ctx, caller(ctx).Asker(), in.Body)
	})
}

// draftsOf describes the drafts of a file or directory, or all drafts for "".
func draftsOf(inv *inventory.Inventory, name string) ([]api.FileDraft, error) {
	l := drafts.Of(inv)
	named := l.Named(name)
	isMeant := func(f *inventory.File) bool { return drafts.Matches(name, f.Name) }
	if named == nil && name != "" && !slices.ContainsFunc(slices.Collect(inv.Files()), isMeant) {
		return nil, inventory.NotFound("file", name)
	}
	obstacles := map[inventory.ID]drafts.Obstacle{}
	for _, o := range l.Obstacles(named) {
		for _, d := range o.Files {
			obstacles[d.ID] = o
		}
	}
	documentOf := func(f *inventory.File) any {
		if f == nil {
			return nil
		}
		return inventory.Whole(f.FileSettings)
	}
	all := []api.FileDraft{}
	for _, d := range named {
		draft := api.FileDraft{Object: "file", Name: d.Name, Node: obstacles[d.ID].Name, Failure: obstacles[d.ID].Failure}
		draft.Before, draft.After = inventory.MaskChange(documentOf(d.Promoted), documentOf(d.File))
		all = append(all, draft)
	}
	return all, nil
}

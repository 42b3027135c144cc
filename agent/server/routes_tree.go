package server

import (
	"context"

	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/inventory"
)

// TreeBackend creates the trees of osimages on the local head.
type TreeBackend interface {
	// ImportImage replaces the tree of an osimage with a container image or a tar file, and packs it. A missing osimage is added.
	ImportImage(ctx context.Context, by inventory.Asker, image string, r api.ImportImageRequest, progress func(api.JobEvent)) error
	// UnpackImage replaces the tree of an osimage with the files of a version.
	UnpackImage(ctx context.Context, by inventory.Asker, image string, r api.UnpackImageRequest, progress func(api.JobEvent)) error
}

// treeJobs registers the jobs that create trees.
func treeJobs(s *server) {
	job(s, api.RoleAdmin, "/v1/osimages/{name}/import", "Make a container image or a tar file the directory of an osimage on this head, and build it",
		treeJob(TreeBackend.ImportImage))
	job(s, api.RoleAdmin, "/v1/osimages/{name}/unpack", "Recreate the directory of an osimage on this head from a version",
		treeJob(TreeBackend.UnpackImage))
}

// treeJob binds a method of TreeBackend to a backend that may lack it.
func treeJob[R any](do func(TreeBackend, context.Context, inventory.Asker, string, R, func(api.JobEvent)) error,
) func(context.Context, inventory.Asker, string, R, func(api.JobEvent)) error {
	return func(ctx context.Context, by inventory.Asker, image string, r R, progress func(api.JobEvent)) error {
		return do(backend(ctx), ctx, by, image, r, progress)
	}
}

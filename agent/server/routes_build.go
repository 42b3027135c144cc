package server

import (
	"cmp"
	"context"

	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/inventory"
)

// buildRoutes registers the long operations on osimages. The answer has a JobEvent in JSON on each line.
func (s *Server) buildRoutes() {
	job(s, api.RoleAdmin, "/v1/osimages/{name}/pack", "Build a version from the directory of an osimage on this head", s.Images.Build)
	job(s, api.RoleAdmin, "/v1/osimages/{name}/clone", "Copy an osimage and its directory on this head", s.Images.Clone)
	job(s, api.RoleAdmin, "/v1/osimages/{name}/grab", "Copy the files of a running host to the directory of an osimage on this head", s.Images.Grab)
	job(s, api.RoleAdmin, "/v1/osimages/{name}/import", "Make a container image or a tar file the directory of an osimage on this head, and build it",
		s.Images.ImportImage)
	job(s, api.RoleAdmin, "/v1/osimages/{name}/unpack", "Recreate the directory of an osimage on this head from a version",
		s.Images.UnpackImage)
	job(s, api.RoleAdmin, "/v1/osimages/{name}/test", "Boot a version of an osimage in a virtual machine on this head", s.Images.TestImage)
	job(s, api.RoleAdmin, "/v1/osimages/{name}/tested-pack", "Build an osimage, and publish the version if it passes its test",
		func(ctx context.Context, by inventory.Asker, image string, r api.BuildRequest, progress func(api.JobEvent)) error {
			r.Test = cmp.Or(r.Test, &api.TestOptions{})
			return s.Images.Build(ctx, by, image, r, progress)
		})
	job(s, api.RoleAdmin, "/v1/osimages/{name}/tested-import", "Import an osimage if it passes its test",
		func(ctx context.Context, by inventory.Asker, image string, r api.ImportImageRequest, progress func(api.JobEvent)) error {
			r.Test = cmp.Or(r.Test, &api.TestOptions{})
			return s.Images.ImportImage(ctx, by, image, r, progress)
		})
}

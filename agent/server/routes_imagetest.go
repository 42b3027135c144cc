package server

import (
	"cmp"
	"context"

	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/inventory"
)

// testJobs registers the jobs with a test.
func testJobs(s *Server) {
	job(s, api.RoleAdmin, "/v1/osimages/{name}/test", "Boot a version of an osimage in a virtual machine on this head",
		func(ctx context.Context, by inventory.Asker, image string, r api.TestRequest, progress func(api.JobEvent)) error {
			return s.Images.TestImage(ctx, by, image, r, progress)
		})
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

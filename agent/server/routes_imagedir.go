package server

import (
	"github.com/clustervision/luna/api"
)

// imageDirJobs registers the jobs that create image directories.
func imageDirJobs(s *Server) {
	job(s, api.RoleAdmin, "/v1/osimages/{name}/import", "Make a container image or a tar file the directory of an osimage on this head, and build it",
		s.Images.ImportImage)
	job(s, api.RoleAdmin, "/v1/osimages/{name}/unpack", "Recreate the directory of an osimage on this head from a version",
		s.Images.UnpackImage)
}

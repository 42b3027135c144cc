package server

import (
	"context"

	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/inventory"
)

func (s *Server) bmcSetup() {
	job(s, api.RoleAdmin, "/v1/nodes/{name}/bmc/setup", "Give BMCs the login of their bmcsetup, or new passwords", func(ctx context.Context, _ inventory.Asker, nodes string, r api.PowerRequest, progress func(api.JobEvent)) error {
		r.Do, r.Interface = api.DoSetup, ""
		return s.Power.Power(ctx, nodes, r, true, progress)
	})
}

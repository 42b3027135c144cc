package server

import (
	"context"

	"github.com/clustervision/luna/api"
)

func connectRoute(s *Server) {
	on(s, api.RoleLocal, "POST", api.PathConnect, "Connect this head to the other heads after a change of addresses", func(ctx context.Context, in *body[api.ConnectRequest]) (*body[api.ConnectReply], error) {
		r, err := s.Lifecycle.ConnectHeads(ctx, in.Body)
		return &body[api.ConnectReply]{r}, err
	})
}

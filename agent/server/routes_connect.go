package server

import (
	"context"

	"github.com/clustervision/luna/api"
)

// ConnectBackend connects heads after a change of their addresses.
type ConnectBackend interface {
	// ConnectHeads changes the main address of the local head, and contacts remote heads at new addresses.
	ConnectHeads(ctx context.Context, r api.ConnectRequest) (api.ConnectReply, error)
}

func connectRoute(s *server) {
	on(s, api.RoleLocal, "POST", api.PathConnect, "Connect this head to the other heads after a change of addresses", func(ctx context.Context, in *body[api.ConnectRequest]) (*body[api.ConnectReply], error) {
		r, err := backend(ctx).ConnectHeads(ctx, in.Body)
		return &body[api.ConnectReply]{r}, err
	})
}

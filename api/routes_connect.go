package api

import (
	"context"
	"net/netip"
)

// ConnectBackend connects heads after a change of their addresses.
type ConnectBackend interface {
	// ConnectHeads changes the main address of the local head, and contacts remote heads at new addresses.
	ConnectHeads(ctx context.Context, r ConnectRequest) (ConnectReply, error)
}

// ConnectRequest is the request of luna head connect.
type ConnectRequest struct {
	Address netip.Addr `json:"address,omitzero" required:"false" doc:"new address at which the other heads reach the answering head"`
	Heads   []string   `json:"heads,omitempty" maxItems:"64" doc:"present addresses of other heads, as host or host:port of gossip"`
}

// ConnectReply is the answer to a ConnectRequest.
type ConnectReply struct {
	Warnings []string `json:"warnings" doc:"addresses without an answer, and heads that are still missing"`
}

const connections = "/v1/connect"

func connectRoute(s *server) {
	on(s, RoleLocal, "POST", connections, "Connect this head to the other heads after a change of addresses", func(ctx context.Context, in *body[ConnectRequest]) (*body[ConnectReply], error) {
		r, err := backend(ctx).ConnectHeads(ctx, in.Body)
		return &body[ConnectReply]{r}, err
	})
}

// ConnectHeads tells the head behind the client its own new address, or the new addresses of other heads.
func (c *Client) ConnectHeads(ctx context.Context, r ConnectRequest) (ConnectReply, error) {
	return fetch[ConnectReply](ctx, c, "POST", connections, r)
}

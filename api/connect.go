package api

import (
	"context"
	"net/netip"
)

// ConnectRequest is the request of luna head connect.
type ConnectRequest struct {
	Address netip.Addr `json:"address,omitzero" required:"false" doc:"new address at which the other heads reach the answering head"`
	Heads   []string   `json:"heads,omitempty" maxItems:"64" doc:"present addresses of other heads, as host or host:port of gossip"`
}

// ConnectReply is the answer to a ConnectRequest.
type ConnectReply struct {
	Warnings []string `json:"warnings" doc:"addresses without an answer, and heads that are still missing"`
}

// ConnectHeads tells the head behind the client its own new address, or the new addresses of other heads.
func (c *Client) ConnectHeads(ctx context.Context, r ConnectRequest) (ConnectReply, error) {
	return fetch[ConnectReply](ctx, c, "POST", PathConnect, r)
}

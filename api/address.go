package api

import (
	"context"
	"net/netip"
)

// ReservedAddress is an old address that a machine may still have.
type ReservedAddress struct {
	Address   netip.Addr `json:"address"`
	Name      string     `json:"name" doc:"name of the node or the head, which may be deleted"`
	Interface string     `json:"interface,omitempty" doc:"interface of the node; missing for a head"`
	User      string     `json:"user" doc:"description of the machine"`
	Remedy    string     `json:"remedy" doc:"what ends the reservation"`
}

// Release selects the addresses that no machine has any more.
type Release struct {
	Addresses []string `json:"addresses" doc:"IP addresses, or hostlists for all reserved addresses of nodes and heads"`
	Unplugged bool     `json:"unplugged,omitempty" doc:"confirms that the earlier machines of these addresses or nodes are unplugged: ends the wait for heads that are down, and no reservation"`
}

// ReservedAddresses lists the old addresses that machines may still have.
func (c *Client) ReservedAddresses(ctx context.Context) ([]ReservedAddress, error) {
	return fetch[[]ReservedAddress](ctx, c, "GET", "/v1/addresses/reserved", nil)
}

// ReleaseAddresses ends reservations.
func (c *Client) ReleaseAddresses(ctx context.Context, r Release) (Written, error) {
	return fetch[Written](ctx, c, "POST", "/v1/addresses/release", r)
}

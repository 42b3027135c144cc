package api

import (
	"context"
	"net/netip"
	"slices"

	"github.com/clustervision/luna/checks/addresses"
	"github.com/clustervision/luna/checks/erasure"
	"github.com/clustervision/luna/internal/plural"
	"github.com/clustervision/luna/inventory"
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

// addressRoutes registers the operations on reserved addresses.
func addressRoutes(s *server) {
	on(s, RoleReader, "GET", "/v1/addresses/reserved", "List the old addresses that machines may still have", func(ctx context.Context, _ *struct{}) (*body[[]ReservedAddress], error) {
		inv := backend(ctx).View()
		out := &body[[]ReservedAddress]{Body: []ReservedAddress{}}
		restarts := erasure.RestartsIn(inv)
		for u := range inv.ReservedAddresses() {
			out.Body = append(out.Body, ReservedAddress{Address: u.Addr, Name: u.Name, Interface: u.Interface, User: inv.UserOf(u), Remedy: addresses.Remedy(inv, restarts, u)})
		}
		return out, nil
	})
	on(s, RoleAdmin, "POST", "/v1/addresses/release", "Release old addresses that no machine uses any more", func(ctx context.Context, in *struct{ Body Release }) (*body[Written], error) {
		if in.Body.Unplugged {
			return s.confirmUnplugged(ctx, in.Body.Addresses)
		}
		inv := backend(ctx).View()
		found, err := addresses.Select(inv, in.Body.Addresses)
		if err != nil {
			return nil, err
		}
		warnings := unknownHolders(inv, in.Body.Addresses)
		if len(found) == 0 {
			return &body[Written]{Written{Notice: "nothing was changed: `luna address list` has no such address or name", Warnings: warnings}}, nil
		}
		var c inventory.ReleaseAddresses
		for _, u := range found {
			c.Addresses = append(c.Addresses, u.Addr)
		}
		out, err := s.write(ctx, c)
		if err != nil {
			return nil, err
		}
		out.Body.Warnings = append(out.Body.Warnings, warnings...)
		out.Body.Notice = "released " + addresses.List(inv, found)
		if dry, _ := ctx.Value(dryRunKey{}).(bool); dry {
			out.Body.Notice = "would release " + addresses.List(inv, found)
		}
		return out, nil
	})
}

// confirmUnplugged ends the wait of nodes and addresses for the heads that are down.
func (s *server) confirmUnplugged(ctx context.Context, words []string) (*body[Written], error) {
	addresses, err := addresses.SelectRetired(backend(ctx).View(), words)
	if err != nil {
		return nil, err
	}
	if len(addresses) == 0 {
		return &body[Written]{Written{Notice: "nothing was changed: none of these addresses waits for a head"}}, nil
	}
	out, err := s.write(ctx, inventory.ReleaseAddresses{Unplugged: addresses})
	if err != nil {
		return nil, err
	}
	verb := "ended"
	if dry, _ := ctx.Value(dryRunKey{}).(bool); dry {
		verb = "would end"
	}
	out.Body.Notice = verb + " the wait of " + plural.Count(len(addresses), "address", "addresses") + " for the heads that are down"
	return out, nil
}

// unknownHolders warns about excluded names that neither a node nor a reservation has.
func unknownHolders(inv *inventory.Inventory, selections []string) (warnings []string) {
	holders := map[string]bool{}
	for u := range inv.ReservedAddresses() {
		holders[u.Name] = true
	}
	for _, list := range selections {
		unknown := slices.DeleteFunc(unknownExclusions(inv, list), func(name string) bool { return holders[name] })
		if len(unknown) > 0 {
			warnings = append(warnings, excludesNothing(unknown))
		}
	}
	return warnings
}

// ReservedAddresses lists the old addresses that machines may still have.
func (c *Client) ReservedAddresses(ctx context.Context) ([]ReservedAddress, error) {
	return fetch[[]ReservedAddress](ctx, c, "GET", "/v1/addresses/reserved", nil)
}

// ReleaseAddresses ends reservations.
func (c *Client) ReleaseAddresses(ctx context.Context, r Release) (Written, error) {
	return fetch[Written](ctx, c, "POST", "/v1/addresses/release", r)
}

package server

import (
	"context"
	"slices"

	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/checks/addresses"
	"github.com/clustervision/luna/checks/erasure"
	"github.com/clustervision/luna/internal/plural"
	"github.com/clustervision/luna/inventory"
)

// addressRoutes registers the operations on reserved addresses.
func (s *Server) addressRoutes() {
	on(s, api.RoleReader, "GET", "/v1/addresses/reserved", "List the old addresses that machines may still have", func(context.Context, *none) ([]api.ReservedAddress, error) {
		inv := s.Mesh.View()
		restarts := erasure.RestartsIn(inv)
		return collect(inv.ReservedAddresses(), func(u *inventory.UsedAddress) api.ReservedAddress {
			return api.ReservedAddress{Address: u.Addr, Name: u.Name, Interface: u.Interface, User: inv.UserOf(u), Remedy: addresses.Remedy(inv, restarts, u)}
		}), nil
	})
	on(s, api.RoleAdmin, "POST", "/v1/addresses/release", "Release old addresses that no machine uses any more", func(ctx context.Context, in *struct{ Body api.Release }) (*api.Written, error) {
		if in.Body.Unplugged {
			return s.confirmUnplugged(ctx, in.Body.Addresses)
		}
		inv := s.Mesh.View()
		found, err := addresses.Select(inv, in.Body.Addresses)
		if err != nil {
			return nil, err
		}
		warnings := unknownHolders(inv, in.Body.Addresses)
		if len(found) == 0 {
			return &api.Written{Notice: "nothing was changed: `luna address list` has no such address or name", Warnings: warnings}, nil
		}
		var c inventory.ReleaseAddresses
		for _, u := range found {
			c.Addresses = append(c.Addresses, u.Addr)
		}
		out, err := s.write(ctx, c)
		if err != nil {
			return nil, err
		}
		out.Warnings = append(out.Warnings, warnings...)
		out.Notice = "released " + addresses.List(inv, found)
		if isDryRun(ctx) {
			out.Notice = "would release " + addresses.List(inv, found)
		}
		return out, nil
	})
}

// confirmUnplugged ends the wait of nodes and addresses for the heads that are down.
func (s *Server) confirmUnplugged(ctx context.Context, words []string) (*api.Written, error) {
	addresses, err := addresses.SelectRetired(s.Mesh.View(), words)
	if err != nil {
		return nil, err
	}
	if len(addresses) == 0 {
		return &api.Written{Notice: "nothing was changed: none of these addresses waits for a head"}, nil
	}
	out, err := s.write(ctx, inventory.ReleaseAddresses{Unplugged: addresses})
	if err != nil {
		return nil, err
	}
	verb := "ended"
	if isDryRun(ctx) {
		verb = "would end"
	}
	out.Notice = verb + " the wait of " + plural.Count(len(addresses), "address", "addresses") + " for the heads that are down"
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

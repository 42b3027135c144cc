package power

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net/netip"
	"slices"

	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/internal/lists"
	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/inventory/hostlist"
)

// This file sends a request to a head in the network of the BMCs.

// firstNetwork returns the network in which a BMC is sought first. A BMC with an old address is in the network of a head that has
// kept an address there.
func firstNetwork(inv *inventory.Inventory, t target) netip.Prefix {
	a := t.Addr.Addr()
	if t.network.Contains(a) {
		return t.network
	}
	for h := range inv.Heads() {
		for _, own := range h.Addresses {
			if own.Contains(a) {
				return own.Masked()
			}
		}
	}
	return t.network
}

// isIn reports whether a head has an address in a network.
func isIn(inv *inventory.Inventory, head string, network netip.Prefix) bool {
	h, exists := inv.Head(head)
	if !exists {
		return false
	}
	_, has := h.AddressIn(network)
	return has
}

// hasHead reports whether any head has an address in a network.
func hasHead(inv *inventory.Inventory, network netip.Prefix) bool {
	return inv.HasHead(&inventory.Network{Prefix: network})
}

// search executes a request for BMCs that have last answered in a network. A BMC that is silent there may have followed to its new
// network meanwhile, so a head in that network tries again. A silent BMC has accepted no command.
func (p *Controller) search(ctx context.Context, inv *inventory.Inventory, last netip.Prefix, targets []target, r api.PowerRequest, progress func(api.JobEvent)) error {
	moved := map[string]target{}
	for _, t := range targets {
		if t.network != last {
			moved[t.Name] = t
		}
	}
	again := map[netip.Prefix][]target{}
	err := p.executeIn(ctx, inv, last, targets, r, func(e api.JobEvent) {
		t, isMoved := moved[e.Power.Node]
		isSilent := e.Power.Silent && !e.Power.Slow
		needsOtherHead := isMoved && !isIn(inv, e.Power.Head, t.network) && hasHead(inv, t.network)
		if isSilent && needsOtherHead {
			again[t.network] = append(again[t.network], t)
			return
		}
		progress(e)
	})
	if err != nil {
		return err
	}
	for _, network := range sortedNetworks(again) {
		if err := p.executeIn(ctx, inv, network, again[network], r, progress); err != nil {
			return err
		}
	}
	return nil
}

func sortedNetworks(of map[netip.Prefix][]target) []netip.Prefix {
	return slices.SortedFunc(maps.Keys(of), netip.Prefix.Compare)
}

// executeIn executes a request on a head in the network, or else on the local head.
func (p *Controller) executeIn(ctx context.Context, inv *inventory.Inventory, network netip.Prefix, targets []target, r api.PowerRequest, progress func(api.JobEvent)) error {
	targets, err := p.forward(ctx, inv, network, targets, r, progress)
	if err == nil {
		p.executeHere(ctx, targets, r, progress)
	}
	return err
}

// forward sends the request to a head with an address in the network of the BMCs, if the local head has no
// address there. forward returns the remaining targets for the local head.
func (p *Controller) forward(ctx context.Context, inv *inventory.Inventory, network netip.Prefix, targets []target, r api.PowerRequest, progress func(api.JobEvent)) ([]target, error) {
	if _, isKnown := inv.Head(p.mesh.Name); !isKnown || isIn(inv, p.mesh.Name, network) {
		return targets, nil
	}
	names := lists.Map(targets, func(t target) string { return t.Name })
	alive := p.mesh.Alive()
	for h := range inv.Heads() {
		if !alive[h.Name] || !isIn(inv, h.Name, network) {
			continue
		}
		started, open := false, slices.Clone(names)
		err := p.mesh.ClientOf(h).PowerThere(ctx, hostlist.Compress(names), r, func(e api.JobEvent) {
			started = true
			if e.Power != nil {
				open = slices.DeleteFunc(open, func(name string) bool { return name == e.Power.Node })
				progress(e)
			}
		})
		switch {
		case err == nil:
			return slices.DeleteFunc(targets, func(t target) bool { return !slices.Contains(open, t.Name) }), nil
		case ctx.Err() != nil:
			return nil, err
		case started || errors.Is(err, inventory.ErrUnknown): // a second attempt could switch a machine twice
			for _, name := range open {
				progress(api.JobEvent{Phase: "power", Power: &api.PowerResult{
					Node: name, Head: h.Name, Error: fmt.Sprintf("head '%s' stopped during the request to the BMC, and the result is unknown: %v", h.Name, err),
				}})
			}
			return nil, nil
		}
		p.mesh.Log.Warn("power request not forwarded", "head", h.Name, "err", err)
	}
	return targets, nil
}

package power

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/bmc"
	"github.com/clustervision/luna/inventory"
)

// This file finds a BMC that may not have followed a change of its address.

// possibleAddresses returns the addresses that the BMC of a node may have. wanted is the address in the inventory.
func possibleAddresses(inv *inventory.Inventory, owner *inventory.Node, wanted netip.Addr) (all []netip.Addr, _ error) {
	u, isUsed := inv.Used(wanted)
	isForeign := isUsed && u.Holder != owner.ID
	if !isForeign {
		all = append(all, wanted)
	}
	for old := range inv.UsedBy(owner.ID) {
		isOldBMC := old.Reserved && old.IsBMC() && old.IsOf(owner)
		if isOldBMC && old.Addr.Is4() == wanted.Is4() {
			all = append(all, old.Addr)
		}
	}
	if all == nil {
		return nil, fmt.Errorf("%s may still have %s: boot that node, or run `luna address release %[2]s` if the address is free", inv.UserOf(u), wanted)
	}
	return all, nil
}

// checkMachine refuses to stop a machine if the BMC may belong to the earlier machine of the node. That is harmless if
// the command also selects the present node of this machine.
func checkMachine(inv *inventory.Inventory, t target, op bmc.Op, selected []string) error {
	stops := slices.Contains([]bmc.Op{bmc.Off, bmc.Shutdown, bmc.Reset, bmc.Cycle}, op)
	u, isOfEarlier := inv.EarlierBMC(t.node, t.Addr.Addr())
	if !stops || !isOfEarlier {
		return nil
	}
	if other, isNode := inv.NodeByMAC(u.MAC); isNode && slices.Contains(selected, other.Name) {
		return nil
	}
	return fmt.Errorf("the BMC at %s may belong to the machine %s, but the node has another MAC address now: "+
		"run `luna address release %[1]s` if this BMC is right. Otherwise correct its address, for two nodes with one `luna apply`", u.Addr, u.MAC)
}

// locate selects the address of each BMC that has several possible addresses. It asks all of them for the power state.
func (p *Controller) locate(ctx context.Context, targets []target, r api.PowerRequest) {
	var queries []bmc.Target
	first := make([]int, len(targets)) // the index of the first query of each target
	for i, t := range targets {
		first[i] = len(queries)
		if len(t.possible) < 2 {
			continue
		}
		for _, a := range t.possible {
			query := t.Target
			query.Addr = netip.AddrPortFrom(a, bmc.DefaultPort)
			query.Redfish = p.redfish(p.guardOf(t, r), bmc.Status, r)
			query.Redfish.Silence = silence
			queries = append(queries, query)
		}
	}
	results := make([]error, len(queries))
	for i, o := range bmc.Each(ctx, queries, bmc.Status, bmc.Options{Parallel: r.Parallel, Timeout: r.Timeout}) {
		results[i] = o.Err
	}
	for i := range targets {
		t := &targets[i]
		if len(t.possible) < 2 {
			continue
		}
		a, err := choose(t.possible, results[first[i]:])
		t.Addr = netip.AddrPortFrom(cmp.Or(a, t.Addr.Addr()), bmc.DefaultPort)
		t.refusal = err
	}
}

// choose returns the only address that has accepted the login. Two such addresses may be two BMCs, so neither gets a command.
func choose(possible []netip.Addr, results []error) (netip.Addr, error) {
	var accepted, silent []string
	var found netip.Addr
	var failure error
	for i, a := range possible {
		switch err := results[i]; {
		case err == nil:
			accepted = append(accepted, a.String())
			found = a
		case errors.Is(err, bmc.ErrNoAnswer) && !errors.Is(err, bmc.ErrSlow):
			silent = append(silent, a.String())
		case failure == nil:
			failure = fmt.Errorf("at %s: %w", a, err)
		}
	}
	switch {
	case len(accepted) == 1:
		return found, nil
	case len(accepted) > 1:
		return netip.Addr{}, fmt.Errorf("BMCs answer at %s, so Luna cannot tell which one belongs to the node: "+
			"run `luna address release %s` if this old address belongs to another machine. Otherwise give the node another address for its BMC", strings.Join(accepted, " and "), accepted[len(accepted)-1])
	case failure != nil:
		return netip.Addr{}, failure
	}
	return netip.Addr{}, fmt.Errorf("%w: no answer from %s: check the cable, and that a head still has an address in the old network",
		bmc.ErrNoAnswer, strings.Join(silent, " or "))
}

// sightings returns the record that a BMC has accepted a login, if the heads do not know this yet and can store it.
func (p *Controller) sightings(t target) []inventory.Sighting {
	inv := p.mesh.View()
	owner := inv.BMCOwner(t.node)
	s := inventory.Sighting{Node: owner.ID, MAC: owner.MAC, Interface: inventory.BMC, Addr: t.Addr.Addr(), At: p.mesh.Clocks.Now().UTC()}
	if t.possible == nil || p.mesh.Leader() == "" || !inv.IsNews(s) {
		return nil
	}
	return []inventory.Sighting{s}
}

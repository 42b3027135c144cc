package membership

import (
	"context"
	"net/netip"
	"slices"

	"github.com/clustervision/luna/agent/identity"
	"github.com/clustervision/luna/agent/mesh"
	"github.com/clustervision/luna/inventory"
)

// FollowAddress gives the local head a new main address if the machine has lost the old one, and has one clear successor.
// FollowAddress returns at the end of ctx, which follows from the change.
func (l *Lifecycle) FollowAddress(ctx context.Context, m *mesh.Mesh) error {
	self := m.Describe()
	if l.cfg.Specific() || self.Address.IsLoopback() {
		return nil
	}
	lost := lostAddress{address: self.Address, known: self.Addresses}
	if h, listed := m.View().Head(m.Name); listed && !hasAddress(self.Addresses, self.Address) {
		lost.known, lost.recorded = h.Addresses, h.Address
	}
	for ok := true; ok; ok = mesh.Sleep(ctx, mesh.AddressInterval) {
		present, devices := identity.LocalAddresses(self.Address), map[netip.Addr]string{}
		for a, i := range identity.Interfaces() {
			devices[a] = i.Name
		}
		if device, up := devices[self.Address]; up {
			lost.device = device
		}
		next, found := lost.successor(present, devices)
		if !found || !l.busy.TryLock() {
			continue
		}
		err := l.move(ctx, m, next)
		l.busy.Unlock()
		if ctx.Err() == nil {
			m.Warnings.Set("new address", err)
		}
	}
	return nil
}

// lostAddress describes the main address of a head, for the time after its loss.
type lostAddress struct {
	address  netip.Addr
	recorded netip.Addr     // the main address in the inventory, if the agent has started without its address
	device   string         // that had the address; "" if the agent has started without its address
	known    []netip.Prefix // the addresses of the machine at the start of the agent, or else before the loss
}

// successor returns the address that replaces a lost main address: the only new address of its device, or else the only
// address in its subnet. The remaining addresses belong to other networks, in which the remote heads may not be.
func (l lostAddress) successor(present []netip.Prefix, devices map[netip.Addr]string) (netip.Addr, bool) {
	if hasAddress(present, l.address) {
		return netip.Addr{}, false
	}
	if hasAddress(present, l.recorded) { // an earlier value of bind
		return l.recorded, true
	}
	var near, added, both []netip.Addr
	for _, p := range present {
		a := p.Addr()
		device, up := devices[a]
		if !up || p.IsSingleIP() || a.Is4() != l.address.Is4() {
			continue
		}
		isNear := p.Contains(l.address)
		isAdded := !hasAddress(l.known, a) && (l.device == "" || l.device == device)
		if isNear {
			near = append(near, a)
		}
		if isAdded {
			added = append(added, a)
		}
		if isNear && isAdded {
			both = append(both, a)
		}
	}
	for _, candidates := range [][]netip.Addr{both, added, near} {
		if len(candidates) > 0 {
			return candidates[0], len(candidates) == 1
		}
	}
	return netip.Addr{}, false
}

func hasAddress(list []netip.Prefix, a netip.Addr) bool {
	return slices.ContainsFunc(list, func(p netip.Prefix) bool { return p.Addr() == a })
}

// move stores a new main address, and restarts the member, because Raft and gossip cannot change their address.
func (l *Lifecycle) move(ctx context.Context, m *mesh.Mesh, to netip.Addr) error {
	if err := m.Keys.File.Update(func(id *identity.Identity) { id.Address = to }); err != nil {
		return inventory.Errorf(inventory.KindUnavailable, "head", m.Name, "cannot store the new address %s: %v", to, err)
	}
	m.Log.Warn("this head continues with a new address", "addr", to, "before", m.Describe().Address)
	return l.host.Replace(ctx, func() (*identity.Identity, error) {
		id := m.Keys.File.Get()
		return &id, nil
	})
}

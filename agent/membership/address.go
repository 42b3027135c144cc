package membership

import (
	"context"
	"net/netip"
	"slices"

	"github.com/clustervision/luna/agent/identity"
	"github.com/clustervision/luna/agent/mesh"
	"github.com/clustervision/luna/inventory"
)

// FollowAddress changes the main address of the local head when the machine has lost it, or has got an earlier one back.
// FollowAddress returns at the end of ctx, which follows from the change.
func (l *Lifecycle) FollowAddress(ctx context.Context, m *mesh.Mesh) error {
	self := m.Describe()
	if l.cfg.Specific() || self.Address.IsLoopback() {
		return nil
	}
	s := situation{name: m.Name, main: self.Address, known: self.Addresses}
	if h, listed := m.View().Head(m.Name); listed && !hasAddress(self.Addresses, self.Address) {
		s.known = h.Addresses
	}
	for ok := true; ok; ok = mesh.Sleep(ctx, mesh.AddressInterval) {
		present, err := identity.Addresses()
		if err != nil {
			m.Warnings.Set("new address", err)
			continue
		}
		s.see(present) // also during a join, because the address can be gone at the next look
		if !l.busy.TryLock() {
			continue
		}
		s.heads = slices.Collect(m.View().Heads())
		err = l.follow(ctx, m, s)
		l.busy.Unlock()
		if ctx.Err() == nil {
			m.Warnings.Set("new address", err)
		}
	}
	return nil
}

// follow stores the history, and moves the head if the situation calls for it.
func (l *Lifecycle) follow(ctx context.Context, m *mesh.Mesh, s situation) error {
	stored := identity.LoadHistory(l.cfg.DataDir)
	h := s.update(stored)
	next, found := s.next(h)
	if a, _ := s.find(next); found && !a.IsTentative() {
		m.Log.Warn("this head changes its address by itself: to make a final choice, run `luna head connect --address ADDRESS`", "addr", next)
		return l.move(ctx, m, next, h.moved(s.main, next))
	}
	if slices.Equal(h, stored) {
		return nil
	}
	return identity.SaveHistory(l.cfg.DataDir, h)
}

// move stores a main address with its history. A new address restarts the member, because Raft and gossip cannot change their address.
func (l *Lifecycle) move(ctx context.Context, m *mesh.Mesh, to netip.Addr, h history) error {
	before := m.Describe().Address
	err := identity.SaveHistory(l.cfg.DataDir, h) // first: a history without the address of the identity is dropped
	if err == nil {
		err = m.Keys.File.Update(func(id *identity.Identity) { id.Address = to })
	}
	if err != nil {
		return inventory.Errorf(inventory.KindUnavailable, "head", m.Name, "cannot store the new address %s: %v", to, err)
	}
	if to == before {
		return nil
	}
	m.Log.Warn("this head continues with a new address", "addr", to, "before", before)
	return l.host.Replace(ctx, func() (*identity.Identity, error) {
		id := m.Keys.File.Get()
		return &id, nil
	})
}

package mesh

import (
	"context"
	"fmt"
	"net/netip"
	"slices"
	"sync"
	"time"

	"github.com/clustervision/luna/agent/identity"
	"github.com/clustervision/luna/internal/finding"
	"github.com/clustervision/luna/inventory"
)

// AddressInterval is the time between two checks of the addresses of the machine.
const AddressInterval = time.Second

// ownAddresses follows the addresses of the machine.
type ownAddresses struct {
	mu      sync.Mutex
	list    []netip.Prefix // the oldest first
	changed chan struct{}  // see Mesh.PresentChanged

	// The last argument and result of correct.
	recorded, corrected *inventory.Inventory
}

// newOwnAddresses reads the addresses of the machine, and continues the order in the inventory.
func newOwnAddresses(self *inventory.Head, inv *inventory.Inventory) *ownAddresses {
	o := &ownAddresses{changed: make(chan struct{})}
	if h, ok := inv.Head(self.Name); ok {
		o.list = h.Addresses
	}
	o.set(identity.LocalAddresses(self.Address))
	return o
}

func (o *ownAddresses) get() []netip.Prefix {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.list
}

// set replaces the addresses, and reports whether they have changed.
func (o *ownAddresses) set(present []netip.Prefix) bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	present = oldestFirst(o.list, present)
	if slices.Equal(o.list, present) {
		return false
	}
	o.list, o.recorded = present, nil
	return true
}

// oldestFirst returns the present addresses in their earlier order, followed by the new addresses.
func oldestFirst(earlier, present []netip.Prefix) []netip.Prefix {
	position := func(p netip.Prefix) int {
		if i := slices.IndexFunc(earlier, func(e netip.Prefix) bool { return e.Addr() == p.Addr() }); i >= 0 {
			return i
		}
		return len(earlier)
	}
	return slices.SortedStableFunc(slices.Values(present), func(a, b netip.Prefix) int { return position(a) - position(b) })
}

// announce closes the channel of PresentChanged.
func (o *ownAddresses) announce() {
	o.mu.Lock()
	defer o.mu.Unlock()
	close(o.changed)
	o.changed = make(chan struct{})
}

// correct returns the inventory with the present addresses of the local head.
func (o *ownAddresses) correct(inv *inventory.Inventory, self *inventory.Head) *inventory.Inventory {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.recorded != inv {
		o.recorded, o.corrected = inv, withAddresses(inv, self, o.list)
	}
	return o.corrected
}

func withAddresses(inv *inventory.Inventory, self *inventory.Head, list []netip.Prefix) *inventory.Inventory {
	recorded, ok := inv.Head(self.Name)
	if !ok {
		return inv
	}
	h := *recorded
	h.Address, h.Addresses = usableAddress(inv, self.Address, list), list
	if h.Address == recorded.Address && slices.Equal(h.Addresses, recorded.Addresses) {
		return inv
	}
	tx := inv.Fork()
	tx.Put(&h)
	return tx.Commit(inv.Index)
}

// usableAddress returns the main address of a head. If the machine has lost it, nodes use the oldest address in the same network.
func usableAddress(inv *inventory.Inventory, main netip.Addr, list []netip.Prefix) netip.Addr {
	machine := inventory.Head{Addresses: list}
	n, ok := inv.NetworkOf(main)
	if !ok || machine.Has(main) {
		return main
	}
	if other, ok := machine.AddressIn(n.Prefix); ok {
		return other
	}
	return main
}

// Present returns the inventory with the present addresses of the local head, which View lacks while no leader records them.
// The result is for answers to nodes and people. It is not the replicated state.
func (m *Mesh) Present() *inventory.Inventory { return m.addresses.correct(m.View(), &m.head) }

// PresentChanged returns a channel that is closed after the next change of Present.
func (m *Mesh) PresentChanged() <-chan struct{} {
	m.addresses.mu.Lock()
	defer m.addresses.mu.Unlock()
	return m.addresses.changed
}

// announceChanges passes the changes of the state on to PresentChanged.
func (m *Mesh) announceChanges(ctx context.Context) {
	for {
		changed := m.Changed()
		m.addresses.announce()
		select {
		case <-ctx.Done():
			return
		case <-changed:
		}
	}
}

// ReadAddresses brings Present up to date, which can otherwise be AddressInterval old.
func (m *Mesh) ReadAddresses() {
	if m.addresses.set(identity.LocalAddresses(m.head.Address)) {
		m.addresses.announce()
	}
}

// watchAddresses reads the addresses of the machine, and warns while the main address is missing or may be wrong. Open sockets
// get no error in these cases.
func (m *Mesh) watchAddresses(ctx context.Context) {
	for ok := true; ok; ok = Sleep(ctx, AddressInterval) {
		m.ReadAddresses()
		err := m.checkAddress()
		if m.Warnings.Set("address", err) && err != nil {
			m.Log.Warn("the other heads may not reach this head", "err", err)
		}
	}
}

func (m *Mesh) checkAddress() error {
	a := m.head.Address
	if a.IsLoopback() { // all of 127.0.0.0/8 is local
		return nil
	}
	remedy := "run `luna head connect --address NEW` there"
	if m.Config.Specific() {
		remedy = "change bind in its agent.yaml, and restart its agent"
	}
	if _, ok := identity.Interfaces()[a]; !ok {
		err := fmt.Errorf("no active interface has the address %s of this head. If the head has a new address, %s", a, remedy)
		return finding.HeadAddress.Error(err, finding.Subjects{"address": a.String()})
	}
	if h, listed := m.View().Head(m.Name); listed && h.Address != a && m.State().IsCutOff() {
		err := fmt.Errorf("this head has moved from %s to %s, and has found no leader since. If this address is wrong, %s", h.Address, a, remedy)
		return finding.HeadMoved.Error(err, finding.Subjects{"old": h.Address.String(), "address": a.String()})
	}
	return nil
}

package inventory

import (
	"cmp"
	"iter"
	"net/netip"
	"slices"
	"time"
)

// Retired is an address that a machine has lost. A head with an old state can still offer the address to the old
// machine. For this reason, no new machine gets the address until every head knows of the change.
type Retired struct {
	Addr  netip.Addr `json:"addr"`
	MAC   MAC        `json:"mac"`   // old owner
	Node  string     `json:"node"`  // name of the old node; "" for a lease
	Index uint64     `json:"index"` // Raft index of the command that removed the address
	At    time.Time  `json:"at"`    // by the clock of the cluster
	// Until is the end of a removed lease, by the clock of the cluster. The machine can use the address until then.
	Until time.Time `json:"until,omitzero"`
}

// RetiredFor is the time for which a disconnected head continues to serve known nodes. After RetiredFor, a retired
// address is free, even if some heads do not know of the change.
const RetiredFor = 72 * time.Hour

func retiredKey(a netip.Addr, mac MAC) []byte { return append(addrKey(a), mac...) }

// RetiredAddresses returns all retired addresses.
func (inv *Inventory) RetiredAddresses() iter.Seq[*Retired] {
	return each[Retired](inv, tRetired, "id")
}

// RetiredFrom returns the retired entry of an address. Entries of the given MAC address are ignored, because a
// machine can get an old address back.
func (inv *Inventory) RetiredFrom(a netip.Addr, mac MAC) (*Retired, bool) {
	for r := range each[Retired](inv, tRetired, "id", addrKey(a)...) {
		if r.Addr == a && r.MAC != mac {
			return r, true
		}
	}
	return nil, false
}

// Held reports whether the search for free addresses skips retired addresses. Held is set while a head is away and
// cannot learn of the change.
func (inv *Inventory) Held() bool { return inv.sequence().Held }

// Format returns the format version that all heads support: see [FormatVersion]. The version never decreases.
func (inv *Inventory) Format() int { return inv.sequence().Format }

// Clock returns the clock of the cluster. Leases and tokens expire by this clock. The leader measures the time and
// advances the clock, so wrong clocks of heads have no influence. The clock is never faster than real time, and
// stops while nothing can expire.
func (inv *Inventory) Clock() time.Time { return inv.sequence().Clock }

// Enter raises the format version of the state to the version of a command. The first command starts the clock of
// the cluster: at is the time of the command.
func (tx *Tx) Enter(version int, at time.Time) {
	s := tx.sequence()
	if s.Format >= version && !s.Clock.IsZero() {
		return
	}
	s.Format = max(s.Format, version)
	if s.Clock.IsZero() {
		s.Clock = at
	}
	tx.put(tSequence, &s)
}

// recipient is a machine that gets an address, as a node or by a lease.
type recipient struct {
	mac    MAC
	leased bool
}

// returnsTo reports whether the old machine gets a retired address back, so that the entry is no longer needed. A lease
// can end before all heads know of a deleted node, and a node can be deleted before an old lease ends. So neither replaces the other.
func (tx *Tx) returnsTo(r Retired, to recipient) bool {
	switch {
	case r.MAC != to.mac:
		return false
	case tx.predates(formatRetiredLeases):
		return true
	case to.leased:
		return r.Node == ""
	}
	return r.Until.IsZero()
}

// Retire retires the addresses that machines lose in the Tx. If a machine gets a retired address back in the same way, Retire
// releases the address. index is the Raft index of the command.
func (tx *Tx) Retire(index uint64) {
	before, after := map[netip.Addr]Retired{}, map[netip.Addr]recipient{}
	clock := tx.Clock()
	for _, m := range tx.mutations() {
		switch m.Table {
		case tNode:
			if n, ok := m.Before.(*Node); ok && n.MAC != "" {
				for _, a := range tx.offered(n) {
					before[a] = Retired{Addr: a, MAC: n.MAC, Node: n.Name, Index: index, At: clock}
				}
			}
			if n, ok := m.After.(*Node); ok && n.MAC != "" {
				for _, a := range tx.offered(n) {
					after[a] = recipient{mac: n.MAC}
				}
			}
		case tLease:
			if l, ok := m.Before.(*Lease); ok && m.After == nil && clock.Before(l.Expires) {
				before[l.Addr] = Retired{Addr: l.Addr, MAC: l.MAC, At: clock, Until: l.Expires}
			}
			if l, ok := m.After.(*Lease); ok {
				after[l.Addr] = recipient{mac: l.MAC, leased: true}
			}
		}
	}
	for a, to := range after {
		if r, ok := get[Retired](&tx.Inventory, tRetired, "id", retiredKey(a, to.mac)); ok && tx.returnsTo(*r, to) {
			tx.release(r)
		}
	}
	for a, r := range before {
		if a.IsValid() && !tx.returnsTo(r, after[a]) {
			tx.putRetired(r)
		}
	}
}

// offered returns the addresses of a node that DHCP can give out.
func (tx *Tx) offered(n *Node) []netip.Addr {
	all := make([]netip.Addr, 0, len(n.Interfaces))
	for _, a := range n.Interfaces {
		all = append(all, a.V4)
		if a.V6.IsValid() && !tx.predates(formatRetiredIPv6) {
			all = append(all, a.V6)
		}
	}
	return all
}

// putRetired stores an entry. The conditions of an earlier entry for the same address and machine remain.
func (tx *Tx) putRetired(r Retired) {
	if old, ok := get[Retired](&tx.Inventory, tRetired, "id", retiredKey(r.Addr, r.MAC)); ok && !tx.predates(formatRetiredLeases) {
		r.Node = cmp.Or(r.Node, old.Node)
		r.Index = max(r.Index, old.Index)
		if old.Until.After(r.Until) {
			r.Until = old.Until
		}
	}
	tx.put(tRetired, &r)
}

// Release frees the retired addresses that every head knows of: applied is the index that every head has applied.
// Release also frees addresses after RetiredFor. Addresses of leases remain retired until the end of the lease.
func (tx *Tx) Release(applied uint64) {
	clock := tx.Clock()
	for _, r := range slices.Collect(tx.RetiredAddresses()) {
		if (r.Index <= applied || clock.After(r.At.Add(RetiredFor+MaxAdvance))) && !clock.Before(r.Until) {
			tx.release(r)
		}
	}
}

// EndRetirement lets the selected addresses wait for no head. The address of a lease remains retired until the end of the lease.
func (tx *Tx) EndRetirement(isSelected func(*Retired) bool) {
	for _, r := range slices.Collect(tx.RetiredAddresses()) {
		switch {
		case !isSelected(r):
		case tx.Clock().Before(r.Until):
			tx.put(tRetired, &Retired{Addr: r.Addr, MAC: r.MAC, At: r.At, Until: r.Until})
		default:
			tx.release(r)
		}
	}
}

// RemedyForRetired says how to end the wait for an absent head. waiting is a hostlist of nodes, or an address.
func RemedyForRetired(waiting string) string {
	return "start that head, or unplug that machine and run `luna address release --unplugged " + waiting + "`"
}

func (tx *Tx) release(r *Retired) {
	tx.drop(tRetired, r)
	for id, upTo := range tx.taken { // the search for free addresses may have skipped the address
		if n, ok := tx.NetworkByID(id); ok && n.Prefix.Contains(r.Addr) && r.Addr.Less(upTo) {
			tx.taken[id] = r.Addr
		}
	}
}

// Pass advances the clock of the cluster and sets Held.
func (tx *Tx) Pass(elapsed time.Duration, held bool) {
	s := tx.sequence()
	if s.Held && !held {
		clear(tx.taken) // skipped addresses are free again; a head with a restored snapshot has no cache either
	}
	s.Clock = s.Clock.Add(elapsed)
	s.Held = held
	tx.put(tSequence, &s)
}

package fsm

import (
	"cmp"
	"iter"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/clustervision/luna/inventory"
)

// leaseAddress renews the lease of a machine, or leases a free address of the pool.
func leaseAddress(tx *inventory.Tx, c inventory.LeaseAddress) (any, error) {
	now := tx.Clock()
	n, ok := tx.Network(c.Network)
	if !ok {
		return nil, inventory.NotFound("network", c.Network)
	}
	if node, ok := tx.NodeByMAC(c.MAC); ok {
		if a, ok := tx.BootAddress(node, n.ID); ok {
			return nil, inventory.Errorf(inventory.KindRefused, "lease", string(c.MAC), "%s is node '%s' and has %s in network '%s'", c.MAC, node.Name, a, n.Name)
		}
	}
	if n.Range.IsZero() {
		return nil, inventory.Errorf(inventory.KindRefused, "network", n.Name, "network '%s' has no DHCP range: set one with luna network set NETWORK dhcp_range=START-END", n.Name)
	}
	decline(tx, n, c, now)
	lease := &inventory.Lease{Network: n.ID, MAC: c.MAC, Expires: now.Add(c.TTL + inventory.MaxAdvance)}
	if old, ok := tx.Lease(n.ID, c.MAC); ok && !isHeadAddress(&tx.Inventory, old.Addr) {
		lease.Addr = old.Addr
		if old.Expires.After(lease.Expires) {
			lease.Expires = old.Expires // a renewal never shortens a lease
		}
	} else if lease.Addr, ok = freeLease(tx, n, c.MAC, now); !ok {
		return nil, poolIsFull(n)
	}
	tx.Put(lease)
	return lease, nil
}

// declineTime is the time for which a declined address is not leased.
const declineTime = time.Hour

// decline deletes the lease of a machine that declines the leased address. For declineTime, a lease with an invalid MAC
// address reserves the address.
func decline(tx *inventory.Tx, n *inventory.Network, c inventory.LeaseAddress, now time.Time) {
	l, ok := tx.Lease(n.ID, c.MAC)
	if !ok || !c.Declined.IsValid() || l.Addr != c.Declined {
		return
	}
	tx.Delete(l)
	tx.Put(&inventory.Lease{Network: n.ID, MAC: inventory.MAC(declinedPrefix + l.Addr.String()), Addr: l.Addr, Expires: now.Add(declineTime)})
}

// declinedPrefix starts the invalid MAC address in the lease of a declined address.
const declinedPrefix = "declined "

func isDeclined(l *inventory.Lease) bool { return strings.HasPrefix(string(l.MAC), declinedPrefix) }

// freeLease returns a free pool address for a machine, and deletes the old lease of the address.
func freeLease(tx *inventory.Tx, n *inventory.Network, mac inventory.MAC, now time.Time) (netip.Addr, bool) {
	for a, old := range freeAddresses(&tx.Inventory, n, mac, now) {
		if old != nil {
			tx.Delete(old)
		}
		return a, true
	}
	return netip.Addr{}, false
}

// freeAddresses returns the pool addresses for a machine without a lease, each with the old lease to delete. Addresses
// without a lease come first, then expired leases, then declined addresses. Within the last two groups, the oldest
// lease comes first. freeAddresses reads the leases once, in the order of addresses, because a flood of unknown
// machines calls the function often.
func freeAddresses(inv *inventory.Inventory, n *inventory.Network, mac inventory.MAC, now time.Time) iter.Seq2[netip.Addr, *inventory.Lease] {
	return func(yield func(netip.Addr, *inventory.Lease) bool) {
		free := func(a netip.Addr) bool {
			_, retired := inv.RetiredFrom(a, mac)
			return !retired && !isHeadAddress(inv, a) && !isUsedByOther(inv, a, mac)
		}
		var expired, declined []*inventory.Lease
		if n.Range.IsZero() {
			return
		}
		next, stop := iter.Pull(inv.LeasesFrom(n.Range[0].Start))
		defer stop()
		l, more := next()
		for _, r := range n.Range {
			for a := r.Start; r.Contains(a); a = a.Next() {
				for more && l.Addr.Less(a) {
					l, more = next()
				}
				switch {
				case !more || l.Addr != a:
					if free(a) && !yield(a, nil) {
						return
					}
				case l.Expires.Before(now):
					expired = append(expired, l)
				case isDeclined(l):
					declined = append(declined, l)
				}
			}
		}
		for _, leases := range [][]*inventory.Lease{expired, declined} {
			for len(leases) > 0 {
				first := slices.MinFunc(leases, func(a, b *inventory.Lease) int {
					return cmp.Or(a.Expires.Compare(b.Expires), a.Addr.Compare(b.Addr))
				})
				if free(first.Addr) && !yield(first.Addr, first) {
					return
				}
				leases = slices.DeleteFunc(leases, func(l *inventory.Lease) bool { return l == first })
			}
		}
	}
}

// CheckPool returns an error if a LeaseAddress command would find no free address. The check avoids useless entries in
// the Raft log. pending is the number of other machines whose commands are not applied yet. For a machine that declines
// an address, earlier declined addresses are not free: otherwise two machines could decline the same addresses forever.
func CheckPool(inv *inventory.Inventory, n *inventory.Network, c inventory.LeaseAddress, pending int, now time.Time) error {
	if l, ok := inv.Lease(n.ID, c.MAC); ok && !c.Declined.IsValid() && !l.Expires.Before(now) && !isHeadAddress(inv, l.Addr) {
		return nil // a renewal
	}
	for _, old := range freeAddresses(inv, n, c.MAC, now) {
		if c.Declined.IsValid() && old != nil && isDeclined(old) && !old.Expires.Before(now) {
			break
		}
		if pending--; pending < 0 {
			return nil
		}
	}
	return poolIsFull(n)
}

func poolIsFull(n *inventory.Network) error {
	return inventory.Errorf(inventory.KindRefused, "network", n.Name, "the DHCP range %s of network '%s' has no free address: add a range with luna network set %s dhcp_range=%s,FIRST-LAST", n.Range, n.Name, n.Name, n.Range)
}

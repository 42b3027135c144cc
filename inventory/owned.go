package inventory

import (
	"net/netip"
	"sort"
)

// ownersBelow returns the number of owned addresses below a.
func (inv *Inventory) ownersBelow(a netip.Addr) int {
	return rank(inv.tree(tOwner, "id"), addrKey(a))
}

// CountOwned returns the number of owned addresses from first to last.
func (inv *Inventory) CountOwned(first, last netip.Addr) int {
	n := inv.ownersBelow(last) - inv.ownersBelow(first)
	if _, ok := inv.Owner(last); ok {
		n++
	}
	return n
}

// NextUnowned returns the first address at or after a without an owner. The time is logarithmic.
func (inv *Inventory) NextUnowned(a netip.Addr) netip.Addr {
	if _, ok := inv.Owner(a); !ok {
		return a
	}
	owners, start := inv.tree(tOwner, "id"), inv.ownersBelow(a)
	return After(a, sort.Search(owners.Len()-start, func(i int) bool {
		found, _ := owners.GetAt(start + i)
		return found.object.(*Owner).Addr != After(a, i) // true from the first gap on
	}))
}

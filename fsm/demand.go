package fsm

import (
	"encoding/binary"
	"maps"
	"math"
	"net/netip"
	"slices"

	"github.com/clustervision/luna/internal/plural"
	"github.com/clustervision/luna/inventory"
)

// demand is the number of addresses that nodes need, by network.
type demand map[inventory.ID]need

type need struct {
	count int
	iface string // the first interface that needs an address
}

// add counts the addresses that the group requires and the node does not have.
func (d demand) add(n *inventory.Node, g *inventory.Group) {
	count := func(network inventory.ID, iface string, has netip.Addr) {
		if network == 0 || has.IsValid() {
			return
		}
		of := d[network]
		if of.count++; of.count == 1 {
			of.iface = iface
		}
		d[network] = of
	}
	for _, i := range addressed(n, g) {
		a := n.Interfaces[i.ID]
		count(i.Network4, i.Name, a.V4)
		count(i.Network6, i.Name, a.V6)
	}
}

// checkDemand returns an error if a network has too few free addresses. The check runs before the first address is
// allocated, because a request for too many nodes must not keep the heads busy. A demand for one address is not
// checked, because allocate is as fast.
func (a *allocator) checkDemand(d demand) error {
	for _, id := range slices.Sorted(maps.Keys(d)) {
		n, ok := a.tx.NetworkByID(id)
		if !ok || d[id].count < 2 {
			continue
		}
		if free := a.free(n); free < d[id].count {
			return inventory.Errorf(inventory.KindInvalid, "network", n.Name,
				"Unable to allocate IP address for interface '%s': network '%s' (%s) has none left for all nodes: %s needed and %s free%s",
				d[id].iface, n.Name, n.Prefix, plural.Count(d[id].count, "address is", "addresses are"), plural.Count(free, "is", "are"), a.adviseRelease(n))
		}
	}
	return nil
}

// adviseRelease returns the end of the error about a full network.
func (a *allocator) adviseRelease(n *inventory.Network) string {
	for u := range a.tx.ReservedAddresses() {
		if n.Prefix.Contains(u.Addr) {
			return ". Machines may still use old addresses there: `luna address list` shows how to free them"
		}
	}
	return ""
}

// free returns the number of free addresses for allocate.
func (a *allocator) free(n *inventory.Network) int {
	first, last := inventory.Hosts(n.Prefix)
	count := span(first, last)
	for _, r := range n.Range {
		count -= span(r.Start, r.End)
	}
	count -= a.tx.CountOwned(first, last)
	for addr := range a.used { // only the number counts, not the order
		_, owned := a.tx.Owner(addr)
		if !owned && !addr.Less(first) && !last.Less(addr) && !n.Range.Contains(addr) {
			count--
		}
	}
	return max(0, count)
}

// span returns the number of addresses from first to last, at most math.MaxInt.
func span(first, last netip.Addr) int {
	a, b := first.As16(), last.As16()
	high := binary.BigEndian.Uint64(b[:8]) - binary.BigEndian.Uint64(a[:8])
	low := binary.BigEndian.Uint64(b[8:]) - binary.BigEndian.Uint64(a[8:])
	if high != 0 || low >= math.MaxInt {
		return math.MaxInt
	}
	return int(low) + 1
}

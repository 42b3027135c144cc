package luna12

import (
	"encoding/binary"
	"fmt"
	"math/big"
	"net/netip"
	"slices"
	"strings"

	"github.com/clustervision/luna/internal/plural"
	"github.com/clustervision/luna/inventory"
)

// maxReserved limits the reservations that are imported for a network. Luna 1.2 had no list of reservations: an
// address was reserved if it was neither free nor used. Bugs of 1.2 lost addresses in the same way, so thousands of
// reserved addresses are probably lost addresses.
const maxReserved = 1000

// reservations adds the reserved addresses of all networks to the document.
func (c *converter) reservations() {
	used := map[netip.Addr]bool{c.frontend: true}
	for a := range c.owners {
		used[a] = true
	}
	for _, a := range c.heads {
		used[a] = true
	}
	for s := range strings.SplitSeq(c.db.Cluster.ClusterIPs.Value, ",") {
		a, _ := netip.ParseAddr(strings.TrimSpace(s))
		used[a] = true
	}
	reserved := map[*network][]netip.Addr{}
	for _, n := range c.all {
		reserved[n.in] = append(reserved[n.in], c.reserved(n, used)...)
	}
	for _, n := range c.all {
		if n.in == n {
			list := append([]netip.Addr{}, reserved[n]...)
			slices.SortFunc(list, netip.Addr.Compare)
			p := c.doc.Networks[n.name]
			p.Value.Reserved = c.checkReserved(n, slices.Compact(list), used)
			c.doc.Networks[n.name] = p
		}
	}
}

// reserved returns the addresses of the network that are neither free nor used, but at most maxReserved+1.
func (c *converter) reserved(n *network, used map[netip.Addr]bool) (list []netip.Addr) {
	s := c.about("network", n.old.Name.Value)
	if n.old.FreeList == nil {
		s.report(Warning, "it has no list of free addresses, so its reservations are unknown")
		return nil
	}
	first, last := inventory.Hosts(n.prefix)
	skip, damaged := []inventory.AddrRange{n.in.pool}, false
	for _, free := range n.old.FreeList {
		r, ok := n.addrRange(free, last)
		damaged = damaged || !ok
		skip = append(skip, r)
	}
	if damaged {
		s.report(Warning, "its list of free addresses is damaged: check the reservations")
	}
	slices.SortFunc(skip, func(a, b inventory.AddrRange) int { return a.Start.Compare(b.Start) })
	for a := first; a.IsValid() && a.Compare(last) <= 0 && len(list) <= maxReserved; a = a.Next() {
		for len(skip) > 0 && skip[0].End.Less(a) {
			skip = skip[1:]
		}
		if len(skip) > 0 && skip[0].Contains(a) {
			a = skip[0].End
		} else if !used[a] {
			list = append(list, a)
		}
	}
	return list
}

// addrRange returns a range of offsets as addresses. The range ends at last, because 1.2 did not shorten the list
// when a network became smaller. ok is false if the range is invalid.
func (n *network) addrRange(free Range, last netip.Addr) (r inventory.AddrRange, ok bool) {
	if free.Start.Int == nil || free.End.Int == nil || free.Start.Int.Cmp(free.End.Int) > 0 {
		return r, false
	}
	bits := n.prefix.Addr().BitLen()
	start, ok := addrOf(new(big.Int).Add(n.base, free.Start.Int), bits)
	end, inside := addrOf(new(big.Int).Add(n.base, free.End.Int), bits)
	if !inside || last.Less(end) {
		end = last
	}
	if !ok || end.Less(start) {
		return r, false
	}
	return inventory.AddrRange{Start: start, End: end}, true
}

// checkReserved reports the reserved addresses. The result is empty if the list is too long, or if objects without an
// address need the addresses.
func (c *converter) checkReserved(n *network, list []netip.Addr, used map[netip.Addr]bool) []netip.Addr {
	s := c.about("network", n.old.Name.Value)
	if len(list) > maxReserved {
		s.report(Dropped, "more than %d addresses are neither free nor used, from %s on: they are free now. Reserve addresses with `luna network set %s reservedips+=IP`", maxReserved, list[0], n.name)
		return []netip.Addr{}
	}
	if len(list) > 0 {
		s.report(Warning, "%s neither free nor used, and reserved now (%s). Luna 1.2 may have lost some of them: release these with `luna network set %s reservedips-=IP`", plural.Count(len(list), "address is", "addresses are"), ranges(list), n.name)
	}
	hosts := n.prefix.Addr().BitLen() - n.prefix.Bits()
	if n.needs == 0 || hosts > 30 {
		return list
	}
	free := 1<<hosts - 2
	for a := range used {
		if n.prefix.Contains(a) && !n.pool.Contains(a) {
			free--
		}
	}
	if !n.pool.IsZero() {
		first, last := n.pool.Start.As4(), n.pool.End.As4()
		free -= int(binary.BigEndian.Uint32(last[:])-binary.BigEndian.Uint32(first[:])) + 1
	}
	needing := plural.Count(n.needs, "object needs", "objects need")
	if free < n.needs {
		s.report(Warning, "%s a free address, but only %s free: the import will be refused. Release addresses in the 1.2 database first", needing, plural.Count(max(free, 0), "is", "are"))
	}
	if free-len(list) < n.needs && len(list) > 0 {
		s.report(Dropped, "its %s not imported, because %s a free address", plural.Count(len(list), "reservation is", "reservations are"), needing)
		return []netip.Addr{}
	}
	return list
}

// ranges returns a sorted list of addresses as text, with at most ten ranges.
func ranges(list []netip.Addr) string {
	var shown []string
	for i := 0; i < len(list); i++ {
		first := list[i]
		for i+1 < len(list) && list[i+1] == list[i].Next() {
			i++
		}
		switch {
		case len(shown) == 10:
			return strings.Join(shown, ", ") + ", ..."
		case list[i] == first:
			shown = append(shown, first.String())
		default:
			shown = append(shown, fmt.Sprintf("%s-%s", first, list[i]))
		}
	}
	return strings.Join(shown, ", ")
}

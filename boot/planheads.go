package boot

import (
	"cmp"
	"net/netip"
	"slices"

	"github.com/clustervision/luna/boot/racks"
	"github.com/clustervision/luna/inventory"
)

// imageHeads returns all heads in the order in which the node asks them for its image. Package racks orders the heads that serve
// the node equally well.
func (in installation) imageHeads(g *inventory.Group, at netip.Prefix) []*inventory.Head {
	s := in.site
	heads, count, up := s.hashed(in.node.MAC, at, in.version)
	if s.racks == nil || up == 0 {
		return heads
	}
	best := heads[:count]
	slices.SortFunc(best, func(a, b *inventory.Head) int { return cmp.Compare(a.ID, b.ID) })
	node := racks.NodeOf(s.Inventory, g, in.node)
	copy(best, racks.Prefer(s.racks, node, best))
	return heads
}

// planHeads returns the addresses of imageHeads in the boot network.
func (in installation) planHeads(g *inventory.Group) (addrs []string) {
	at := in.site.networkOf(in.node)
	for _, h := range in.imageHeads(g, at) {
		addrs = append(addrs, hostPort(h.AddressFor(at), h))
	}
	return addrs
}

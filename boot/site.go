package boot

import (
	"cmp"
	"crypto/sha256"
	"encoding/binary"
	"math/bits"
	"net/netip"
	"slices"

	"github.com/clustervision/luna/boot/racks"
	"github.com/clustervision/luna/inventory"
)

// Site holds the state for the reply to a request.
type Site struct {
	Inventory *inventory.Inventory
	// Live reports whether a head, by name, is alive and serves nodes. Nil: all heads are.
	Live func(head string) bool
	// At is the network from which the request came. Zero: the network of the node's boot interface.
	At netip.Prefix

	processor string // the architecture of the machine, or "": see processors
	isOutline bool   // the result is for [OutlineOf]

	racks *racks.Map // nil: the order of the heads in a plan ignores racks and images
}

// Scheme returns the scheme of all URLs that machines get: "http", or "https" if the cluster has
// frontend_https set.
func Scheme(inv *inventory.Inventory) string {
	if c, ok := inv.Cluster(); ok && c.FrontendHTTPS {
		return "https"
	}
	return "http"
}

// heads returns the heads as "address:port", in the order in which the machine asks them. Heads on the network at
// come first, then heads behind a router. Within both groups, heads that hold the image version come first, because
// the rest would refuse its files.
//
// live contains the live heads. If no head seems alive, live contains every head: a dead head in the list costs the
// machine a few seconds, but an empty list costs the boot. all contains the live heads followed by the dead heads,
// for lists that a node keeps for a long time.
func (s Site) heads(mac inventory.MAC, at netip.Prefix, version *inventory.ImageVersion) (live, all []string) {
	heads, up := s.ranked(mac, at, version)
	for _, h := range heads {
		all = append(all, hostPort(h.AddressFor(at), h))
	}
	if up == 0 {
		up = len(all)
	}
	return all[:up], all
}

// ranked returns the heads in the order of heads, and the number of live heads.
func (s Site) ranked(mac inventory.MAC, at netip.Prefix, version *inventory.ImageVersion) (heads []*inventory.Head, up int) {
	heads, best, up := s.hashed(mac, at, version)
	if s.isOutline || mac == "" || best <= 1 {
		return heads, up
	}
	if n, ok := s.Inventory.NodeByMAC(mac); ok {
		balance(n.ID, heads[:best])
	}
	return heads, up
}

// hashed returns the heads by their rank, and heads of the same rank in the order of spread. best is the number of heads
// with the first rank, and up is the number of live heads.
func (s Site) hashed(mac inventory.MAC, at netip.Prefix, version *inventory.ImageVersion) (heads []*inventory.Head, best, up int) {
	rank := map[inventory.ID]int{}
	for h := range s.Inventory.Heads() {
		alive := s.Live == nil || s.Live(h.Name)
		if !alive && h.Witness {
			continue
		}
		if alive {
			up++
		} else {
			rank[h.ID] += 4
		}
		if _, ok := h.AddressIn(at); at.IsValid() && !ok {
			rank[h.ID] += 2
		}
		if version != nil && !slices.Contains(version.Holders, h.ID) {
			rank[h.ID]++
		}
		heads = append(heads, h)
	}
	if !s.isOutline {
		heads = spread(mac, heads)
	}
	slices.SortStableFunc(heads, func(a, b *inventory.Head) int { return cmp.Compare(rank[a.ID], rank[b.ID]) })
	for best < len(heads) && rank[heads[best].ID] == rank[heads[0].ID] {
		best++
	}
	return heads, best, up
}

// balance moves the head of a node to the front. The other heads keep their order.
//
// A hash can split 24 nodes 12/7/5, and the busiest head determines the duration of a boot. Nodes that were added together
// have consecutive IDs, but ID modulo 3 would send every third node to the same head. The fractional parts of ID × √2 are
// evenly distributed for consecutive IDs, and also for every second or third ID.
func balance(node inventory.ID, heads []*inventory.Head) {
	const sqrt2 = 0x6a09e667f3bcc908 // the fractional part, in units of 2⁻⁶⁴
	fraction := uint64(node) * sqrt2
	share, _ := bits.Mul64(fraction, uint64(len(heads)))
	byID := slices.SortedFunc(slices.Values(heads), func(a, b *inventory.Head) int { return cmp.Compare(a.ID, b.ID) })
	first := byID[share]
	before := heads[:slices.Index(heads, first)]
	copy(heads[1:], before)
	heads[0] = first
}

// spread sorts the heads by a hash of the machine's MAC address and the head's ID (rendezvous hashing). The
// order is the same on every head, and differs from machine to machine. So the load is balanced without
// coordination. If a head fails, only its own machines move, and they spread over all remaining heads.
func spread(mac inventory.MAC, heads []*inventory.Head) []*inventory.Head {
	score := make(map[inventory.ID]uint64, len(heads))
	for _, h := range heads {
		sum := sha256.Sum256(binary.BigEndian.AppendUint64([]byte(mac), uint64(h.ID)))
		score[h.ID] = binary.BigEndian.Uint64(sum[:])
	}
	return slices.SortedFunc(slices.Values(heads), func(a, b *inventory.Head) int {
		return cmp.Or(cmp.Compare(score[b.ID], score[a.ID]), cmp.Compare(a.ID, b.ID))
	})
}

func hostPort(a netip.Addr, h *inventory.Head) string {
	return netip.AddrPortFrom(a, uint16(h.HTTPPort)).String()
}

// networkOf returns the network on which the node reaches the heads: the network of the request, or else
// of the node's boot interface.
func (s Site) networkOf(n *inventory.Node) netip.Prefix {
	if s.At.IsValid() {
		return s.At
	}
	return s.bootAddress(n).Masked()
}

// bootAddress returns the node's address on the boot interface, preferably IPv4. The result is zero if the boot
// interface has no network. Then the node must ask DHCP.
func (s Site) bootAddress(n *inventory.Node) netip.Prefix {
	if g, ok := s.Inventory.GroupByID(n.Group); ok {
		if i, ok := g.Interface(inventory.BootIF); ok {
			for _, p := range s.addresses(n, i) {
				return p
			}
		}
	}
	return netip.Prefix{}
}

// addresses returns the node's addresses on an interface with the prefix lengths of their networks, IPv4 first.
func (s Site) addresses(n *inventory.Node, i inventory.Interface) []netip.Prefix {
	prefixes := []netip.Prefix{}
	own := n.Interfaces[i.ID]
	if network, ok := s.Inventory.NetworkByID(i.Network4); ok && own.V4.IsValid() {
		prefixes = append(prefixes, netip.PrefixFrom(own.V4, network.Prefix.Bits()))
	}
	if network, ok := s.Inventory.NetworkByID(i.Network6); ok && own.V6.IsValid() {
		prefixes = append(prefixes, netip.PrefixFrom(own.V6, network.Prefix.Bits()))
	}
	return prefixes
}

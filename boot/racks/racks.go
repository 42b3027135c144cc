// Package racks decides from which head a node receives its image.
//
// All nodes of a rack use the same head, so the image enters the rack once. Different images use different heads, because a chain
// of nodes may need the whole link of a head. The result depends only on the inventory, so the heads agree without messages.
package racks

import (
	"cmp"
	"maps"
	"net/netip"
	"slices"

	"github.com/clustervision/luna/internal/lists"
)

// longChain is the number of nodes from which an image gets a further head, even if another image uses this head.
// So many nodes delay the end of their chain by about a second.
const longChain = 1000

// Node is a receiver of an image.
type Node struct {
	Image string // the same for all nodes that receive the same file
	Rack  string // "" if unknown
	Addr  netip.Addr
}

// Map has the places of all nodes of a cluster.
type Map struct {
	images []string         // the image with the most nodes first
	counts map[string]int   // number of nodes, by image
	places map[Node]float64 // the middle of the rack among the nodes of the image, from 0 to 1
}

// New returns the map of a cluster.
func New(nodes []Node) *Map {
	byImage := map[string][]Node{}
	for _, n := range nodes {
		byImage[n.Image] = append(byImage[n.Image], n)
	}
	m := &Map{counts: map[string]int{}, places: make(map[Node]float64, len(nodes))}
	for image, receivers := range byImage {
		m.counts[image] = len(receivers)
		m.place(receivers)
	}
	m.images = slices.SortedFunc(maps.Keys(byImage), func(a, b string) int {
		return cmp.Or(cmp.Compare(m.counts[b], m.counts[a]), cmp.Compare(a, b))
	})
	return m
}

// place records the places of the nodes of an image. Nodes without a rack have the order of their addresses.
func (m *Map) place(nodes []Node) {
	slices.SortFunc(nodes, func(a, b Node) int { return cmp.Or(cmp.Compare(a.Rack, b.Rack), a.Addr.Compare(b.Addr)) })
	for first, end := 0, 0; first < len(nodes); first = end {
		rack := nodes[first].Rack
		end++
		for rack != "" && end < len(nodes) && nodes[end].Rack == rack {
			end++
		}
		for _, n := range nodes[first:end] {
			m.places[n] = float64(first+end) / 2 / float64(len(nodes))
		}
	}
}

// Prefer returns the heads in the order in which a node asks them. The argument must have the same order for all nodes.
//
// The heads of the image come first. So the nodes of a failed head continue behind other nodes with the same image.
func Prefer[Head comparable](m *Map, n Node, heads []Head) []Head {
	if len(heads) == 0 {
		return nil
	}
	first, count := m.share(n.Image, len(heads))
	own := int(m.places[n] * float64(count))
	var preferred []Head
	for i := range count {
		preferred = append(preferred, heads[(first+(own+i)%count)%len(heads)])
	}
	for _, h := range slices.Backward(heads) { // the last heads have the fewest nodes
		preferred = lists.AppendNew(preferred, h)
	}
	return preferred
}

// share returns the range of heads for an image. The range wraps around at the number of heads.
func (m *Map) share(image string, heads int) (first, count int) {
	for _, other := range m.images {
		count = max(heads/len(m.images), 1+m.counts[other]/longChain)
		count = min(count, heads)
		if other == image {
			return first, count
		}
		first += count
	}
	return first, 1
}

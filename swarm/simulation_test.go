package swarm

import (
	"cmp"
	"fmt"
	"math"
	"math/rand/v2"
	"net/netip"
	"slices"
	"sort"
	"time"

	"github.com/clustervision/luna/boot/racks"
)

// Parameters of the simulation. docs/reference/delivery.md has the measurements.
const (
	simulatedSize  = 1e9                     // bytes
	simulatedRate  = 0.956 * 1e9 / 8         // bytes per second on a link of 1 Gb/s, without headers
	simulatedDelay = 1100 * time.Microsecond // of each node
	simulatedJoin  = 200 * time.Microsecond  // time in which a head answers the first report of a node
	simulatedStep  = 10 * time.Millisecond
	never          = 24 * time.Hour
)

// scenario is a boot of many nodes with 1 Gb/s. The nodes arrive in a random order.
type scenario struct {
	nodes, heads int
	headMbit     int     // speed of the card of a head. Default: 1,000
	behindMbit   float64 // a slower link behind each head, or 0
	rack         int     // nodes in a rack, with consecutive addresses. 0: one switch
	uplinkMbit   float64 // of each rack
	hidesRacks   bool
	hidesCards   bool
	spread       time.Duration // from the first to the last arrival
	stay         time.Duration // of a node with the complete image. 0: forever
	headFails    time.Duration // when the head of the first node loses power, or 0

	// Numbers of faulty nodes.
	slow, poor, failed int // have a tenth of the rate; send with a third of the rate; lose power after 4 s
}

// simulatedLink is one direction of a cable. The transfers share the rate equally.
type simulatedLink struct {
	rate, bytes float64
	load        int
}

type simulatedRack struct{ in, out simulatedLink }

// simulatedNode is a head, or follows the rules of a download: see reportLoop and receiver.next.
type simulatedNode struct {
	// Each step needs these fields of all nodes, so they share few cache lines.
	step             int
	lineup           *lineup // of a head: the real code
	from             *simulatedNode
	bytes, before    float64 // now and one step earlier. The numbers continue to grow after the end
	done, dies       time.Duration
	rate             float64
	out              simulatedLink
	path             []*simulatedLink
	cables           [3]*simulatedLink // the memory of path
	distance         int
	report, interval time.Duration

	addr                       netip.AddrPort
	location                   string
	rack                       *simulatedRack
	isFaulty                   bool
	heads, list                []*simulatedNode
	retry                      map[*simulatedNode]time.Duration
	arrival, connected, lagged time.Duration
}

type simulation struct {
	scenario
	all    []*simulatedNode // without the heads, in the order of arrival
	first  *simulatedNode   // the head of the first node
	racks  []*simulatedRack // the first one has the heads, and no limit
	index  map[netip.AddrPort]*simulatedNode
	now    time.Duration
	step   int
	chains int // nodes that receive from the first head after 6 s
}

func newSimulation(c scenario, seed uint64) *simulation {
	s := &simulation{scenario: c, index: map[netip.AddrPort]*simulatedNode{}}
	s.addRack(math.Inf(1))
	var heads []*simulatedNode
	for i := range c.heads {
		heads = append(heads, s.newHead(i))
	}
	random := rand.New(rand.NewPCG(seed, 0))
	faulty := random.Perm(c.nodes)[:c.slow+c.poor+c.failed]
	// Each step visits the nodes in the order of arrival, so they have this order in memory.
	nodes := make([]simulatedNode, c.nodes)
	byAddress := make([]*simulatedNode, c.nodes)
	for rank, i := range random.Perm(c.nodes) {
		byAddress[i] = &nodes[rank]
		s.all = append(s.all, &nodes[rank])
	}
	var known []racks.Node
	for i, n := range byAddress {
		s.setUp(n, i)
		known = append(known, racks.Node{Rack: n.location, Addr: n.addr.Addr()})
	}
	places := racks.New(known)
	for i, n := range byAddress {
		n.heads = racks.Prefer(places, known[i], heads)
	}
	for rank, i := range faulty {
		n := byAddress[i]
		n.isFaulty = true
		switch {
		case rank < c.slow:
			n.rate, n.out.rate = n.rate/10, n.rate/10
		case rank < c.slow+c.poor:
			n.out.rate /= 3
		default:
			n.dies = 4 * time.Second
		}
	}
	for rank, n := range s.all {
		n.arrival = c.spread * time.Duration(rank) / time.Duration(max(c.nodes-1, 1))
		n.report = max(n.arrival, time.Duration(rank/c.heads)*simulatedJoin)
	}
	s.first = s.all[0].heads[0]
	s.first.dies = cmp.Or(c.headFails, never)
	return s
}

func (s *simulation) addRack(mbit float64) {
	link := simulatedLink{rate: simulatedRate * mbit / 1000}
	s.racks = append(s.racks, &simulatedRack{link, link})
}

// card returns the speed that a network card reports.
func (s *simulation) card(mbit int) int {
	if s.hidesCards {
		return 0
	}
	return mbit
}

func (s *simulation) newHead(i int) *simulatedNode {
	mbit, length := cmp.Or(s.headMbit, 1000), pieceLength(simulatedSize)
	h := &simulatedNode{addr: netip.AddrPortFrom(ip(1+i), 1), rack: s.racks[0], bytes: math.Inf(1), dies: never}
	h.out.rate = simulatedRate * cmp.Or(s.behindMbit, float64(mbit)) / 1000
	h.lineup = newLineup(int((simulatedSize+length-1)/length), length, s.card(mbit), func(addr netip.AddrPort) {
		s.index[addr].report = s.now
	})
	s.index[h.addr] = h
	return h
}

// setUp makes n the node with the address number i.
func (s *simulation) setUp(n *simulatedNode, i int) {
	if s.rack > 0 && i%s.rack == 0 {
		s.addRack(s.uplinkMbit)
	}
	*n = simulatedNode{
		addr: netip.AddrPortFrom(netip.AddrFrom4([4]byte{10, 0, byte(i >> 8), byte(i)}), 1), rack: s.racks[len(s.racks)-1],
		rate: simulatedRate, out: simulatedLink{rate: simulatedRate}, dies: never, interval: reportInterval, retry: map[*simulatedNode]time.Duration{},
	}
	if s.rack > 0 && !s.hidesRacks {
		n.location = fmt.Sprint("rack", i/s.rack)
	}
	s.index[n.addr] = n
}

// run returns the time from the last arrival until all nodes without a fault have the image.
func (s *simulation) run() time.Duration {
	isIncomplete := func(n *simulatedNode) bool { return n.done == 0 && !n.isFaulty }
	for ; slices.ContainsFunc(s.all, isIncomplete) && s.now < s.spread+2*time.Minute; s.now += simulatedStep {
		s.step++
		arrived := s.all[:sort.Search(len(s.all), func(i int) bool { return s.all[i].arrival > s.now })]
		for _, n := range arrived {
			for _, link := range n.path {
				link.load = 0
			}
			if n.done == 0 && s.now < n.dies {
				s.control(n)
			}
		}
		for _, n := range arrived {
			// A slow node needs only a small part of a link.
			if n.from != nil && n.done == 0 && n.bytes < n.from.bytes && s.now < min(n.dies, n.from.dies) && n.rate == simulatedRate {
				for _, link := range n.path {
					link.load++
				}
			}
		}
		for _, n := range arrived {
			s.transfer(n)
		}
		if s.now == 6*time.Second {
			s.chains = s.first.out.load
		}
	}
	return s.now - s.spread
}

// copies returns the copies of the image in the busiest direction of the busiest uplink.
func (s *simulation) copies() (most float64) {
	for _, r := range s.racks[1:] {
		most = max(most, r.in.bytes/simulatedSize, r.out.bytes/simulatedSize)
	}
	return most
}

// longest returns the longest time from the arrival of a node to its image.
func (s *simulation) longest() (longest time.Duration) {
	for _, n := range s.all {
		longest = max(longest, n.done-n.arrival)
	}
	return longest
}

func (s *simulation) position(n *simulatedNode) int {
	switch {
	case n == nil:
		return 0
	case n.bytes >= simulatedSize:
		return s.first.lineup.pieces
	}
	return int(n.bytes / float64(s.first.lineup.pieceLength))
}

// control changes the predecessor of a node after a failure, and sends its reports.
func (s *simulation) control(n *simulatedNode) {
	if from := n.from; from != nil && s.now >= from.dies {
		hasClosed := from.done > 0
		if hasClosed {
			from.heads[0].lineup.remove(from.addr)
		}
		if hasClosed || s.now > max(from.dies, n.connected)+frameTimeout*n.interval {
			n.retry[from], n.report = s.now+max(predecessorPause, 7*n.interval), min(n.report, s.now)
			s.connect(n)
		}
	}
	distance := max(s.position(n.from)-s.position(n), 0)
	n.distance = min(n.distance, distance)
	if distance > n.distance+minDistance(s.first.lineup.pieces) && s.now-n.lagged > heartbeatInterval {
		n.lagged, n.distance, n.report = s.now, distance, min(n.report, s.now)
	}
	if s.now >= n.report+reportTimeout*n.interval && s.now >= n.heads[0].dies {
		n.heads = n.heads[1:]
	}
	if s.now >= n.report && s.now < n.heads[0].dies {
		s.report(n, n.heads[0])
	}
}

func (s *simulation) report(n, head *simulatedNode) {
	address := func(p *simulatedNode) netip.AddrPort {
		if p == head {
			return localHead
		}
		return p.addr
	}
	r := report{addr: n.addr, location: n.location, link: s.card(1000), position: s.position(n), ahead: s.position(n.from)}
	if n.from != nil {
		r.from = address(n.from)
	}
	if len(n.list) > 0 && n.retry[n.list[0]] > s.now {
		r.failed = address(n.list[0])
	}
	start := time.Unix(0, 0)
	n.list = n.list[:0]
	for _, addr := range head.lineup.update(start.Add(s.now), r) {
		n.list = append(n.list, cmp.Or(s.index[addr], head))
	}
	n.report, n.interval = head.lineup.members[n.addr].due.Sub(start), head.lineup.interval()
	s.connect(n)
}

// connect selects the best predecessor that has not failed.
func (s *simulation) connect(n *simulatedNode) {
	best := slices.IndexFunc(n.list, func(p *simulatedNode) bool { return n.retry[p] <= s.now })
	if best < 0 {
		n.from, n.path = nil, nil
		return
	}
	if n.from == n.list[best] {
		return
	}
	n.from, n.connected, n.distance = n.list[best], s.now, 0
	n.path = append(n.cables[:0], &n.from.out)
	if n.from.rack != n.rack {
		n.path = append(n.path, &n.from.rack.out, &n.rack.in)
	}
}

// transfer moves the data of one step to a node, after the data of its predecessors.
func (s *simulation) transfer(n *simulatedNode) {
	if n.lineup != nil || n.step == s.step {
		return
	}
	n.step, n.before = s.step, n.bytes
	from := n.from
	if n.done > 0 {
		n.bytes += simulatedRate * simulatedStep.Seconds()
	}
	if n.done > 0 || from == nil || s.now >= n.dies || s.now >= from.dies {
		return
	}
	s.transfer(from)
	available := from.bytes
	if from.lineup == nil {
		available -= (from.bytes - from.before) * float64(simulatedDelay) / float64(simulatedStep)
	}
	rate := n.rate
	for _, link := range n.path {
		rate = min(rate, link.rate/float64(max(link.load, 1)))
	}
	n.bytes = max(n.bytes, min(n.bytes+rate*simulatedStep.Seconds(), available))
	for _, link := range n.path {
		link.bytes += n.bytes - n.before
	}
	if n.bytes >= simulatedSize {
		n.done, n.dies = s.now, s.now+cmp.Or(s.stay, never)
	}
}

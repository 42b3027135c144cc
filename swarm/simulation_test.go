package swarm

import (
	"fmt"
	"math"
	"math/rand/v2"
	"net/netip"
	"slices"
	"testing"
	"time"
)

// Parameters of the simulation. docs/performance.md has the measurements.
const (
	simulatedSize  = 1e9                     // bytes
	simulatedRate  = 0.956 * 1e9 / 8         // bytes per second on a link of 1 Gb/s, without headers
	simulatedDelay = 1100 * time.Microsecond // of each node
	simulatedJoin  = 200 * time.Microsecond  // time in which a head answers the first report of a node
	simulatedStep  = 10 * time.Millisecond
)

// scenario is a boot of many nodes at the same moment.
type scenario struct {
	nodes, heads int
	headMbit     int     // speed of the card of a head. Nodes have 1,000
	uplinkMbit   float64 // a slower link behind the head, or 0
	rack         int     // nodes of a head in a location, or 0
	slow, failed int     // nodes of each head with a tenth of the rate, and nodes that lose power after 4 s
}

// simulatedNode follows the rules of a download: see reportLoop and receiver.next.
type simulatedNode struct {
	addr           netip.AddrPort
	location       string
	rate           float64 // bytes per second
	bytes, before  float64 // now and one step earlier. The numbers continue to grow after the end
	list           []*simulatedNode
	from, failed   *simulatedNode
	report, lagged time.Duration // of the next report, and of the last report because of a distance
	dies           time.Duration
	step, load     int // the last step of the node, and its successors that need data
}

// simulation is a head with its nodes. The order is the real code.
type simulation struct {
	order  *order
	head   *simulatedNode
	nodes  []*simulatedNode
	index  map[netip.AddrPort]*simulatedNode
	now    time.Duration
	step   int
	chains int // nodes that receive from the head after 6 s
}

func newSimulation(s scenario, seed uint64) *simulation {
	length := pieceLength(simulatedSize)
	sim := &simulation{
		order: &order{pieces: int((simulatedSize + length - 1) / length), pieceLength: length, link: s.headMbit, members: map[netip.AddrPort]*member{}},
		head:  &simulatedNode{addr: localHead, rate: simulatedRate * float64(s.headMbit) / 1000, bytes: math.Inf(1), dies: time.Hour},
	}
	if s.uplinkMbit > 0 {
		sim.head.rate = simulatedRate * s.uplinkMbit / 1000
	}
	sim.index = map[netip.AddrPort]*simulatedNode{localHead: sim.head}
	random := rand.New(rand.NewPCG(seed, 0))
	for turn, i := range random.Perm((s.nodes + s.heads - 1) / s.heads) {
		n := &simulatedNode{
			addr: netip.AddrPortFrom(netip.AddrFrom4([4]byte{10, 0, byte(i >> 8), byte(i)}), 1),
			rate: simulatedRate, report: time.Duration(turn) * simulatedJoin, dies: time.Hour,
		}
		if s.rack > 0 {
			n.location = fmt.Sprint("rack", i/s.rack)
		}
		if i < s.slow {
			n.rate /= 10
		} else if i < s.slow+s.failed {
			n.dies = 4 * time.Second
		}
		sim.nodes, sim.index[n.addr] = append(sim.nodes, n), n
	}
	return sim
}

// run returns the time at which the last node without a fault has the image.
func (s *simulation) run() time.Duration {
	isIncomplete := func(n *simulatedNode) bool {
		return n.bytes < simulatedSize && n.rate == simulatedRate && n.dies == time.Hour
	}
	for ; slices.ContainsFunc(s.nodes, isIncomplete) && s.now < 2*time.Minute; s.now += simulatedStep {
		s.step++
		s.head.load = 0
		for _, n := range s.nodes {
			if n.load = 0; n.bytes < simulatedSize && s.now < n.dies {
				s.control(n)
			}
		}
		for _, n := range s.nodes {
			if n.from != nil && n.bytes < min(n.from.bytes, simulatedSize) && s.now < n.dies && n.rate == simulatedRate {
				n.from.load++
			}
		}
		for _, n := range s.nodes {
			s.transfer(n)
		}
		if s.now == 6*time.Second {
			s.chains = s.head.load
		}
	}
	return s.now
}

func (s *simulation) position(n *simulatedNode) int {
	if n == nil {
		return 0
	}
	return int(min(n.bytes/float64(s.order.pieceLength), float64(s.order.pieces)))
}

// control changes the predecessor of a node after a timeout, and sends its reports.
func (s *simulation) control(n *simulatedNode) {
	if n.from != nil && s.now > n.from.dies && s.now > n.from.dies+frameTimeout*s.order.interval() {
		s.lose(n)
	}
	if s.position(n.from)-s.position(n) > minDistance(s.order.pieces) && s.now-n.lagged > slowWindow {
		n.lagged, n.report = s.now, s.now
	}
	if s.now < n.report {
		return
	}
	r := report{addr: n.addr, location: n.location, canLeave: true, link: int(1000 * n.rate / simulatedRate), position: s.position(n), ahead: s.position(n.from)}
	if n.from != nil {
		r.from = n.from.addr
	}
	if n.failed != nil && n.failed == n.list[0] {
		r.failed = n.failed.addr
	}
	start := time.Unix(0, 0)
	n.list = n.list[:0]
	for _, addr := range s.order.update(start.Add(s.now), r) {
		n.list = append(n.list, s.index[addr])
	}
	m := s.order.members[n.addr]
	n.report = m.due.Sub(start)
	s.connect(n)
	if m.leaves {
		for _, successor := range s.nodes {
			if successor.from == n {
				s.lose(successor)
			}
		}
	}
}

// lose ends the connection of a node to its predecessor.
func (s *simulation) lose(n *simulatedNode) {
	n.failed, n.report = n.from, s.now
	s.connect(n)
}

func (s *simulation) connect(n *simulatedNode) {
	n.from = n.list[slices.IndexFunc(n.list, func(p *simulatedNode) bool { return p != n.failed })]
}

// transfer moves the data of one step to a node, after the data of its predecessors.
func (s *simulation) transfer(n *simulatedNode) {
	if n == s.head || n.step == s.step {
		return
	}
	n.step, n.before = s.step, n.bytes
	from := n.from
	if from == nil || s.now >= n.dies || s.now >= from.dies {
		return
	}
	s.transfer(from)
	available := from.bytes
	if from != s.head {
		available -= (from.bytes - from.before) * float64(simulatedDelay) / float64(simulatedStep)
	}
	if from.before > simulatedSize+simulatedRate {
		available = math.Inf(1)
	}
	rate := min(n.rate, from.rate/float64(max(from.load, 1)))
	n.bytes = max(n.bytes, min(n.bytes+rate*simulatedStep.Seconds(), available))
}

// TestSimulatedClusters delivers 1 GB to nodes with 1 Gb/s. A link needs 8.4 s. The heads do not coordinate their chains, so each
// head has its own simulation.
func TestSimulatedClusters(t *testing.T) {
	for _, c := range []struct {
		name string
		scenario
		limit  time.Duration
		chains int
	}{
		{"10,000 nodes", scenario{nodes: 10000, heads: 3, headMbit: 1000}, 13 * time.Second, 1},
		{"racks", scenario{nodes: 3334, heads: 1, headMbit: 1000, rack: 13}, 13 * time.Second, 1},
		{"a head with 25 Gb/s", scenario{nodes: 3334, heads: 1, headMbit: 25000}, 10 * time.Second, 12},
		{"a failed node", scenario{nodes: 3334, heads: 1, headMbit: 1000, failed: 1}, 14500 * time.Millisecond, 1}, // with a timeout of 1.3 s
		{"a slow node", scenario{nodes: 3334, heads: 1, headMbit: 1000, slow: 1}, 13 * time.Second, 1},
		{"short chains", scenario{nodes: 150, heads: 3, headMbit: 25000}, 9 * time.Second, 1},
		{"a slow link behind a fast card", scenario{nodes: 1000, heads: 1, headMbit: 25000, uplinkMbit: 1000}, 11 * time.Second, 1},
	} {
		t.Run(c.name, func(t *testing.T) {
			var last time.Duration
			for head := range c.heads {
				s := newSimulation(c.scenario, uint64(head))
				last = max(last, s.run())
				if s.chains != c.chains {
					t.Errorf("head %d feeds %d chains, want %d", head, s.chains, c.chains)
				}
			}
			t.Logf("the last node has the image after %s", last)
			if last > c.limit {
				t.Errorf("the limit is %s", c.limit)
			}
		})
	}
}

// Late reports extend the interval, and so the timeouts of all nodes. The interval returns after the overload.
func TestIntervalFollowsLoad(t *testing.T) {
	o := newOrderTest()
	n := o.add("", 19)
	o.now = o.now.Add(reportInterval + 300*time.Millisecond)
	if o.report(n); o.interval() != 900*time.Millisecond {
		t.Errorf("the interval after a late report is %s", o.interval())
	}
	if o.run(compareInterval + time.Second); o.interval() != reportInterval {
		t.Errorf("the interval after punctual reports is %s", o.interval())
	}
}

package swarm

import (
	"fmt"
	"math/rand/v2"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/clustervision/luna/internal/soak"
)

// lineupTest is a lineup with nodes that receive pieces at the rate of their link.
type lineupTest struct {
	*lineup
	now   time.Time
	nodes []*lineupNode
}

type lineupNode struct {
	addr       netip.AddrPort
	location   string
	rate       float64 // pieces per second
	position   float64
	stopped    bool
	isScripted bool             // the test sends the reports
	list       []netip.AddrPort // the last answer
}

// firstNode is the last byte of the address of the first node. The other nodes follow.
const firstNode = 10

func newLineupTest() *lineupTest {
	return &lineupTest{lineup: newLineup(320, 64<<10, 10, func(netip.AddrPort) {}), now: time.Unix(0, 0)}
}

func (o *lineupTest) add(location string, rate float64) *lineupNode {
	n := &lineupNode{addr: netip.AddrPortFrom(ip(firstNode+len(o.nodes)), 1), location: location, rate: rate}
	o.nodes = append(o.nodes, n)
	o.report(n)
	return n
}

// from returns the first predecessor that is not stopped, and the stopped predecessor before, if any.
func (o *lineupTest) from(n *lineupNode) (from, failed netip.AddrPort) {
	for _, p := range n.list {
		if p != localHead && o.node(p).stopped {
			failed = n.list[0]
			continue
		}
		return p, failed
	}
	return netip.AddrPort{}, failed
}

func (o *lineupTest) node(addr netip.AddrPort) *lineupNode {
	return o.nodes[addr.Addr().As4()[3]-firstNode]
}

func (o *lineupTest) positionOf(addr netip.AddrPort) float64 {
	switch {
	case addr == localHead:
		return 320
	case !addr.IsValid():
		return 0
	}
	return o.node(addr).position
}

func (o *lineupTest) report(n *lineupNode) {
	from, failed := o.from(n)
	n.list = o.update(o.now, report{addr: n.addr, location: n.location, position: int(n.position), from: from, failed: failed})
}

// run simulates the transfer for a time. The successors of a node share its link.
func (o *lineupTest) run(d time.Duration) {
	const step = 50 * time.Millisecond
	for end := o.now.Add(d); o.now.Before(end); {
		o.now = o.now.Add(step)
		successors := map[netip.AddrPort]float64{}
		for _, n := range o.nodes {
			if from, _ := o.from(n); !n.stopped && n.position < 320 && n.position < o.positionOf(from) {
				successors[from]++
			}
		}
		for _, n := range o.nodes {
			from, _ := o.from(n)
			if n.stopped || !from.IsValid() {
				continue
			}
			rate := min(n.rate, 19/max(successors[from], 1))
			n.position = max(n.position, min(n.position+rate*step.Seconds(), o.positionOf(from)))
		}
		if o.now.UnixMilli()%200 == 0 {
			for _, n := range o.nodes {
				if !n.stopped && !n.isScripted && n.position < 320 {
					o.report(n)
				}
			}
		}
	}
}

// chain returns the names of the nodes in the order of the data.
func (o *lineupTest) chain() string {
	var b strings.Builder
	for at := localHead; ; {
		next := slices.IndexFunc(o.nodes, func(n *lineupNode) bool { from, _ := o.from(n); return from == at && !n.stopped })
		if next < 0 || b.Len() > 100 {
			return b.String()
		}
		fmt.Fprintf(&b, "%s%d ", o.nodes[next].location, next)
		at = o.nodes[next].addr
	}
}

func TestLineup(t *testing.T) {
	const usual = 19 // 320 pieces in 16.8 s
	fill := func(o *lineupTest, n int) {
		for range n {
			o.add("", usual)
		}
	}
	for _, c := range []struct {
		name, want string
		do         func(o *lineupTest)
	}{
		{"in the order of arrival", "0 1 2 3 ", func(o *lineupTest) { fill(o, 4) }},
		{"a late node reads from the last node", "0 1 2 ", func(o *lineupTest) { fill(o, 2); o.run(5 * time.Second); fill(o, 1); o.run(time.Second) }},
		{"a node fails", "0 2 3 ", func(o *lineupTest) {
			fill(o, 4)
			o.run(5 * time.Second)
			o.nodes[1].stopped = true
			o.run(2 * time.Second)
		}},
		{"two neighbours fail", "0 3 ", func(o *lineupTest) {
			fill(o, 4)
			o.run(5 * time.Second)
			o.nodes[1].stopped, o.nodes[2].stopped = true, true
			o.run(2 * time.Second)
		}},
		{"a slow node moves to the end", "0 2 3 1 ", func(o *lineupTest) {
			fill(o, 1)
			o.add("", usual/5)
			fill(o, 2)
			o.run(3 * time.Second)
		}},
		{"the first node reaches the speed of the cards, and stays", "0 1 2 ", func(o *lineupTest) { fill(o, 3); o.run(15 * time.Second) }},
		{"without the speed of a card, another first node is tried", "1 2 0 ", func(o *lineupTest) {
			o.link = 0
			fill(o, 3)
			o.run(time.Second)
		}},
		{"the first node is slow", "1 2 0 ", func(o *lineupTest) {
			o.add("", usual/5)
			fill(o, 2)
			o.run(5 * time.Second) // node 2 is tested as a sender, too
		}},
		{"slow nodes form the end of the chain", "0 2 3 1 ", func(o *lineupTest) {
			fill(o, 1)
			o.add("", usual/5)
			fill(o, 1)
			o.add("", usual/5)
			o.run(8 * time.Second)
		}},
		{"locations", "a0 a3 a5 b1 b4 c2 ", func(o *lineupTest) {
			for _, location := range []string{"a", "b", "c", "a", "b", "a"} {
				o.add(location, usual)
			}
			o.run(3 * time.Second)
		}},
		{"a late node stays in its location", "a0 a2 b1 ", func(o *lineupTest) {
			o.add("a", usual)
			o.add("b", usual)
			o.run(3 * time.Second)
			o.add("a", usual)
			o.run(time.Second)
		}},
	} {
		t.Run(c.name, func(t *testing.T) {
			o := newLineupTest()
			c.do(o)
			if got := o.chain(); got != c.want {
				t.Errorf("got %s, want %s", got, c.want)
			}
		})
	}
}

// TestLineupAfterNodeFailure stops a node without a message. The successor must continue with the predecessor of the stopped node, and
// not share the link of the head with the first node of the chain.
func TestLineupAfterNodeFailure(t *testing.T) {
	o := newLineupTest()
	a, b, c := o.add("", 19).addr, o.add("", 19).addr, o.add("", 19).addr
	o.now = o.now.Add(200 * time.Millisecond)
	for _, r := range []report{{addr: a, position: 100, from: localHead}, {addr: b, position: 90, from: a}, {addr: c, position: 80, from: b}} {
		o.update(o.now, r)
	}
	if got := o.update(o.now.Add(500*time.Millisecond), report{addr: c, position: 81, from: a, failed: b}); got[0] != a {
		t.Errorf("the node receives from %v, want %v", got[0], a)
	}
}

// TestLineupWithLateNodes verifies that a node that arrives during the transfer needs no more time than a single node, also
// when its predecessors have finished and left.
func TestLineupWithLateNodes(t *testing.T) {
	o := newLineupTest()
	o.link = 0
	var arrivals []time.Time
	for left := 0; left < 12; {
		if n := len(o.nodes); n < 12 && o.now.Sub(time.Unix(0, 0)) >= time.Duration(n)*1600*time.Millisecond {
			arrivals = append(arrivals, o.now)
			o.add("", 19)
		}
		o.run(50 * time.Millisecond)
		for i, n := range o.nodes {
			if n.stopped || n.position < 320 {
				continue
			}
			n.stopped = true
			left++
			if took := o.now.Sub(arrivals[i]); took > 18*time.Second {
				t.Errorf("node %d needs %s, a single node 16.8 s", i, took)
			}
		}
	}
}

// TestLineupAfterHeadFailure verifies that the nodes of a failed head keep their predecessors, and that their first node
// continues behind the nodes of the new head.
func TestLineupAfterHeadFailure(t *testing.T) {
	o := newLineupTest()
	o.add("", 19)
	o.add("", 19)
	o.run(5 * time.Second)
	failedHead := netip.AddrPortFrom(ip(2), 1)
	first, second := netip.AddrPortFrom(ip(20), 1), netip.AddrPortFrom(ip(21), 1)
	got := o.update(o.now, report{addr: second, position: 90, from: first})
	if got[0] != first {
		t.Errorf("the second node receives from %v", got)
	}
	got = o.update(o.now, report{addr: first, position: 92, from: failedHead, failed: failedHead})
	if got[0] != o.nodes[1].addr {
		t.Errorf("the first node receives from %v", got)
	}
}

// The order of a chain survives the failure of the head. A new node joins the nodes with the same location.
func TestLineupKeepsChains(t *testing.T) {
	o := newLineupTest()
	node := func(n int) netip.AddrPort { return netip.AddrPortFrom(ip(n), 1) }
	o.update(o.now, report{addr: node(2), location: "a", position: 90, from: node(1)})
	o.update(o.now, report{addr: node(3), location: "b", position: 89, from: node(2)})
	if got := o.update(o.now, report{addr: node(1), location: "a", position: 91}); got[0] != localHead {
		t.Errorf("the first node of the chain receives from %v", got)
	}
	if got := o.update(o.now, report{addr: node(4), location: "a"}); got[0] != node(2) {
		t.Errorf("a new node receives from %v", got)
	}
}

// TestLineupWithFaults verifies for random arrivals, rates and failures that every node becomes complete soon.
func TestLineupWithFaults(t *testing.T) {
	seeds := soak.Rounds[uint64](50, 5000)
	for seed := range seeds {
		random := rand.New(rand.NewPCG(seed, 0))
		o := newLineupTest()
		o.link = 0
		for range 40 {
			rate := 19.0
			if random.IntN(10) == 0 {
				rate /= 5
			}
			o.add(string(rune('a'+random.IntN(3))), rate)
			o.run(time.Duration(random.IntN(10)) * 50 * time.Millisecond)
			if random.IntN(8) == 0 {
				o.nodes[random.IntN(len(o.nodes))].stopped = true
			}
		}
		o.run(60 * time.Second)
		late := 0
		for i, n := range o.nodes {
			if !n.stopped && n.rate == 19 && n.position < 320 {
				late++
				t.Logf("seed %d: node %d has %d pieces, list %v", seed, i, int(n.position), n.list)
			}
		}
		if late > 0 {
			t.Errorf("seed %d: %d nodes are incomplete", seed, late)
		}
	}
}

// After the failure of a head, a node may report to the next head before its predecessor. The node waits for data, and is not slow.
func TestWaitingNodeOfFailedHead(t *testing.T) {
	o := newLineupTest()
	o.add("", 19)
	waiting := report{addr: netip.AddrPortFrom(ip(21), 1), from: netip.AddrPortFrom(ip(20), 1), position: 90, ahead: 90}
	for range 5 {
		o.run(reportInterval)
		if got := o.update(o.now, waiting); got[0] != waiting.from || o.members[waiting.addr].linkHealth != healthy {
			t.Fatalf("the node receives from %v, with link health %d", got, o.members[waiting.addr].linkHealth)
		}
	}
}

// A node with the rest of a shared link is not slow, also at the moment when the link becomes free.
func TestSharedLink(t *testing.T) {
	o := newLineupTest()
	node := func(n int) netip.AddrPort { return netip.AddrPortFrom(ip(n), 1) }
	for step := range 10 {
		o.now = o.now.Add(reportInterval)
		o.update(o.now, report{addr: node(1), from: localHead, position: 200 + 4*step})
		o.update(o.now, report{addr: node(2), from: node(1), position: 150 + 3*step, oldest: 140})
		if step == 9 {
			o.remove(node(2))
		}
		got := o.update(o.now, report{addr: node(3), from: node(1), position: 100 + step})
		if got[0] != node(1) || o.members[node(3)].linkHealth != healthy {
			t.Fatalf("step %d: the node receives from %v, with link health %d", step, got, o.members[node(3)].linkHealth)
		}
	}
}

// The first node moves to the end of the chain for a trial, although the other nodes have last reported at the start.
func TestQuietChainEnd(t *testing.T) {
	o := newLineupTest()
	o.link = 0
	node := func(n int) netip.AddrPort { return netip.AddrPortFrom(ip(n), 1) }
	var got []netip.AddrPort
	for step := 0; len(got) == 0 || got[0] == localHead && step < 60; step++ {
		o.late.delay, o.late.at = time.Second, o.now
		got = o.update(o.now, report{addr: node(1), from: localHead, position: 4 * step})
		for n := 2; n < 5 && step == 0; n++ {
			o.update(o.now, report{addr: node(n), from: node(n - 1), position: 1, ahead: 1})
		}
		o.now = o.now.Add(reportInterval)
	}
	if got[0] != node(4) {
		t.Errorf("the first node receives from %v, want the end of the chain", got)
	}
}

// An isolated node stays with the head, and stops trying new predecessors.
func TestIsolatedPort(t *testing.T) {
	o := newLineupTest()
	for range 10 {
		o.add("", 19)
	}
	cutOff := o.add("", 19)
	cutOff.isScripted = true
	r := report{addr: cutOff.addr}
	for range maxAvoided + 2 {
		r.from, r.failed = localHead, o.update(o.now, r)[0]
		o.run(2 * reportInterval)
	}
	if r.failed != localHead {
		t.Errorf("the node must try %v", r.failed)
	}
}

// Networks without a route between them get their own chains.
func TestSeparateNetworks(t *testing.T) {
	o := newLineupTest()
	node := func(n int) netip.AddrPort { return netip.AddrPortFrom(ip(n), 1) }
	for _, step := range []struct {
		report
		want netip.AddrPort
	}{
		{report{addr: node(1), network: "a"}, localHead},
		{report{addr: node(2), network: "b"}, node(1)},
		{report{addr: node(2), network: "b", from: localHead, failed: node(1)}, localHead},
		{report{addr: node(3), network: "a"}, node(1)},
		{report{addr: node(4), network: "b"}, node(2)},
		{report{addr: node(5), network: "c", ownNetwork: true}, localHead},
	} {
		if got := o.update(o.now, step.report); got[0] != step.want {
			t.Errorf("%+v receives from %v, want %v", step.report, got, step.want)
		}
	}
}

// A node waits without BitTorrent while an earlier node catches up, but not behind a node that makes no progress.
func TestMustWait(t *testing.T) {
	o := newLineupTest()
	o.add("a", 19)
	o.add("b", 19)
	last := o.members[o.add("b", 19).addr]
	o.run(8 * time.Second)
	late := o.add("a", 19)
	if o.run(4 * time.Second); !o.mustWait(o.now, last) {
		t.Error("the last node does not wait")
	}
	o.nodes[0].rate, late.rate = 0, 0
	o.nodes[1].rate, o.nodes[2].rate = 0, 0
	if o.run(4 * time.Second); o.mustWait(o.now, last) {
		t.Error("the last node waits for a chain without progress")
	}
}

// Late reports extend the interval, and so the timeouts of all nodes. The interval returns after the overload.
func TestIntervalFollowsLoad(t *testing.T) {
	o := newLineupTest()
	n := o.add("", 19)
	o.now = o.now.Add(reportInterval + 300*time.Millisecond)
	if o.report(n); o.interval() != 900*time.Millisecond {
		t.Errorf("the interval after a late report is %s", o.interval())
	}
	if o.run(memory + time.Second); o.interval() != reportInterval {
		t.Errorf("the interval after punctual reports is %s", o.interval())
	}
}

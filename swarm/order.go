package swarm

import (
	"math"
	"net/netip"
	"time"
)

const (
	// memberTimeout is the time without a report after which a node gets no new successors.
	memberTimeout = time.Second
	// slowWindow is the time for which a node must be slow until it moves to the end of the chain. See [order.compare].
	slowWindow = 600 * time.Millisecond
	// compareInterval is the time after which the usual rate and slow links are measured again.
	compareInterval = 10 * time.Second
	// regroupTime is the time after the first report of a new node in which nodes of other locations may be inserted
	// before the node. An insertion delays the node by at most this time.
	regroupTime = time.Second
	// maxPredecessors limits the predecessors in an answer.
	maxPredecessors = 6
)

// localHead stands for the local head in an order. A head has a different address in each network.
var localHead = netip.AddrPortFrom(netip.IPv4Unspecified(), 0)

// order assigns a predecessor to each node that fetches an artifact from the local head. The nodes form chains: the first
// node of a chain reads from the head, and each further node reads from its predecessor. Heads do not coordinate their
// orders.
type order struct {
	pieces  int // of the artifact
	members map[netip.AddrPort]*member
	expired time.Time // when update looked for nodes without reports
	usual   struct {  // the rate of a node with a usual link
		rate float64 // pieces per second
		at   time.Time
	}
}

// member is a node in an order.
type member struct {
	report
	joined, seen time.Time // of the first and the last report
	isIsolated   bool      // the node cannot reach nodes in different networks
	slow         bool      // the node has a slow link: only slow nodes read from the node
	slowSince    time.Time
	leaving      bool // the node gets a different predecessor after its next report
	samples      []sample
}

// sample has the positions of a node and of the predecessor at the time of a report.
type sample struct {
	at                  time.Time
	position, available int
}

// report is the state of a node.
type report struct {
	addr       netip.AddrPort
	id         string         // random name of the process
	network    string         // the network of the node, or ""
	location   string         // the switch or rack of the node, or ""
	ownNetwork bool           // the node wants only predecessors and successors in its network
	position   int            // index of the first missing piece
	oldest     int            // index of the first piece that is not deleted
	from       netip.AddrPort // the present predecessor, if any. In a member: the assigned predecessor
	failed     netip.AddrPort // the assigned predecessor, if the node cannot use this predecessor. In a member: the last one
}

// update records a report and returns the predecessors for the node, the best first. The node uses the first predecessor
// that works.
func (o *order) update(now time.Time, r report) []netip.AddrPort {
	o.expire(now)
	m := o.members[r.addr]
	switch {
	case m == nil:
		m = &member{report: r, joined: now}
		if r.from.IsValid() || r.position > 0 {
			// The node comes from a failed head, and keeps its predecessor. No new node may be inserted before the node.
			m.joined = now.Add(-regroupTime)
		}
		o.members[r.addr] = m
	case m.id != r.id: // a different node behind the same router
		return nil
	}
	m.seen, m.position, m.oldest = now, r.position, r.oldest
	m.slow = m.slow && now.Sub(m.slowSince) < compareInterval
	from := o.members[m.from]
	switch {
	case r.failed.IsValid() && r.failed == m.from:
		m.isIsolated = m.isIsolated || from != nil && from.network != m.network
		m.failed, m.from, m.leaving = r.failed, r.from, true // choose prefers the present predecessor
	case r.from == m.from:
		available := o.pieces
		if from != nil {
			available = from.position
		}
		m.samples = append(m.samples, sample{now, r.position, available})
		for now.Sub(m.samples[1%len(m.samples)].at) >= slowWindow {
			m.samples = m.samples[1:]
		}
	default: // the node is still changing its predecessor
		m.samples = nil
	}
	if m.leaving || !m.from.IsValid() || m.from == m.failed || from != nil && from.slow && !m.slow {
		m.leaving = false
		o.assign(m, o.choose(now, m))
	} else if !m.slow {
		o.compare(now, m)
	}
	return o.ancestors(m)
}

// expire removes nodes without reports.
func (o *order) expire(now time.Time) {
	if now.Sub(o.expired) < memberTimeout/4 {
		return
	}
	o.expired = now
	for addr, m := range o.members {
		if now.Sub(m.seen) > memberTimeout {
			delete(o.members, addr)
		}
	}
}

// assign sets the predecessor of a node. The rates of all successors of this predecessor change.
func (o *order) assign(m *member, from netip.AddrPort) {
	m.from = from
	for _, s := range o.members {
		if s.from == from {
			s.samples = nil
		}
	}
}

// choose returns the predecessor with the lowest cost for a node, or the zero value if no predecessor is left. The cost is
// the expected delay, in pieces: the node waits until the predecessor has the next piece, and shares the link of the
// predecessor with other successors.
func (o *order) choose(now time.Time, m *member) (best netip.AddrPort) {
	missing := o.pieces - m.position
	shared := map[netip.AddrPort]int{} // pieces that the other successors of a predecessor receive meanwhile
	for _, s := range o.members {
		// A slow successor needs only a small part of the link, and a failed successor needs nothing.
		if s != m && s.addr != m.failed && (!s.slow || m.slow) {
			shared[s.from] += min(o.pieces-s.position, missing)
		}
	}
	type rank struct{ cost, distance int } // distance is 0 for the same location
	lowest := rank{math.MaxInt, 0}
	consider := func(addr netip.AddrPort, position int, sameLocation bool) {
		r := rank{cost: max(m.position-position, 0) + shared[addr]}
		if !sameLocation && addr != m.from {
			r.distance = 1 + max(position-m.position, 0) // the more advanced nodes stay free for advanced successors
		}
		if addr != m.failed && (r.cost < lowest.cost || r.cost == lowest.cost && r.distance < lowest.distance) {
			best, lowest = addr, r
		}
	}
	consider(localHead, o.pieces, false)
	connected := map[netip.AddrPort]bool{localHead: true, m.addr: false}
	for addr, c := range o.members {
		isReachable := !m.isIsolated && !c.isIsolated && m.accepts(c) || c.network == m.network
		if c != m && isReachable && (!c.slow || m.slow) && c.oldest <= m.position && o.isConnected(addr, connected) {
			consider(addr, c.position, m.location != "" && c.location == m.location)
		}
	}
	if lowest.distance > 0 {
		if c := o.insert(now, m); c != nil {
			return c.addr
		}
	}
	return best
}

// isConnected reports whether the data of a node comes from the local head, and not through a node with a false value in
// known. It adds the results to known.
func (o *order) isConnected(addr netip.AddrPort, known map[netip.AddrPort]bool) bool {
	if result, ok := known[addr]; ok {
		return result
	}
	known[addr] = false // for nodes that read from each other
	if m := o.members[addr]; m != nil {
		known[addr] = o.isConnected(m.from, known)
	}
	return known[addr]
}

// accepts reports whether the networks of two nodes allow a transfer between them.
func (m *member) accepts(other *member) bool {
	return m.network == other.network || !m.ownNetwork && !other.ownNetwork
}

// insert returns a node in the location of m whose successor is in a different location, and moves the successor behind m.
// So the data passes each link between two locations about once. It returns nil if all such successors started too long
// ago.
func (o *order) insert(now time.Time, m *member) *member {
	if m.location == "" || now.Sub(m.joined) > 0 {
		return nil
	}
	for _, s := range o.members {
		c := o.members[s.from]
		if s != m && c != nil && c != m && c.oldest == 0 && c.network == m.network && c.location == m.location && s.location != m.location && now.Sub(s.joined) < regroupTime &&
			s.accepts(m) {
			o.assign(s, m.addr)
			return c
		}
	}
	return nil
}

// compare measures the link of a node, and moves a slow node to the end of the chain. A slow node receives less than 40 % of
// the usual rate.
func (o *order) compare(now time.Time, m *member) {
	rate, ok := o.linkRate(now, m)
	if !ok {
		return
	}
	var isShared, hasSuccessor bool // a successor that arrived later is not near, and shows the rate of its own link
	for _, s := range o.members {
		isShared = isShared || s != m && s.from == m.from && !s.slow
		hasSuccessor = hasSuccessor || s.from == m.addr && !s.slow && m.position-s.position <= o.minDistance()
	}
	switch {
	case isShared: // after failures: the node continues at the end of a chain if this is faster
		o.assign(m, o.choose(now, m))
	case now.Sub(o.usual.at) < compareInterval:
		o.usual.rate = max(o.usual.rate, rate)
		if rate < 0.4*o.usual.rate {
			m.slow, m.slowSince = true, now
			o.moveToEnd(m)
		}
	case hasSuccessor:
		// The first node of the first chain may have a slow link. So the second node takes its place and is compared.
		o.usual.rate, o.usual.at = rate, now
		o.moveToEnd(m)
	}
}

// linkRate returns the pieces per second of a node whose link is the limit. A node that waits for its predecessor has no
// link rate.
func (o *order) linkRate(now time.Time, m *member) (rate float64, ok bool) {
	if len(m.samples) < 3 || now.Sub(m.samples[0].at) < slowWindow {
		return 0, false
	}
	for _, s := range m.samples {
		if s.available-s.position < o.minDistance() {
			return 0, false
		}
	}
	first, last := m.samples[0], m.samples[len(m.samples)-1]
	return float64(last.position-first.position) / last.at.Sub(first.at).Seconds(), true
}

// minDistance returns the pieces between two nodes from which the link of the second node limits its rate.
func (o *order) minDistance() int { return max(o.pieces/64, 2) }

// moveToEnd moves a node to the end of a chain. Its successors continue with its predecessor. The node itself leaves the
// predecessor after its next report: then the successors have received their new predecessor, and the link is never idle.
func (o *order) moveToEnd(m *member) {
	m.leaving = true
	for _, s := range o.members {
		if s.from == m.addr {
			o.assign(s, m.from)
		}
	}
}

// ancestors returns the predecessor of a node, the predecessor of the predecessor, and so on, and the local head at the
// end.
func (o *order) ancestors(m *member) (list []netip.AddrPort) {
	for at := m.from; at.IsValid() && at != localHead && len(list) < maxPredecessors-1; {
		list = append(list, at)
		next := o.members[at]
		if next == nil || next == m {
			break
		}
		at = next.from
	}
	if m.failed != localHead {
		list = append(list, localHead)
	}
	return list
}

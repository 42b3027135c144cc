package swarm

import (
	"cmp"
	"net/netip"
	"slices"
	"time"
)

const (
	// quietIntervals is the number of intervals between the reports of a node that keeps up with its predecessor.
	quietIntervals = 5
	// memberTimeout is the number of intervals after a missing report until a node gets no new successors.
	memberTimeout = 4
	// reportCost is the share of each node in the interval. So a head gets about 1,000 reports per second from quiet nodes.
	reportCost = 200 * time.Microsecond
	// slowWindow is the time for which a node must be slow until it moves to the end of the chain. See [order.compare].
	slowWindow = 400 * time.Millisecond
	// compareInterval is the time after which the usual rate, slow links and the delay of reports are measured again.
	compareInterval = 10 * time.Second
	// maxPredecessors limits the predecessors in an answer.
	maxPredecessors = 6
)

// localHead stands for the local head in an order. A head has a different address in each network.
var localHead = netip.AddrPortFrom(netip.IPv4Unspecified(), 0)

// order assigns a predecessor to each node that fetches an artifact from the local head. The nodes form chains: the first
// node of a chain reads from the head, and each further node reads from its predecessor. Heads do not coordinate their
// orders.
type order struct {
	pieces      int   // of the artifact
	pieceLength int64 // in bytes
	link        int   // speed of the head in Mbit/s. 0: the head feeds one chain
	members     map[netip.AddrPort]*member
	list        []*member // the members in the order of their arrival. A search in thousands of members needs no map
	expired     time.Time // when update looked for nodes without reports
	usual       struct {  // the rate of a node with a usual link
		rate float64 // pieces per second
		at   time.Time
	}
	late struct { // the longest delay of a recent report
		delay time.Duration
		at    time.Time
	}
}

// member is a node in an order.
type member struct {
	report
	up          *member   // the assigned predecessor, if the predecessor is a member
	fromHead    bool      // the assigned predecessor is the local head
	joined, due time.Time // of the first and the next report
	reported    time.Time // of the last report
	expires     time.Time
	isIsolated  bool // the node cannot reach nodes in different networks
	slow        bool // the node has a slow link: only slow nodes read from the node
	slowSince   time.Time
	leaving     bool // the node gets a different predecessor after its next report
	leaves      bool // the present answer tells the node to close the connections of its successors
	samples     []sample

	shared, depth, likely int // only valid during choose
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
	canLeave   bool           // the node follows the instruction to leave. Older installers do not
	link       int            // speed of the node in Mbit/s, or 0
	position   int            // index of the first missing piece
	ahead      int            // position of the present predecessor, or 0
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
		m = o.add(now, r)
	case m.id != r.id: // a different node behind the same router
		return nil
	}
	if delay := now.Sub(m.due); delay > o.late.delay || now.Sub(o.late.at) > compareInterval {
		o.late.delay, o.late.at = delay, now
	}
	m.position, m.oldest, m.leaves, m.reported = r.position, r.oldest, false, now
	m.slow = m.slow && now.Sub(m.slowSince) < compareInterval
	from := m.up
	switch {
	case r.failed.IsValid() && r.failed == m.from:
		m.isIsolated = m.isIsolated || from != nil && from.network != m.network
		m.failed, m.leaving = r.failed, true
		o.connect(m, r.from) // choose prefers the present predecessor
	case r.from == m.from:
		available := cmp.Or(r.ahead, o.pieces) // a predecessor that is no member is complete, or still reports to a failed head
		if from != nil {
			available = max(from.position, r.ahead)
		}
		m.samples = append(m.samples, sample{now, r.position, available})
		for len(m.samples) > 3 && now.Sub(m.samples[1].at) >= slowWindow {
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
	m.due = now.Add(o.pause(now, m))
	m.expires = now.Add(max(m.due.Sub(now), o.interval()) + memberTimeout*o.interval())
	return o.ancestors(m)
}

// pause returns the time until the next report of a node. Older installers report with the shortest interval in any case.
func (o *order) pause(now time.Time, m *member) time.Duration {
	switch {
	case !m.canLeave, len(m.samples) > 0 && !o.isNear(m): // at most 128 nodes of a chain are not near
		return reportInterval
	case len(m.samples) == 0 || now.Sub(m.joined) < regroupTime:
		return o.interval()
	}
	return quietIntervals * o.interval()
}

// interval returns the unit of pauses and timeouts. Late reports show that the nodes, the network or the head are
// overloaded. A longer interval reduces the load, and extends the timeouts of the nodes.
func (o *order) interval() time.Duration {
	return min(max(reportInterval, time.Duration(len(o.list))*reportCost, 3*o.late.delay), maxReportInterval)
}

// add makes a node a member.
func (o *order) add(now time.Time, r report) *member {
	m := &member{report: r, joined: now, due: now}
	if r.from.IsValid() || r.position > 0 {
		// The node comes from a failed head, and keeps its predecessor. No new node may be inserted before the node.
		m.joined = now.Add(-regroupTime)
	}
	o.members[r.addr], o.list = m, append(o.list, m)
	o.connect(m, r.from)
	for _, s := range o.list {
		if s.up == nil && s.from == m.addr {
			s.up = m
		}
	}
	return m
}

// remove forgets a node before the next report is used.
func (o *order) remove(addr netip.AddrPort) {
	if m := o.members[addr]; m != nil {
		m.expires, o.expired = time.Time{}, time.Time{}
	}
}

// expire removes nodes without reports.
func (o *order) expire(now time.Time) {
	if now.Sub(o.expired) < reportInterval {
		return
	}
	o.expired = now
	o.list = slices.DeleteFunc(o.list, func(m *member) bool {
		if m.up != nil && now.After(m.up.expires) {
			m.up = nil
		}
		if now.After(m.expires) {
			delete(o.members, m.addr)
			return true
		}
		return false
	})
}

// connect sets the predecessor of a node.
func (o *order) connect(m *member, from netip.AddrPort) {
	m.from, m.up, m.fromHead = from, o.members[from], from == localHead
}

// assign sets the predecessor of a node. The rates of all successors of this predecessor change. If one node stays with the old
// predecessor, its rate from the shared link must not count as the rate of its own link.
func (o *order) assign(m *member, from netip.AddrPort) {
	var staying []*member
	for _, s := range o.list {
		if s.from == from {
			s.samples = nil
		} else if s.from == m.from && s != m && m.from.IsValid() {
			staying = append(staying, s)
		}
	}
	if len(staying) == 1 {
		staying[0].samples = nil
	}
	o.connect(m, from)
	m.samples = nil
}

// compare measures the link of a node, and moves a slow node to the end of the chain. A slow node receives less than 40 % of
// the usual rate.
func (o *order) compare(now time.Time, m *member) {
	rate, ok := o.linkRate(m)
	if !ok {
		return
	}
	total := rate
	var isShared, hasSuccessor bool // a successor that arrived later is not near, and shows the rate of its own link
	for _, s := range o.list {
		if s != m && s.up == m.up && s.from == m.from {
			// Even slow nodes can fill the link of the predecessor. The node then is not the cause of its low rate.
			other, ok := s.rate()
			total += other
			isShared = isShared || !s.slow || !ok || total > 0.7*o.usual.rate
		}
		hasSuccessor = hasSuccessor || s.up == m && !s.slow && o.isNear(s)
	}
	if isShared && m.fromHead && o.hasRoom(m) {
		// The speed of a card does not show a slower link between the switches.
		if isShared = rate*float64(o.pieceLength)*8 < 0.6e6*float64(m.link); isShared {
			o.link = 0
		}
	}
	switch {
	case isShared: // after failures: the node continues at the end of a chain if this is faster
		o.assign(m, o.choose(now, m))
	case now.Sub(o.usual.at) < compareInterval:
		o.usual.rate = max(o.usual.rate, rate)
		if rate < 0.4*o.usual.rate {
			m.slow, m.slowSince = true, now
			o.moveToEnd(now, m)
		}
	case hasSuccessor:
		// The first node of the first chain may have a slow link. So the second node takes its place and is compared.
		// The usual rate falls slowly, because the second node may be slow, too.
		o.usual.rate, o.usual.at = max(rate, 0.8*o.usual.rate), now
		o.moveToEnd(now, m)
	}
}

// isNear reports whether a node waited for its predecessor at its last report.
func (o *order) isNear(m *member) bool {
	n := len(m.samples)
	return n > 0 && m.samples[n-1].available-m.position < minDistance(o.pieces)
}

// linkRate returns the pieces per second of a node whose link is the limit. A node that waits for its predecessor has no
// link rate.
func (o *order) linkRate(m *member) (rate float64, ok bool) {
	if slices.ContainsFunc(m.samples, func(s sample) bool { return s.available-s.position < minDistance(o.pieces) }) {
		return 0, false
	}
	return m.rate()
}

// rate returns the pieces per second that a node has received from its present predecessor.
func (m *member) rate() (rate float64, ok bool) {
	if len(m.samples) < 3 {
		return 0, false
	}
	first, last := m.samples[0], m.samples[len(m.samples)-1]
	return float64(last.position-first.position) / last.at.Sub(first.at).Seconds(), last.at.Sub(first.at) >= slowWindow
}

// minDistance returns the pieces between two nodes from which the link of the second node limits its rate.
func minDistance(pieces int) int { return max(pieces/128, 3) }

// moveToEnd moves a node to the end of a chain. Its successors continue with its predecessor. They notice the change at once,
// because the node closes their connections. An older installer leaves its predecessor after its next report instead: then the
// successors have received their new predecessor, and the link is never idle.
func (o *order) moveToEnd(now time.Time, m *member) {
	for _, s := range o.list {
		if s.up == m {
			o.assign(s, m.from)
		}
	}
	if m.leaving, m.leaves = !m.canLeave, m.canLeave; m.canLeave {
		o.assign(m, o.choose(now, m))
	}
}

// ancestors returns the predecessor of a node, the predecessor of the predecessor, and so on, and the local head at the
// end.
func (o *order) ancestors(m *member) (list []netip.AddrPort) {
	for at := m; at.from.IsValid() && !at.fromHead && len(list) < maxPredecessors-1; {
		list = append(list, at.from)
		if at = at.up; at == nil || at == m {
			break
		}
	}
	if m.failed != localHead {
		list = append(list, localHead)
	}
	return list
}

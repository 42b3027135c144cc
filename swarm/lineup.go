package swarm

import (
	"maps"
	"net/netip"
	"slices"
	"time"
)

const (
	// quietIntervals is the number of intervals between the reports of a node that keeps up with its predecessor.
	quietIntervals = 5
	// memberTimeout is the number of intervals after a missing report until a node leaves the lineup.
	memberTimeout = 4
	// guestTimeout is the number of intervals in which all nodes of a failed head report to the next head.
	guestTimeout = 3 * reportTimeout
	// reportCost is the share of each node in the interval. So a head gets about 1,000 reports per second from quiet nodes.
	reportCost = 200 * time.Microsecond
	// memory is the time after which the head forgets a late report or a failed connection.
	memory = 10 * time.Second
	// maxPredecessors limits the predecessors in an answer.
	maxPredecessors = 4
)

// localHead stands for the local head in a lineup. A head has a different address in each network.
var localHead = netip.AddrPortFrom(netip.IPv4Unspecified(), 0)

// lineup assigns a predecessor to each node that fetches an artifact from the local head. The nodes form chains: the first
// node of a chain reads from the head, and each further node reads from its predecessor. Heads do not coordinate their
// lineups.
//
// This file handles the reports. chain.go sorts the nodes, and slow.go finds slow links.
type lineup struct {
	pieces      int                  // of the artifact
	pieceLength int64                // in bytes
	link        int                  // speed of the head in Mbit/s, or 0
	call        func(netip.AddrPort) // asks a node for a report, without waiting

	members map[netip.AddrPort]*member
	expired time.Time // when update looked for nodes without reports
	late    struct {  // the longest delay of a recent report
		delay time.Duration
		at    time.Time
	}
	chains
	supply
}

func newLineup(pieces int, pieceLength int64, link int, call func(netip.AddrPort)) *lineup {
	o := &lineup{pieces: pieces, pieceLength: pieceLength, link: link, call: call}
	o.members = map[netip.AddrPort]*member{}
	o.groups = map[[2]string]*group{}
	return o
}

// member is a node in a lineup. Each arrival reads the first fields of all members, so these fields share few cache lines.
type member struct {
	place
	assigned netip.AddrPort // the predecessor
	up       *member        // the predecessor, if the predecessor is a member
	avoided  map[netip.AddrPort]time.Time
	joined   time.Time // of the first report
	report             // the last one

	pace
	told          netip.AddrPort // the predecessor in the last answer
	reported, due time.Time      // of the last and the next report
	advanced      time.Time      // of the last report with a new position
	expires       time.Time
	settled       time.Time // until then, unknown nodes of a failed head may read from the node
	isIsolated    bool      // the node cannot reach nodes in different networks
}

// report is the state of a node.
type report struct {
	addr       netip.AddrPort
	position   int            // index of the first missing piece
	oldest     int            // index of the first piece that is not deleted
	network    string         // the network of the node, or ""
	id         string         // random name of the process
	location   string         // the switch or rack of the node, or ""
	ownNetwork bool           // the node wants only predecessors and successors in its network
	link       int            // speed of the node in Mbit/s, or 0
	ahead      int            // position of the present predecessor, or 0
	from       netip.AddrPort // the present predecessor, if any
	failed     netip.AddrPort // the assigned predecessor, if the node cannot use this predecessor
}

// update records a report and returns the predecessors for the node, the best first. The node uses the first predecessor
// that works.
func (o *lineup) update(now time.Time, r report) []netip.AddrPort {
	o.expire(now)
	m := o.members[r.addr]
	switch {
	case m == nil:
		m = &member{report: r, assigned: r.from, joined: now, due: now, advanced: now}
		o.members[r.addr] = m
		if r.position > 0 {
			m.settled = now.Add(guestTimeout * o.interval())
		}
	case m.id != r.id: // a different node behind the same router
		return nil
	}
	hasGoodLink := m.linkHealth == healthy && m.lost < maxLost/2 // lost packets are no overload
	if delay := now.Sub(m.due); hasGoodLink && delay > o.late.delay || now.Sub(o.late.at) > memory {
		o.late.delay, o.late.at = delay, now
	}
	received, elapsed := r.position-m.position, now.Sub(m.reported)
	if received != 0 {
		m.advanced = now
	}
	m.report, m.reported = r, now
	m.told = netip.AddrPort{} // the node needs no call
	switch {
	case !m.isPlaced() && o.isGuest(now, m):
	case !m.isPlaced():
		o.insert(now, m)
		o.connect()
	case r.failed == m.assigned && r.failed != localHead:
		o.avoid(now, m)
	default:
		o.measure(now, m, received, elapsed)
	}
	m.told = m.assigned
	pause := o.pause(m)
	m.due = now.Add(pause)
	m.expires = now.Add(max(pause, o.interval()) + memberTimeout*o.interval())
	return m.ancestors()
}

// isGuest reports whether a node comes from a failed head, and has arrived before its predecessor. A guest keeps its
// predecessor, and has no place yet. So the chain of the failed head keeps its order.
func (o *lineup) isGuest(now time.Time, m *member) bool {
	up := o.members[m.from]
	if !m.from.IsValid() || m.from == localHead || m.failed.IsValid() || m.ahead == o.pieces || up != nil && up.isPlaced() {
		return false
	}
	return now.Sub(m.joined) < guestTimeout*o.interval()
}

// avoid gives a node another predecessor after a failed connection.
func (o *lineup) avoid(now time.Time, m *member) {
	switch {
	case m.up == nil:
	case m.up.network != m.network:
		m.isIsolated = true
	default:
		m.up.linkHealth = max(m.up.linkHealth, poorSender)
	}
	if m.avoided == nil {
		m.avoided = map[netip.AddrPort]time.Time{}
	}
	m.avoided[m.assigned] = now
	o.sort()
}

// pause returns the time until the next report of a node.
func (o *lineup) pause(m *member) time.Duration {
	switch {
	case m.lost > 0 && m.linkHealth < slow, m.assigned == localHead:
		return reportInterval
	case m.isLimited, m.from != m.assigned:
		return o.interval()
	}
	return quietIntervals * o.interval()
}

// interval returns the unit of pauses and timeouts. Late reports show that the nodes, the network or the head are
// overloaded. A longer interval reduces the load, and extends the timeouts of the nodes.
func (o *lineup) interval() time.Duration {
	return min(max(reportInterval, time.Duration(len(o.members))*reportCost, 3*o.late.delay), maxReportInterval)
}

// mustWait reports whether a node gets no data, because an earlier node of its chain is catching up.
func (o *lineup) mustWait(now time.Time, m *member) bool {
	if m.advanced.Equal(now) || m.from != m.assigned || m.isLimited {
		return false
	}
	for up := m.up; up != nil; up = up.up {
		if up.position < m.position && now.Sub(up.advanced) < 2*quietIntervals*o.interval() {
			return true
		}
	}
	return false
}

// remove forgets a node before the next report is used.
func (o *lineup) remove(addr netip.AddrPort) {
	if m := o.members[addr]; m != nil {
		m.expires, o.expired = time.Time{}, time.Time{}
	}
}

// expire forgets nodes without reports, and old failures.
func (o *lineup) expire(now time.Time) {
	if now.Sub(o.expired) < reportInterval {
		return
	}
	o.expired = now
	for addr, m := range o.members {
		maps.DeleteFunc(m.avoided, func(_ netip.AddrPort, at time.Time) bool { return now.Sub(at) > memory })
		if now.After(m.expires) {
			delete(o.members, addr)
		}
	}
	o.list = slices.DeleteFunc(o.list, func(m *member) bool { return now.After(m.expires) })
	o.connect()
}

// ancestors returns the predecessor of a node, the predecessor of the predecessor, and so on, and the local head at the
// end.
func (m *member) ancestors() (list []netip.AddrPort) {
	for at := m; at != nil && at.assigned != localHead && len(list) < maxPredecessors-1; at = at.up {
		list = append(list, at.assigned)
	}
	return append(list, localHead)
}

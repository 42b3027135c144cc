package swarm

import (
	"math"
	"net/netip"
	"time"
)

const (
	// regroupTime is the time after the first report of a new node in which nodes of other locations may be inserted
	// before the node. An insertion delays the node by at most this time.
	regroupTime = time.Second
	// longChain is the number of nodes from which a head with a fast link starts a further chain.
	longChain = 64

	// Values of member.depth, besides the number of nodes from the head to the member.
	unknown, unconnected = 0, -1
)

// rank orders the candidates of choose.
type rank struct{ cost, distance int } // distance is 0 for the same location

func (r rank) less(other rank) bool {
	return r.cost < other.cost || r.cost == other.cost && r.distance < other.distance
}

// choose returns the predecessor with the lowest cost for a node, or the zero value if no predecessor is left. The cost is
// the expected delay, in pieces: the node waits until the predecessor has the next piece, and shares the link of the
// predecessor with other successors. Among equal predecessors, a new node takes the end of the shortest chain.
func (o *order) choose(now time.Time, m *member) (best netip.AddrPort) {
	headShared, failed := o.countShared(m)
	lowest := rank{math.MaxInt, 0}
	consider := func(position, shared, depth int, isPreferred bool) bool {
		r := rank{cost: max(m.position-position, 0) + shared}
		switch {
		case isPreferred:
		case m.position == 0:
			r.distance = 1 + depth
		default:
			r.distance = 1 + max(position-m.position, 0) // the more advanced nodes stay free for advanced successors
		}
		if !r.less(lowest) {
			return false
		}
		lowest = r
		return true
	}
	if m.failed != localHead {
		depth := math.MaxInt - 1 // without a long chain, the link of the head stays free for kernels
		if o.hasRoom(m) {
			headShared, depth = 0, longChain-1
		}
		consider(o.pieces, headShared, depth, m.fromHead)
		best = localHead
	}
	m.depth = unconnected // the successors of m are no candidates
	for _, c := range o.list {
		if c == m || c == failed || c.shared > lowest.cost || c.slow && !m.slow || c.oldest > m.position {
			continue
		}
		isReachable := !m.isIsolated && !c.isIsolated && m.accepts(c) || c.network == m.network
		if isReachable && o.findDepth(now, c) > 0 && consider(c.likely, c.shared, c.depth, c == m.up || m.location != "" && c.location == m.location) {
			best = c.addr
		}
	}
	if lowest.distance > 0 {
		if c := o.insert(now, m); c != nil {
			return c.addr
		}
	}
	return best
}

// countShared prepares the fields shared and depth of all members for choose. shared is the number of pieces that the
// successors of a member receive while m needs data. countShared returns this number for the head, and the failed predecessor
// of m.
func (o *order) countShared(m *member) (head int, failed *member) {
	for _, s := range o.list {
		s.shared, s.depth = 0, unknown
	}
	failed = o.members[m.failed]
	for _, s := range o.list {
		// A slow successor needs only a small part of the link, and a failed successor needs nothing.
		if s == m || s == failed || s.slow && !m.slow {
			continue
		}
		if pieces := o.pieces - max(s.position, m.position); s.up != nil {
			s.up.shared += pieces
		} else if s.fromHead {
			head += pieces
		}
	}
	return head, failed
}

// hasRoom reports whether the head can feed a node besides the first nodes of its other chains, with half of its link. The other
// half is for kernels and initrds.
func (o *order) hasRoom(m *member) bool {
	if m.link == 0 || o.link < 4*m.link || len(o.list) <= longChain {
		return false
	}
	used := m.link
	for _, s := range o.list {
		if s.fromHead && s != m {
			used += max(s.link, m.link)
		}
	}
	return used <= o.link/2
}

// findDepth returns the number of nodes from the local head to a member, or unconnected. findDepth also estimates the present
// position of the member, because the last report of a quiet node is several seconds old.
func (o *order) findDepth(now time.Time, m *member) int {
	if m.depth != unknown {
		return m.depth
	}
	m.depth, m.likely = unconnected, m.position // for nodes that read from each other
	limit := o.pieces
	switch {
	case m.fromHead:
		m.depth = 1
	case m.up != nil && o.findDepth(now, m.up) > 0:
		m.depth, limit = m.up.depth+1, m.up.likely
	}
	if !m.slow {
		m.likely = max(m.position, min(m.position+int(o.usual.rate*now.Sub(m.reported).Seconds()), limit))
	}
	return m.depth
}

// accepts reports whether the networks of two nodes allow a transfer between them.
func (m *member) accepts(other *member) bool {
	return !m.ownNetwork && !other.ownNetwork || m.network == other.network
}

// insert returns a node in the location of m whose successor is in a different location, and moves the successor behind m.
// So the data passes each link between two locations about once. It returns nil if all such successors started too long
// ago.
func (o *order) insert(now time.Time, m *member) *member {
	if m.location == "" || now.Sub(m.joined) > 0 {
		return nil
	}
	for _, s := range o.list {
		c := s.up
		if s != m && c != nil && c != m && c.location == m.location && s.location != m.location && c.oldest == 0 && c.network == m.network &&
			now.Sub(s.joined) < regroupTime && s.accepts(m) {
			o.assign(s, m.addr)
			return c
		}
	}
	return nil
}

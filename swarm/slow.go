package swarm

import (
	"cmp"
	"math"
	"net/netip"
	"slices"
	"time"
)

const (
	// tolerance is the share of the expected rate below which a node loses time.
	tolerance = 0.97
	// maxLost is the time that a node may lose until its link counts as slow. Long transfers allow more: see [lineup.patience].
	maxLost = 250 * time.Millisecond
	// payload is the share of a link that the headers of TCP, IP and Ethernet leave for data.
	payload = 0.94
)

// linkHealth is what the head knows about the link of a node. A higher value moves the node to the back.
type linkHealth int

const (
	healthy    linkHealth = iota
	suspect               // was slow behind a neighbour, and either of them may be the cause. Moves to the end of the wave
	poorSender            // had two slow successors, or a successor has lost the connection
	slow                  // was slow behind another predecessor too
)

// pace is the measurement of the link from the predecessor to a node.
type pace struct {
	isConnected bool           // at the last report, the node has read from its present predecessor
	isLimited   bool           // at the last report, the predecessor was so far ahead that the link limited the rate
	lost        time.Duration  // see tolerance
	slowBehind  netip.AddrPort // the last predecessor from which the node has received slowly
	victims     int            // number of successors that were slow
}

// supply is the part of a lineup that measures the first nodes of the chains. No other node needs a higher rate.
type supply struct {
	received, seconds float64   // sums in which old reports fade
	began, nextTrial  time.Time // see [lineup.tryOtherFirst]
}

// rate returns the pieces per second of a first node, or 0.
func (s *supply) rate() float64 {
	if s.seconds == 0 {
		return 0
	}
	return s.received / s.seconds
}

func (s *supply) add(now time.Time, received int, elapsed time.Duration) {
	if s.began.IsZero() {
		s.began = now
	}
	const fade = 0.9
	s.received = fade*s.received + float64(received)
	s.seconds = fade*s.seconds + elapsed.Seconds()
}

// minDistance returns the pieces between two nodes from which the link of the second node limits its rate.
func minDistance(pieces int) int { return max(pieces/128, 3) }

// cardRate returns the pieces per second that the network cards allow. The rate of unknown cards is infinite.
func (o *lineup) cardRate() float64 {
	mbit := min(cmp.Or(o.link, o.fastest), cmp.Or(o.fastest, o.link))
	if mbit == 0 {
		return math.Inf(1)
	}
	return payload * 1e6 / 8 * float64(mbit) / float64(o.pieceLength)
}

// measure updates the lost time of a node after a report. A node with too much lost time moves back.
func (o *lineup) measure(now time.Time, m *member, received int, elapsed time.Duration) {
	available := o.pieces
	if m.up != nil {
		available = max(m.up.position, m.ahead)
	}
	wasLimited, wasConnected := m.isLimited, m.isConnected
	distance := available - m.position
	m.isConnected = m.from == m.assigned
	m.isLimited = m.isConnected && distance >= minDistance(o.pieces)
	if !wasConnected || !m.isLimited || o.sharesPredecessor(m) {
		m.lost = 0
		return
	}
	expected := o.cardRate()
	if m.up == nil {
		o.add(now, received, elapsed)
	} else {
		expected = min(expected, o.rate())
	}
	if expected < 0.01 {
		return
	}
	pieceTime := time.Duration(float64(time.Second) / expected)
	m.lost += time.Duration(tolerance*float64(elapsed)) - time.Duration(received)*pieceTime
	m.lost = max(m.lost, 0)
	if !wasLimited { // the node may have waited for data. A single pause is no slow link either
		m.lost = min(m.lost, time.Duration(distance)*pieceTime, maxLost)
	}
	if !wasLimited || m.lost <= pieceTime+o.patience(m, received, pieceTime) {
		return
	}
	m.lost = 0
	if m.up == nil {
		o.tryOtherFirst(now, m)
	} else {
		o.moveBack(m)
	}
}

// patience returns the time that a node may lose before the node moves.
func (o *lineup) patience(m *member, received int, pieceTime time.Duration) time.Duration {
	patience := max(maxLost, o.late.delay, time.Duration(o.pieces/64)*pieceTime)
	switch {
	case m.linkHealth == slow:
		return 8 * patience
	case received == 0: // the predecessor may be dead
		return max(patience, 2*frameTimeout*o.interval())
	case m.up != nil && (m.linkHealth > healthy || m.up.victims > 0): // the second finding
		return patience / 2
	}
	return patience
}

// sharesPredecessor reports whether another node reads from the same node, or has not heard of its new predecessor yet.
func (o *lineup) sharesPredecessor(m *member) bool {
	if m.up == nil {
		return false
	}
	return m.reported.Before(m.up.settled) || slices.ContainsFunc(o.list, func(s *member) bool { return s != m && (s.up == m.up || s.told == m.assigned) })
}

// tryOtherFirst handles a first node that is slower than the network cards. The head may be the cause, so the trials get rarer.
// With unknown cards, only waiting nodes are a reason for a trial.
func (o *lineup) tryOtherFirst(now time.Time, m *member) {
	if o.count > 1 && o.rate() < 0.8*o.cardRate() { // a card does not show a slower link between the switches
		o.areJoined = true
		o.startOver()
		return
	}
	next := slices.IndexFunc(o.list, func(s *member) bool { return s.up == m && (s.linkHealth < slow || m.linkHealth == slow) })
	isWaiting := func(s *member) bool { return s.up != nil && s.from == s.assigned && !s.isLimited }
	if next < 0 || now.Before(o.nextTrial) || o.fastest == 0 && !slices.ContainsFunc(o.list, isWaiting) {
		return
	}
	o.nextTrial = now.Add(min(2*now.Sub(o.began), memory))
	if m.linkHealth == healthy {
		o.moveBack(m)
		return
	}
	m.linkHealth = max(m.linkHealth, poorSender, o.list[next].linkHealth)
	m.slowRank = o.nextRank()
	o.sort()
}

// startOver sorts the nodes after a change of the rules, and discards their measurements.
func (o *lineup) startOver() {
	for _, m := range o.list {
		m.pace = pace{}
	}
	o.sort()
}

// moveBack gives a node with a slow link another place. The next measurements show whether the node, its predecessor or an uplink is
// the cause.
func (o *lineup) moveBack(m *member) {
	if m.rack == 0 && o.sortByAddress() {
		return
	}
	wasSlowElsewhere := m.slowBehind.IsValid() && m.slowBehind != m.assigned
	m.slowBehind = m.assigned
	switch {
	case m.linkHealth == slow, m.linkHealth > healthy && wasSlowElsewhere:
		m.linkHealth = slow
		m.slowRank = o.nextRank()
	case m.linkHealth == poorSender:
		m.slowRank = o.nextRank()
	case m.linkHealth == suspect, m.isNeighbour(m.up):
		m.linkHealth = suspect
		m.blamePredecessor()
	default:
		m.blamePredecessor()
		o.rotate(m)
	}
	o.sort()
}

// sortByAddress ends the order of arrival for nodes without a location, because the chain may cross an uplink several times.
// The result tells whether a node has moved.
func (o *lineup) sortByAddress() bool {
	if o.byAddress {
		return false
	}
	o.byAddress = true
	for _, m := range o.list {
		if m.rack == 0 {
			m.rank = 0
		}
	}
	if slices.IsSortedFunc(o.list, o.compare) {
		return false
	}
	o.startOver()
	return true
}

// isNeighbour reports whether another node is a healthy node of the same wave and rack. other may be nil.
func (m *member) isNeighbour(other *member) bool {
	return other != nil && other.wave == m.wave && other.rack == m.rack && other.linkHealth == healthy
}

// rotate moves the first node of a rack to the end of the rack, so the uplink gets no further load. If all nodes were slow in
// the first place, the rack moves behind the other racks. A single node that stays slow is a suspect.
func (o *lineup) rotate(m *member) {
	size := 0
	for _, s := range o.list {
		if m.isNeighbour(s) {
			size++
		}
	}
	m.rank = o.nextRank()
	m.rotations++
	switch {
	case size == 1 && m.rotations > 1:
		m.linkHealth = suspect
	case m.rack > 0 && m.rotations%size == 0:
		m.rack = o.nextRank()
	}
}

// blamePredecessor counts a slow link against the predecessor of a node. The second time, the predecessor is the probable cause.
func (m *member) blamePredecessor() {
	up := m.up
	if up == nil {
		return
	}
	up.victims++
	switch {
	case up.victims < 2:
	case up.rack > 0 && up.rack != m.rack && up.linkHealth == healthy && up.isNeighbour(up.up):
		// An uplink may be the cause. So the predecessor moves one place forward, and sends to a neighbour.
		up.rank, up.up.rank = up.up.rank, up.rank
	default:
		up.linkHealth = max(up.linkHealth, poorSender)
	}
}

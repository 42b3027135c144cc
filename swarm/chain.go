package swarm

import (
	"cmp"
	"net/netip"
	"slices"
	"time"
)

const (
	// waveTime is the time after the arrival of a node in which later nodes may get a place before the node. The node waits until
	// they have caught up.
	waveTime = 30 * time.Second
	// If crowdSize nodes without a location arrive within crowdTime, they get the order of their addresses at once. Fewer nodes
	// are often in one rack, where sorting only interrupts their transfers.
	crowdSize = 16
	crowdTime = time.Second
	// maxAvoided is the number of live predecessors that a node must fail to reach until the node reads from the head.
	maxAvoided = 3
)

// chains is the part of a lineup that sorts the nodes.
type chains struct {
	list      []*member            // sorted by [chains.compare]
	groups    map[[2]string]*group // by network and location
	wave      int                  // of the last arrival
	ranks     int                  // see nextRank
	crowd     []*member            // the nodes without a location that have arrived together
	fastest   int                  // speed of the fastest node in Mbit/s, or 0
	count     int                  // number of chains
	areJoined bool                 // the head has turned out to be too slow for several chains
	byAddress bool                 // a link was slow, so nodes without a location get rank 0
}

// group has the nodes of a rack. Without a location, a group is a block of 256 addresses.
type group struct {
	number    int // selects the chain
	rack      int // the rank of the rack, or 0 for a block of addresses
	rotations int // see [lineup.rotate]
}

// place decides the position of a node in the list.
type place struct {
	*group         // nil for a guest
	wave       int // nodes never wait for a later wave
	rank       int // within the rack
	linkHealth linkHealth
	slowRank   int // nodes that stay slow take turns at the front. So a node that only seemed slow can finish
}

func (p *place) isPlaced() bool { return p.group != nil }

// chainOf returns the number of the chain of a node.
func (c *chains) chainOf(m *member) int { return m.number % c.count }

// compare defines the order of the nodes. The nodes of a rack follow each other, so the data of a wave enters and leaves each rack once.
func (c *chains) compare(a, b *member) int {
	return cmp.Or(
		cmp.Compare(c.chainOf(a), c.chainOf(b)),
		cmp.Compare(a.wave, b.wave),
		cmp.Compare(a.linkHealth, b.linkHealth),
		cmp.Compare(a.slowRank, b.slowRank),
		cmp.Compare(a.network, b.network),
		cmp.Compare(a.rack, b.rack),
		cmp.Compare(a.rank, b.rank),
		a.addr.Compare(b.addr))
}

// nextRank returns a rank after all others.
func (c *chains) nextRank() int {
	c.ranks++
	return c.ranks
}

// rankOf returns the rank of a new node. Nodes with the same rank have the order of their addresses.
func (o *lineup) rankOf(now time.Time, m *member) int {
	switch {
	case m.location != "" || m.position > 0:
		return o.nextRank()
	case o.byAddress:
		return 0
	case len(o.crowd) > 0 && now.Sub(o.crowd[0].joined) > crowdTime:
		o.crowd = nil
	}
	o.crowd = append(o.crowd, m)
	if len(o.crowd) < crowdSize {
		return o.nextRank()
	}
	if len(o.crowd) == crowdSize {
		for _, s := range o.crowd {
			s.rank = o.crowd[0].rank
		}
		o.sort()
	}
	return o.crowd[0].rank
}

// insert gives a place to a node, and to the guests that read from the node.
func (o *lineup) insert(now time.Time, m *member) {
	waveBegan := now.Add(-waveTime)
	closesWave := func(s *member) bool { return s.wave == o.wave && (s.joined.Before(waveBegan) || s.oldest > m.position) }
	if slices.ContainsFunc(o.list, closesWave) {
		o.wave++
	}
	m.place = place{group: o.groupOf(m), wave: o.wave, rank: o.rankOf(now, m)}
	if o.count == 0 || m.link > o.fastest {
		o.fastest = max(o.fastest, m.link)
		o.sort()
	}
	at, _ := slices.BinarySearchFunc(o.list, m, o.compare)
	o.list = slices.Insert(o.list, at, m)
	if len(o.list) == len(o.members) {
		return
	}
	for _, guest := range o.members {
		if !guest.isPlaced() && guest.from == m.addr {
			o.insert(now, guest)
			return
		}
	}
}

// groupOf returns the group of a node.
func (c *chains) groupOf(m *member) *group {
	block := netip.PrefixFrom(m.addr.Addr(), m.addr.Addr().BitLen()-8).Masked()
	key := [2]string{m.network, cmp.Or(m.location, block.String())}
	if c.groups[key] == nil {
		g := &group{number: len(c.groups)}
		if m.location != "" {
			g.rack = c.nextRank()
		}
		c.groups[key] = g
	}
	return c.groups[key]
}

// sort restores the order after a change of places. The chains use half of the link of the head. The other half is for kernels and
// initrds.
func (o *lineup) sort() {
	o.count = 1
	if o.fastest > 0 && !o.areJoined {
		o.count = max(o.link/2/o.fastest, 1)
	}
	slices.SortFunc(o.list, o.compare)
	o.connect()
}

// connect derives the predecessors from the list, and calls the nodes whose predecessor changes.
func (o *lineup) connect() {
	for i, m := range o.list {
		m.up = o.before(i)
		from := localHead
		switch {
		case m.up != nil:
			from = m.up.addr
		case o.readsFromComplete(m):
			from = m.from
		}
		if from == m.assigned {
			continue
		}
		if m.told.IsValid() && m.told == m.assigned {
			o.call(m.addr)
		}
		m.assigned = from
		m.isConnected, m.isLimited, m.lost = false, false, 0
	}
}

// before returns the nearest earlier node of the same chain that can serve the node with index i, or nil.
func (o *lineup) before(i int) *member {
	m := o.list[i]
	if len(m.avoided) >= maxAvoided && o.isCutOff(m) {
		return nil
	}
	for _, up := range slices.Backward(o.list[:i]) {
		if up.group != m.group && o.chainOf(up) != o.chainOf(m) {
			break
		}
		if up.canServe(m) {
			return up
		}
	}
	return nil
}

// canServe reports whether a node is a possible predecessor of another node.
func (m *member) canServe(next *member) bool {
	if m.oldest > next.position || m.linkHealth > max(next.linkHealth, suspect) || next.avoids(m.addr) {
		return false
	}
	return m.network == next.network || !m.ownNetwork && !m.isIsolated && !next.ownNetwork && !next.isIsolated
}

// avoids reports whether the node still pauses a predecessor after a failure.
func (m *member) avoids(addr netip.AddrPort) bool {
	return len(m.avoided) > 0 && m.reported.Sub(m.avoided[addr]) < predecessorPause
}

// isCutOff reports whether a node cannot reach other nodes, for example because its switch isolates the ports.
func (o *lineup) isCutOff(m *member) bool {
	alive := 0
	for addr, failed := range m.avoided {
		if up := o.members[addr]; up != nil && up.reported.After(failed) {
			alive++
		}
	}
	return alive >= maxAvoided
}

// readsFromComplete reports whether the assigned predecessor of a node has the whole artifact, and has ended its reports.
// The node keeps this predecessor, so the data does not cross the uplink again.
func (o *lineup) readsFromComplete(m *member) bool {
	return m.from.IsValid() && m.from == m.assigned && m.ahead == o.pieces && o.members[m.from] == nil && !m.avoids(m.from)
}

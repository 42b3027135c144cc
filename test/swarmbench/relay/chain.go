package relay

import (
	"slices"
	"sync"
	"time"
)

const (
	// lag is the number of pieces by which the predecessor of a link-limited node is ahead.
	lag = 8
	// window is the time in which the head measures the rate of a node.
	window = 1300 * time.Millisecond
	// maxPredecessors limits the list of predecessors of a node.
	maxPredecessors = 6
)

// chain is the order of the nodes of a head. Heads do not coordinate their chains.
type chain struct {
	head  string
	total int // pieces of the image

	mu    sync.Mutex
	nodes []*member
}

// member is a node in a chain.
type member struct {
	addr        string
	predecessor string
	move        string // new predecessor, until the next report of the node
	slow        bool   // no node has a slow node as its predecessor
	have        int
	samples     []sample
}

// sample is the progress of a node and of its predecessor.
type sample struct {
	time        time.Time
	have, ahead int
}

// join appends a new node to the chain and returns the addresses of its predecessors, nearest first, then the head.
func (c *chain) join(addr string) []string {
	c.mu.Lock()
	defer c.mu.Unlock()
	i := c.index(addr)
	if i < 0 {
		i = len(c.nodes)
		c.nodes = append(c.nodes, &member{addr: addr})
	}
	var predecessors []string
	for _, m := range slices.Backward(c.nodes[:i]) {
		if !m.slow && len(predecessors) < maxPredecessors {
			predecessors = append(predecessors, m.addr)
		}
	}
	predecessors = append(predecessors, c.head)
	c.nodes[i].predecessor = predecessors[0]
	return predecessors
}

func (c *chain) index(addr string) int {
	return slices.IndexFunc(c.nodes, func(m *member) bool { return m.addr == addr })
}

// report stores the progress of a node and returns the address of a new predecessor, or "".
//
// A node is link-limited if its predecessor is ahead by several pieces for a second: the link of the node is the limit, and
// not the predecessor. A link-limited node with less than half of the rate of the fastest link-limited node is slow. A slow
// node moves to the end of the chain, and its successor moves to its predecessor.
func (c *chain) report(addr string, have, ahead int) string {
	c.mu.Lock()
	defer c.mu.Unlock()
	i := c.index(addr)
	if i < 0 {
		return ""
	}
	m := c.nodes[i]
	now := time.Now()
	m.have = have
	m.samples = append(m.samples, sample{now, have, ahead})
	for now.Sub(m.samples[0].time) > window {
		m.samples = m.samples[1:]
	}
	if m.move != "" {
		return m.follow(m.move)
	}
	rate := m.linkRate()
	if rate == 0 || m.slow || have == c.total {
		return ""
	}
	fastest := 0.0
	for _, n := range c.nodes {
		fastest = max(fastest, n.linkRate())
	}
	if rate > fastest/2 {
		return ""
	}
	m.slow = true
	for _, n := range c.nodes {
		if n.predecessor == addr {
			n.move = m.predecessor
		}
	}
	for _, n := range slices.Backward(c.nodes[i+1:]) {
		if !n.slow && n.have > 0 {
			return m.follow(n.addr)
		}
	}
	return ""
}

// follow sets the predecessor and returns its address. The measurement of the rate starts again.
func (m *member) follow(predecessor string) string {
	m.predecessor, m.move, m.samples = predecessor, "", nil
	return predecessor
}

// linkRate returns the rate of a link-limited node in pieces per second, and 0 for all other nodes.
func (m *member) linkRate() float64 {
	if len(m.samples) < 5 {
		return 0
	}
	for _, s := range m.samples {
		if s.ahead-s.have < lag {
			return 0
		}
	}
	first, last := m.samples[0], m.samples[len(m.samples)-1]
	return float64(last.have-first.have) / last.time.Sub(first.time).Seconds()
}

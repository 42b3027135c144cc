package netguard

import (
	"net/netip"
	"sync"
)

// Counter limits how many connections or transfers are open at the same time, in total and for each
// source. A source is an IPv4 address, or an IPv6 network of 64 bits, as one machine can use every
// address of such a network. See [Counter.Distinguish] for the exception.
type Counter struct {
	limit, each int // in total, and for each source

	mu        sync.Mutex
	total     int
	of        map[netip.Prefix]int
	clients   map[netip.Addr]client
	isMachine func(netip.Addr) bool
}

// client is an address with open connections. It keeps its source until the last of them ends.
type client struct {
	source netip.Prefix
	open   int
}

// NewCounter returns a counter with a limit for all sources. The limit of one source is a quarter.
func NewCounter(limit int) *Counter {
	return NewShares(limit, limit/4)
}

// NewShares returns a counter with a limit for all sources, and a limit for each source.
func NewShares(limit, each int) *Counter {
	return &Counter{limit: limit, each: each, of: map[netip.Prefix]int{}, clients: map[netip.Addr]client{}}
}

// Distinguish makes each IPv6 address for which isMachine returns true a source of its own. Otherwise, all nodes of a network
// would share one limit. The remaining addresses of their network are still one source. isMachine may be nil.
func (c *Counter) Distinguish(isMachine func(netip.Addr) bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.isMachine = isMachine
}

// Add counts a new connection or transfer, or returns false if a limit is reached. The caller calls
// Remove at the end.
func (c *Counter) Add(from netip.Addr) bool {
	_, added := c.add(from)
	return added
}

// add is like Add, and also returns the source of the address.
func (c *Counter) add(from netip.Addr) (source netip.Prefix, added bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	k, isOpen := c.clients[from]
	if !isOpen {
		k.source = c.sourceOf(from)
	}
	if c.total >= c.limit || c.of[k.source] >= c.each {
		return k.source, false
	}
	c.change(from, k, +1)
	return k.source, true
}

// Remove is the opposite of Add.
func (c *Counter) Remove(from netip.Addr) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.change(from, c.clients[from], -1)
}

func (c *Counter) change(from netip.Addr, k client, by int) {
	c.total += by
	c.of[k.source] += by
	k.open += by
	c.clients[from] = k
	if k.open == 0 {
		delete(c.clients, from)
	}
	if c.of[k.source] == 0 {
		delete(c.of, k.source)
	}
}

// full reports whether the source has reached its own limit.
func (c *Counter) full(source netip.Prefix) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.of[source] >= c.each
}

func (c *Counter) sourceOf(a netip.Addr) netip.Prefix {
	a = a.Unmap().WithZone("")
	if a.Is4() || c.isMachine != nil && c.isMachine(a) {
		return netip.PrefixFrom(a, a.BitLen())
	}
	return netip.PrefixFrom(a, 64).Masked()
}

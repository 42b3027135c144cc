package bootserver

import (
	"net/netip"
	"sync/atomic"

	"github.com/clustervision/luna/agent/mesh"
	"github.com/clustervision/luna/dns"
)

// staleTTL is the TTL of DNS answers in seconds while the inventory of the local head may be old.
const staleTTL = 5

func newDNS(m *mesh.Mesh) *dns.Server {
	var served atomic.Bool // the inventory has been usable since the start
	ttl := func() uint32 {
		s := m.State()
		if ttl := ttlOf(s); ttl > 0 {
			served.Store(true)
			return ttl
		}
		if s == mesh.CatchingUp && served.Load() {
			return staleTTL // after a pause, or at the end of a time without a leader
		}
		return 0
	}
	return dns.New(dns.Config{Port: m.Config.DNSPort, View: m.Present, Changed: m.PresentChanged, TTL: ttl, Logger: m.Log})
}

// ttlOf returns the largest TTL of DNS answers for a state of the local head, or 0 if remote heads must answer.
//
// Without contact to a leader, the head answers from the last inventory without a time limit, because running nodes
// need names even if the majority of the heads is lost.
func ttlOf(s mesh.State) uint32 {
	switch r := s.Rights(); {
	case r.Newest:
		return dns.MaxTTL
	case s == mesh.CatchingUp || !r.Member:
		return 0
	}
	return staleTTL
}

// addDNS adds a DNS service for each address of the local head in a network of the inventory.
func (s *Server) addDNS(wanted map[service]func() (runner, error), addresses []netip.Prefix) {
	inv := s.mesh.View()
	if c, ok := inv.Cluster(); !ok || !c.DNS || s.mesh.Config.DNSPort < 0 {
		return
	}
	for _, p := range addresses {
		addr := p.Addr()
		if _, ok := inv.NetworkOf(addr); ok {
			wanted[service{name: "DNS on " + addr.String(), addr: addr}] = func() (runner, error) { return s.dns.Listen(addr) }
		}
	}
}

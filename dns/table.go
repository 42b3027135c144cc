package dns

import (
	"encoding/hex"
	"math/rand/v2"
	"net/netip"
	"slices"
	"strings"

	miekg "github.com/miekg/dns"

	"github.com/clustervision/luna/inventory"
)

// MaxTTL is the largest TTL of the records of a [Server] in seconds. A client therefore gets a changed address after
// half a minute. The zone files for BIND have the longer times of Luna 1.2, because makedns writes the files rarely.
const MaxTTL = 30

// Times in the SOA record for secondary name servers, in seconds. NOTIFY announces a change earlier.
const (
	liveRefresh = 300
	liveRetry   = 60
)

// maxAliases is the largest number of CNAME records in an answer.
const maxAliases = 8

// table contains the data for answers. A table is immutable.
type table struct {
	zones       map[string]*zoneTable // by canonical name
	clients     []netip.Prefix        // networks of the cluster, and addresses of heads
	withZone    []netip.Prefix        // networks whose reverse names belong to the heads
	mtus        map[netip.Prefix]int  // of the networks with this setting
	forwarders  []netip.Addr
	secondaries []netip.Addr
}

// zoneTable contains the records of a zone by name.
type zoneTable struct {
	Zone             // without the SOA record and the records of nodes
	apex      string // canonical name of the zone
	soa       *miekg.SOA
	nodes     nodeZones
	names     map[string][]miekg.RR // by canonical name; also names without records above other names
	delegates bool                  // the zone contains delegations
}

// Forwarders returns the name servers for names outside of the zones. Heads that answer DNS are left out, because
// heads would send the queries in a circle.
func Forwarders(inv *inventory.Inventory) []netip.Addr {
	c, ok := inv.Cluster()
	if !ok {
		return nil
	}
	return slices.DeleteFunc(slices.Clone(c.DNSForwarders), func(a netip.Addr) bool {
		_, isHead := inv.HeadAt(a)
		_, served := inv.NetworkOf(a)
		return isHead && served
	})
}

// newZoneTable takes the records of z and shortens their TTL.
func newZoneTable(z Zone, nodes nodeZones) *zoneTable {
	soa := z.Records[0].(*miekg.SOA)
	soa.Refresh, soa.Retry, soa.Minttl, soa.Hdr.Ttl = liveRefresh, liveRetry, MaxTTL, MaxTTL
	z.Records = z.Records[1:]
	t := &zoneTable{Zone: z, apex: miekg.CanonicalName(z.Name), soa: soa, nodes: nodes, names: make(map[string][]miekg.RR, len(z.Records))}
	for _, rr := range z.Records {
		h := rr.Header()
		h.Ttl = min(h.Ttl, MaxTTL)
		name := miekg.CanonicalName(h.Name)
		t.names[name] = append(t.names[name], rr)
		t.delegates = t.delegates || h.Rrtype == miekg.TypeNS && len(name) > len(z.Name)
		for above := parent(name); len(above) > len(z.Name); above = parent(above) {
			if _, known := t.names[above]; known {
				break
			}
			t.names[above] = nil
		}
	}
	return t
}

// at returns the records of a canonical name in the zone. exists is also true for a name above other names.
func (t *zoneTable) at(name string) (records []miekg.RR, exists bool) {
	others, known := t.names[name]
	if name == t.apex {
		return append([]miekg.RR{t.soa}, others...), true
	}
	records, exists = t.nodes.find(t.apex, name, false)
	if len(records)+len(others) == 0 {
		records, exists = t.nodes.find(t.apex, name, true)
	}
	return append(records, others...), exists || known
}

// records returns all records except the SOA record.
func (t *zoneTable) records() []miekg.RR {
	return slices.Concat(t.Records, t.nodes.all(t.apex, func(name string) bool {
		records, _ := t.nodes.find(t.apex, name, false)
		return len(records)+len(t.names[name]) == 0
	}))
}

// parent returns the name without the first label, and "" for a name with one label.
func parent(name string) string {
	next, _ := miekg.NextLabel(name, 0)
	return name[next:]
}

// isClient reports whether the server forwards queries of the address.
func (t *table) isClient(a netip.Addr) bool {
	return a.IsLoopback() || contains(t.clients, a)
}

// udpLimit returns the length of the longest answer that reaches an address in one packet.
func (t *table) udpLimit(a netip.Addr) int {
	headers := 20 + 8 // of IP and UDP
	if a.Is6() {
		headers = 40 + 8
	}
	for network, mtu := range t.mtus {
		if network.Contains(a) {
			return min(udpSize, mtu-headers)
		}
	}
	return udpSize
}

func contains(networks []netip.Prefix, a netip.Addr) bool {
	return slices.ContainsFunc(networks, func(p netip.Prefix) bool { return p.Contains(a) })
}

// answers reports whether the records of a name in a partial zone decide a query. A name with an address has no further
// addresses: the name servers of the site may not know the name, and their NXDOMAIN would cancel the known address.
func answers(records []miekg.RR, rrtype uint16) bool {
	return slices.ContainsFunc(records, func(rr miekg.RR) bool {
		has := rr.Header().Rrtype
		return has != miekg.TypeSOA && (has == rrtype || has == miekg.TypeCNAME || isAddress(rr) && (rrtype == miekg.TypeA || rrtype == miekg.TypeAAAA))
	})
}

// zoneOf returns the zone with the longest name that contains the canonical name, or nil.
func (t *table) zoneOf(name string) *zoneTable {
	for ; name != ""; name = parent(name) {
		if z, ok := t.zones[name]; ok {
			return z
		}
	}
	return nil
}

// remainder is the part of a query that the zones do not answer: a name outside of the zones, the target of an alias
// outside of the zones, or a name in a delegated zone.
type remainder struct {
	name      string // "": the answer is complete
	servers   []netip.Addr
	recursive bool // the servers resolve every name
}

// resolve adds the answer of the zones for the name to m (RFC 1034 §4.3.2).
func (t *table) resolve(m *miekg.Msg, name string) remainder {
	rrtype := m.Question[0].Qtype
	for range maxAliases {
		name = miekg.CanonicalName(name)
		z := t.zoneOf(name)
		if z == nil {
			return remainder{name, t.forwarders, true}
		}
		if ns := z.delegation(name); ns != nil {
			var servers []netip.Addr
			m.Ns = ns
			m.Extra, servers = t.glue(ns)
			if len(servers) == 0 {
				return remainder{name, t.forwarders, true}
			}
			return remainder{name, servers, false}
		}
		records, exists := z.find(name)
		if z.partial && !answers(records, rrtype) {
			return remainder{name, t.forwarders, true}
		}
		m.Authoritative = m.Authoritative || len(m.Answer) == 0 // the flag refers to the first name
		if rrtype == miekg.TypeANY && len(records) > 0 {        // the records of one type are enough (RFC 8482 §4.1)
			rrtype = records[0].Header().Rrtype
		}
		found := ofType(records, rrtype)
		m.Answer = append(m.Answer, rotated(found)...)
		if len(found) > 0 {
			return remainder{}
		}
		if len(records) == 1 { // an alias is the only record of its name
			if alias, ok := records[0].(*miekg.CNAME); ok {
				m.Answer = append(m.Answer, alias)
				name = alias.Target
				continue
			}
		}
		if a := addressOf(name); !exists && a.IsValid() && !contains(t.withZone, a) {
			return remainder{name, t.forwarders, true} // a reverse zone can contain addresses of other networks
		}
		if !z.partial {
			m.Ns = []miekg.RR{z.soa} // the SOA record limits the time in caches (RFC 2308)
		}
		if !exists {
			m.Rcode = miekg.RcodeNameError
		}
		return remainder{}
	}
	m.Rcode = miekg.RcodeServerFailure // the aliases form a circle
	return remainder{}
}

// addressOf returns the address of a name in a reverse zone, such as 5.200.141.10.in-addr.arpa. The result is zero for
// other names.
func addressOf(name string) netip.Addr {
	if nibbles, ok := strings.CutSuffix(name, ".ip6.arpa."); ok && len(nibbles) == 63 {
		digits := []byte(strings.ReplaceAll(nibbles, ".", ""))
		slices.Reverse(digits)
		octets, _ := hex.DecodeString(string(digits)) // too short after an error
		a, _ := netip.AddrFromSlice(octets)
		if a.Is6() {
			return a
		}
	}
	reversed, ok := strings.CutSuffix(name, ".in-addr.arpa.")
	labels := strings.Split(reversed, ".")
	if !ok || len(labels) != 4 {
		return netip.Addr{}
	}
	slices.Reverse(labels)
	a, _ := netip.ParseAddr(strings.Join(labels, ".")) // zero for an invalid address
	return a
}

// glue returns the address records of name servers, and the addresses. Name servers without an address in the zones are
// left out.
func (t *table) glue(ns []miekg.RR) (records []miekg.RR, servers []netip.Addr) {
	for _, rr := range ns {
		name := miekg.CanonicalName(rr.(*miekg.NS).Ns)
		z := t.zoneOf(name)
		if z == nil {
			continue
		}
		found, _ := z.at(name)
		for _, rr := range found {
			var ip []byte
			switch rr := rr.(type) {
			case *miekg.A:
				ip = rr.A
			case *miekg.AAAA:
				ip = rr.AAAA
			}
			if a, ok := netip.AddrFromSlice(ip); ok {
				records, servers = append(records, rr), append(servers, a.Unmap())
			}
		}
	}
	return records, servers
}

// delegation returns the NS records if the name belongs to a delegated zone, and nil otherwise.
func (t *zoneTable) delegation(name string) (ns []miekg.RR) {
	for ; t.delegates && len(name) > len(t.Name); name = parent(name) {
		if found := ofType(t.names[name], miekg.TypeNS); found != nil {
			ns = found // the delegation with the shortest name decides
		}
	}
	return ns
}

// find returns the records of a name, or of a matching wildcard (RFC 4592). exists is true for a name without records
// above other names.
func (t *zoneTable) find(name string) (records []miekg.RR, exists bool) {
	if records, exists = t.at(name); exists {
		return records, true
	}
	encloser := parent(name)
	for _, known := t.at(encloser); !known; _, known = t.at(encloser) { // ends at the name of the zone
		encloser = parent(encloser)
	}
	wildcard, exists := t.names["*."+encloser]
	for _, rr := range wildcard {
		rr = miekg.Copy(rr)
		rr.Header().Name = name
		records = append(records, rr)
	}
	return records, exists
}

// rotated returns addresses from a random start, because most clients use the first one. A counter would fall in step with
// clients that ask for several names or types in turn.
func rotated(records []miekg.RR) []miekg.RR {
	if len(records) < 2 || !isAddress(records[0]) {
		return records
	}
	start := rand.N(len(records))
	return slices.Concat(records[start:], records[:start])
}

// ofType returns the records of the type.
func ofType(records []miekg.RR, rrtype uint16) (found []miekg.RR) {
	for _, rr := range records {
		if rr.Header().Rrtype == rrtype {
			found = append(found, rr)
		}
	}
	return found
}

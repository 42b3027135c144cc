// Package dns makes DNS zones from the inventory: for each network a forward zone with the name of the network, and
// the reverse zones of its addresses.
//
// [Zones] returns the records. The result depends only on the inventory, so every head has the same zones. [Files]
// returns the zones as files for BIND, and [Write] installs the files.
//
// The names are the same as in Luna 1.2. A node has its short name, or node-interface if its group has several
// interfaces in the network. Switches, other devices and name servers have names too. The addresses of a node in
// different networks are in the zones of these networks. Leases get no names.
//
// A network with zone=no has partial zones. A [Server] answers the names in them, and forwards all other queries. Partial
// zones are neither exported nor transferred. [Faults] lists the names that do not resolve as intended.
package dns

import (
	"fmt"
	"net/netip"
	"regexp"
	"slices"
	"strings"

	miekg "github.com/miekg/dns"

	"github.com/clustervision/luna/inventory"
)

// Times of the zones in seconds, as in Luna 1.2.
const (
	ttl     = 604800
	refresh = 86400
	retry   = 14400
	expire  = 3628800
	minimum = 604800 // for which resolvers cache that a name does not exist (RFC 2308 §4)
)

// Zone is an authoritative zone.
//
// The serial number is the Raft index of the inventory, modulo 2^32. Heads with the same inventory have the same
// number, and each change of the inventory increases the number. RFC 1982 allows the overflow. After a restore, the index
// starts again, so the serial number also contains the generation of the cluster.
type Zone struct {
	Name    string     // absolute: "cluster.", "30.10.in-addr.arpa."
	Records []miekg.RR // first the SOA and NS records; the order depends only on the inventory

	partial bool // the zone belongs to the name servers of the site, and the SOA record is not served
}

// Notice is a message about a zone for the administrator.
type Notice struct {
	Network string // name of the network
	Text    string // one line with the problem and the remedy
	// Fault reports that a record in an include or rev_include is invalid. The zone does not contain the record, and
	// Files returns an error.
	Fault bool
}

// Zones returns the forward zones, sorted by the name of the network, and then the reverse zones. Networks can share
// a reverse zone, which has the name server of the first network.
func Zones(inv *inventory.Inventory) ([]Zone, []Notice) {
	zones, notices := new(builder).build(inv, hostsOf(inv), slices.Collect(inv.Heads()))
	return slices.DeleteFunc(zones, func(z Zone) bool { return z.partial }), notices
}

// build is Zones for the given hosts and heads, with the partial zones.
func (b *builder) build(inv *inventory.Inventory, hosts map[inventory.ID][]host, heads []*inventory.Head) ([]Zone, []Notice) {
	b.serial, b.named = serialOfZones(inv), map[string]*draft{}
	var networks []served
	for _, hasZone := range []bool{true, false} { // a shared zone is partial only if all of its networks have no zone
		for n := range inv.Networks() {
			if n.HasZone() != hasZone {
				continue
			}
			if s, ok := b.network(inv, n, hosts[n.ID]); ok {
				networks = append(networks, s)
			}
		}
	}
	for _, s := range networks {
		b.forward(s)
	}
	for _, s := range networks {
		b.reverse(s)
	}
	for _, s := range networks {
		b.include(s, s.zone, s.Include, "include")
		_, base := cut(s.Prefix.Addr(), s.Prefix.Bits())
		b.include(s, base, s.RevInclude, "rev_include")
	}
	for _, s := range networks {
		for _, h := range heads {
			b.addHead(s, h)
		}
	}
	zones := make([]Zone, 0, len(b.drafts))
	for _, d := range b.drafts {
		b.check(d)
		b.addSpares(d)
		z := Zone{Name: d.name, partial: d.partial, Records: make([]miekg.RR, len(d.records))}
		for i, r := range d.records {
			z.Records[i] = r.rr
		}
		zones = append(zones, z)
	}
	return zones, b.notices
}

func serialOfZones(inv *inventory.Inventory) uint32 {
	const generationBits = 6
	serial := uint32(inv.Index)
	if c, ok := inv.Cluster(); ok {
		serial += uint32(c.Generation) << (32 - generationBits)
	}
	return serial
}

// builder makes the zones.
type builder struct {
	serial  uint32
	drafts  []*draft
	named   map[string]*draft // by canonical name
	notices []Notice
	// skipsDefaults leaves out the notices about a default that works.
	skipsDefaults bool

	// A Server keeps the records of nodes outside of the drafts. Both fields are nil for complete zones.
	nodes nodeZones
	asked map[string]bool // the names in the calls of ofNodes
}

// ofNodes returns the records of a name in the zone that are outside of the draft.
func (b *builder) ofNodes(d *draft, name string) []miekg.RR {
	if b.nodes == nil {
		return nil
	}
	name = miekg.CanonicalName(name)
	b.asked[name] = true
	records, _ := b.nodes.find(miekg.CanonicalName(d.name), name, false)
	return records
}

// draft is an unfinished zone.
type draft struct {
	name     string
	network  string // name of the first network in the zone
	partial  bool   // see Zone
	records  []record
	rejected []record        // removed by check
	spares   []record        // see host
	first    map[key]source  // source of the first record with the name and type
	texts    map[string]bool // the records as text; nil before the first include
}

// addSpares adds the spare records whose names are still free. An include may take a name. Another object gives a notice.
func (b *builder) addSpares(d *draft) {
	if d.spares == nil {
		return
	}
	taken := map[string]record{}
	for _, r := range d.records {
		taken[keyOf(r.rr).name] = r
	}
	for _, r := range d.spares {
		switch other, isTaken := taken[keyOf(r.rr).name]; {
		case !isTaken:
			d.records = append(d.records, r)
		case other.from.line == 0 && keyOf(other.rr) == keyOf(r.rr) && !miekg.IsDuplicate(other.rr, r.rr):
			b.notices = append(b.notices, Notice{
				Network: r.from.network,
				Text:    fmt.Sprintf("%s leads to %s, and not to %s: rename one of them", r.rr.Header().Name, other.from, r.from),
			})
		}
	}
}

type record struct {
	rr   miekg.RR
	from source
}

// source is the origin of a record, for messages.
type source struct {
	network string
	what    string // "node 'node001'", "the include of network 'cluster'"
	line    int    // number of the line in an include; 0: the record comes from the inventory
}

func (s source) String() string {
	if s.line == 0 {
		return s.what
	}
	return fmt.Sprintf("line %d of %s", s.line, s.what)
}

// key is the canonical name and the type of a record.
type key struct {
	name   string
	rrtype uint16
}

func keyOf(rr miekg.RR) key {
	return key{miekg.CanonicalName(rr.Header().Name), rr.Header().Rrtype}
}

// served is a network with the hosts in its zones.
type served struct {
	*inventory.Network
	zone   string // absolute
	ns     host   // the name server
	hosts  []host // sorted by name, without the name server and the spare names
	spares []host
}

// network returns the hosts for the zones of a network. ok is false if the name of the network is no valid domain name.
func (b *builder) network(inv *inventory.Inventory, n *inventory.Network, hosts []host) (s served, ok bool) {
	s = served{Network: n, zone: n.Name + "."}
	if !plain(s.zone) {
		b.notice(n, "network '%s' has no zone: its name cannot be one; rename it with luna network rename", n.Name)
		return s, false
	}
	var notice string
	if s.ns, notice = nameServer(inv, n); notice != "" && n.HasZone() && !b.skipsDefaults {
		b.notice(n, "%s", notice)
	}
	for _, h := range hosts {
		switch valid := plain(h.name + "." + s.zone); {
		case valid && h.spare:
			s.spares = append(s.spares, h)
		case valid:
			s.hosts = append(s.hosts, h)
		case !h.spare:
			b.notice(n, "%s has no name in network '%s': %s.%s is not a domain name", h.what, n.Name, h.name, n.Name)
		}
	}
	return s, true
}

// plainRE matches names without special characters of zone files, BIND's configuration and paths. ownerRE is for the
// records in an include. It also allows "*" for wildcards, and "/" for classless delegations (RFC 2317).
var (
	plainRE = regexp.MustCompile(`^([A-Za-z0-9_-]+\.)+$`)
	ownerRE = regexp.MustCompile(`^([A-Za-z0-9_*/-]+\.)+$`)
)

// plain reports whether an absolute name is a domain name without special characters.
func plain(name string) bool {
	_, ok := miekg.IsDomainName(name)
	return ok && plainRE.MatchString(name)
}

// open returns the zone with the name. A new zone gets the name server of the network.
func (b *builder) open(name string, s served) (d *draft, isNew bool) {
	id := miekg.CanonicalName(name)
	if d, ok := b.named[id]; ok {
		return d, false
	}
	d = &draft{name: name, network: s.Name, partial: !s.HasZone(), first: map[key]source{}}
	b.named[id] = d
	b.drafts = append(b.drafts, d)
	ns, from := s.ns.name+"."+s.zone, source{network: s.Name, what: s.ns.what}
	b.add(d, &miekg.SOA{
		Hdr: header(name, miekg.TypeSOA), Ns: ns, Mbox: "hostmaster." + s.zone,
		Serial: b.serial, Refresh: refresh, Retry: retry, Expire: expire, Minttl: minimum,
	}, from)
	if !d.partial {
		b.add(d, &miekg.NS{Hdr: header(name, miekg.TypeNS), Ns: ns}, from)
	}
	return d, true
}

func header(name string, rrtype uint16) miekg.RR_Header {
	return miekg.RR_Header{Name: name, Rrtype: rrtype, Class: miekg.ClassINET, Ttl: ttl}
}

// add adds a record to the zone. If two objects have the same name or the same address, add keeps both records and
// makes a notice, because this is probably a mistake.
func (b *builder) add(d *draft, rr miekg.RR, from source) {
	k := keyOf(rr)
	had, taken := d.first[k]
	if !taken {
		d.first[k] = from
	} else if had.what != from.what {
		switch k.rrtype {
		case miekg.TypeA, miekg.TypeAAAA, miekg.TypePTR:
			b.notices = append(b.notices, Notice{
				Network: from.network,
				Text:    fmt.Sprintf("%s has %s records of %s and of %s: the name has both values", rr.Header().Name, miekg.TypeToString[k.rrtype], had, from),
			})
		}
	}
	d.records = append(d.records, record{rr, from})
}

func (b *builder) notice(n *inventory.Network, format string, args ...any) {
	b.notices = append(b.notices, Notice{Network: n.Name, Text: fmt.Sprintf(format, args...)})
}

// forward makes the forward zone of the network.
func (b *builder) forward(s served) {
	d, isNew := b.open(s.zone, s)
	if !isNew {
		b.notice(s.Network, "networks '%s' and '%s' share a zone, because DNS ignores the case of letters: rename one with luna network rename", d.network, s.Name)
	}
	if s.HasZone() {
		b.add(d, address(s.zone, s.NSIP), source{network: s.Name, what: s.ns.what})
		b.add(d, address(s.ns.name+"."+s.zone, s.ns.addr), source{network: s.Name, what: s.ns.what})
	}
	for _, h := range s.hosts {
		b.add(d, address(h.name+"."+s.zone, h.addr), source{network: s.Name, what: h.what})
	}
	for _, h := range s.spares {
		d.spares = append(d.spares, record{address(h.name+"."+s.zone, h.addr), source{network: s.Name, what: h.what}})
	}
}

// address returns an A or AAAA record.
func address(name string, a netip.Addr) miekg.RR {
	if a.Is4() {
		return &miekg.A{Hdr: header(name, miekg.TypeA), A: a.AsSlice()}
	}
	return &miekg.AAAA{Hdr: header(name, miekg.TypeAAAA), AAAA: a.AsSlice()}
}

// reverse makes the reverse zones of the network.
func (b *builder) reverse(s served) {
	_, base := cut(s.Prefix.Addr(), s.Prefix.Bits())
	b.open(base, s)
	if s.Prefix.Bits() < 8 { // the network can have several zones
		for zone, tree := range b.nodes {
			if r, _ := tree.Min(); r.reverse && s.Prefix.Contains(r.addr) {
				b.open(zone, s)
			}
		}
	}
	hosts := slices.Clone(s.hosts)
	if s.HasZone() && s.Prefix.Contains(s.ns.addr) { // a name server can be in another network
		hosts = append(hosts, s.ns)
	}
	slices.SortStableFunc(hosts, func(x, y host) int { return x.addr.Compare(y.addr) })
	for _, h := range hosts {
		owner, zone := cut(h.addr, s.Prefix.Bits())
		in, _ := b.open(zone, s)
		b.add(in, &miekg.PTR{Hdr: header(owner, miekg.TypePTR), Ptr: h.name + "." + s.zone}, source{network: s.Name, what: h.what})
	}
}

// addHead adds the short name and the address of a head to the zones of a network. Objects and includes have priority,
// because sites from Luna 1.2 name their heads there.
func (b *builder) addHead(s served, h *inventory.Head) {
	short, _, _ := strings.Cut(h.Name, ".")
	name := short + "." + s.zone
	addr, ok := h.AddressIn(s.Prefix)
	if !ok || !plain(name) || !s.HasZone() {
		return
	}
	if b.addIfFree(s.zone, s, address(name, addr)) {
		owner, zone := cut(addr, s.Prefix.Bits())
		b.addIfFree(zone, s, &miekg.PTR{Hdr: header(owner, miekg.TypePTR), Ptr: name})
		return
	}
	b.noteTakenName(s, h, address(name, addr))
}

// noteTakenName makes a notice if a node or a device has the name of a head with another address.
func (b *builder) noteTakenName(s served, h *inventory.Head, own miekg.RR) {
	d, _ := b.open(s.zone, s)
	from, taken := d.first[keyOf(own)]
	if !taken {
		return
	}
	isIncluded := from.line != 0
	isOfServer := from.what == s.ns.what || from.what == aHead
	if isIncluded || isOfServer {
		return
	}
	if !slices.ContainsFunc(d.records, func(r record) bool { return miekg.IsDuplicate(r.rr, own) }) {
		b.notice(s.Network, "%s leads to %s, so head '%s' has no name and no reverse name in network '%s': give the %s another name",
			own.Header().Name, from, h.Name, s.Name, strings.Fields(from.what)[0])
	}
}

// aHead is the source of the records of heads.
const aHead = "a head"

// addIfFree adds a record if the zone has no record with the same name, and reports whether the record was added.
func (b *builder) addIfFree(zone string, s served, rr miekg.RR) bool {
	d, _ := b.open(zone, s)
	if b.ofNodes(d, rr.Header().Name) != nil ||
		slices.ContainsFunc(d.records, func(r record) bool { return strings.EqualFold(r.rr.Header().Name, rr.Header().Name) }) {
		return false
	}
	b.add(d, rr, source{network: s.Name, what: aHead})
	return true
}

// cut returns the name of the PTR record for an address, and the name of the reverse zone. The zone has a label for
// each complete octet of the network's prefix (IPv6: for each complete nibble). The minimum is one label, because a
// zone without labels would contain the whole Internet.
func cut(a netip.Addr, bits int) (owner, zone string) {
	each := labelBits(a)
	owner, _ = miekg.ReverseAddr(a.String()) // the address is valid
	if a.Is4In6() {                          // ReverseAddr has returned the name of an IPv4 address
		owner = "ip6.arpa."
		for _, b := range a.As16() {
			owner = fmt.Sprintf("%x.%x.%s", b&15, b>>4, owner)
		}
	}
	labels := strings.SplitAfter(owner, ".")
	return owner, strings.Join(labels[a.BitLen()/each-max(1, bits/each):], "")
}

// labelBits returns the number of bits of an address that a label of a reverse name has.
func labelBits(a netip.Addr) int {
	if a.Is6() {
		return 4
	}
	return 8
}

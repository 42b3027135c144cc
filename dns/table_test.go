package dns

import (
	"net/netip"
	"strings"
	"testing"

	miekg "github.com/miekg/dns"
	"pgregory.net/rapid"

	"github.com/clustervision/luna/inventory"
)

// ask returns the answer of the zones, without the records of other name servers.
func (t *table) ask(name string, rrtype uint16) *miekg.Msg {
	m := query(name, rrtype)
	t.resolve(m, name)
	return m
}

// TestAnyRecord verifies for random inventories that a query finds each record of a zone. Records in a delegated zone,
// and records with the name of an inner zone, are left out.
func TestAnyRecord(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		s, r := newServer(anyInventory(t), inventory.ClusterSettings{})
		answers := s.table.Load()
		zones, _ := Zones(r.view())
		for _, z := range zones {
			for _, rr := range z.Records {
				name := miekg.CanonicalName(rr.Header().Name)
				of := answers.zoneOf(name)
				if of.Name != z.Name || of.delegation(name) != nil {
					continue
				}
				m := answers.ask(strings.ToUpper(name), rr.Header().Rrtype)
				want := texts([]miekg.RR{rr})
				if rr.Header().Rrtype == miekg.TypeSOA {
					want, _, _ = strings.Cut(want, " 86400 ") // the server has other times
				}
				if m.Rcode != miekg.RcodeSuccess || !m.Authoritative || !strings.Contains(texts(m.Answer), want) {
					t.Errorf("%s: %s", rr, m)
				}
			}
		}
	})
}

// TestSameAsBIND compares the answers with the answers of named, which reads the zones from files.
func TestSameAsBIND(t *testing.T) {
	inv := state(
		&inventory.Network{
			ID: 10, Name: "cluster",
			Prefix: prefix("10.30.0.0/16"), NSHostname: "master", NSIP: ip("10.30.255.254"),
			Include: new("\tMX 10 dev\n*.apps A 10.30.200.2\nlow.apps TXT x\nx.deep.er A 10.30.200.3\nlab NS ns.lab\nns.lab A 10.30.200.4\nfar NS ns.example.org.\n" +
				"w1 CNAME w2\nw2 CNAME dev\nabroad CNAME www.example.org.\nnone CNAME missing\n*.any CNAME dev\n"),
		},
		&inventory.Network{ID: 11, Name: "ipmi", Prefix: prefix("10.31.0.0/24"), NSHostname: "master", NSIP: ip("10.31.0.254")},
		&inventory.Network{ID: 12, Name: "six", Prefix: prefix("2001:db8:5::/64"), NSHostname: "master", NSIP: ip("2001:db8:5::1")},
		&inventory.Network{ID: 13, Name: "rack1.cluster", Prefix: prefix("10.36.0.0/24"), NSHostname: "master", NSIP: ip("10.36.0.254")},
		&inventory.OtherDev{ID: 70, Name: "dev", Connected: map[inventory.ID]netip.Addr{10: ip("10.30.0.1"), 11: ip("10.31.0.1"), 12: ip("2001:db8:5::7"), 13: ip("10.36.0.1")}},
	)
	named := nameserver(t, inv)
	s, _ := newServer(inv, inventory.ClusterSettings{})
	names := []string{
		"nothing.cluster.", "a.apps.cluster.", "a.b.apps.cluster.", "apps.cluster.", "a.low.apps.cluster.", "deep.er.cluster.", "er.cluster.", "y.er.cluster.",
		"x.lab.cluster.", "y.far.cluster.", "x.any.cluster.", "*.apps.cluster.", "nothing.rack1.cluster.", "DEV.Cluster.", "www.example.org.", ".", "arpa.",
		"30.10.in-addr.arpa.", "0.30.10.in-addr.arpa.", "9.30.10.in-addr.arpa.", "9.0.30.10.in-addr.arpa.", "1.0.32.10.in-addr.arpa.",
	}
	zones, _ := Zones(inv)
	for _, z := range zones {
		for _, rr := range z.Records {
			names = append(names, rr.Header().Name)
		}
	}
	for _, name := range names {
		for _, rrtype := range []uint16{miekg.TypeA, miekg.TypeAAAA, miekg.TypeCNAME, miekg.TypeMX, miekg.TypeNS, miekg.TypePTR, miekg.TypeTXT} {
			q := query(name, rrtype)
			q.RecursionDesired = false
			want, got := exchange(t, "udp", named, q), s.answerTo("127.0.0.1", q)
			if got.Rcode != want.Rcode || got.Authoritative != want.Authoritative || texts(got.Answer) != texts(want.Answer) {
				t.Errorf("got %s\nwant %s", got, want)
			}
			// named also adds NS records to complete answers.
			if len(want.Answer) == 0 && authority(got) != authority(want) {
				t.Errorf("authority %q, want %q in %s", authority(got), authority(want), want)
			}
		}
	}
}

// authority returns the names of the records in the authority section, and the name servers of a delegation.
func authority(m *miekg.Msg) string {
	var all strings.Builder
	for _, rr := range m.Ns {
		all.WriteString(miekg.Type(rr.Header().Rrtype).String() + " " + rr.Header().Name + " ")
		if ns, ok := rr.(*miekg.NS); ok {
			all.WriteString(ns.Ns + " ")
		}
	}
	return all.String()
}

// TestAlias verifies aliases of names in other zones, and aliases in a circle.
func TestAlias(t *testing.T) {
	s, _ := newServer(included("a CNAME b\nb CNAME a\nc CNAME 1.0.30.10.in-addr.arpa.\n", ""), inventory.ClusterSettings{})
	if m := s.answerTo("127.0.0.1", query("a.cluster.", miekg.TypePTR)); m.Rcode != miekg.RcodeServerFailure {
		t.Errorf("got %s", m)
	}
	if m := s.answerTo("127.0.0.1", query("c.cluster.", miekg.TypePTR)); len(m.Answer) != 2 || data(m.Answer[1]) != "dev.cluster." {
		t.Errorf("got %s", m)
	}
}

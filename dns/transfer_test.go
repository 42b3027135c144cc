package dns

import (
	"fmt"
	"net"
	"net/netip"
	"slices"
	"testing"
	"time"

	miekg "github.com/miekg/dns"

	"github.com/clustervision/luna/inventory"
)

// TestSecondary verifies that a BIND as secondary name server has a change after two seconds.
func TestSecondary(t *testing.T) {
	s, r := newServer(nodes(3000), inventory.ClusterSettings{DNSSecondaries: []netip.Addr{ip("127.0.0.1")}})
	port := freePort(t)
	s.forward.port = uint16(port)
	_, serverPort, _ := net.SplitHostPort(start(t, s))
	zones := ""
	for _, zone := range []string{"cluster", "50.10.in-addr.arpa"} {
		zones += fmt.Sprintf("zone %q {\n type slave;\n masters { 127.0.0.1 port %s; };\n file %q;\n};\n", zone, serverPort, zone)
	}
	named := runNamed(t, t.TempDir(), port, zones)

	has := func(name string, rrtype uint16, want string) {
		t.Helper()
		for deadline := time.Now().Add(20 * time.Second); ; {
			m := exchange(t, "udp", named, query(name, rrtype))
			if texts(m.Answer) == want {
				return
			}
			if time.Now().After(deadline) {
				t.Fatalf("want %s, got %s", want, m)
			}
			time.Sleep(10 * time.Millisecond)
		}
	}
	has("node3000.cluster.", miekg.TypeA, "node3000.cluster. 10.50.11.184")
	has("184.11.50.10.in-addr.arpa.", miekg.TypePTR, "184.11.50.10.in-addr.arpa. node3000.cluster.")
	r.put(&inventory.OtherDev{ID: 9000, Name: "late", Connected: map[inventory.ID]netip.Addr{10: ip("10.50.200.1")}})
	// Without a notification, the secondary name server would ask after liveRefresh seconds.
	has("late.cluster.", miekg.TypeA, "late.cluster. 10.50.200.1")
	has("1.200.50.10.in-addr.arpa.", miekg.TypePTR, "1.200.50.10.in-addr.arpa. late.cluster.")
}

// TestTransfer verifies who gets a zone, and the records of incremental transfers.
func TestTransfer(t *testing.T) {
	s, r := newServer(site(), inventory.ClusterSettings{DNSSecondaries: []netip.Addr{ip("127.0.0.1")}})
	server := start(t, s)
	records := func(q *miekg.Msg) int {
		t.Helper()
		envelopes, err := new(miekg.Transfer).In(q, server)
		if err != nil {
			t.Fatal(err)
		}
		n := 0
		for e := range envelopes {
			if e.Error != nil {
				return -1
			}
			n += len(e.RR)
		}
		return n
	}
	zones, _ := Zones(r.view())
	all := len(zones[slices.IndexFunc(zones, func(z Zone) bool { return z.Name == "cluster." })].Records) + 1
	serial := uint32(r.view().Index)
	incremental := func(serial uint32) *miekg.Msg {
		return new(miekg.Msg).SetIxfr("cluster.", serial, "master.cluster.", "x.cluster.")
	}
	for name, test := range map[string]struct {
		query *miekg.Msg
		want  int
	}{
		"the zone":                    {new(miekg.Msg).SetAxfr("CLUSTER."), all},
		"incremental with a change":   {incremental(serial - 1), all},
		"incremental without changes": {incremental(serial), 1},
		"another zone":                {new(miekg.Msg).SetAxfr("node001.cluster."), -1},
	} {
		if got := records(test.query); got != test.want {
			t.Errorf("%s: %d records, want %d", name, got, test.want)
		}
	}
	r.put(&inventory.Cluster{DNS: true, DNSSecondaries: []netip.Addr{ip("127.0.0.2")}})
	s.refresh()
	if got := records(new(miekg.Msg).SetAxfr("cluster.")); got != -1 {
		t.Errorf("an unknown client gets %d records", got)
	}
}

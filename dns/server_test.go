package dns

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/netip"
	"os"
	"runtime"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	miekg "github.com/miekg/dns"
	"pgregory.net/rapid"

	"github.com/clustervision/luna/inventory"
)

// replica contains the inventory of a server. Tests change the inventory.
type replica struct {
	mu      sync.Mutex
	inv     *inventory.Inventory
	changed chan struct{}
}

func (r *replica) view() *inventory.Inventory {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.inv
}

func (r *replica) wait() <-chan struct{} {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.changed
}

// put changes an object of the inventory.
func (r *replica) put(o any) {
	r.mu.Lock()
	defer r.mu.Unlock()
	tx := r.inv.Begin()
	tx.Put(o)
	r.inv = tx.Commit(r.inv.Index + 1)
	close(r.changed)
	r.changed = make(chan struct{})
}

// newServer returns a server for the inventory with DNS on, on any free port.
func newServer(inv *inventory.Inventory, settings inventory.ClusterSettings) (*Server, *replica) {
	r := &replica{inv: inv, changed: make(chan struct{})}
	settings.DNS = true
	r.put(&inventory.Cluster{ClusterSettings: settings})
	s := New(Config{View: r.view, Changed: r.wait, TTL: func() uint32 { return MaxTTL }, Logger: slog.New(slog.DiscardHandler)})
	s.refresh()
	return s, r
}

// start runs the server on a loopback address, and returns the address.
func start(tb testing.TB, s *Server) string {
	tb.Helper()
	l, err := s.Listen(ip("127.0.0.1"))
	if err != nil {
		tb.Fatal(err)
	}
	ctx, stop := context.WithCancel(context.Background())
	var parts sync.WaitGroup
	for _, run := range []func(context.Context) error{s.Run, l.Run} {
		parts.Go(func() {
			if err := run(ctx); err != nil {
				tb.Error(err)
			}
		})
	}
	tb.Cleanup(func() {
		stop()
		parts.Wait()
	})
	return l.udp.LocalAddr().String()
}

// exchange sends a query and returns the response.
func exchange(tb testing.TB, network, server string, q *miekg.Msg) *miekg.Msg {
	tb.Helper()
	client := miekg.Client{Net: network, Timeout: 10 * time.Second}
	r, _, err := client.Exchange(q, server)
	if err != nil {
		tb.Fatalf("%s %s: %v", network, q.Question[0].Name, err)
	}
	return r
}

func query(name string, rrtype uint16) *miekg.Msg { return new(miekg.Msg).SetQuestion(name, rrtype) }

// recorder stores the response to a query from an address.
type recorder struct {
	miekg.ResponseWriter
	from     net.Addr
	response *miekg.Msg
}

func (r *recorder) RemoteAddr() net.Addr { return r.from }

func (r *recorder) WriteMsg(m *miekg.Msg) error {
	r.response = m
	return nil
}

// answerTo returns the response to a UDP query from an address.
func (s *Server) answerTo(from string, q *miekg.Msg) *miekg.Msg {
	r := recorder{from: net.UDPAddrFromAddrPort(netip.AddrPortFrom(ip(from), 4000))}
	s.answer(context.Background(), &r, q)
	return r.response
}

// texts returns the names and the data of records, sorted.
func texts(records []miekg.RR) string {
	var all []string
	for _, rr := range records {
		if rr.Header().Rrtype != miekg.TypeOPT {
			all = append(all, strings.ToLower(rr.Header().Name)+" "+data(rr))
		}
	}
	slices.Sort(all)
	return strings.Join(all, "; ")
}

// TestTTL verifies the TTL of records, and of negative answers, for each limit.
func TestTTL(t *testing.T) {
	s, _ := newServer(site(), inventory.ClusterSettings{})
	for limit, rcode := range map[uint32]int{MaxTTL: miekg.RcodeSuccess, 5: miekg.RcodeSuccess, 0: miekg.RcodeServerFailure} {
		s.TTL = func() uint32 { return limit }
		for _, name := range []string{"node001.cluster.", "www.cluster.", "cluster."} {
			for _, rrtype := range []uint16{miekg.TypeA, miekg.TypeAAAA} {
				m := s.answerTo("127.0.0.1", query(name, rrtype))
				records := append(m.Answer, m.Ns...)
				if m.Rcode != rcode || rcode == miekg.RcodeSuccess && len(records) == 0 {
					t.Errorf("limit %d: %s", limit, m)
				}
				for _, rr := range records {
					if soa, ok := rr.(*miekg.SOA); rr.Header().Ttl != limit || ok && soa.Minttl != MaxTTL {
						t.Errorf("limit %d: %s", limit, rr)
					}
				}
			}
		}
	}
}

// TestRefresh verifies that only changes with an effect on the answers cause a new table.
func TestRefresh(t *testing.T) {
	s, r := newServer(site(), inventory.ClusterSettings{})
	r.put(&inventory.Status{Node: 51, Stage: "boot.request"})
	r.put(&inventory.Lease{Network: 10, MAC: "52:54:00:00:00:01", Addr: ip("10.30.1.1")})
	if s.refresh() != nil {
		t.Error("a new table after the report of a node")
	}
	r.put(&inventory.Switch{ID: 61, Name: "sw2", Network: 11, Addr: ip("10.31.0.77")})
	if s.refresh() == nil {
		t.Error("no new table after a new switch")
	}
	if m := s.answerTo("127.0.0.1", query("sw2.ipmi.", miekg.TypeA)); texts(m.Answer) != "sw2.ipmi. 10.31.0.77" {
		t.Errorf("got %s", m)
	}
	r.put(&inventory.Cluster{})
	s.refresh()
	if m := s.answerTo("127.0.0.1", query("sw2.ipmi.", miekg.TypeA)); m.Rcode != miekg.RcodeRefused {
		t.Errorf("DNS is off: %s", m)
	}
}

// TestInvalidPackets verifies that each decodable packet gets an answer.
func TestInvalidPackets(t *testing.T) {
	s, _ := newServer(site(), inventory.ClusterSettings{DNSSecondaries: []netip.Addr{ip("127.0.0.1")}})
	rapid.Check(t, func(t *rapid.T) {
		types := []uint16{miekg.TypeA, miekg.TypePTR, miekg.TypeANY, miekg.TypeIXFR, miekg.TypeAXFR, miekg.TypeOPT, 0}
		q := query(rapid.SampledFrom([]string{"node001.cluster.", "cluster.", "."}).Draw(t, "name"), rapid.SampledFrom(types).Draw(t, "type"))
		q.SetEdns0(512, false)
		packet, err := q.Pack()
		if err != nil {
			t.Fatal(err)
		}
		for range rapid.IntRange(0, 3).Draw(t, "changes") {
			packet[rapid.IntRange(0, len(packet)-1).Draw(t, "at")] = rapid.Byte().Draw(t, "byte")
		}
		var received miekg.Msg
		if received.Unpack(packet[:rapid.IntRange(0, len(packet)).Draw(t, "length")]) != nil {
			return
		}
		response := s.answerTo("127.0.0.1", &received)
		if _, err := response.Pack(); err != nil {
			t.Errorf("%s: %v", response, err)
		}
	})
	if m := s.answerTo("127.0.0.1", new(miekg.Msg)); m.Rcode != miekg.RcodeFormatError {
		t.Errorf("without a question: %s", m)
	}
}

// TestTruncate verifies the length of answers over UDP, with and without EDNS0.
func TestTruncate(t *testing.T) {
	s, _ := newServer(included("$GENERATE 1-200 many A 10.30.0.$\n", ""), inventory.ClusterSettings{})
	server := start(t, s)
	for _, test := range []struct {
		network string
		edns    uint16
		longest int
	}{{"udp", 0, 512}, {"udp", 800, 800}, {"udp", 4096, udpSize}, {"tcp", 0, 0}} {
		q := query("many.cluster.", miekg.TypeA)
		if test.edns > 0 {
			q.SetEdns0(test.edns, false)
		}
		m := exchange(t, test.network, server, q)
		if whole := len(m.Answer) == 200; m.Truncated == whole || whole != (test.longest == 0) || (m.IsEdns0() != nil) != (test.edns > 0) {
			t.Errorf("%+v: %d records, truncated: %t", test, len(m.Answer), m.Truncated)
		}
		if m.Compress = true; test.longest > 0 && m.Len() > test.longest {
			t.Errorf("%+v: %d bytes", test, m.Len())
		}
	}
}

// TestUnknownClients verifies that the server neither resolves names nor amplifies traffic for clients outside of the
// cluster.
func TestUnknownClients(t *testing.T) {
	s, r := newServer(included("$GENERATE 1-9 many A 10.30.0.$\nout CNAME www.example.org.\n", ""), inventory.ClusterSettings{DNSForwarders: []netip.Addr{ip("127.0.0.9")}})
	r.put(&inventory.Head{ID: 31, Name: "h1", Address: ip("192.0.2.7")})
	s.refresh()
	s.forward.port = 1 // refuses connections
	for _, test := range []struct {
		from, name string
		rcode      int
		answers    int
		truncated  bool
	}{
		{"198.51.100.1", "dev.cluster.", miekg.RcodeSuccess, 1, false},
		{"198.51.100.1", "none.cluster.", miekg.RcodeNameError, 0, false},
		{"198.51.100.1", "many.cluster.", miekg.RcodeSuccess, 0, true},
		{"198.51.100.1", "out.cluster.", miekg.RcodeSuccess, 1, false},
		{"198.51.100.1", "www.example.org.", miekg.RcodeRefused, 0, false},
		{"10.30.0.1", "many.cluster.", miekg.RcodeSuccess, 9, false},
		{"10.30.0.1", "www.example.org.", miekg.RcodeServerFailure, 0, false}, // was forwarded
		{"192.0.2.7", "www.example.org.", miekg.RcodeServerFailure, 0, false},
	} {
		m := s.answerTo(test.from, query(test.name, miekg.TypeA))
		if m.Rcode != test.rcode || len(m.Answer) != test.answers || m.Truncated != test.truncated {
			t.Errorf("%+v: %s", test, m)
		}
	}
}

// upstream runs a name server with one record for each name, and returns the number of queries. The names with the first
// label out, in and none are aliases, and the server has no records of the targets. A silent server never answers.
func upstream(t *testing.T, address string, silent bool) (queries *atomic.Int32) {
	t.Helper()
	queries = new(atomic.Int32)
	handler := miekg.HandlerFunc(func(w miekg.ResponseWriter, q *miekg.Msg) {
		queries.Add(1)
		if silent {
			return
		}
		m := new(miekg.Msg).SetReply(q)
		m.Answer = []miekg.RR{&miekg.A{Hdr: miekg.RR_Header{Name: q.Question[0].Name, Rrtype: miekg.TypeA, Class: miekg.ClassINET, Ttl: 3600}, A: net.IP{192, 0, 2, 1}}}
		label, _, _ := strings.Cut(q.Question[0].Name, ".")
		if target := map[string]string{"out": "www.example.org.", "in": "DEV.cluster.", "none": "none.cluster."}[label]; target != "" {
			m.Answer = []miekg.RR{&miekg.CNAME{Hdr: miekg.RR_Header{Name: q.Question[0].Name, Rrtype: miekg.TypeCNAME, Class: miekg.ClassINET, Ttl: 3600}, Target: target}}
		}
		_ = w.WriteMsg(m)
	})
	udp, err := net.ListenPacket("udp", address)
	if err != nil {
		t.Fatal(err)
	}
	tcp, err := net.Listen("tcp", address)
	if err != nil {
		t.Fatal(err)
	}
	for _, s := range []*miekg.Server{{PacketConn: udp, Handler: handler}, {Listener: tcp, Handler: handler}} {
		started := make(chan struct{})
		s.NotifyStartedFunc = func() { close(started) }
		go func() { _ = s.ActivateAndServe() }() // until the cleanup
		<-started
		t.Cleanup(func() { _ = s.Shutdown() })
	}
	return queries
}

// TestForward verifies the answers for names outside of the zones, if the first name server does not answer.
func TestForward(t *testing.T) {
	s, _ := newServer(included("out CNAME www.example.org.\nlab NS ns.lab\nns.lab A 127.0.0.4\nfar NS ns.example.org.\n", ""),
		inventory.ClusterSettings{DNSForwarders: []netip.Addr{ip("127.0.0.2"), ip("127.0.0.3")}})
	free, err := net.ListenPacket("udp", "127.0.0.2:0")
	if err != nil {
		t.Fatal(err)
	}
	s.forward.port = free.LocalAddr().(*net.UDPAddr).AddrPort().Port()
	free.Close()
	at := func(a string) string { return netip.AddrPortFrom(ip(a), s.forward.port).String() }
	silent, working, lab := upstream(t, at("127.0.0.2"), true), upstream(t, at("127.0.0.3"), false), upstream(t, at("127.0.0.4"), false)
	server := start(t, s)
	for _, network := range []string{"udp", "tcp"} {
		for name, want := range map[string]string{
			"www.example.org.": "www.example.org. 192.0.2.1",
			"out.cluster.":     "out.cluster. www.example.org.; www.example.org. 192.0.2.1",
			"x.lab.cluster.":   "x.lab.cluster. 192.0.2.1",
			"x.far.cluster.":   "x.far.cluster. 192.0.2.1",
		} {
			if m := exchange(t, network, server, query(name, miekg.TypeA)); m.Rcode != miekg.RcodeSuccess || texts(m.Answer) != want || !m.RecursionAvailable {
				t.Errorf("%s: want %s, got %s", network, want, m)
			}
		}
	}
	if silent.Load() != 1 || working.Load() != 6 || lab.Load() != 2 {
		t.Errorf("queries to the silent server: %d, want 1; to the working server: %d, want 6; to the delegated server: %d, want 2", silent.Load(), working.Load(), lab.Load())
	}
	for name, want := range map[string]string{ // aliases in the delegated zone
		"out.lab.cluster.":  "out.lab.cluster. www.example.org.; www.example.org. 192.0.2.1",
		"in.lab.cluster.":   "dev.cluster. 10.30.0.1; in.lab.cluster. DEV.cluster.",
		"none.lab.cluster.": "none.lab.cluster. none.cluster.",
	} {
		m := exchange(t, "udp", server, query(name, miekg.TypeA))
		if texts(m.Answer) != want || m.Authoritative || (m.Rcode == miekg.RcodeNameError) != (name == "none.lab.cluster.") {
			t.Errorf("want %s, got %s", want, m)
		}
	}
	q := query("www.example.org.", miekg.TypeA)
	q.RecursionDesired = false
	if m := exchange(t, "udp", server, q); m.Rcode != miekg.RcodeRefused {
		t.Errorf("without the flag RD: %s", m)
	}
}

func TestPortInUse(t *testing.T) {
	s, _ := newServer(site(), inventory.ClusterSettings{})
	first, err := s.Listen(ip("127.0.0.1"))
	if err != nil {
		t.Fatal(err)
	}
	defer first.udp.Close()
	defer first.tcp.Close()
	s.Port = first.udp.LocalAddr().(*net.UDPAddr).Port
	if _, err := s.Listen(ip("127.0.0.1")); !errors.Is(err, syscall.EADDRINUSE) || !strings.Contains(err.Error(), "another program uses the port: stop") {
		t.Errorf("got %v", err)
	}
}

// TestFlood verifies that a flood of queries starts few goroutines. Some of the queries are incomplete.
func TestFlood(t *testing.T) {
	const maxGoroutines = 100
	s, _ := newServer(nodes(10), inventory.ClusterSettings{})
	address := start(t, s)
	conn, err := net.Dial("udp", address)
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	q := query("node001.cluster.", miekg.TypeA)
	packet, err := q.Pack()
	if err != nil {
		t.Fatal(err)
	}
	before := runtime.NumGoroutine()
	for i := range 20_000 {
		if _, err := conn.Write(packet[:len(packet)/(1+i%4)]); err != nil {
			t.Fatal(err)
		}
		if n := runtime.NumGoroutine() - before; n > maxGoroutines {
			t.Fatalf("%d additional goroutines after %d queries", n, i+1)
		}
	}
	client := miekg.Client{Timeout: time.Second}
	for try := 0; ; try++ { // the buffer of the socket may be full
		if _, _, err := client.Exchange(q, address); err == nil {
			return
		} else if try == 10 {
			t.Fatal(err)
		}
	}
}

// BenchmarkQueries measures queries over UDP with 10,000 nodes. The rate is the number of queries in a second of CPU
// time, including the time of the client.
func BenchmarkQueries(b *testing.B) {
	const nodesTotal, window = 10000, 32
	s, _ := newServer(nodes(nodesTotal), inventory.ClusterSettings{})
	conn, err := net.Dial("udp", start(b, s))
	if err != nil {
		b.Fatal(err)
	}
	defer conn.Close()
	var queries [][]byte
	for i := range nodesTotal {
		q, err := query(fmt.Sprintf("node%03d.cluster.", i+1), miekg.TypeA).Pack()
		if err != nil {
			b.Fatal(err)
		}
		queries = append(queries, q)
	}
	answer := make([]byte, 512)
	cpuTime := func() time.Duration {
		var u syscall.Rusage
		if err := syscall.Getrusage(syscall.RUSAGE_SELF, &u); err != nil {
			b.Fatal(err)
		}
		return time.Duration(u.Utime.Nano() + u.Stime.Nano())
	}
	before := cpuTime()
	b.ReportAllocs()
	b.ResetTimer()
	for sent, received := 0, 0; received < b.N; received++ {
		for ; sent < min(b.N, received+window); sent++ {
			if _, err := conn.Write(queries[sent%nodesTotal]); err != nil {
				b.Fatal(err)
			}
		}
		_ = conn.SetReadDeadline(time.Now().Add(10 * time.Second))
		if n, err := conn.Read(answer); err != nil || n < 12 || answer[3]&0xf != 0 || answer[7] != 1 {
			b.Fatalf("got %x, %v", answer[:n], err)
		}
	}
	b.ReportMetric(float64(b.N)/(cpuTime()-before).Seconds(), "queries/cpu-s")
}

// BenchmarkTable measures the time for a new table with 10,000 nodes.
func BenchmarkTable(b *testing.B) {
	_, r := newServer(nodes(10000), inventory.ClusterSettings{})
	b.ReportAllocs()
	for b.Loop() {
		new(updater).update(r.inv)
	}
}

// TestSmallMTU: an answer fits into one packet of the client's network.
func TestSmallMTU(t *testing.T) {
	s, r := newServer(included("$GENERATE 1-200 many A 10.30.0.$\n", ""), inventory.ClusterSettings{})
	n, _ := r.view().Network("cluster")
	small := *n
	small.MTU = new(1000)
	r.put(&small)
	s.refresh()
	m := s.answerTo("10.30.0.1", query("many.cluster.", miekg.TypeA).SetEdns0(4096, false))
	if size := m.Len() + 28; !m.Truncated || size > 1000 || size < 980 {
		t.Errorf("a packet of %d bytes, truncated: %t", size, m.Truncated)
	}
}

// TestRoundRobin: each address of a name comes first in some answers.
func TestRoundRobin(t *testing.T) {
	lines, err := os.ReadFile("testdata/round-robin.zone")
	if err != nil {
		t.Fatal(err)
	}
	s, _ := newServer(included(string(lines)+"ssh CNAME login\n", ""), inventory.ClusterSettings{})
	for name, aliases := range map[string]int{"login.cluster.": 0, "ssh.cluster.": 1} {
		first := map[string]bool{}
		for range 200 {
			addresses := s.answerTo("10.30.0.1", query(name, miekg.TypeA)).Answer[aliases:]
			if got := texts(addresses); got != "login.cluster. 10.97.0.31; login.cluster. 10.97.0.32; login.cluster. 10.97.0.33" {
				t.Fatalf("%s: %s", name, got)
			}
			first[data(addresses[0])] = true
		}
		if len(first) != 3 {
			t.Errorf("%s: the first addresses are %v", name, first)
		}
	}
}

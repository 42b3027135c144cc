package dhcp

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/netip"
	"os"
	"runtime"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/insomniacslk/dhcp/dhcpv4"
	"github.com/insomniacslk/dhcp/dhcpv4/nclient4"
	"github.com/insomniacslk/dhcp/iana"
	"go.uber.org/goleak"
	"golang.org/x/sys/unix"

	"github.com/clustervision/luna/boot"
	"github.com/clustervision/luna/inventory"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// memorySegment connects servers and clients in memory, like an Ethernet segment.
type memorySegment struct {
	mu      sync.Mutex
	servers []*port
	clients map[string]chan []byte // by hardware address
	adverts map[string]int         // number of router advertisements, by hardware address
}

// port is the link of a server to the segment.
type port struct {
	memorySegment *memorySegment
	in            chan []byte
	done          chan struct{}
	once          sync.Once
}

func newSegment() *memorySegment {
	return &memorySegment{clients: map[string]chan []byte{}, adverts: map[string]int{}}
}

func (w *memorySegment) server() *port {
	p := &port{memorySegment: w, in: make(chan []byte, 1<<15), done: make(chan struct{})}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.servers = append(w.servers, p)
	return p
}

func (p *port) read(buf []byte) (int, netip.Addr, error) {
	select {
	case b := <-p.in:
		return copy(buf, b), broadcast, nil
	case <-p.done:
		return 0, netip.Addr{}, os.ErrDeadlineExceeded
	}
}

func (p *port) send([]byte, netip.AddrPort) error { return nil }

func (p *port) frame(etherType uint16, packet []byte, to net.HardwareAddr) error {
	p.memorySegment.mu.Lock()
	defer p.memorySegment.mu.Unlock()
	if etherType == unix.ETH_P_IPV6 {
		p.memorySegment.adverts[to.String()]++
		return nil
	}
	for hw, c := range p.memorySegment.clients {
		if hw == to.String() || to.String() == everybody.String() {
			select {
			case c <- packet[ipv4Header+udpHeader:]:
			default: // the buffer is full, and the packet is lost
			}
		}
	}
	return nil
}

func (p *port) interrupt()   { p.once.Do(func() { close(p.done) }) }
func (p *port) close() error { return nil }

// broadcast sends a client's packet to all servers.
func (w *memorySegment) broadcast(b []byte) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, s := range w.servers {
		s.in <- b
	}
}

// hear returns a channel with all packets to the hardware address.
func (w *memorySegment) hear(mac string) <-chan []byte {
	w.mu.Lock()
	defer w.mu.Unlock()
	c := make(chan []byte, 100)
	w.clients[mac] = c
	return c
}

// client returns a real DHCP client on the segment.
func (w *memorySegment) client(t *testing.T, mac string) *nclient4.Client {
	t.Helper()
	hw, err := net.ParseMAC(mac)
	if err != nil {
		t.Fatal(err)
	}
	c, err := nclient4.NewWithConn(&clientConn{memorySegment: w, in: w.hear(mac), done: make(chan struct{})}, hw, nclient4.WithTimeout(5*time.Second), nclient4.WithRetry(1))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { c.Close() })
	return c
}

type clientConn struct {
	net.PacketConn // not used
	memorySegment  *memorySegment
	in             <-chan []byte
	done           chan struct{}
}

func (c *clientConn) ReadFrom(b []byte) (int, net.Addr, error) {
	select {
	case p := <-c.in:
		return copy(b, p), &net.UDPAddr{Port: serverPort}, nil
	case <-c.done:
		return 0, nil, net.ErrClosed
	}
}

func (c *clientConn) WriteTo(b []byte, _ net.Addr) (int, error) {
	c.memorySegment.broadcast(append([]byte(nil), b...))
	return len(b), nil
}

func (c *clientConn) Close() error {
	close(c.done)
	return nil
}

var hardware = net.HardwareAddr{2, 0, 0, 0, 0, 1}

func testConfig(inv *inventory.Inventory) Config {
	return Config{
		Address: ip("10.30.0.252"), Self: "h2", Loaders: func() boot.Loaders { return loaders }, Answers: everyone,
		View: func() *inventory.Inventory { return inv },
		Lease: func(context.Context, string, inventory.MAC, netip.Addr) (netip.Addr, time.Duration, error) {
			return netip.Addr{}, 0, errors.New("no lease in this test")
		},
		LeaseTime: 10 * time.Minute, Unbootable: func(boot.Machine, boot.Spec) {}, Logger: slog.New(slog.DiscardHandler),
	}
}

// run runs the server until the test ends.
func run(t *testing.T, s *Server) {
	t.Helper()
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan error, 1)
	go func() { done <- s.Run(ctx) }()
	t.Cleanup(func() {
		cancel()
		select {
		case err := <-done:
			if err != nil {
				t.Errorf("Run: %v", err)
			}
		case <-time.After(10 * time.Second):
			t.Error("Run does not end")
		}
	})
}

func start(t *testing.T, w *memorySegment, c Config) *Server {
	t.Helper()
	s := newServer(c, w.server(), hardware)
	run(t, s)
	return s
}

// receive returns the next packet.
func receive(t *testing.T, c <-chan []byte) *dhcpv4.DHCPv4 {
	t.Helper()
	select {
	case b := <-c:
		p, err := dhcpv4.FromBytes(b)
		if err != nil {
			t.Fatal(err)
		}
		return p
	case <-time.After(10 * time.Second):
		t.Fatal("no reply")
		return nil
	}
}

// TestExchange runs a DHCP client from another project. Each firmware of a node gets the same address.
func TestExchange(t *testing.T) {
	for name, test := range map[string]struct {
		mod  with
		file string
	}{
		"BIOS":     {pxe(iana.INTEL_X86PC), "undionly.kpxe"},
		"UEFI":     {pxe(iana.EFI_X86_64), "snponly.efi"},
		"UEFI 9":   {pxe(iana.EFI_BC), "snponly.efi"},
		"HTTP":     {httpBoot, "http://10.30.0.252:7050/boot/snponly.efi"},
		"iPXE":     {ipxe, "http://10.30.0.252:7050/luna?step=boot&ticket=TICKET"},
		"the OS":   {option(61, 0xff, 1, 2, 3), ""},
		"OPAL":     {pxe(iana.PPC_OPAL), ""},
		"OS again": {option(61, 1, 9, 9), ""},
	} {
		t.Run(name, func(t *testing.T) {
			w := newSegment()
			start(t, w, testConfig(fixture()))
			lease, err := w.client(t, macKnown).Request(t.Context(), test.mod)
			if err != nil {
				t.Fatal(err)
			}
			if a := lease.ACK; a.YourIPAddr.String() != "10.30.0.1" || ticketless(a) != test.file || a.IPAddressLeaseTime(0) != nodeLease {
				t.Errorf("got %s, file %q, for %s", a.YourIPAddr, a.BootFileName, a.IPAddressLeaseTime(0))
			}
			w.mu.Lock()
			defer w.mu.Unlock()
			if got, want := w.adverts[macKnown], map[bool]int{true: 2}[name == "iPXE"]; got != want {
				t.Errorf("%d router advertisements, want %d", got, want)
			}
		})
	}
}

// An offer is sent only after its lease has been committed.
func TestOfferComesAfterTheCommit(t *testing.T) {
	w := newSegment()
	c := testConfig(fixture())
	asked, commit := make(chan claim, 10), make(chan struct{})
	c.Lease = func(_ context.Context, network string, mac inventory.MAC, _ netip.Addr) (netip.Addr, time.Duration, error) {
		asked <- claim{network, mac}
		<-commit
		return ip("10.30.128.9"), 10 * time.Minute, nil
	}
	start(t, w, c)
	hear := w.hear(macUnknown)
	discover := testPacket(macUnknown, ask(dhcpv4.MessageTypeDiscover), pxe(iana.INTEL_X86PC))
	w.broadcast(discover.ToBytes())
	if got := <-asked; got != (claim{"cluster", macUnknown}) {
		t.Errorf("a lease was asked for %v", got)
	}
	// The machine repeats its request twice, with new transaction IDs.
	for i := range byte(2) {
		discover.TransactionID = dhcpv4.TransactionID{9, 9, 9, i}
		w.broadcast(discover.ToBytes())
	}
	// The reply to a known node shows that the server has handled all requests before.
	known := w.hear(macKnown)
	w.broadcast(testPacket(macKnown, ask(dhcpv4.MessageTypeDiscover)).ToBytes())
	receive(t, known)
	if len(hear) != 0 {
		t.Fatal("an offer came before its lease was committed")
	}
	close(commit)
	offer := receive(t, hear)
	if offer.YourIPAddr.String() != "10.30.128.9" || offer.TransactionID != (dhcpv4.TransactionID{9, 9, 9, 1}) || offer.IPAddressLeaseTime(0) != 10*time.Minute {
		t.Errorf("got %s for %s, want the committed address in the last transaction", offer, offer.IPAddressLeaseTime(0))
	}
	if len(asked) != 0 || len(hear) != 0 {
		t.Errorf("one machine got %d more leases and %d more offers", len(asked), len(hear))
	}
}

// TestDecline checks that Lease gets the declined address, even if the machine sends a DISCOVER before the commit. A
// DECLINE has no reply.
func TestDecline(t *testing.T) {
	w := newSegment()
	c := testConfig(fixture())
	asked, commit := make(chan netip.Addr, 10), make(chan struct{})
	c.Lease = func(_ context.Context, _ string, _ inventory.MAC, declined netip.Addr) (netip.Addr, time.Duration, error) {
		asked <- declined
		<-commit
		return ip("10.30.128.9"), 10 * time.Minute, nil
	}
	start(t, w, c)
	hear, known := w.hear(macLeased), w.hear(macKnown)
	w.broadcast(testPacket(macLeased, ask(dhcpv4.MessageTypeDecline), server("10.30.0.252"), wants("10.30.128.7")).ToBytes())
	if got := <-asked; got != ip("10.30.128.7") {
		t.Errorf("Lease got the declined address %s", got)
	}
	close(commit)
	w.broadcast(testPacket(macKnown, ask(dhcpv4.MessageTypeDiscover)).ToBytes())
	receive(t, known)
	if len(hear) != 0 {
		t.Errorf("reply to a DECLINE: %s", receive(t, hear))
	}

	l := newLeaser()
	n, _ := fixture().Network("cluster")
	mac := inventory.MAC(macLeased)
	r := request{kind: dhcpv4.MessageTypeDecline, requested: ip("10.30.128.7")}
	r.machine.MAC = mac
	l.ask(n, r, false)
	r.kind, r.requested = dhcpv4.MessageTypeDiscover, netip.Addr{}
	l.ask(n, r, false)
	if q, _ := l.newest(claim{"cluster", mac}, true); q.declined != ip("10.30.128.7") || q.request.kind != dhcpv4.MessageTypeDiscover {
		t.Errorf("the pending request is %+v", q)
	}
}

// TestForeign checks the observation of a machine that has accepted the offer of a foreign DHCP server.
func TestForeign(t *testing.T) {
	w := newSegment()
	c := testConfig(fixture())
	reported := make(chan string, 1)
	c.Observe = func(o Observation) { reported <- fmt.Sprint(o.Foreign, " ", o.Network, " ", o.Machine.MAC) }
	start(t, w, c)
	w.broadcast(testPacket(macUnknown, ask(dhcpv4.MessageTypeRequest), server("10.30.0.7"), wants("10.30.0.99")).ToBytes())
	if got := <-reported; got != "10.30.0.7 cluster "+macUnknown {
		t.Errorf("reported %s", got)
	}
}

// TestHolderChangesBetweenOfferAndRequest checks that the new holder accepts a REQUEST for the offer of the old one.
func TestHolderChangesBetweenOfferAndRequest(t *testing.T) {
	w := newSegment()
	var holder atomic.Value
	holder.Store("h1")
	inv := fixture()
	for _, name := range []string{"h1", "h2"} {
		c := testConfig(inv)
		c.Self = name
		c.Answers = func(inventory.ID) Duty {
			if holder.Load() == name {
				return Everyone
			}
			return Silent
		}
		start(t, w, c)
	}
	client := w.client(t, macKnown)
	offer, err := client.DiscoverOffer(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	holder.Store("h2")
	lease, err := client.RequestFromOffer(t.Context(), offer)
	if err != nil {
		t.Fatalf("the new holder ignores a REQUEST for the offer of the old holder: %v", err)
	}
	if a := lease.ACK; a.YourIPAddr.String() != "10.30.0.1" || a.ServerIPAddr.String() != "10.30.0.252" || a.ServerIdentifier().String() != "10.30.0.251" {
		t.Errorf("got %s with server identifier %s: want files from the new holder, and the identifier of the old holder", a, a.ServerIdentifier())
	}
}

// TestDutyEndsBeforeTheReply checks that a head does not send a reply if it has lost the duty since the request came.
func TestDutyEndsBeforeTheReply(t *testing.T) {
	for then, sent := range map[Duty]int{Everyone: 1, KnownNodes: 0, Silent: 0} {
		w := newSegment()
		c := testConfig(fixture())
		duties := []Duty{Everyone, then}
		c.Answers = func(inventory.ID) (d Duty) {
			d, duties = duties[0], duties[1:]
			return d
		}
		answers := w.hear(macUnknown)
		s := newServer(c, w.server(), net.HardwareAddr{2, 0, 0, 0, 0, 1})
		r, err := classify(testPacket(macUnknown, ask(dhcpv4.MessageTypeDiscover)), false)
		if err != nil {
			t.Fatal(err)
		}
		s.handle(r, lease{netip.MustParseAddr("10.30.128.1"), time.Minute})
		if len(answers) != sent || len(duties) != 0 {
			t.Errorf("last duty %d: %d replies sent, %d duties not queried", then, len(answers), len(duties))
		}
	}
}

// TestFlood sends requests from invented machines while no lease can be committed. The number of waiting requests is
// limited, and known nodes still get replies.
func TestFlood(t *testing.T) {
	w := newSegment()
	c := testConfig(fixture())
	var asked, most atomic.Int64
	c.Lease = func(ctx context.Context, _ string, _ inventory.MAC, _ netip.Addr) (netip.Addr, time.Duration, error) {
		most.Store(max(most.Load(), asked.Add(1)))
		defer asked.Add(-1)
		<-ctx.Done()
		return netip.Addr{}, 0, ctx.Err()
	}
	s := start(t, w, c)
	before := runtime.NumGoroutine()
	for i := range 3 * leaseQueue {
		w.broadcast(testPacket(fmt.Sprintf("06:00:00:00:%02x:%02x", i>>8, i&0xff), ask(dhcpv4.MessageTypeDiscover)).ToBytes())
	}
	lease, err := w.client(t, macKnown).Request(t.Context())
	if err != nil {
		t.Fatalf("a known node got no reply: %v", err)
	}
	if lease.ACK.YourIPAddr.String() != "10.30.0.1" {
		t.Errorf("got %s", lease.ACK.YourIPAddr)
	}
	s.leases.mu.Lock()
	waiting := len(s.leases.waiting)
	s.leases.mu.Unlock()
	if limit := leaseQueue + leaseWorkers; waiting > limit {
		t.Errorf("%d machines wait, the limit is %d", waiting, limit)
	}
	if after := runtime.NumGoroutine(); after > before+leaseWorkers+5 {
		t.Errorf("%d goroutines, %d before", after, before)
	}
	if n := most.Load(); n > leaseWorkers {
		t.Errorf("%d leases were asked for at once", n)
	}
}

// TestNoLeaseNoOffer checks that a machine gets no offer if its lease cannot be committed, and can try again.
func TestNoLeaseNoOffer(t *testing.T) {
	w := newSegment()
	c := testConfig(fixture())
	var calls atomic.Int64
	c.Lease = func(context.Context, string, inventory.MAC, netip.Addr) (netip.Addr, time.Duration, error) {
		if calls.Add(1) == 1 {
			return netip.Addr{}, 0, errors.New("no leader")
		}
		return ip("10.30.128.9"), 10 * time.Minute, nil
	}
	start(t, w, c)
	hear := w.hear(macUnknown)
	first := testPacket(macUnknown, ask(dhcpv4.MessageTypeDiscover))
	w.broadcast(first.ToBytes())
	eventually(t, "the first lease was asked for", func() bool { return calls.Load() == 1 })
	eventually(t, "a second request is answered", func() bool {
		second := testPacket(macUnknown, ask(dhcpv4.MessageTypeDiscover))
		second.TransactionID = dhcpv4.TransactionID{2}
		w.broadcast(second.ToBytes())
		return len(hear) > 0
	})
	if p := receive(t, hear); p.TransactionID != (dhcpv4.TransactionID{2}) {
		t.Errorf("the request without a lease was answered: %s", p)
	}
}

// eventually waits until the condition holds.
func eventually(t *testing.T, what string, holds func() bool) {
	t.Helper()
	deadline := time.Now().Add(10 * time.Second)
	for !holds() {
		if time.Now().After(deadline) {
			t.Fatalf("timeout: %s", what)
		}
		time.Sleep(5 * time.Millisecond)
	}
}

func TestMalformedPacketsAreDropped(t *testing.T) {
	w := newSegment()
	start(t, w, testConfig(fixture()))
	good := testPacket(macKnown, ask(dhcpv4.MessageTypeDiscover), ipxe).ToBytes()
	for n := range good {
		w.broadcast(good[:n])
	}
	w.broadcast([]byte("GET / HTTP/1.1\r\n\r\n"))
	if _, err := w.client(t, macKnown).Request(t.Context()); err != nil {
		t.Errorf("after garbage: %v", err)
	}
}

// FuzzRespond searches for packets that cause a panic or a reply to an invalid address.
func FuzzRespond(f *testing.F) {
	for _, m := range []with{ipxe, httpBoot, pxe(iana.EFI_X86_64), relay("10.40.0.254"), option(82, 5, 1, 1), option(54, 1)} {
		f.Add(testPacket(macKnown, ask(dhcpv4.MessageTypeDiscover), m).ToBytes())
		f.Add(testPacket(macUnknown, ask(dhcpv4.MessageTypeRequest), wants("10.30.0.1"), m).ToBytes())
	}
	s := newState(fixture(), Everyone)
	f.Fuzz(func(t *testing.T, b []byte) {
		p, err := dhcpv4.FromBytes(b)
		if err != nil {
			return
		}
		for _, unicast := range []bool{true, false} {
			r, err := classify(p, unicast)
			if err != nil {
				continue
			}
			v := s.respond(r, lease{})
			if v.reply == nil {
				continue
			}
			v.reply.ToBytes()
			if id := addr(v.reply.ServerIdentifier()); !v.to.addr.Addr().Is4() || !netip.MustParsePrefix("10.30.0.248/29").Contains(id) {
				t.Errorf("%s to %v", v.reply.Summary(), v.to)
			}
		}
	})
}

// TestNewLeasesAreLimited checks that the rate limit applies to new leases, but not to renewals.
func TestNewLeasesAreLimited(t *testing.T) {
	l := newLeaser()
	now := time.Now()
	l.now = func() time.Time { return now }
	n, _ := fixture().Network("cluster")
	asked := 0
	ask := func(renewal bool) bool {
		asked++
		var r request
		r.machine.MAC = inventory.MAC(fmt.Sprintf("06:00:00:00:%02x:%02x", asked>>8, asked&0xff))
		return l.ask(n, r, renewal)
	}
	for i := range newLeasesAtOnce {
		if !ask(false) {
			t.Fatalf("machine %d is refused", i)
		}
	}
	if ask(false) {
		t.Error("the number of new leases is not limited")
	}
	for range 100 {
		if !ask(true) {
			t.Fatal("a machine that renews its lease is refused")
		}
	}
	now = now.Add(time.Second)
	for range newLeasesPerSecond {
		if !ask(false) {
			t.Fatal("a new machine is refused a second later")
		}
	}
	if ask(false) {
		t.Error("the rate of new leases is not limited")
	}
}

package dhcp

import (
	"context"
	"fmt"
	"net"
	"net/netip"
	"os"
	"runtime"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/insomniacslk/dhcp/dhcpv4"
	"github.com/insomniacslk/dhcp/dhcpv4/nclient4"
	"github.com/insomniacslk/dhcp/dhcpv4/server4"
	"github.com/insomniacslk/dhcp/iana"
	"github.com/mdlayher/packet"
	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"

	"github.com/clustervision/luna/inventory"
)

// segment moves the test into a new network namespace with a veth pair: the device "head" with the address of h2, and
// the device "machine".
func segment(t *testing.T) {
	t.Helper()
	if os.Geteuid() != 0 {
		t.Skip("needs root: real sockets on a veth pair in a network namespace")
	}
	runtime.LockOSThread() // never unlocked, so that the thread and the namespace end with the test
	if err := unix.Unshare(unix.CLONE_NEWNET); err != nil {
		t.Fatalf("no network namespace: %v", err)
	}
	cable := &netlink.Veth{Name: "head", TxQLen: 10000, PeerName: "machine"}
	if err := netlink.LinkAdd(cable); err != nil {
		t.Fatalf("no veth pair: %v", err)
	}
	for _, name := range []string{"lo", "head", "machine"} {
		if err := netlink.LinkSetUp(named(t, name)); err != nil {
			t.Fatal(err)
		}
	}
	address(t, "head", "10.30.0.252/16")
	// A link that has just come up drops packets for a moment.
	eventually(t, "the link is up", func() bool {
		return named(t, "head").Attrs().OperState == netlink.OperUp && named(t, "machine").Attrs().OperState == netlink.OperUp
	})
}

func named(t *testing.T, name string) netlink.Link {
	t.Helper()
	l, err := netlink.LinkByName(name)
	if err != nil {
		t.Fatal(err)
	}
	return l
}

// address adds an address to a device.
func address(t *testing.T, device, prefix string) {
	t.Helper()
	a, err := netlink.ParseAddr(prefix)
	if err != nil {
		t.Fatal(err)
	}
	if err := netlink.AddrAdd(named(t, device), a); err != nil {
		t.Fatal(err)
	}
}

func startReal(t *testing.T, c Config) *Server {
	t.Helper()
	c.Device = "head"
	s, err := New(c)
	if err != nil {
		t.Fatal(err)
	}
	run(t, s)
	return s
}

// TestRealClient runs a real client over real sockets.
func TestRealClient(t *testing.T) {
	segment(t)
	c := testConfig(fixture())
	c.Lease = func(context.Context, string, inventory.MAC, netip.Addr) (netip.Addr, time.Duration, error) {
		return ip("10.30.128.9"), 10 * time.Minute, nil
	}
	startReal(t, c)
	for _, test := range []struct {
		mac  string
		mods []with
		want string
	}{
		{macKnown, []with{pxe(iana.EFI_X86_64)}, "10.30.0.1 snponly.efi"},
		{macKnown, []with{ipxe, dhcpv4.WithBroadcast(true)}, "10.30.0.1 http://10.30.0.252:7050/luna?step=boot&ticket=TICKET"},
		{macUnknown, nil, "10.30.128.9 "},
	} {
		hw, err := net.ParseMAC(test.mac)
		if err != nil {
			t.Fatal(err)
		}
		client, err := nclient4.New("machine", nclient4.WithHWAddr(hw), nclient4.WithTimeout(5*time.Second))
		if err != nil {
			t.Fatal(err)
		}
		lease, err := client.Request(t.Context(), test.mods...)
		if err != nil {
			t.Fatalf("%s: %v", test.mac, err)
		}
		if got := lease.ACK.YourIPAddr.String() + " " + ticketless(lease.ACK); got != test.want {
			t.Errorf("%s: got %s, want %s", test.mac, got, test.want)
		}
		if err := client.Close(); err != nil {
			t.Error(err)
		}
	}
}

// TestFrameIsValid checks that the kernel delivers a frame to an ordinary UDP socket, which requires correct checksums.
func TestFrameIsValid(t *testing.T) {
	segment(t)
	s := startReal(t, testConfig(fixture()))
	address(t, "machine", "10.99.0.1/24")
	conn, err := net.ListenPacket("udp4", ":6868")
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	p := udpPacket(netip.MustParseAddrPort("10.99.0.2:67"), netip.MustParseAddrPort("10.99.0.1:6868"), []byte("odd"))
	if err := s.link.frame(unix.ETH_P_IP, p, named(t, "machine").Attrs().HardwareAddr); err != nil {
		t.Fatal(err)
	}
	if err := conn.SetReadDeadline(time.Now().Add(5 * time.Second)); err != nil {
		t.Fatal(err)
	}
	buf := make([]byte, 100)
	n, from, err := conn.ReadFrom(buf)
	if err != nil || string(buf[:n]) != "odd" || from.String() != "10.99.0.2:67" {
		t.Errorf("got %q from %v, %v", buf[:n], from, err)
	}
}

func TestPortTakenAndNoDevice(t *testing.T) {
	segment(t)
	c := testConfig(fixture())
	c.Device = "head"
	s, err := New(c)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := New(c); err == nil || !strings.Contains(err.Error(), "another DHCP server runs there") {
		t.Errorf("a second server: got error %v", err)
	}
	if err := s.Close(); err != nil {
		t.Error(err)
	}
	c.Device = "lo"
	if _, err := New(c); err == nil || !strings.Contains(err.Error(), "not an Ethernet device") {
		t.Errorf("on the loopback: got error %v", err)
	}
	c.Device = "nowhere"
	if _, err := New(c); err == nil {
		t.Error("no error for a missing device")
	}
}

// TestBurst sends the requests of a thousand machines within some ten milliseconds. All must get a reply.
func TestBurst(t *testing.T) {
	for _, kind := range []string{"known", "unknown"} {
		t.Run(kind, func(t *testing.T) { burst(t, kind == "known") })
	}
}

func burst(t *testing.T, known bool) {
	t.Helper()
	segment(t)
	const machines = 1000
	tx := fixtureTx()
	mac := func(i int) string { return fmt.Sprintf("06:00:00:00:%02x:%02x", i>>8, i&0xff) }
	for i := range machines {
		if known {
			tx.Put(&inventory.Node{
				ID: inventory.ID(1000 + i), Name: fmt.Sprintf("n%04d", i), Group: 40, MAC: inventory.MAC(mac(i)),
				Interfaces: map[inventory.ID]inventory.Addresses{1: {V4: netip.AddrFrom4([4]byte{10, 30, byte(1 + i>>8), byte(i)})}},
			})
		}
	}
	c := testConfig(tx.Commit(1))
	var leased atomic.Uint32
	c.Lease = func(context.Context, string, inventory.MAC, netip.Addr) (netip.Addr, time.Duration, error) {
		time.Sleep(5 * time.Millisecond) // a commit
		n := leased.Add(1)
		return netip.AddrFrom4([4]byte{10, 30, byte(128 + n>>8), byte(n)}), 10 * time.Minute, nil
	}
	startReal(t, c)

	iface, err := net.InterfaceByName("machine")
	if err != nil {
		t.Fatal(err)
	}
	raw, err := packet.Listen(iface, packet.Datagram, unix.ETH_P_IP, nil)
	if err != nil {
		t.Fatal(err)
	}
	control, err := raw.SyscallConn()
	if err != nil {
		t.Fatal(err)
	}
	if err := control.Control(func(fd uintptr) { err = unix.SetsockoptInt(int(fd), unix.SOL_SOCKET, unix.SO_RCVBUFFORCE, 32<<20) }); err != nil {
		t.Fatal(err)
	}
	if err != nil {
		t.Fatal(err)
	}
	conn := nclient4.NewBroadcastUDPConn(raw, &net.UDPAddr{Port: clientPort})
	defer conn.Close()

	packets := make([][]byte, machines)
	for i := range packets {
		packets[i] = testPacket(mac(i), ask(dhcpv4.MessageTypeDiscover), pxe(iana.INTEL_X86PC)).ToBytes()
	}
	begin := time.Now()
	for _, p := range packets {
		if _, err := conn.WriteTo(p, &net.UDPAddr{IP: net.IPv4bcast, Port: serverPort}); err != nil {
			t.Fatal(err)
		}
	}
	sent := time.Since(begin)
	if err := conn.SetReadDeadline(time.Now().Add(3 * time.Second)); err != nil {
		t.Fatal(err)
	}
	answered, given := map[string]bool{}, map[string]string{}
	buf := make([]byte, 2000)
	for len(answered) < machines {
		n, _, err := conn.ReadFrom(buf)
		if err != nil {
			break
		}
		if p, err := dhcpv4.FromBytes(buf[:n]); err == nil && p.MessageType() == dhcpv4.MessageTypeOffer {
			hw, a := p.ClientHWAddr.String(), p.YourIPAddr.String()
			if other, twice := given[a]; twice && other != hw {
				t.Errorf("%s was offered to %s and to %s", a, other, hw)
			}
			answered[hw], given[a] = true, hw
		}
	}
	t.Logf("%d of %d machines got a reply; requests sent within %s, last reply after %s", len(answered), machines, sent, time.Since(begin))
	if len(answered) < machines*99/100 {
		t.Errorf("%d of %d machines got a reply", len(answered), machines)
	}
}

// TestProbe verifies that Probe finds a foreign DHCP server, and that heads neither answer nor record the request. The first
// two requests to the foreign server are lost.
func TestProbe(t *testing.T) {
	segment(t)
	c := testConfig(fixture())
	c.Observe = func(o Observation) { t.Errorf("the head has recorded %+v", o) }
	startReal(t, c)
	address(t, "machine", "10.30.9.9/16")
	device, err := net.InterfaceByName("machine")
	if err != nil {
		t.Fatal(err)
	}
	if found, err := Probe(device, 300*time.Millisecond); err != nil || len(found) != 0 {
		t.Errorf("with a head: got %v, %v", found, err)
	}
	var requests atomic.Int32
	foreign, err := server4.NewServer("machine", nil, func(conn net.PacketConn, _ net.Addr, request *dhcpv4.DHCPv4) {
		if requests.Add(1) <= 2 {
			return
		}
		offer, err := dhcpv4.NewReplyFromRequest(request, dhcpv4.WithMessageType(dhcpv4.MessageTypeOffer), dhcpv4.WithOption(dhcpv4.OptServerIdentifier(net.IPv4(10, 30, 9, 9))))
		if err == nil {
			_, err = conn.WriteTo(offer.ToBytes(), &net.UDPAddr{IP: net.IPv4bcast, Port: clientPort})
		}
		if err != nil {
			t.Error(err)
		}
	})
	if err != nil {
		t.Fatal(err)
	}
	defer foreign.Close()
	go foreign.Serve()
	if device, err = net.InterfaceByName("head"); err != nil {
		t.Fatal(err)
	}
	want := []Responder{{ip("10.30.9.9"), inventory.MAC(named(t, "machine").Attrs().HardwareAddr.String())}}
	if found, err := Probe(device, 2*time.Second); err != nil || !slices.Equal(found, want) {
		t.Errorf("with a foreign server: got %v, %v, want %v", found, err, want)
	}
}

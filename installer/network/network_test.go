package network

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"net/netip"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/insomniacslk/dhcp/dhcpv4"
	"github.com/insomniacslk/dhcp/dhcpv4/server4"
	"github.com/vishvananda/netlink"

	"github.com/clustervision/luna/installer/nodetest"
	"github.com/clustervision/luna/internal/sleep"
)

// serveDHCP answers on head0, but ignores the first packets, like a switch with spanning tree.
func serveDHCP(t *testing.T, ignore int32) (heard *atomic.Int32) {
	t.Helper()
	heard = new(atomic.Int32)
	s, err := server4.NewServer("head0", &net.UDPAddr{Port: 67}, func(conn net.PacketConn, peer net.Addr, m *dhcpv4.DHCPv4) {
		if heard.Add(1) <= ignore {
			return
		}
		reply, err := dhcpv4.NewReplyFromRequest(m,
			dhcpv4.WithYourIP(net.IPv4(10, 141, 0, 10)),
			dhcpv4.WithServerIP(net.IPv4(10, 141, 255, 254)),
			dhcpv4.WithOption(dhcpv4.OptServerIdentifier(net.IPv4(10, 141, 255, 254))),
			dhcpv4.WithNetmask(net.CIDRMask(16, 32)),
			dhcpv4.WithLeaseTime(4))
		if err != nil {
			t.Error(err)
			return
		}
		if m.MessageType() == dhcpv4.MessageTypeRequest {
			reply.UpdateOption(dhcpv4.OptMessageType(dhcpv4.MessageTypeAck))
		} else {
			reply.UpdateOption(dhcpv4.OptMessageType(dhcpv4.MessageTypeOffer))
		}
		if _, err := conn.WriteTo(reply.ToBytes(), peer); err != nil && !errors.Is(err, net.ErrClosed) { // a renewal can arrive at the end of the test
			t.Error(err)
		}
	})
	if err != nil {
		t.Fatalf("serve DHCP: %v", err)
	}
	done := make(chan struct{})
	go func() { _ = s.Serve(); close(done) }()
	t.Cleanup(func() { s.Close(); <-done })
	return heard
}

func TestNetworkStatic(t *testing.T) {
	if !nodetest.InNamespaces(t) {
		return
	}
	n := New(Config{MAC: nodetest.BootMAC, Address: netip.MustParsePrefix("10.141.0.1/16")}, slog.Default())
	n.poll = 10 * time.Millisecond
	ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
	defer cancel()
	// The driver comes late.
	late := make(chan struct{})
	go func() {
		defer close(late)
		_ = sleep.For(ctx, 100*time.Millisecond)
		nodetest.Cable(t)
	}()
	got, err := n.Up(ctx)
	<-late
	if err != nil || got != (Interface{Name: "boot0"}) {
		t.Fatalf("got %+v, %v", got, err)
	}
	if got := strings.Join(nodetest.Addresses(t, "boot0"), " "); got != "10.141.0.1/16" {
		t.Errorf("boot0 has %q", got)
	}
	if _, err := n.Up(ctx); err != nil {
		t.Errorf("again: %v", err)
	}
	if err := n.Down(""); err != nil {
		t.Error(err)
	}
	if got := nodetest.Addresses(t, "boot0"); len(got) > 0 {
		t.Errorf("boot0 still has %q", got)
	}
	if l, _ := netlink.LinkByName("boot0"); !hasCarrier(l) {
		t.Error("boot0 is down: the operating system has to wait for the switch")
	}
	if got := nodetest.Addresses(t, "head0"); len(got) != 1 {
		t.Errorf("head0, which is not ours, has %q", got)
	}
}

func TestNetworkDHCP(t *testing.T) {
	if !nodetest.InNamespaces(t) {
		return
	}
	nodetest.Cable(t)
	heard := serveDHCP(t, 1)
	for _, tt := range []struct {
		name string
		mac  net.HardwareAddr
	}{
		{"by MAC", nodetest.BootMAC},
		{"nobody knows the MAC", nil},
	} {
		n := New(Config{MAC: tt.mac}, slog.Default())
		n.poll, n.appear = 10*time.Millisecond, 50*time.Millisecond
		ctx, cancel := context.WithTimeout(t.Context(), 60*time.Second)
		defer cancel()
		got, err := n.Up(ctx)
		if err != nil || got != (Interface{Name: "boot0"}) {
			t.Errorf("%s: got %+v, %v", tt.name, got, err)
		}
		if got := strings.Join(nodetest.Addresses(t, "boot0"), " "); got != "10.141.0.10/16" {
			t.Errorf("%s: boot0 has %q", tt.name, got)
		}
		if tt.mac != nil {
			for before := heard.Load(); heard.Load() == before; {
				if err := sleep.For(ctx, n.poll); err != nil {
					t.Fatalf("%s: the lease of 4 s is not renewed: %v", tt.name, err)
				}
			}
		}
		if err := n.Down(""); err != nil {
			t.Errorf("%s: %v", tt.name, err)
		}
	}
	other := New(Config{MAC: net.HardwareAddr{2, 0, 0, 0, 0, 1}}, slog.Default())
	other.poll, other.appear = 10*time.Millisecond, 50*time.Millisecond
	_, err := other.Up(t.Context())
	if got := nodetest.Addresses(t, "boot0"); err == nil || !strings.Contains(err.Error(), "02:00:00:00:00:01") || len(got) > 0 {
		t.Errorf("another machine has the addresses %v: %v", got, err)
	}
}

func TestNetworkFails(t *testing.T) {
	if !nodetest.InNamespaces(t) {
		return
	}
	n := New(Config{MAC: nodetest.BootMAC}, slog.Default())
	n.poll, n.appear, n.carrier, n.dhcp = 10*time.Millisecond, 50*time.Millisecond, 50*time.Millisecond, 100*time.Millisecond
	fails := func(want string) {
		t.Helper()
		if got, err := n.Up(t.Context()); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %+v, %v, want an error with %q", got, err, want)
		}
	}
	fails("no interface has the MAC address")
	n.boot.MAC = nil
	fails("no network interface has a link after 50ms")
	n.boot.MAC = nodetest.BootMAC
	nodetest.Cable(t)
	fails("boot0: no address by DHCP within 100ms")
	head, err := netlink.LinkByName("head0")
	if err != nil {
		t.Fatal(err)
	}
	if err := netlink.LinkSetDown(head); err != nil {
		t.Fatal(err)
	}
	fails("boot0 has no link after 50ms: check the cable")
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if _, err := n.Up(ctx); err == nil {
		t.Error("no error after an interruption")
	}
}

func TestWithMAC(t *testing.T) {
	link := func(name string, hw string) netlink.Link {
		mac, err := net.ParseMAC(hw)
		if err != nil {
			t.Fatal(err)
		}
		return &netlink.Dummy{Name: name, HardwareAddr: mac}
	}
	links := []netlink.Link{
		link("eth0", "52:54:00:00:00:01"),
		link("ib0", "80:00:02:08:fe:80:00:00:00:00:00:00:00:02:c9:03:00:10:39:95"),
		link("ib1", "80:00:02:09:fe:80:00:00:00:00:00:01:00:02:c9:03:00:10:39:96"),
	}
	for mac, want := range map[string]string{
		"52:54:00:00:00:01": "eth0",
		"00:02:c9:10:39:95": "ib0", // the port's GUID without the two in its middle
		"00:02:c9:10:39:96": "ib1",
		"52:54:00:00:00:02": "",
		"95:39:10:c9:02:00": "", // in another order
	} {
		hw, _ := net.ParseMAC(mac)
		got := ""
		if l := withMAC(links, hw); l != nil {
			got = l.Attrs().Name
		}
		if got != want {
			t.Errorf("%s is found at %q, want %q", mac, got, want)
		}
	}
}

// TestAdd: a further interface has its address and its MTU until Down.
func TestAdd(t *testing.T) {
	if !nodetest.InNamespaces(t) {
		return
	}
	nodetest.Cable(t)
	n := New(Config{MAC: nodetest.BootMAC, Address: netip.MustParsePrefix("10.141.0.1/16")}, slog.Default())
	nodetest.Command(t, "ip", strings.Fields("link add head1 up type veth peer name fast0")...)
	nodetest.Command(t, "ip", strings.Fields("link add head2 type veth peer name fast1")...)
	if _, err := n.Up(t.Context()); err != nil {
		t.Fatal(err)
	}
	addrs := []netip.Prefix{netip.MustParsePrefix("10.40.0.1/24")}
	err := n.Add(t.Context(), "fast0", addrs, 9000)
	link, _ := netlink.LinkByName("fast0")
	if got := strings.Join(nodetest.Addresses(t, "fast0"), " "); err != nil || got != "10.40.0.1/24" || link.Attrs().MTU != 9000 || n.Name() != "boot0" {
		t.Errorf("addresses %s, MTU %d, boot interface %s, %v", got, link.Attrs().MTU, n.Name(), err)
	}
	n.appear, n.carrier = 0, 0
	for name, want := range map[string]string{"ib0": "no such interface, only lo, ", "fast1": "fast1 has no link", "boot0": "it is the boot interface"} {
		if err := n.Add(t.Context(), name, addrs, 0); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %s", name, err, want)
		}
	}
	if err := n.Down(""); err != nil || len(nodetest.Addresses(t, "fast0")) > 0 {
		t.Errorf("after Down: %v, %v", nodetest.Addresses(t, "fast0"), err)
	}
}

package dhcp

import (
	"net"
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/insomniacslk/dhcp/dhcpv6"
	"github.com/mdlayher/packet"
	"golang.org/x/sys/unix"

	"github.com/clustervision/luna/boot"
	"github.com/clustervision/luna/internal/rawip"
)

// machine6 sends and receives frames with the MAC address of the node "six" and a random link-local address.
type machine6 struct {
	*packet.Conn
	t *testing.T
}

// start6 starts a server with real sockets, and waits until it knows that the segment has no router.
func start6(t *testing.T) (*Server, machine6) {
	t.Helper()
	segment(t)
	c := testConfig(fixture6().Commit(1))
	c.Address = ip(head6)
	c.HasDHCPv6 = true
	s := startReal(t, c)
	conn, err := packet.Listen(&net.Interface{Index: named(t, "machine").Attrs().Index}, packet.Raw, unix.ETH_P_IPV6, nil)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { conn.Close() })
	for deadline := time.Now().Add(time.Minute); !s.six.routers.isAbsent(); time.Sleep(50 * time.Millisecond) {
		if time.Now().After(deadline) {
			t.Fatal("the server still looks for a router")
		}
	}
	return s, machine6{conn, t}
}

// multicast sends an IPv6 packet to its group. tag is empty, or the tag of a VLAN.
func (m machine6) multicast(tag string, p []byte) {
	to := "\x33\x33" + string(p[36:40])
	frame := to + string(onSegment(macSix).hardware) + tag + "\x86\xdd" + string(p)
	if _, err := m.WriteTo([]byte(frame), &packet.Addr{HardwareAddr: []byte(to)}); err != nil {
		m.t.Fatal(err)
	}
}

func (m machine6) solicit(tag string, port uint16, firmware dhcpv6.Modifier) {
	m.multicast(tag, udpPacket6(netip.AddrPortFrom(onSegment(macSix).addr, port), netip.AddrPortFrom(boot.AllServers, serverPort6), solicit6(firmware).ToBytes()))
}

// expect checks the next frame to the machine: "advertisement", or the end of the boot file.
func (m machine6) expect(want string) {
	m.t.Helper()
	m.SetReadDeadline(time.Now().Add(time.Minute))
	buf := make([]byte, maxPacket)
	for {
		n, _, err := m.ReadFrom(buf)
		if err != nil {
			m.t.Fatalf("no %s: %v", want, err)
		}
		if net.HardwareAddr(buf[:6]).String() != macSix {
			continue
		}
		p := buf[14:n]
		got := string(p)
		if addr6(p[8:]) == Advertiser {
			got = "advertisement"
		}
		if !strings.HasSuffix(got, want) {
			m.t.Fatalf("got %q, want %s", got, want)
		}
		return
	}
}

// TestServer6 relies on the order of the replies: an answer to an ignored packet would come before the expected one.
func TestServer6(t *testing.T) {
	s, m := start6(t)
	m.multicast("", rawip.Packet6(onSegment(macSix).addr, netip.IPv6LinkLocalAllRouters(), protoICMPv6, headSolicitation[:8]))
	m.expect("advertisement")

	m.solicit("", firstUserPort, ipxe6)
	m.solicit("\x81\x00\x00\x07", clientPort6, ipxe6)
	m.solicit("", clientPort6, pxe6)
	m.expect("advertisement")
	m.expect("snponly.efi")

	m.multicast("", rawip.Packet6(ip("fe80::1"), netip.IPv6LinkLocalAllNodes(), protoICMPv6, append([]byte{134}, make([]byte, 15)...)))
	eventually(t, "the server hears the new router", func() bool { return !s.six.routers.isAbsent() })
	m.solicit("", clientPort6, pxe6)
	m.expect("snponly.efi")
}

func TestRouterWatch(t *testing.T) {
	var w routerWatch
	unmanaged := make([]byte, advertisementHeader)
	w.hear(unmanaged, sender{addr: ip("fe80::1")})
	if _, problem := w.count(); problem == nil || !strings.Contains(problem.Error(), "fe80::1 advertises without the managed flag") {
		t.Errorf("got %v, want a missing flag", problem)
	}
	for lost := range routerTries {
		if w.isAbsent() {
			t.Fatalf("the router is absent after %d lost packets", lost)
		}
		w.hear(unmanaged, sender{addr: Advertiser}) // another head is no router
		w.count()
	}
	if _, problem := w.count(); problem != nil || !w.isAbsent() {
		t.Errorf("a router that has stopped still counts: %v", problem)
	}
}

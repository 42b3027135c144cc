package doctor

import (
	"encoding/binary"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"net/netip"
	"os"
	"time"

	"github.com/mdlayher/packet"
	"github.com/vishvananda/netlink"
	"golang.org/x/net/icmp"
	"golang.org/x/net/ipv4"
	"golang.org/x/net/ipv6"
	"golang.org/x/sys/unix"

	"github.com/clustervision/luna/internal/sockopt"
)

const (
	// The pings have an interval, because a full queue drops the packets of a burst together.
	pings        = 8
	pingInterval = 250 * time.Millisecond

	icmpHeader = 8 // bytes
	maxPacket  = 1<<16 - 1
)

// icmpFamily has the differences between the pings of IPv4 and IPv6.
type icmpFamily struct {
	network                string
	header                 int // bytes of IP
	request                icmp.Type
	reply                  byte
	level, discover, probe int // the socket option against fragments, and its value
}

var (
	icmp4 = icmpFamily{"ip4:icmp", ipv4.HeaderLen, ipv4.ICMPTypeEcho, byte(ipv4.ICMPTypeEchoReply), unix.IPPROTO_IP, unix.IP_MTU_DISCOVER, unix.IP_PMTUDISC_PROBE}
	icmp6 = icmpFamily{"ip6:ipv6-icmp", ipv6.HeaderLen, ipv6.ICMPTypeEchoRequest, byte(ipv6.ICMPTypeEchoReply), unix.IPPROTO_IPV6, unix.IPV6_MTU_DISCOVER, unix.IPV6_PMTUDISC_PROBE}
)

// pingLarge pings a head from an address with packets that have the full MTU of the interface.
func pingLarge(from netip.Addr, r *result) error {
	size := min(r.MTU, maxPacket)
	answered, err := ping(from, r.Addr, size)
	if answered || err != nil {
		return err
	}
	if answered, err = ping(from, r.Addr, 0); !answered && err == nil {
		return fmt.Errorf("head %s does not answer pings", r.To)
	}
	r.Problem = fmt.Sprintf("packets of %d bytes to head %s are lost", size, r.To)
	return err
}

// ping sends ICMP packets with at least the given size and "don't fragment", and reports whether an answer arrives.
func ping(from, to netip.Addr, size int) (answered bool, err error) {
	f := icmp4
	if to.Is6() {
		f = icmp6
	}
	conn, err := net.ListenIP(f.network, &net.IPAddr{IP: from.AsSlice()})
	if err != nil {
		return false, err
	}
	defer conn.Close()
	id := rand.N(1 << 16)
	echo := icmp.Message{Type: f.request, Body: &icmp.Echo{ID: id, Data: make([]byte, max(0, size-f.header-icmpHeader))}}
	request, err := echo.Marshal(nil)
	if err != nil {
		return false, err
	}
	err = sockopt.Control(conn, func(fd int) error {
		return unix.SetsockoptInt(fd, f.level, f.discover, f.probe)
	})
	for sent := 0; sent < pings && err == nil && !answered; sent++ {
		_, err = conn.WriteTo(request, &net.IPAddr{IP: to.AsSlice()})
		if err == nil {
			answered, err = f.awaitEcho(conn, id)
		}
	}
	return answered, err
}

// awaitEcho reports whether the answer to a ping with the ID arrives within pingInterval.
func (f icmpFamily) awaitEcho(conn *net.IPConn, id int) (answered bool, err error) {
	err = conn.SetReadDeadline(time.Now().Add(pingInterval))
	for buf := make([]byte, maxPacket); err == nil && !answered; {
		var n int
		n, _, err = conn.ReadFrom(buf)
		answered = n >= icmpHeader && buf[0] == f.reply && int(binary.BigEndian.Uint16(buf[4:])) == id
	}
	if errors.Is(err, os.ErrDeadlineExceeded) {
		err = nil
	}
	return answered, err
}

// forwardDelay waits for a BPDU, a packet of the spanning tree protocol, and stores the forward delay of the spanning tree.
func forwardDelay(device *net.Interface, r *result) error {
	device = untagged(device)
	conn, err := packet.Listen(device, packet.Datagram, unix.ETH_P_802_2, nil)
	if err != nil {
		return err
	}
	defer conn.Close()
	group := unix.PacketMreq{Ifindex: int32(device.Index), Type: unix.PACKET_MR_MULTICAST, Alen: 6, Address: [8]byte{0x01, 0x80, 0xc2}}
	err = errors.Join(conn.SetReadDeadline(time.Now().Add(listenTime)), sockopt.Control(conn, func(fd int) error {
		return unix.SetsockoptPacketMreq(fd, unix.SOL_PACKET, unix.PACKET_ADD_MEMBERSHIP, &group)
	}))
	for buf := make([]byte, 1500); err == nil && r.Delay == 0; {
		var n int
		n, _, err = conn.ReadFrom(buf)
		r.Delay = delayIn(buf[:n])
	}
	if errors.Is(err, os.ErrDeadlineExceeded) {
		return nil
	}
	return err
}

// untagged returns the interface that receives the untagged packets: for a VLAN, the interface below the VLAN. Switches send BPDUs
// without a tag.
func untagged(device *net.Interface) *net.Interface {
	link, err := netlink.LinkByIndex(device.Index)
	if err != nil || link.Type() != "vlan" {
		return device
	}
	below, err := net.InterfaceByIndex(link.Attrs().ParentIndex)
	if err != nil {
		return device
	}
	return below
}

// delayIn returns the forward delay in a packet of the spanning tree protocol (IEEE 802.1D, 9.3), or 0 for other packets. The LLC
// header has three bytes. The unit of times is 1/256 s.
func delayIn(b []byte) time.Duration {
	const end = 38
	isConfiguration := len(b) >= end && b[0] == 0x42 && b[1] == 0x42 && (b[6] == 0 || b[6] == 2)
	if !isConfiguration {
		return 0
	}
	return time.Duration(binary.BigEndian.Uint16(b[end-2:])) * time.Second / 256
}

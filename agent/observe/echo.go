package observe

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"syscall"

	"golang.org/x/net/icmp"
	"golang.org/x/net/ipv4"
	"golang.org/x/net/ipv6"
)

// echoBuffer is the size of both buffers of a raw socket. A ping to a silent node stays in the send buffer for three seconds, while the
// kernel asks for the MAC address. The default size holds 512 of them, and the socket then also refuses the pings to running nodes.
const echoBuffer = 8 << 20

// echoFamily describes the pings of IPv4 or IPv6.
type echoFamily struct {
	local         netip.Addr
	raw, datagram string // names of networks
	request       icmp.Type
	reply         byte
}

var echoFamilies = []echoFamily{
	{netip.IPv4Unspecified(), "ip4:icmp", "udp4", ipv4.ICMPTypeEcho, byte(ipv4.ICMPTypeEchoReply)},
	{netip.IPv6Unspecified(), "ip6:ipv6-icmp", "udp6", ipv6.ICMPTypeEchoRequest, byte(ipv6.ICMPTypeEchoReply)},
}

// echoSocket sends and receives the pings of one family.
type echoSocket struct {
	echoFamily
	conn  net.PacketConn
	isRaw bool
}

type echoSockets []echoSocket

// openEchoSockets opens a socket for each family. One is enough, because a kernel can lack IPv6.
func openEchoSockets() (all echoSockets, _ error) {
	var errs []error
	for _, f := range echoFamilies {
		s, err := f.open()
		if err != nil {
			errs = append(errs, err)
			continue
		}
		all = append(all, s)
	}
	if all == nil {
		return nil, fmt.Errorf("open a socket for ICMP: %w", errors.Join(errs...))
	}
	return all, nil
}

// open prefers a raw socket, which needs CAP_NET_RAW. Otherwise the kernel may permit a datagram socket: net.ipv4.ping_group_range
// applies to both families.
func (f echoFamily) open() (echoSocket, error) {
	config := net.ListenConfig{Control: growBuffers}
	conn, errRaw := config.ListenPacket(context.Background(), f.raw, f.local.String())
	if errRaw == nil {
		return echoSocket{f, conn, true}, nil
	}
	conn, err := icmp.ListenPacket(f.datagram, f.local.String())
	if err != nil {
		return echoSocket{}, errors.Join(errRaw, err)
	}
	return echoSocket{f, conn, false}, nil
}

// growBuffers exceeds net.core.wmem_max and rmem_max, which needs CAP_NET_ADMIN. Without it, the socket keeps the default sizes.
func growBuffers(_, _ string, c syscall.RawConn) error {
	return c.Control(func(fd uintptr) {
		_ = syscall.SetsockoptInt(int(fd), syscall.SOL_SOCKET, syscall.SO_SNDBUFFORCE, echoBuffer)
		_ = syscall.SetsockoptInt(int(fd), syscall.SOL_SOCKET, syscall.SO_RCVBUFFORCE, echoBuffer)
	})
}

func (all echoSockets) send(to netip.Addr) error {
	for _, s := range all {
		if s.local.Is4() == to.Is4() {
			return s.send(to)
		}
	}
	return syscall.EAFNOSUPPORT
}

func (s echoSocket) send(to netip.Addr) error {
	message := icmp.Message{Type: s.request, Body: &icmp.Echo{ID: 7051, Seq: 1, Data: []byte("luna")}}
	b, err := message.Marshal(nil)
	if err != nil {
		return err
	}
	var address net.Addr = &net.UDPAddr{IP: to.AsSlice()}
	if s.isRaw {
		address = &net.IPAddr{IP: to.AsSlice()}
	}
	_, err = s.conn.WriteTo(b, address)
	return err
}

// receive passes the answers on until the socket is closed. The answer to a ping of a different program is valid too.
func (s echoSocket) receive(answered func(netip.Addr)) error {
	b := make([]byte, 1500)
	for {
		n, from, err := s.conn.ReadFrom(b)
		if err != nil {
			return err
		}
		if n == 0 || b[0] != s.reply {
			continue
		}
		var ip net.IP
		switch from := from.(type) {
		case *net.IPAddr:
			ip = from.IP
		case *net.UDPAddr:
			ip = from.IP
		}
		if a, ok := netip.AddrFromSlice(ip); ok {
			answered(a.Unmap())
		}
	}
}

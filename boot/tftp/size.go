package tftp

import (
	"context"
	"net"
	"net/netip"
	"time"

	"github.com/pin/tftp/v3"
	"golang.org/x/sys/unix"

	"github.com/clustervision/luna/internal/sockopt"
)

// Lengths in bytes.
const (
	ipv4Header = 20
	ipv6Header = 40
	udpHeader  = 8
	header     = 4 // the opcode, and the number of a block or an error
	// defaultBlock is the size of a block without the option blksize. It fits into minMTU.
	defaultBlock = 512
	minMTU       = 576
	maxMTU       = 65492 // for the largest block of RFC 2348
)

// Network is a network whose machines use a server.
type Network struct {
	Prefix netip.Prefix
	MTU    int // 0: unknown
}

// limitBlocks keeps the blocks of the library small enough for all networks until ctx ends, because many PXE ROMs cannot join
// fragments. The library has one limit for all clients, and its own limit by the interface forgets the header of TFTP.
func (s *Server) limitBlocks(ctx context.Context, server *tftp.Server) {
	if s.Networks == nil {
		return
	}
	update := func() <-chan struct{} {
		networks, changed := s.Networks()
		server.SetBlockSize(largestBlock(networks))
		return changed
	}
	changed := update() // before the first request
	go func() {
		for {
			select {
			case <-ctx.Done():
				return
			case <-changed:
			case <-time.After(time.Second): // for interfaces and routes
			}
			changed = update()
		}
	}()
}

// largestBlock returns the size of blocks that reach each network in one piece.
func largestBlock(networks []Network) int {
	smallest := maxMTU
	ipHeader := ipv4Header
	for _, n := range networks {
		if n.Prefix.Addr().Is6() {
			ipHeader = ipv6Header
		}
		for _, mtu := range []int{n.MTU, routeMTU(n.Prefix)} {
			if mtu > 0 {
				smallest = min(smallest, mtu)
			}
		}
	}
	return max(smallest, minMTU) - ipHeader - udpHeader - header
}

// routeMTU returns the MTU of the interface or the route to a network, or 0 without a route.
func routeMTU(network netip.Prefix) (mtu int) {
	// The first address of a network is never that of this head, whose route would be the loopback device.
	to := network.Masked().Addr()
	if to.Is6() { // a head that forwards IPv6 does have the first address (RFC 4291 §2.6.1), so take one from the middle
		b := to.As16()
		b[min(network.Bits()/8, 15)] |= 0x80 >> (network.Bits() % 8)
		to = netip.AddrFrom16(b)
	}
	conn, err := net.DialUDP("udp", nil, net.UDPAddrFromAddrPort(netip.AddrPortFrom(to, 9))) // sends nothing
	if err != nil {
		return 0
	}
	defer conn.Close()
	level, option := unix.IPPROTO_IP, unix.IP_MTU
	if network.Addr().Is6() {
		level, option = unix.IPPROTO_IPV6, unix.IPV6_MTU
	}
	_ = sockopt.Control(conn, func(fd int) (err error) {
		mtu, err = unix.GetsockoptInt(fd, level, option)
		return err
	})
	return mtu
}

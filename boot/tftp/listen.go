package tftp

import (
	"errors"
	"net"
	"net/netip"
	"os"

	"golang.org/x/sys/unix"

	"github.com/clustervision/luna/internal/netguard"
)

// groupBuffer holds the requests of some thousand machines that start together.
const groupBuffer = 4 << 20

func listen(address string) (*net.UDPConn, error) {
	a, err := netip.ParseAddrPort(address)
	if err == nil && a.Addr().Is6() && a.Addr().IsMulticast() {
		return listenToGroup(a)
	}
	return netguard.ListenUDP(address)
}

// listenToGroup opens a socket for a multicast group on one device. Package net would bind the socket to all addresses, where the
// other servers of the head already have the port.
func listenToGroup(group netip.AddrPort) (*net.UDPConn, error) {
	if err := checkReplySocket(); err != nil {
		return nil, err
	}
	device, err := net.InterfaceByName(group.Addr().Zone())
	if err != nil {
		return nil, err
	}
	fd, err := unix.Socket(unix.AF_INET6, unix.SOCK_DGRAM|unix.SOCK_CLOEXEC, 0)
	if err != nil {
		return nil, err
	}
	file := os.NewFile(uintptr(fd), group.String())
	defer file.Close()
	_ = unix.SetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_RCVBUFFORCE, groupBuffer) // a smaller buffer works too
	index := uint32(device.Index)
	err = errors.Join(
		unix.Bind(fd, &unix.SockaddrInet6{Addr: group.Addr().As16(), Port: int(group.Port()), ZoneId: index}),
		unix.SetsockoptIPv6Mreq(fd, unix.IPPROTO_IPV6, unix.IPV6_JOIN_GROUP, &unix.IPv6Mreq{Multiaddr: group.Addr().As16(), Interface: index}),
	)
	if err != nil {
		return nil, err
	}
	conn, err := net.FilePacketConn(file)
	if err != nil {
		return nil, err
	}
	return conn.(*net.UDPConn), nil
}

// checkReplySocket opens a socket as the library does for its answer to a multicast. Without 127.0.0.1, Go gives it only IPv4.
func checkReplySocket() error {
	conn, err := net.ListenUDP("udp", &net.UDPAddr{})
	if err != nil {
		return err
	}
	defer conn.Close()
	if conn.LocalAddr().(*net.UDPAddr).IP.To4() != nil {
		return errors.New("the answers need the usual loopback address: run `ip address add 127.0.0.1/8 dev lo`, and restart the agent")
	}
	return nil
}

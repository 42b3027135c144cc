package doctor

import (
	"fmt"
	"net"
	"net/netip"
	"slices"

	"github.com/mdlayher/packet"
	"golang.org/x/net/ipv6"
	"golang.org/x/sys/unix"

	"github.com/clustervision/luna/agent/identity"
	"github.com/clustervision/luna/internal/rawip"
	"github.com/clustervision/luna/inventory"
)

// multicastConn asks the machines of a segment by IPv6 multicast. It is a packet socket, so it sees their MAC addresses, passes the
// firewall of the head, and needs neither a free port nor entries in the neighbour table.
type multicastConn struct {
	*packet.Conn
	device   *net.Interface
	from     netip.Addr // link-local
	protocol byte
}

// sender is the origin of a packet.
type sender struct {
	addr netip.Addr
	mac  inventory.MAC
}

// listenICMP opens a connection that receives one type of ICMPv6.
func listenICMP(device *net.Interface, answer ipv6.ICMPType) (*multicastConn, error) {
	conn, err := rawip.ListenICMP6(device, answer)
	if err != nil {
		return nil, err
	}
	return newMulticastConn(conn, device, unix.IPPROTO_ICMPV6)
}

// listenUDP opens a connection that receives the packets to a port.
func listenUDP(device *net.Interface, port uint16) (*multicastConn, error) {
	conn, err := rawip.ListenUDP6(device, port)
	if err != nil {
		return nil, err
	}
	return newMulticastConn(conn, device, unix.IPPROTO_UDP)
}

func newMulticastConn(conn *packet.Conn, device *net.Interface, protocol byte) (*multicastConn, error) {
	from, ok := linkLocalOf(device)
	if !ok {
		conn.Close()
		return nil, fmt.Errorf("%s has no usable link-local IPv6 address: check `ip -6 address show dev %[1]s`", device.Name)
	}
	return &multicastConn{conn, device, from, protocol}, nil
}

func linkLocalOf(device *net.Interface) (netip.Addr, bool) {
	all, _ := identity.Addresses() // empty after an error
	for _, a := range all {
		isLinkLocal := a.Addr().Is6() && a.Addr().IsLinkLocalUnicast()
		if isLinkLocal && a.Device.Index == device.Index && !a.IsTentative() {
			return a.Addr(), true
		}
	}
	return netip.Addr{}, false
}

// send adds the checksum and the IPv6 header to a message, and sends it to a group.
func (c *multicastConn) send(group netip.Addr, message []byte) error {
	b := rawip.Packet6(c.from, group, c.protocol, message)
	_, err := c.WriteTo(b, &packet.Addr{HardwareAddr: append([]byte{0x33, 0x33}, group.AsSlice()[12:]...)}) // RFC 2464
	return err
}

// receive returns the next message with at least minSize bytes after the IPv6 header.
func (c *multicastConn) receive(minSize int) (sender, []byte, error) {
	b := make([]byte, 1500)
	for {
		n, from, err := c.ReadFrom(b)
		if err != nil {
			return sender{}, nil, err
		}
		if n >= ipv6.HeaderLen+minSize {
			return sender{netip.AddrFrom16([16]byte(b[8:24])), inventory.MAC(from.String())}, b[ipv6.HeaderLen:n], nil
		}
	}
}

// solicitation returns a request of neighbour discovery, with the MAC address for the answer (RFC 4861).
func (c *multicastConn) solicitation(t ipv6.ICMPType, target []byte) []byte {
	return slices.Concat([]byte{byte(t), 0, 0, 0, 0, 0, 0, 0}, target, []byte{1, 1}, []byte(c.device.HardwareAddr))
}

package doctor

import (
	"encoding/binary"
	"fmt"
	"net"
	"net/netip"
	"slices"

	"github.com/mdlayher/packet"
	"golang.org/x/net/bpf"
	"golang.org/x/net/ipv6"
	"golang.org/x/sys/unix"

	"github.com/clustervision/luna/agent/identity"
	"github.com/clustervision/luna/inventory"
)

// multicastConn asks the machines of a wire by IPv6 multicast. It is a packet socket, so it sees their MAC addresses, passes the
// firewall of the head, and needs neither a free port nor entries in the neighbour table.
type multicastConn struct {
	*packet.Conn
	device   *net.Interface
	from     netip.Addr // link-local
	protocol protocol
}

// protocol is ICMPv6 or UDP. The positions count from the start of its header.
type protocol struct {
	number     byte
	checksumAt int
	kindAt     uint32 // two bytes: the type with the code, or the destination port
}

var (
	overICMP = protocol{number: unix.IPPROTO_ICMPV6, checksumAt: 2, kindAt: 0}
	overUDP  = protocol{number: unix.IPPROTO_UDP, checksumAt: 6, kindAt: 2}
)

// sender is the origin of a packet.
type sender struct {
	addr netip.Addr
	mac  inventory.MAC
}

// listenICMP opens a connection that receives one type of ICMPv6.
func listenICMP(device *net.Interface, answer ipv6.ICMPType) (*multicastConn, error) {
	return listenMulticast(device, overICMP, uint32(answer)<<8)
}

// listenMulticast opens a connection that receives one kind of packets.
func listenMulticast(device *net.Interface, p protocol, kind uint32) (*multicastConn, error) {
	from, ok := linkLocalOf(device)
	if !ok {
		return nil, fmt.Errorf("%s has no usable link-local IPv6 address: check `ip -6 address show dev %[1]s`", device.Name)
	}
	filter, err := bpf.Assemble([]bpf.Instruction{
		bpf.LoadExtension{Num: bpf.ExtInterfaceIndex}, // this check and the next drop the frames of tagged VLANs
		bpf.JumpIf{Cond: bpf.JumpNotEqual, Val: uint32(device.Index), SkipTrue: 7},
		bpf.LoadExtension{Num: bpf.ExtType},
		bpf.JumpIf{Cond: bpf.JumpGreaterOrEqual, Val: unix.PACKET_OTHERHOST, SkipTrue: 5},
		bpf.LoadAbsolute{Off: 6, Size: 1}, // the next header
		bpf.JumpIf{Cond: bpf.JumpNotEqual, Val: uint32(p.number), SkipTrue: 3},
		bpf.LoadAbsolute{Off: ipv6.HeaderLen + p.kindAt, Size: 2},
		bpf.JumpIf{Cond: bpf.JumpNotEqual, Val: kind, SkipTrue: 1},
		bpf.RetConstant{Val: maxPacket},
		bpf.RetConstant{Val: 0},
	})
	if err != nil {
		return nil, err
	}
	conn, err := packet.Listen(device, packet.Datagram, unix.ETH_P_IPV6, &packet.Config{Filter: filter})
	if err != nil {
		return nil, err
	}
	return &multicastConn{conn, device, from, p}, nil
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
	const hopLimit = 255 // neighbour discovery accepts no other
	length := binary.BigEndian.AppendUint16(nil, uint16(len(message)))
	addresses := slices.Concat(c.from.AsSlice(), group.AsSlice())
	sum := checksum(slices.Concat(addresses, length, []byte{0, c.protocol.number}, message))
	b := slices.Concat([]byte{ipv6.Version << 4, 0, 0, 0}, length, []byte{c.protocol.number, hopLimit}, addresses, message)
	binary.BigEndian.PutUint16(b[ipv6.HeaderLen+c.protocol.checksumAt:], sum)
	_, err := c.WriteTo(b, &packet.Addr{HardwareAddr: append([]byte{0x33, 0x33}, group.AsSlice()[12:]...)}) // RFC 2464
	return err
}

// checksum returns the checksum of RFC 1071. The result is never 0, which UDP forbids.
func checksum(b []byte) uint16 {
	var sum uint32
	for i, octet := range b {
		if i%2 == 0 {
			sum += uint32(octet) << 8
		} else {
			sum += uint32(octet)
		}
	}
	return ^uint16(sum % 0xffff)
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

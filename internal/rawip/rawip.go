// Package rawip builds and selects the IP packets of packet sockets. Such a socket sees MAC addresses, and reaches machines that
// have no address yet.
package rawip

import (
	"cmp"
	"encoding/binary"
	"math"
	"net"
	"net/netip"

	"github.com/mdlayher/packet"
	"golang.org/x/net/bpf"
	"golang.org/x/net/ipv6"
	"golang.org/x/sys/unix"
)

// OnLinkHops is the hop limit of a packet that no router has forwarded. Neighbour discovery demands it (RFC 4861 §6.1).
const OnLinkHops = 255

// UDPHeader is the length of the header of UDP.
const UDPHeader = 8

// UDP returns a message of UDP without its checksum.
func UDP(from, to uint16, payload []byte) []byte {
	b := make([]byte, UDPHeader, UDPHeader+len(payload))
	binary.BigEndian.PutUint16(b[0:], from)
	binary.BigEndian.PutUint16(b[2:], to)
	binary.BigEndian.PutUint16(b[4:], uint16(UDPHeader+len(payload)))
	return append(b, payload...)
}

// Packet6 returns a message of UDP or ICMPv6 in an IPv6 packet, and fills in the checksum of the message.
func Packet6(src, dst netip.Addr, protocol byte, message []byte) []byte {
	b := make([]byte, ipv6.HeaderLen, ipv6.HeaderLen+len(message))
	b[0] = 0x60 // version 6
	binary.BigEndian.PutUint16(b[4:], uint16(len(message)))
	b[6] = protocol
	b[7] = OnLinkHops
	copy(b[8:], src.AsSlice())
	copy(b[24:], dst.AsSlice())
	b = append(b, message...)
	check := Checksum(uint32(protocol)+uint32(len(message)), b[8:])
	if protocol == unix.IPPROTO_UDP {
		binary.BigEndian.PutUint16(b[ipv6.HeaderLen+6:], cmp.Or(check, 0xffff))
	} else {
		binary.BigEndian.PutUint16(b[ipv6.HeaderLen+2:], check)
	}
	return b
}

// Checksum returns the Internet checksum of b (RFC 1071). start is added to the sum.
func Checksum(start uint32, b []byte) uint16 {
	sum := start
	for ; len(b) >= 2; b = b[2:] {
		sum += uint32(b[0])<<8 | uint32(b[1])
	}
	if len(b) == 1 {
		sum += uint32(b[0]) << 8
	}
	for sum > 0xffff {
		sum = sum>>16 + sum&0xffff
	}
	return ^uint16(sum)
}

// ListenUDP6 returns a socket for the IPv6 packets to a port.
func ListenUDP6(iface *net.Interface, port uint16) (*packet.Conn, error) {
	const destinationPort = 2
	return listen(iface, unix.IPPROTO_UDP, destinationPort, uint32(port))
}

// ListenICMP6 returns a socket for one type of ICMPv6.
func ListenICMP6(iface *net.Interface, kind ipv6.ICMPType) (*packet.Conn, error) {
	const typeAndCode = 0
	return listen(iface, unix.IPPROTO_ICMPV6, typeAndCode, uint32(kind)<<8)
}

// listen returns a socket for the packets of a protocol that have a value in the two bytes at an offset of their message.
func listen(iface *net.Interface, protocol, offset, value uint32) (*packet.Conn, error) {
	filter, err := bpf.Assemble([]bpf.Instruction{
		// The socket also gets the frames of tagged VLANs: with the index of their device, or marked as for another host.
		bpf.LoadExtension{Num: bpf.ExtInterfaceIndex},
		bpf.JumpIf{Cond: bpf.JumpNotEqual, Val: uint32(iface.Index), SkipTrue: 7},
		bpf.LoadExtension{Num: bpf.ExtType},
		bpf.JumpIf{Cond: bpf.JumpGreaterOrEqual, Val: unix.PACKET_OTHERHOST, SkipTrue: 5},
		bpf.LoadAbsolute{Off: 6, Size: 1},
		bpf.JumpIf{Cond: bpf.JumpNotEqual, Val: protocol, SkipTrue: 3},
		bpf.LoadAbsolute{Off: ipv6.HeaderLen + offset, Size: 2},
		bpf.JumpIf{Cond: bpf.JumpNotEqual, Val: value, SkipTrue: 1},
		bpf.RetConstant{Val: math.MaxUint16},
		bpf.RetConstant{Val: 0},
	})
	if err != nil {
		return nil, err
	}
	return packet.Listen(iface, packet.Datagram, unix.ETH_P_IPV6, &packet.Config{Filter: filter})
}

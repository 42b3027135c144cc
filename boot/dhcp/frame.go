package dhcp

import (
	"cmp"
	"encoding/binary"
	"net"
	"net/netip"

	"github.com/clustervision/luna/internal/rawip"
)

// Lengths of headers without options.
const (
	ipv4Header = 20
	udpHeader  = 8
	ipv6Header = 40
)

const (
	protoUDP    = 17
	protoICMPv6 = 58
)

// udpPacket returns the payload in a UDP packet over IPv4, with both checksums. DHCP clients read such packets from a
// raw socket. Some of them drop packets without a checksum.
func udpPacket(src, dst netip.AddrPort, payload []byte) []byte {
	udp := rawip.UDP(src.Port(), dst.Port(), payload)
	b := make([]byte, ipv4Header, ipv4Header+len(udp))
	length := uint16(len(udp))
	b[0] = 0x45 // version 4, five words
	binary.BigEndian.PutUint16(b[2:], length+ipv4Header)
	b[8] = 64 // TTL
	b[9] = protoUDP
	copy(b[12:], src.Addr().AsSlice())
	copy(b[16:], dst.Addr().AsSlice())
	binary.BigEndian.PutUint16(b[10:], rawip.Checksum(0, b[:ipv4Header]))
	b = append(b, udp...)
	// The checksum includes a pseudo header: the protocol, the length and both addresses.
	check := rawip.Checksum(protoUDP+uint32(length), b[12:])
	binary.BigEndian.PutUint16(b[ipv4Header+6:], cmp.Or(check, 0xffff)) // 0 means "no checksum" (RFC 768)
	return b
}

// routerAdvertisement returns an empty router advertisement (RFC 4861 §4.2): the network has no router, no prefix and
// no DHCPv6.
//
// iPXE configures IPv4 and IPv6, and continues when both have finished. On a network without a router, iPXE waits for
// a router advertisement for about 15 seconds at each DHCP exchange. Any advertisement ends the wait, so the head
// sends an empty one together with the DHCP reply. The destination is the hardware address of the machine, so no
// further system receives the packet. The head needs no IPv6 address.
func routerAdvertisement(head, machine net.HardwareAddr) []byte {
	icmp := make([]byte, 16, 24)
	icmp[0] = 134                              // router advertisement; lifetime 0: the sender is not a default router
	icmp = append(append(icmp, 1, 1), head...) // option: the sender's hardware address

	return rawip.Packet6(linkLocal(head), linkLocal(machine), protoICMPv6, icmp)
}

// udpPacket6 is like udpPacket for IPv6.
func udpPacket6(src, dst netip.AddrPort, payload []byte) []byte {
	return rawip.Packet6(src.Addr(), dst.Addr(), protoUDP, rawip.UDP(src.Port(), dst.Port(), payload))
}

// linkLocal returns the link-local IPv6 address for a hardware address (RFC 4291, appendix A), which iPXE uses.
func linkLocal(hw net.HardwareAddr) netip.Addr {
	return netip.AddrFrom16([16]byte{0xfe, 0x80, 0, 0, 0, 0, 0, 0, hw[0] ^ 2, hw[1], hw[2], 0xff, 0xfe, hw[3], hw[4], hw[5]})
}

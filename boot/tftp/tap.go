package tftp

import (
	"encoding/binary"
	"net"
	"net/netip"

	"github.com/mdlayher/packet"
	"golang.org/x/net/bpf"
	"golang.org/x/sys/unix"
)

// tap is a packet socket that receives the datagrams for one UDP socket. A TFTP server answers from a new port, so a stateful
// firewall does not recognize the answer, and no service of firewalld can admit it. A packet socket gets its packets earlier.
type tap struct{ *packet.Conn }

// listenBeforeFirewall returns a tap on all devices for the datagrams from a server to conn.
func listenBeforeFirewall(conn *net.UDPConn, server netip.Addr) (tap, error) {
	family := unix.ETH_P_IP
	protocol := bpf.LoadAbsolute{Off: 9, Size: 1}
	var headerLength bpf.Instruction = bpf.LoadMemShift{Off: 0}
	if server.Is6() {
		family = unix.ETH_P_IPV6
		protocol.Off = 6
		headerLength = bpf.LoadConstant{Dst: bpf.RegX, Val: ipv6Header}
	}
	filter, err := bpf.Assemble([]bpf.Instruction{
		protocol,
		bpf.JumpIf{Cond: bpf.JumpNotEqual, Val: unix.IPPROTO_UDP, SkipTrue: 4},
		headerLength,
		bpf.LoadIndirect{Off: 2, Size: 2},
		bpf.JumpIf{Cond: bpf.JumpNotEqual, Val: uint32(conn.LocalAddr().(*net.UDPAddr).Port), SkipTrue: 1},
		bpf.RetConstant{Val: 1 << 16},
		bpf.RetConstant{Val: 0},
	})
	if err != nil {
		return tap{}, err
	}
	raw, err := packet.Listen(&net.Interface{}, packet.Datagram, family, &packet.Config{Filter: filter})
	return tap{raw}, err
}

// ReadFromUDPAddrPort implements receiver. The buffer needs room for the headers.
func (t tap) ReadFromUDPAddrPort(b []byte) (int, netip.AddrPort, error) {
	for {
		n, _, err := t.ReadFrom(b)
		if err != nil {
			return 0, netip.AddrPort{}, err
		}
		source, start := readIPHeader(b)
		if start < ipv4Header || n < start+udpHeader {
			continue
		}
		udp := b[start:n]
		length := int(binary.BigEndian.Uint16(udp[4:])) // Ethernet pads a short packet
		if length < udpHeader || length > len(udp) {
			continue
		}
		from := netip.AddrPortFrom(source, binary.BigEndian.Uint16(udp))
		return copy(b, udp[udpHeader:length]), from, nil
	}
}

func readIPHeader(b []byte) (source netip.Addr, length int) {
	if version := b[0] >> 4; version == 6 {
		return netip.AddrFrom16([16]byte(b[8:24])), ipv6Header
	}
	return netip.AddrFrom4([4]byte(b[12:16])), int(b[0]&0x0f) * 4
}

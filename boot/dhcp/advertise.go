package dhcp

import (
	"encoding/binary"
	"net/netip"

	"golang.org/x/net/ipv6"

	"github.com/clustervision/luna/boot"
	"github.com/clustervision/luna/internal/rawip"
	"github.com/clustervision/luna/inventory"
)

// Advertiser is the source of the router advertisements of all heads in networks with DHCPv6. With the address of a head, an
// advertisement would delete the default routes through that head.
var Advertiser = netip.MustParseAddr("fe80::6c75:6e61")

// Parts of a router advertisement (RFC 4861 §4.2, §4.6.2).
const (
	advertisementHeader = 16
	flagsOffset         = 5
	flagManaged         = 0x80 // addresses come from DHCPv6
	optionPrefix        = 3
	flagOnLink          = 0x80
	prefixSeconds       = 30 * 24 * 3600 // the default of routers; each renewal of a lease extends it
)

// advertisement returns the router advertisement for a machine on the segment, or nil if another head answers the machine.
//
// DHCPv6 has no prefix lengths, and iPXE asks DHCPv6 only if an advertisement says so. The router lifetime is zero, so the machine
// gets no default route. The prefix does not allow the machine to make up addresses.
func (s state) advertisement(to sender) []byte {
	mac, err := inventory.ParseMAC(to.hardware.String())
	r := request{machine: boot.Machine{MAC: mac}}
	w := s.segmentOf(r)
	if err != nil || len(w) == 0 {
		return nil
	}
	network := w.networkOf(s.inv, r)
	if s.dutyOn(network.ID) == Silent {
		return nil
	}
	icmp := make([]byte, advertisementHeader)
	icmp[0] = byte(ipv6.ICMPTypeRouterAdvertisement)
	own, _ := boot.OwnAddress(s.inv, mac, network.ID)
	getsAddress := own.IsValid() || !network.Range.IsZero()
	if getsAddress && !boot.PrefersIPv4(s.inv, mac) { // otherwise iPXE would wait for DHCPv6 without a use
		icmp[flagsOffset] = flagManaged
	}
	for _, n := range w {
		icmp = appendPrefix(icmp, n.Prefix)
	}
	if to.addr.IsUnspecified() {
		to.addr = netip.IPv6LinkLocalAllNodes()
	}
	return rawip.Packet6(Advertiser, to.addr, protoICMPv6, icmp)
}

func appendPrefix(b []byte, p netip.Prefix) []byte {
	b = append(b, optionPrefix, 4, byte(p.Bits()), flagOnLink) // the length has units of eight bytes
	b = binary.BigEndian.AppendUint32(b, prefixSeconds)        // valid
	b = binary.BigEndian.AppendUint32(b, prefixSeconds)        // preferred
	b = binary.BigEndian.AppendUint32(b, 0)
	return append(b, p.Addr().AsSlice()...)
}

package inventory

import (
	"cmp"
	"net"
	"net/netip"
)

// MainNetwork returns the network in which the heads reach an interface: its IPv4 network, or else its IPv6 network.
func (i Interface) MainNetwork() ID { return cmp.Or(i.Network4, i.Network6) }

// Main returns the address in [Interface.MainNetwork].
func (a Addresses) Main() netip.Addr { return cmp.Or(a.V4, a.V6) }

// MACOfLinkLocal returns the MAC address from which a link-local IPv6 address is derived (RFC 4291, appendix A), or "".
func MACOfLinkLocal(a netip.Addr) MAC {
	b := a.As16()
	isLinkLocal := [8]byte(b[:8]) == [8]byte{0xfe, 0x80}
	isDerived := b[11] == 0xff && b[12] == 0xfe
	if !isLinkLocal || !isDerived {
		return ""
	}
	return MAC(net.HardwareAddr{b[8] ^ 2, b[9], b[10], b[13], b[14], b[15]}.String())
}

// IsMachine reports whether an address belongs to a head, a node, a device or a lease. The link-local address of a boot card
// counts too, because firmware uses it for multicast.
func (inv *Inventory) IsMachine(a netip.Addr) bool {
	if mac := MACOfLinkLocal(a); mac != "" {
		_, isNode := inv.NodeByMAC(mac)
		return isNode
	}
	_, isOwned := inv.Owner(a)
	_, isUsed := inv.Used(a)
	_, isLeased := inv.LeaseAt(a)
	_, isHead := inv.HeadAt(a)
	return isOwned || isUsed || isLeased || isHead
}

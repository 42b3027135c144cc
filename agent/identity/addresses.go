package identity

import (
	"cmp"
	"net"
	"net/netip"
	"slices"
)

// LocalAddresses returns the addresses of the machine with their prefix lengths. Addresses that may be floating come
// last: the kernel lists secondary addresses after the primary address, and addresses without a subnet are moved to the end.
// Loopback addresses are included only if self is one: in tests.
func LocalAddresses(self netip.Addr) []netip.Prefix {
	addrs, err := net.InterfaceAddrs()
	if err != nil {
		return []netip.Prefix{netip.PrefixFrom(self, self.BitLen())}
	}
	var found []netip.Prefix
	for _, a := range addrs {
		n, ok := a.(*net.IPNet)
		if !ok {
			continue
		}
		addr, _ := netip.AddrFromSlice(n.IP)
		addr = addr.Unmap()
		bits, _ := n.Mask.Size()
		p := netip.PrefixFrom(addr, bits)
		switch {
		case self.IsLoopback() && p.Contains(self):
			found = append(found, netip.PrefixFrom(self, bits))
		case addr.IsGlobalUnicast():
			found = append(found, p)
		}
	}
	var first, last []netip.Prefix
	for _, p := range found {
		switch {
		case slices.Contains(first, p), slices.Contains(last, p):
		case p.IsSingleIP():
			last = append(last, p)
		default:
			first = append(first, p)
		}
	}
	return append(first, last...)
}

// Interfaces returns the network interface of each address of the machine. Interfaces that are down are left out.
func Interfaces() map[netip.Addr]net.Interface {
	found := map[netip.Addr]net.Interface{}
	interfaces, _ := net.Interfaces() // empty after an error
	for _, i := range interfaces {
		addrs, err := i.Addrs()
		if err != nil || i.Flags&net.FlagUp == 0 {
			continue
		}
		for _, a := range addrs {
			if p, err := netip.ParsePrefix(a.String()); err == nil {
				found[p.Addr().Unmap()] = i
			}
		}
	}
	return found
}

// FirstAddress returns the address of the machine for the remote heads: the first address in the subnet of the frontend
// address, which may be floating, else the frontend address if local, else the lowest IPv4 address.
func FirstAddress(frontend netip.Addr) netip.Addr {
	var lowest netip.Addr
	for _, p := range LocalAddresses(frontend) {
		a := p.Addr()
		if p.Contains(frontend) {
			return a
		}
		if a.Is4() && (!lowest.IsValid() || a.Less(lowest)) {
			lowest = a
		}
	}
	return cmp.Or(lowest, frontend)
}

package identity

import (
	"cmp"
	"net"
	"net/netip"
	"slices"
)

// LocalAddresses returns the addresses of the machine with their prefix lengths, sorted. Loopback
// addresses are included only if self is one: in tests.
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
	slices.SortFunc(found, func(a, b netip.Prefix) int { return a.Addr().Compare(b.Addr()) })
	return slices.Compact(found)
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

// FirstAddress returns the address of the machine for the remote heads: the frontend address if local, else an
// address in the same network, else the first IPv4 address.
func FirstAddress(frontend netip.Addr) netip.Addr {
	var near, first netip.Addr
	for _, p := range LocalAddresses(frontend) {
		switch {
		case p.Addr() == frontend:
			return frontend
		case p.Contains(frontend) && !near.IsValid():
			near = p.Addr()
		case p.Addr().Is4() && !first.IsValid():
			first = p.Addr()
		}
	}
	return cmp.Or(near, first, frontend)
}

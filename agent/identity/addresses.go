package identity

import (
	"cmp"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"time"

	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"

	"github.com/clustervision/luna/internal/lists"
)

const (
	// tentativeTimeout bounds the wait for a new IPv6 address. By default, the kernel needs up to two seconds.
	tentativeTimeout = 5 * time.Second
	// maxReads limits the attempts to read the addresses while they change.
	maxReads = 10
)

// Address is an address of the machine.
type Address struct {
	netip.Prefix
	Device net.Interface
	flags  int
}

// IsUp reports whether the interface of the address is active.
func (a Address) IsUp() bool { return a.Device.Flags&net.FlagUp != 0 }

// IsTentative reports whether the kernel still checks that no other machine has the IPv6 address. No socket can use it yet.
func (a Address) IsTentative() bool { return a.flags&unix.IFA_F_TENTATIVE != 0 }

// rank is higher for an address that is more likely to leave the machine.
func (a Address) rank() int {
	switch {
	case a.IsSingleIP():
		return 3
	case a.Addr().Is4():
		return 0
	case a.flags&unix.IFA_F_DEPRECATED != 0:
		return 2
	case a.flags&unix.IFA_F_PERMANENT == 0: // from a router
		return 1
	}
	return 0
}

// Addresses returns the addresses of the machine at one moment. Addresses that may be floating come last: the younger addresses
// of a subnet, and those without a subnet. Temporary IPv6 addresses (RFC 8981) are left out because they change every day, and so
// are those that the kernel has found on another machine.
func Addresses() ([]Address, error) {
	list, err := netlink.AddrList(nil, netlink.FAMILY_ALL)
	for reads := 1; errors.Is(err, netlink.ErrDumpInterrupted) && reads < maxReads; reads++ {
		list, err = netlink.AddrList(nil, netlink.FAMILY_ALL)
	}
	if err != nil {
		return nil, fmt.Errorf("read the addresses of the machine: %w", err)
	}
	devices, err := net.Interfaces()
	if err != nil {
		return nil, err
	}
	var v4, v6 []Address
	for _, entry := range list {
		p, err := netip.ParsePrefix(entry.IPNet.String())
		at := slices.IndexFunc(devices, func(d net.Interface) bool { return d.Index == entry.LinkIndex })
		if err != nil || at < 0 {
			continue
		}
		a := Address{p, devices[at], entry.Flags}
		if p.Addr().Is4() {
			v4 = append(v4, a)
		} else if a.flags&(unix.IFA_F_TEMPORARY|unix.IFA_F_DADFAILED) == 0 {
			v6 = append(v6, a)
		}
	}
	slices.Reverse(v6) // the kernel lists the youngest first
	all := slices.Concat(v4, v6)
	slices.SortStableFunc(all, func(a, b Address) int { return a.rank() - b.rank() })
	return all, nil
}

// AwaitAddress waits for a few seconds while an address of the machine is tentative.
func AwaitAddress(addr netip.Addr) {
	isAwaited := func(a Address) bool { return a.Addr() == addr && a.IsTentative() }
	end := time.Now().Add(tentativeTimeout)
	for addr.Is6() && time.Now().Before(end) {
		all, _ := Addresses() // empty after an error
		if !slices.ContainsFunc(all, isAwaited) {
			return
		}
		time.Sleep(50 * time.Millisecond)
	}
}

// LocalAddresses returns the addresses at which other machines reach this one, in the order of [Addresses].
// Loopback addresses are included only if self is one: in tests.
func LocalAddresses(self netip.Addr) []netip.Prefix {
	all, err := Addresses()
	if err != nil {
		return []netip.Prefix{netip.PrefixFrom(self, self.BitLen())}
	}
	var found []netip.Prefix
	for _, a := range all {
		p := a.Prefix
		if self.IsLoopback() && p.Contains(self) {
			p = netip.PrefixFrom(self, p.Bits())
		} else if !p.Addr().IsGlobalUnicast() || a.IsTentative() {
			continue
		}
		found = lists.AppendNew(found, p)
	}
	return found
}

// Interfaces returns the network interface of each address that sockets can use. Interfaces that are down are left out.
func Interfaces() map[netip.Addr]net.Interface {
	found := map[netip.Addr]net.Interface{}
	all, _ := Addresses() // empty after an error
	for _, a := range all {
		if a.IsUp() && !a.IsTentative() {
			found[a.Addr()] = a.Device
		}
	}
	return found
}

// FirstAddress returns the address of the machine for the remote heads: the first address in the subnet of the frontend
// address, which may be floating, else the frontend address if local, else the lowest IPv4 address, else the first IPv6 address.
func FirstAddress(frontend netip.Addr) netip.Addr {
	AwaitAddress(frontend)
	var first, lowest netip.Addr
	for _, p := range LocalAddresses(frontend) {
		a := p.Addr()
		if p.Contains(frontend) {
			return a
		}
		first = cmp.Or(first, a)
		if a.Is4() && (!lowest.IsValid() || a.Less(lowest)) {
			lowest = a
		}
	}
	return cmp.Or(lowest, first, frontend)
}

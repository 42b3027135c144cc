package installer

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/netip"
	"slices"
	"time"

	"github.com/insomniacslk/dhcp/dhcpv4"
	"github.com/insomniacslk/dhcp/dhcpv4/nclient4"
	"github.com/vishvananda/netlink"
	"golang.org/x/sync/errgroup"
	"golang.org/x/sys/unix"
)

// nic is the boot interface.
type nic struct {
	name       string
	infiniband bool
}

// network configures the boot interface. up may be called several times, because cables, drivers and leases can
// change.
type network struct {
	boot Boot
	log  *slog.Logger

	appear  time.Duration // timeout for the interface to appear, because some drivers load slowly
	carrier time.Duration // timeout for the link: some switches need a minute
	dhcp    time.Duration // timeout for DHCP: spanning tree blocks packets for 30 s to 50 s
	poll    time.Duration

	// newName is the name that down gives to the boot interface; "": no change.
	newName string
	index   int            // of the boot interface
	used    map[int]bool   // indexes of interfaces with our addresses
	route   *netlink.Route // the default route; nil: none
	release func()         // ends the renewal of a lease; nil: no lease
}

func newNetwork(b Boot, log *slog.Logger) *network {
	return &network{
		boot: b, log: log,
		appear: 60 * time.Second, carrier: 70 * time.Second, dhcp: 70 * time.Second, poll: 50 * time.Millisecond,
		used: map[int]bool{},
	}
}

// up finds the boot interface by its MAC and sets its address. If the MAC is unknown, or if no interface has
// the MAC, up uses DHCP on all interfaces with a link. The first interface with an answer is the boot
// interface.
func (n *network) up(ctx context.Context) (nic, error) {
	if lo, err := netlink.LinkByName("lo"); err == nil {
		_ = netlink.LinkSetUp(lo) // some scripts need lo
	}
	if n.boot.MAC != nil {
		link, err := n.find(ctx)
		if err != nil {
			return nic{}, err
		}
		if link != nil {
			return n.configure(ctx, link)
		}
		n.log.Warn("no interface has the MAC of the boot interface: using DHCP on all interfaces", "mac", n.boot.MAC.String())
	}
	return n.anyByDHCP(ctx)
}

// find waits for the interface with the MAC. After a timeout it returns nil.
func (n *network) find(ctx context.Context) (link netlink.Link, err error) {
	_, err = waitFor(ctx, n.appear, n.poll, func() (bool, error) {
		links, err := listLinks()
		link = withMAC(links, n.boot.MAC)
		return link != nil, err
	})
	return link, err
}

func listLinks() ([]netlink.Link, error) {
	links, err := netlink.LinkList()
	if err != nil && !errors.Is(err, netlink.ErrDumpInterrupted) {
		return nil, fmt.Errorf("list interfaces: %w", err)
	}
	return links, nil
}

// withMAC returns the interface with a hardware address. The firmware of an InfiniBand port has a MAC of six
// octets from the port's address of 20 octets, in the same order.
func withMAC(links []netlink.Link, mac net.HardwareAddr) netlink.Link {
	for _, link := range links {
		if bytes.Equal(link.Attrs().HardwareAddr, mac) && link.Attrs().MasterIndex == 0 {
			return link
		}
	}
	for _, link := range links {
		if hw := link.Attrs().HardwareAddr; len(hw) == 20 && appearsIn(mac, hw) {
			return link
		}
	}
	return nil
}

// appearsIn reports whether long contains the octets of short in the same order.
func appearsIn(short, long []byte) bool {
	for _, b := range long {
		if len(short) > 0 && short[0] == b {
			short = short[1:]
		}
	}
	return len(short) == 0
}

// configure activates an interface and sets its address.
func (n *network) configure(ctx context.Context, link netlink.Link) (nic, error) {
	name := link.Attrs().Name
	if err := netlink.LinkSetUp(link); err != nil {
		return nic{}, fmt.Errorf("%s: bring it up: %w", name, err)
	}
	if err := n.awaitCarrier(ctx, link); err != nil {
		return nic{}, err
	}
	addr := n.boot.Address
	if !addr.IsValid() {
		l, err := n.askDHCP(ctx, name)
		if err != nil {
			return nic{}, err
		}
		return n.hold(ctx, link, l)
	}
	return n.assign(link, addr, n.boot.Gateway)
}

// lease is an address from a DHCP server.
type lease struct {
	addr    netip.Prefix
	gateway netip.Addr    // zero: none
	ends    time.Duration // duration of the lease
}

// hold sets a leased address, and renews the lease until ctx ends. An unknown machine has a lease of ten
// minutes, and the installation may take longer.
func (n *network) hold(ctx context.Context, link netlink.Link, l lease) (nic, error) {
	got, err := n.assign(link, l.addr, l.gateway)
	if err != nil {
		return got, err
	}
	if n.release != nil {
		n.release() // of the previous attempt
	}
	ctx, n.release = context.WithCancel(ctx)
	go func() {
		for wait := l.ends / 2; sleep(ctx, wait) == nil; {
			renewed, err := requestLease(ctx, got.name)
			if err != nil {
				n.log.Warn("cannot renew the lease", "interface", got.name, "addr", l.addr, "err", err)
				wait = min(wait, 10*time.Second)
				continue
			}
			if renewed.addr != l.addr {
				n.log.Warn("the heads offer a different address", "interface", got.name, "addr", l.addr, "offered", renewed.addr)
			}
			wait = renewed.ends / 2
		}
	}()
	return got, nil
}

// assign sets the address of an interface, and the default route if there is a gateway.
func (n *network) assign(link netlink.Link, addr netip.Prefix, gateway netip.Addr) (nic, error) {
	name := link.Attrs().Name
	a := &netlink.Addr{IPNet: &net.IPNet{
		IP:   addr.Addr().AsSlice(),
		Mask: net.CIDRMask(addr.Bits(), addr.Addr().BitLen()),
	}}
	if addr.Addr().Is6() {
		a.Flags = unix.IFA_F_NODAD // no duplicate address detection, because it takes a second
	}
	if err := netlink.AddrReplace(link, a); err != nil {
		return nic{}, fmt.Errorf("%s: set address %s: %w", name, addr, err)
	}
	n.index = link.Attrs().Index
	n.used[n.index] = true
	if gateway.IsValid() {
		route := &netlink.Route{LinkIndex: link.Attrs().Index, Gw: gateway.AsSlice()}
		if err := netlink.RouteReplace(route); err != nil {
			return nic{}, fmt.Errorf("%s: set the default route through %s: %w", name, gateway, err)
		}
		n.route = route
	}
	n.log.Info("the network is up", "interface", name, "addr", addr.String())
	return nic{name: name, infiniband: len(link.Attrs().HardwareAddr) == 20}, nil
}

func (n *network) awaitCarrier(ctx context.Context, link netlink.Link) error {
	name := link.Attrs().Name
	n.log.Info("waiting for the link", "interface", name)
	up, err := waitFor(ctx, n.carrier, n.poll, func() (bool, error) {
		now, err := netlink.LinkByIndex(link.Attrs().Index)
		return err == nil && hasCarrier(now), err
	})
	if err != nil {
		return fmt.Errorf("%s: %w", name, err)
	}
	if !up {
		return fmt.Errorf("%s has no link after %s: check the cable and the port of the switch", name, n.carrier)
	}
	return nil
}

// hasCarrier reports whether an interface has a link. IFF_LOWER_UP is also set in the state "dormant". Some
// drivers only have the state "unknown".
func hasCarrier(l netlink.Link) bool {
	a := l.Attrs()
	return a.RawFlags&unix.IFF_LOWER_UP != 0 && (a.OperState == netlink.OperUp || a.OperState == netlink.OperUnknown)
}

// askDHCP requests a lease until the timeout.
func (n *network) askDHCP(ctx context.Context, name string) (lease, error) {
	ctx, cancel := context.WithTimeout(ctx, n.dhcp)
	defer cancel()
	n.log.Info("requesting an address by DHCP", "interface", name)
	for {
		l, err := requestLease(ctx, name)
		if err == nil {
			return l, nil
		}
		if sleep(ctx, n.poll) != nil {
			return l, fmt.Errorf("%s: no address by DHCP within %s: %w", name, n.dhcp, err)
		}
	}
}

// requestLease requests a lease once. The timeout is short, because another head answers within seconds if a
// head fails.
func requestLease(ctx context.Context, name string) (lease, error) {
	client, err := nclient4.New(name, nclient4.WithTimeout(2*time.Second), nclient4.WithRetry(3))
	if err != nil {
		return lease{}, err
	}
	defer client.Close()
	got, err := client.Request(ctx, dhcpv4.WithRequestedOptions(dhcpv4.OptionSubnetMask, dhcpv4.OptionRouter))
	if err != nil {
		return lease{}, err
	}
	ip, ok := netip.AddrFromSlice(got.ACK.YourIPAddr.To4())
	bits, _ := got.ACK.SubnetMask().Size()
	if !ok || bits == 0 {
		return lease{}, fmt.Errorf("the answer of the server has no valid address and mask (%s, %s)", got.ACK.YourIPAddr, got.ACK.SubnetMask())
	}
	var gateway netip.Addr
	if routers := got.ACK.Router(); len(routers) > 0 {
		gateway, _ = netip.AddrFromSlice(routers[0].To4())
	}
	return lease{netip.PrefixFrom(ip, bits), gateway, max(got.ACK.IPAddressLeaseTime(time.Hour), 2*time.Second)}, nil
}

// anyByDHCP requests leases on all interfaces with a link at the same time.
func (n *network) anyByDHCP(ctx context.Context) (nic, error) {
	links, err := n.linksUp(ctx)
	if err != nil {
		return nic{}, err
	}
	type answer struct {
		link netlink.Link
		lease
		err error
	}
	answers := make(chan answer, len(links))
	asking, stop := context.WithCancel(ctx)
	defer stop()
	g := errgroup.Group{}
	for _, link := range links {
		g.Go(func() error {
			l, err := n.askDHCP(asking, link.Attrs().Name)
			answers <- answer{link, l, err}
			return nil
		})
	}
	var errs []error
	for range links {
		a := <-answers
		if a.err == nil {
			stop()
			_ = g.Wait()
			return n.hold(ctx, a.link, a.lease)
		}
		errs = append(errs, a.err)
	}
	return nic{}, errors.Join(errs...)
}

// linksUp activates all physical interfaces and returns the interfaces with a link. After the first link it
// waits a second for more.
func (n *network) linksUp(ctx context.Context) (found []netlink.Link, err error) {
	settled := 0
	_, err = waitFor(ctx, n.carrier, n.poll, func() (bool, error) {
		links, err := listLinks()
		found = nil
		for _, link := range links {
			a := link.Attrs()
			if a.Flags&net.FlagLoopback != 0 || len(a.HardwareAddr) != 6 || a.MasterIndex != 0 {
				continue
			}
			if a.Flags&net.FlagUp == 0 {
				_ = netlink.LinkSetUp(link) // without success the interface has no link
			}
			if hasCarrier(link) {
				found = append(found, link)
			}
		}
		if len(found) > 0 {
			settled++
		}
		return settled == 20, err
	})
	if err == nil && len(found) == 0 {
		err = fmt.Errorf("no network interface has a link after %s: check the drivers in the initrd and the cable", n.carrier)
	}
	return found, err
}

// down removes the addresses and the default route, and renames the boot interface to newName. The links stay up if the kernel
// permits this, because spanning tree would delay a new link for up to a minute. The operating system must find interfaces
// without addresses: ifupdown fails if an address exists, and NetworkManager does not manage an interface with addresses.
func (n *network) down() error {
	if n.release != nil {
		n.release()
	}
	var errs []error
	if n.route != nil {
		if err := netlink.RouteDel(n.route); err != nil && !errors.Is(err, unix.ESRCH) {
			errs = append(errs, fmt.Errorf("remove the default route: %w", err))
		}
		n.route = nil
	}
	for index := range n.used {
		link, err := netlink.LinkByIndex(index)
		if err != nil {
			errs = append(errs, fmt.Errorf("interface %d: %w", index, err))
			continue
		}
		addrs, err := netlink.AddrList(link, netlink.FAMILY_ALL)
		if err != nil {
			errs = append(errs, fmt.Errorf("%s: list addresses: %w", link.Attrs().Name, err))
		}
		for _, a := range addrs {
			if a.IP.IsLinkLocalUnicast() && a.IP.To4() == nil {
				continue // set by the kernel
			}
			// The kernel may have removed a secondary address with its primary address.
			if err := netlink.AddrDel(link, &a); err != nil && !errors.Is(err, unix.EADDRNOTAVAIL) {
				errs = append(errs, fmt.Errorf("%s: remove %s: %w", link.Attrs().Name, a.IPNet, err))
			}
		}
		if index == n.index && n.newName != "" && n.newName != link.Attrs().Name {
			if err := rename(link, n.newName); err != nil {
				errs = append(errs, fmt.Errorf("rename %s to %s: %w", link.Attrs().Name, n.newName, err))
			}
		}
	}
	return errors.Join(errs...)
}

// rename renames an interface. Linux before 6.2 renames only inactive interfaces, so the link is interrupted. After an
// error the interface stays inactive, so that the operating system can rename the interface.
func rename(link netlink.Link, name string) error {
	_ = netlink.LinkDelAltName(link, name) // udev may have added the name as an alternative name
	if netlink.LinkSetName(link, name) == nil {
		return nil
	}
	if err := netlink.LinkSetDown(link); err != nil {
		return err
	}
	if err := netlink.LinkSetName(link, name); err != nil {
		return err
	}
	return netlink.LinkSetUp(link)
}

// isUsable reports whether the machine has a network interface.
func (n *network) isUsable() bool {
	links, err := listLinks()
	return err != nil || slices.ContainsFunc(links, func(l netlink.Link) bool {
		return l.Attrs().Flags&net.FlagLoopback == 0 && len(l.Attrs().HardwareAddr) == 6
	})
}

// waitFor calls ready at each interval until ready returns true. After the timeout waitFor returns false.
func waitFor(ctx context.Context, timeout, interval time.Duration, ready func() (bool, error)) (bool, error) {
	for deadline := time.Now().Add(timeout); ; {
		if ok, err := ready(); ok || err != nil {
			return ok, err
		}
		if time.Now().After(deadline) {
			return false, nil
		}
		if err := sleep(ctx, interval); err != nil {
			return false, err
		}
	}
}

// sleep waits for d. If ctx ends before, sleep returns the cause.
func sleep(ctx context.Context, d time.Duration) error {
	timer := time.NewTimer(d)
	defer timer.Stop()
	select {
	case <-timer.C:
		return nil
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

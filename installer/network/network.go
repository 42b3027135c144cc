// Package network configures the boot interface during the installation.
package network

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"

	"github.com/clustervision/luna/installer/wait"
	"github.com/clustervision/luna/internal/released"
)

// Interface is the boot interface.
type Interface struct {
	Name       string
	InfiniBand bool
}

// Config has the settings of the boot interface from the kernel command line.
type Config struct {
	MAC net.HardwareAddr // nil: unknown
	// Cards replace MAC if the node has several boot cards. The preferred card is first.
	Cards   []net.HardwareAddr
	Address netip.Prefix // zero: DHCP
	Gateway netip.Addr   // zero: none
}

// Network configures the boot interface. Up may be called several times, because cables, drivers and leases can
// change.
type Network struct {
	boot Config
	log  *slog.Logger

	appear  time.Duration // timeout for the interface to appear, because some drivers load slowly
	carrier time.Duration // timeout for the link: some switches need a minute
	dhcp    time.Duration // timeout for DHCP: spanning tree blocks packets for 30 s to 50 s
	lead    time.Duration // time for the link of the preferred card, before other cards count
	poll    time.Duration

	cards   []net.HardwareAddr // Config.Cards, in the present order of preference
	index   int                // of the boot interface
	used    map[int]bool       // indexes of interfaces with our addresses
	route   *netlink.Route     // the default route; nil: none
	release func()             // ends the renewal of a lease; nil: no lease
}

// New returns the network of a machine.
func New(b Config, log *slog.Logger) *Network {
	return &Network{
		boot: b, log: log,
		appear: 60 * time.Second, carrier: 70 * time.Second, dhcp: 70 * time.Second, poll: 50 * time.Millisecond,
		lead: 5 * time.Second, cards: b.Cards, used: map[int]bool{},
	}
}

// Up finds the boot interface by its MAC and sets its address. A machine without this MAC gets no network, because it may not be
// the machine of the node. If the MAC is unknown, Up uses DHCP on all interfaces with a link. The first interface with an answer is
// the boot interface.
func (n *Network) Up(ctx context.Context) (Interface, error) {
	if lo, err := netlink.LinkByName("lo"); err == nil {
		_ = netlink.LinkSetUp(lo) // some scripts need lo
	}
	find := n.find
	if n.cards != nil {
		find = n.chooseCard
	} else if n.boot.MAC == nil {
		return n.anyByDHCP(ctx)
	}
	link, err := find(ctx)
	if err != nil {
		return Interface{}, err
	}
	return n.configure(ctx, link)
}

func errNoCard(mac string) error {
	return fmt.Errorf("no interface has the MAC address %s of the node, so nothing is installed: "+
		"this is another machine, or the osimage lacks the driver or the firmware of the card", mac)
}

// Name returns the present name of the boot interface, or "". udev can rename the interface after Up.
func (n *Network) Name() string {
	link, err := netlink.LinkByIndex(n.index)
	if err != nil {
		return ""
	}
	return link.Attrs().Name
}

// find waits for the interface with the MAC.
func (n *Network) find(ctx context.Context) (link netlink.Link, err error) {
	_, err = wait.For(ctx, n.appear, n.poll, func() (bool, error) {
		links, err := listLinks()
		link = withMAC(links, n.boot.MAC)
		return link != nil, err
	})
	if err == nil && link == nil {
		err = errNoCard(n.boot.MAC.String())
	}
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
func (n *Network) configure(ctx context.Context, link netlink.Link) (Interface, error) {
	name := link.Attrs().Name
	if err := netlink.LinkSetUp(link); err != nil {
		return Interface{}, fmt.Errorf("%s: bring it up: %w", name, err)
	}
	if err := n.awaitCarrier(ctx, link); err != nil {
		return Interface{}, err
	}
	addr := n.boot.Address
	if !addr.IsValid() {
		l, err := n.askDHCP(ctx, name)
		if err != nil {
			return Interface{}, err
		}
		return n.hold(ctx, link, l)
	}
	return n.assign(link, addr, n.boot.Gateway)
}

// Add activates a further interface, and sets its addresses until Down. An mtu of 0 is the default of the driver. Add does not
// wait long for the interface, because the drivers are loaded.
func (n *Network) Add(ctx context.Context, name string, addrs []netip.Prefix, mtu int) error {
	var link netlink.Link
	var names []string
	_, err := wait.For(ctx, n.appear/6, n.poll, func() (bool, error) {
		links, err := listLinks()
		names = nil
		for _, l := range links {
			if names = append(names, l.Attrs().Name); l.Attrs().Name == name || slices.Contains(l.Attrs().AltNames, name) {
				link = l
			}
		}
		return link != nil, err
	})
	switch {
	case err != nil:
		return err
	case link == nil:
		return fmt.Errorf("the machine has no such interface, only %s", strings.Join(names, ", "))
	case link.Attrs().Index == n.index:
		return errors.New("it is the boot interface")
	}
	if mtu > 0 {
		if err := netlink.LinkSetMTU(link, mtu); err != nil {
			n.log.Warn("the interface keeps its MTU", "interface", name, "mtu", mtu, "err", err)
		}
	}
	if err = netlink.LinkSetUp(link); err == nil {
		err = n.awaitCarrier(ctx, link)
	}
	for _, addr := range addrs {
		if err == nil {
			err = n.setAddress(link, addr)
		}
	}
	return err
}

// setAddress adds an address to an interface until Down.
func (n *Network) setAddress(link netlink.Link, addr netip.Prefix) error {
	a := &netlink.Addr{IPNet: &net.IPNet{
		IP:   addr.Addr().AsSlice(),
		Mask: net.CIDRMask(addr.Bits(), addr.Addr().BitLen()),
	}}
	if addr.Addr().Is6() {
		a.Flags = unix.IFA_F_NODAD // no duplicate address detection, because it takes a second
	}
	if err := netlink.AddrReplace(link, a); err != nil {
		return fmt.Errorf("%s: set address %s: %w", link.Attrs().Name, addr, err)
	}
	n.used[link.Attrs().Index] = true
	return nil
}

// assign sets the address of the boot interface, and the default route if there is a gateway.
func (n *Network) assign(link netlink.Link, addr netip.Prefix, gateway netip.Addr) (Interface, error) {
	name := link.Attrs().Name
	if err := n.setAddress(link, addr); err != nil {
		return Interface{}, err
	}
	n.index = link.Attrs().Index
	if gateway.IsValid() {
		route := &netlink.Route{LinkIndex: link.Attrs().Index, Gw: gateway.AsSlice()}
		if err := netlink.RouteReplace(route); err != nil {
			return Interface{}, fmt.Errorf("%s: set the default route through %s: %w", name, gateway, err)
		}
		n.route = route
	}
	n.log.Info("the network is up", "interface", name, "addr", addr.String())
	return Interface{Name: name, InfiniBand: len(link.Attrs().HardwareAddr) == 20}, nil
}

func (n *Network) awaitCarrier(ctx context.Context, link netlink.Link) error {
	name := link.Attrs().Name
	n.log.Info("waiting for the link", "interface", name)
	up, err := wait.For(ctx, n.carrier, n.poll, func() (bool, error) {
		now, err := netlink.LinkByIndex(link.Attrs().Index)
		return err == nil && hasCarrier(now), err
	})
	if err != nil {
		return fmt.Errorf("%s: %w", name, err)
	}
	if !up {
		return fmt.Errorf("%s %s %s: check the cable and the port of the switch", name, released.NoLink, n.carrier)
	}
	return nil
}

// hasCarrier reports whether an interface has a link. IFF_LOWER_UP is also set in the state "dormant". Some
// drivers only have the state "unknown".
func hasCarrier(l netlink.Link) bool {
	a := l.Attrs()
	return a.RawFlags&unix.IFF_LOWER_UP != 0 && (a.OperState == netlink.OperUp || a.OperState == netlink.OperUnknown)
}

// Down removes the addresses and the default route, and renames the boot interface to newName, unless newName is "". The links stay up if the kernel
// permits this, because spanning tree would delay a new link for up to a minute. The operating system must find interfaces
// without addresses: ifupdown fails if an address exists, and NetworkManager does not manage an interface with addresses.
func (n *Network) Down(newName string) error {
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
		if index == n.index && newName != "" && newName != link.Attrs().Name {
			if err := rename(link, newName); err != nil {
				errs = append(errs, fmt.Errorf("rename %s to %s: %w", link.Attrs().Name, newName, err))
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

// IsUsable reports whether the machine has a network interface.
func (n *Network) IsUsable() bool {
	links, err := listLinks()
	return err != nil || slices.ContainsFunc(links, func(l netlink.Link) bool {
		return l.Attrs().Flags&net.FlagLoopback == 0 && len(l.Attrs().HardwareAddr) == 6
	})
}

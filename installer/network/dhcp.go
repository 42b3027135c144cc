package network

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"os"
	"path"
	"slices"
	"time"

	"github.com/insomniacslk/dhcp/dhcpv4"
	"github.com/insomniacslk/dhcp/dhcpv4/nclient4"
	"github.com/vishvananda/netlink"
	"golang.org/x/sync/errgroup"

	"github.com/clustervision/luna/installer/wait"
	"github.com/clustervision/luna/internal/released"
	"github.com/clustervision/luna/internal/sleep"
)

// lease is an address from a DHCP server.
type lease struct {
	addr    netip.Prefix
	gateway netip.Addr    // zero: none
	ends    time.Duration // duration of the lease
}

// hold sets a leased address, and renews the lease until ctx ends. An unknown machine has a lease of ten
// minutes, and the installation may take longer.
func (n *Network) hold(ctx context.Context, link netlink.Link, l lease) (Interface, error) {
	got, err := n.assign(link, l.addr, l.gateway)
	if err != nil {
		return got, err
	}
	if n.release != nil {
		n.release() // of the previous attempt
	}
	ctx, n.release = context.WithCancel(ctx)
	go func() {
		for pause := l.ends / 2; sleep.For(ctx, pause) == nil; {
			renewed, err := requestLease(ctx, got.Name)
			if err != nil {
				n.log.Warn("cannot renew the lease", "interface", got.Name, "addr", l.addr, "err", err)
				pause = min(pause, 10*time.Second)
				continue
			}
			if renewed.addr != l.addr {
				n.log.Warn("the heads offer a different address", "interface", got.Name, "addr", l.addr, "offered", renewed.addr)
			}
			pause = renewed.ends / 2
		}
	}()
	return got, nil
}

// askDHCP requests a lease until the timeout.
func (n *Network) askDHCP(ctx context.Context, name string) (lease, error) {
	ctx, cancel := context.WithTimeout(ctx, n.dhcp)
	defer cancel()
	n.log.Info("requesting an address by DHCP", "interface", name)
	for {
		l, err := requestLease(ctx, name)
		if err == nil {
			return l, nil
		}
		if sleep.For(ctx, n.poll) != nil {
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
func (n *Network) anyByDHCP(ctx context.Context) (Interface, error) {
	links, err := n.linksUp(ctx)
	if err != nil {
		return Interface{}, err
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
	return Interface{}, errors.Join(errs...)
}

// linksUp activates all physical interfaces and returns the interfaces with a link. After the first link it
// waits a second for more.
func (n *Network) linksUp(ctx context.Context) (found []netlink.Link, err error) {
	settled := 0
	_, err = wait.For(ctx, n.carrier, n.poll, func() (bool, error) {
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
		if slices.ContainsFunc(found, func(l netlink.Link) bool { return !leadsToBMC(l) }) {
			settled++
		}
		return settled == 20, err
	})
	if err == nil && len(found) == 0 {
		err = fmt.Errorf(released.NoLinkAtAll+" after %s: check the drivers in the initrd and the cable", n.carrier)
	}
	return found, err
}

// leadsToBMC reports whether an interface may be the USB connection to the BMC, which has its link long before a network card.
func leadsToBMC(l netlink.Link) bool {
	driver, _ := os.Readlink("/sys/class/net/" + l.Attrs().Name + "/device/driver")
	return slices.Contains([]string{"cdc_ether", "cdc_eem", "rndis_host"}, path.Base(driver))
}

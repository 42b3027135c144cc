package network

import (
	"errors"
	"fmt"
	"io/fs"
	"os"

	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"
)

// StopAutoconfiguration removes the addresses that the kernel has made from router advertisements, and prevents new ones on
// each interface that is up. A network manager that reads the advertisements itself still makes such addresses.
func StopAutoconfiguration() error {
	links, err := listLinks()
	errs := []error{err}
	for _, link := range links {
		if link.Attrs().RawFlags&unix.IFF_UP == 0 {
			continue
		}
		if err := stopAutoconfiguration(link); err != nil {
			errs = append(errs, fmt.Errorf("%s: stop the autoconfiguration of IPv6: %w", link.Attrs().Name, err))
		}
	}
	return errors.Join(errs...)
}

func stopAutoconfiguration(link netlink.Link) error {
	err := os.WriteFile("/proc/sys/net/ipv6/conf/"+link.Attrs().Name+"/autoconf", []byte("0"), 0)
	if errors.Is(err, fs.ErrNotExist) {
		return nil // the interface has no IPv6
	}
	if err != nil {
		return err
	}
	addrs, err := netlink.AddrList(link, netlink.FAMILY_V6)
	errs := []error{err}
	for _, a := range addrs {
		if a.Flags&unix.IFA_F_PERMANENT != 0 {
			continue
		}
		// The kernel removes a temporary address with its main address.
		if err := netlink.AddrDel(link, &a); !errors.Is(err, unix.EADDRNOTAVAIL) {
			errs = append(errs, err)
		}
	}
	return errors.Join(errs...)
}

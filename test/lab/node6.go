package lab

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"net/url"
	"strconv"
	"time"

	"github.com/insomniacslk/dhcp/dhcpv6"
	"github.com/insomniacslk/dhcp/dhcpv6/nclient6"
	"golang.org/x/net/icmp"
	"golang.org/x/net/ipv6"
)

// uefiEnterprise is the number in the vendor class of UEFI.
const uefiEnterprise = 343

// dhcp6 is [Node.DHCP] for IPv6. Like iPXE, the node needs a router advertisement with the managed flag first.
func (n *Node) dhcp6(ctx context.Context, asIPXE bool) (Lease, error) {
	advertisement, router, err := n.solicitRouter(ctx)
	if err != nil {
		return Lease{}, fmt.Errorf("no router advertisement: %w", err)
	}
	if isManaged := advertisement[5]&0x80 != 0; !isManaged {
		return Lease{}, fmt.Errorf("the advertisement of %s lacks the managed flag", router)
	}
	reply, err := n.request6(ctx, asIPXE)
	if err != nil {
		return Lease{}, fmt.Errorf("DHCPv6: %w", err)
	}
	addresses := reply.Options.OneIANA()
	if addresses == nil || addresses.Options.OneAddress() == nil {
		return Lease{}, fmt.Errorf("DHCPv6: an answer without an address: %s", reply.Summary())
	}
	address, _ := netip.AddrFromSlice(addresses.Options.OneAddress().IPv6Addr)
	lease := Lease{Address: netip.PrefixFrom(address, prefixLength(advertisement, address)), File: reply.Options.BootFileURL()}
	if hasLifetime := advertisement[6]|advertisement[7] != 0; hasLifetime {
		lease.Router = router // the kernel adds the route
	}
	if class := reply.Options.VendorClass(uefiEnterprise); len(class) > 0 {
		lease.Class = string(class[0])
	}
	if u, err := url.Parse(lease.File); err == nil {
		lease.NextServer, _ = netip.ParseAddr(u.Hostname()) // zero for a name
	}
	fmt.Fprintf(n.console, "DHCPv6: %s, to load %s\n%s\n", lease.Address, lease.File, reply.Summary())
	return lease, ip(ctx, n.namespace, fmt.Sprintf("address replace %s dev eth0 nodad", lease.Address))
}

// solicitRouter returns the first router advertisement with its sender.
func (n *Node) solicitRouter(ctx context.Context) (advertisement []byte, router netip.Addr, err error) {
	var conn *icmp.PacketConn
	err = n.Do(func() (err error) {
		conn, err = icmp.ListenPacket("ip6:ipv6-icmp", "::")
		return err
	})
	if err != nil {
		return nil, router, err
	}
	defer conn.Close()
	if err := conn.IPv6PacketConn().SetMulticastHopLimit(255); err != nil {
		return nil, router, err
	}
	request := append([]byte{byte(ipv6.ICMPTypeRouterSolicitation), 0, 0, 0, 0, 0, 0, 0, 1, 1}, n.MAC()...)
	b := make([]byte, 1500)
	for pause := 250 * time.Millisecond; pause < 10*time.Second && ctx.Err() == nil; pause *= 2 {
		_, _ = conn.WriteTo(request, &net.IPAddr{IP: net.IPv6linklocalallrouters}) // fails until a new card has its link-local address
		err = conn.SetReadDeadline(time.Now().Add(pause))
		for err == nil {
			var size int
			var from net.Addr
			size, from, err = conn.ReadFrom(b)
			if size >= 16 && b[0] == byte(ipv6.ICMPTypeRouterAdvertisement) {
				return b[:size], netip.AddrFrom16([16]byte(from.(*net.IPAddr).IP)), nil
			}
		}
	}
	return nil, router, errors.Join(err, ctx.Err())
}

// prefixLength returns the length of the advertised prefix with an address, or 128.
func prefixLength(advertisement []byte, a netip.Addr) int {
	const prefixOption, prefixSize = 3, 32
	for options := advertisement[16:]; len(options) >= prefixSize && options[1] > 0; {
		p := netip.PrefixFrom(netip.AddrFrom16([16]byte(options[16:])), int(options[2]))
		if options[0] == prefixOption && p.Contains(a) {
			return p.Bits()
		}
		options = options[min(len(options), 8*int(options[1])):]
	}
	return a.BitLen()
}

// request6 returns the last of the four messages of DHCPv6. As on a real machine, the firmware and iPXE have different DUIDs, and
// neither is derived from the MAC address in a standard way.
func (n *Node) request6(ctx context.Context, asIPXE bool) (*dhcpv6.Message, error) {
	var conn net.PacketConn
	err := n.Do(func() (err error) {
		conn, err = net.ListenUDP("udp6", &net.UDPAddr{Port: dhcpv6.DefaultClientPort})
		return err
	})
	if err != nil {
		return nil, err
	}
	client, err := nclient6.NewWithConn(conn, n.MAC(), nclient6.WithTimeout(4*time.Second), nclient6.WithRetry(4))
	if err != nil {
		return nil, errors.Join(err, conn.Close())
	}
	defer client.Close()
	arch, class, _ := clientClass(n.config.Firmware, asIPXE)
	id := &dhcpv6.DUIDUUID{}
	copy(id.UUID[:], generateMAC(fmt.Sprint(n.name, asIPXE)))
	options := []dhcpv6.Modifier{
		dhcpv6.WithClientID(id), dhcpv6.WithArchType(arch), dhcpv6.WithRequestedOptions(dhcpv6.OptionBootfileURL),
		dhcpv6.WithOption(&dhcpv6.OptVendorClass{EnterpriseNumber: uefiEnterprise, Data: [][]byte{[]byte(class)}}),
	}
	if asIPXE {
		options = append(options, dhcpv6.WithUserClass([]byte("iPXE")))
	}
	offer, err := client.Solicit(ctx, options...)
	if err != nil {
		return nil, err
	}
	return client.Request(ctx, offer, options...)
}

// addressSettings returns the variables of iPXE for the address and the router of a lease.
func (l Lease) addressSettings() map[string]string {
	address := l.Address.Addr().String()
	router := ""
	if l.Router.IsValid() {
		router = l.Router.String()
	}
	if l.Address.Addr().Is6() {
		return map[string]string{"ip6": address, "len6": strconv.Itoa(l.Address.Bits()), "gateway6": router}
	}
	return map[string]string{"ip": address, "netmask": net.IP(net.CIDRMask(l.Address.Bits(), 32)).String(), "gateway": router}
}

package dhcp

import (
	"encoding/binary"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"time"

	"github.com/mdlayher/packet"
	"golang.org/x/net/ipv6"
	"golang.org/x/sys/unix"

	"github.com/clustervision/luna/boot"
	"github.com/clustervision/luna/internal/rawip"
	"github.com/clustervision/luna/internal/sockopt"
)

// Ports of DHCPv6 (RFC 8415 §7.2).
const (
	clientPort6 = 546
	serverPort6 = 547
)

// siteServers is the multicast group to which a relay sends if it has no list of servers.
var siteServers = netip.MustParseAddr("ff05::1:3")

// device6 has the sockets for IPv6. The UDP socket is only for relays. The machines on the segment are read from packet sockets,
// because only the Ethernet header is sure to have their MAC address. Each kind of packet has its own queue, so a flood of
// one kind displaces no other.
type device6 struct {
	*device
	requests      *packet.Conn
	solicitations *packet.Conn
	routers       *ipv6.PacketConn // unlike a packet socket, it also reaches a router that runs on this head
	opened        []net.PacketConn
}

func openDevice6(iface *net.Interface) (*device6, error) {
	common, err := openDeviceFor("udp6", iface, serverPort6)
	if err != nil {
		return nil, err
	}
	d := &device6{device: common}
	if err := d.open(iface); err != nil {
		return nil, errors.Join(fmt.Errorf("listen for DHCPv6 on device %s: %w", iface.Name, err), d.close())
	}
	return d, nil
}

func (d *device6) open(iface *net.Interface) (err error) {
	for _, group := range []netip.Addr{boot.AllServers, siteServers, netip.IPv6LinkLocalAllRouters()} {
		if err := ipv6.NewPacketConn(d.udp).JoinGroup(iface, &net.UDPAddr{IP: group.AsSlice()}); err != nil {
			return err
		}
	}
	if d.requests, err = d.adopt(rawip.ListenUDP6(iface, serverPort6)); err != nil {
		return err
	}
	if d.solicitations, err = d.adopt(rawip.ListenICMP6(iface, ipv6.ICMPTypeRouterSolicitation)); err != nil {
		return err
	}
	return d.listenToRouters(iface)
}

// adopt takes a new packet socket.
func (d *device6) adopt(conn *packet.Conn, err error) (*packet.Conn, error) {
	if err != nil {
		return nil, err
	}
	d.opened = append(d.opened, conn)
	return conn, sockopt.Control(conn, func(fd int) error { return sockopt.GrowReceiveBuffer(fd, receiveBuffer) })
}

func (d *device6) listenToRouters(iface *net.Interface) error {
	conn, err := net.ListenIP("ip6:58", nil)
	if err != nil {
		return err
	}
	d.opened = append(d.opened, conn)
	d.routers = ipv6.NewPacketConn(conn)
	var filter ipv6.ICMPFilter
	filter.SetAll(true)
	filter.Accept(ipv6.ICMPTypeRouterAdvertisement)
	return errors.Join(
		sockopt.Control(conn, func(fd int) error { return unix.BindToDevice(fd, iface.Name) }),
		d.routers.SetICMPFilter(&filter),
		d.routers.SetMulticastHopLimit(rawip.OnLinkHops),
		d.routers.SetControlMessage(ipv6.FlagHopLimit, true),
	)
}

// readFrame returns the next message of UDP or ICMPv6 to a multicast group. It has at least eight bytes.
func readFrame(conn *packet.Conn, group netip.Addr, buf []byte) (message []byte, _ sender, _ error) {
	for {
		n, from, err := conn.ReadFrom(buf)
		if err != nil {
			return nil, sender{}, err
		}
		length := int(binary.BigEndian.Uint16(buf[4:]))
		isComplete := length >= udpHeader && ipv6Header+length <= n
		if isComplete && addr6(buf[24:]) == group {
			return buf[ipv6Header:][:length], sender{addr6(buf[8:]), from.(*packet.Addr).HardwareAddr}, nil
		}
	}
}

// readClient returns the next DHCPv6 message of a machine on the segment.
func (d *device6) readClient(buf []byte) ([]byte, sender, error) {
	for {
		udp, from, err := readFrame(d.requests, boot.AllServers, buf)
		if err != nil {
			return nil, from, err
		}
		if binary.BigEndian.Uint16(udp) < firstUserPort && !isRelayed(udp[udpHeader:]) {
			return udp[udpHeader:], from, nil
		}
	}
}

// readRelay returns the next message of a relay.
func (d *device6) readRelay(buf []byte) ([]byte, sender, error) {
	for {
		n, from, err := d.udp.ReadFromUDPAddrPort(buf)
		if err != nil {
			return nil, sender{}, err
		}
		if from.Port() < firstUserPort && isRelayed(buf[:n]) {
			return buf[:n], sender{addr: from.Addr()}, nil
		}
	}
}

// readSolicitation returns the next router solicitation.
func (d *device6) readSolicitation(buf []byte) ([]byte, sender, error) {
	return readFrame(d.solicitations, netip.IPv6LinkLocalAllRouters(), buf)
}

// readAdvertisement returns the next valid router advertisement (RFC 4861 §6.1.2).
func (d *device6) readAdvertisement(buf []byte) ([]byte, sender, error) {
	for {
		n, header, from, err := d.routers.ReadFrom(buf)
		if err != nil {
			return nil, sender{}, err
		}
		router := addr6(from.(*net.IPAddr).IP)
		isOnLink := header != nil && header.HopLimit == rawip.OnLinkHops && router.IsLinkLocalUnicast()
		if isOnLink && n >= advertisementHeader && ipv6.ICMPType(buf[0]) == ipv6.ICMPTypeRouterAdvertisement {
			return buf[:n], sender{addr: router}, nil
		}
	}
}

// solicit asks the routers of the segment for an advertisement.
func (d *device6) solicit() error {
	if err := d.routers.SetWriteDeadline(time.Now().Add(time.Second)); err != nil {
		return err
	}
	_, err := d.routers.WriteTo(headSolicitation, nil, &net.IPAddr{IP: net.IPv6linklocalallrouters})
	return err
}

func (d *device6) interrupt() {
	d.device.interrupt()
	for _, conn := range d.opened {
		_ = conn.SetReadDeadline(time.Unix(1, 0)) // fails only if the socket is closed
	}
}

func (d *device6) close() error {
	err := d.device.close()
	for _, conn := range d.opened {
		err = errors.Join(err, conn.Close())
	}
	return err
}

package dhcp

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"

	"golang.org/x/sync/errgroup"
	"golang.org/x/sys/unix"
)

// server6 connects a Server to the sockets for IPv6.
type server6 struct {
	*Server
	sockets *device6
	routers routerWatch
}

func newServer6(c Config, iface *net.Interface) (*Server, error) {
	d, err := openDevice6(iface)
	if err != nil {
		return nil, err
	}
	if c.Router == nil {
		c.Router = func(error) {}
	}
	s := newServer(c, d, iface.HardwareAddr)
	s.six = &server6{Server: s, sockets: d}
	return s, nil
}

// run answers packets until ctx ends or a socket fails.
func (s *server6) run(ctx context.Context) error {
	all, running := errgroup.WithContext(ctx)
	release := context.AfterFunc(running, s.sockets.interrupt)
	defer release()
	all.Go(func() error { return eachPacket(s.sockets.readClient, s.answerRequest) })
	all.Go(func() error { return eachPacket(s.sockets.readRelay, s.answerRequest) })
	if s.HasDHCPv6 {
		all.Go(func() error { return eachPacket(s.sockets.readSolicitation, s.answerSolicitation) })
		all.Go(func() error { return eachPacket(s.sockets.readAdvertisement, s.routers.hear) })
		s.routers.run(running, s.sockets.solicit, s.Router)
	}
	err := all.Wait()
	if ctx.Err() != nil {
		return nil
	}
	return fmt.Errorf("read DHCPv6 packets on device %s: %w", s.Device, err)
}

// eachPacket passes each message to handle until read fails.
func eachPacket(read func(buf []byte) ([]byte, sender, error), handle func([]byte, sender)) error {
	buf := make([]byte, maxPacket)
	for {
		message, from, err := read(buf)
		if err != nil {
			return err
		}
		handle(message, from)
	}
}

func (s *server6) answerRequest(message []byte, from sender) {
	r, err := classify6(message, from)
	switch {
	case errors.Is(err, errProbe) && s.Probed != nil:
		s.Probed()
	case errors.Is(err, errNoMAC):
		s.limited().Warn("DHCP request not granted", "relay", from.addr, "link", r.link, "reason", err)
	case err != nil:
		s.Logger.Debug("packet dropped", "device", s.Device, "addr", from.addr, "err", err)
	default:
		if s.Count != nil {
			s.Count(false)
		}
		s.handle(r, lease{})
	}
}

// send sends a reply to the relay, or in a frame to the MAC address that the reply is meant for.
func (s *server6) send(v response) error {
	payload := v.packet6.wrap(v.reply6)
	if s.Answers(v.network.ID) < v.duty {
		return errNoDuty
	}
	if v.relay.IsValid() {
		return s.link.send(payload, netip.AddrPortFrom(v.relay, serverPort6))
	}
	machine := v.packet6.from
	if v.granted.IsValid() { // the address has no prefix length, and the machine may have solicited while no head had the duty
		s.advertise(machine)
	}
	packet := udpPacket6(netip.AddrPortFrom(linkLocal(s.hardware), serverPort6), netip.AddrPortFrom(machine.addr, clientPort6), payload)
	return s.link.frame(unix.ETH_P_IPV6, packet, machine.hardware)
}

func (s *server6) answerSolicitation(message []byte, from sender) {
	if !bytes.HasSuffix(message, []byte(headMark)) {
		s.advertise(from)
	}
}

// advertise sends a router advertisement to one machine, unless the segment has a router.
func (s *server6) advertise(to sender) {
	present, ok := s.state()
	if !ok || !s.routers.isAbsent() {
		return
	}
	packet := present.advertisement(to)
	if packet == nil {
		return
	}
	if err := s.link.frame(unix.ETH_P_IPV6, packet, to.hardware); err != nil {
		s.limited().Warn("cannot send a router advertisement", "mac", to.hardware, "err", err)
	}
}

package swarm

import (
	"net"
	"net/netip"
	"net/url"
	"os"
	"slices"
	"strconv"
	"strings"
)

// linkTo returns the speed in Mbit/s of the local link towards a tracker, or 0 if the speed is unknown.
func (s *Swarm) linkTo(tracker string) int {
	if speed, ok := s.links.Load(tracker); ok {
		return speed.(int)
	}
	var local netip.Addr
	if u, err := url.Parse(tracker); err == nil {
		if to, err := netip.ParseAddrPort(u.Host); err == nil {
			if c, err := net.DialUDP("udp", nil, net.UDPAddrFromAddrPort(to)); err == nil { // selects a route, and sends nothing
				local = c.LocalAddr().(*net.UDPAddr).AddrPort().Addr()
				c.Close()
			}
		}
	}
	speed := s.linkAt(local)
	s.links.Store(tracker, speed)
	return speed
}

// linkAt returns the speed in Mbit/s of the interface with a local address, or 0. The speed of a bond is the sum of its members.
func (s *Swarm) linkAt(local netip.Addr) int {
	if s.linkMbit > 0 {
		return s.linkMbit
	}
	interfaces, _ := net.Interfaces()
	for _, i := range interfaces {
		addrs, _ := i.Addrs()
		if slices.ContainsFunc(addrs, func(a net.Addr) bool { n, ok := a.(*net.IPNet); return ok && n.IP.Equal(local.AsSlice()) }) {
			text, _ := os.ReadFile("/sys/class/net/" + i.Name + "/speed")
			speed, _ := strconv.Atoi(strings.TrimSpace(string(text)))
			return max(speed, 0) // virtual cards report -1
		}
	}
	return 0
}

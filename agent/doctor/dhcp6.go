package doctor

import (
	"errors"
	"fmt"
	"net"
	"net/netip"
	"os"
	"time"

	"golang.org/x/net/ipv6"

	"github.com/clustervision/luna/boot"
	"github.com/clustervision/luna/boot/dhcp"
	"github.com/clustervision/luna/internal/rawip"
	"github.com/clustervision/luna/inventory"
)

// This file tests what a boot over IPv6 needs: no foreign DHCPv6 server, and routers that tell the machines to use DHCPv6.

const (
	// solicitations is the number of requests within listenTime.
	solicitations = 6

	clientPort6, serverPort6 = 546, 547
)

// poll repeats a request for listenTime, and returns the last wanted answer of each sender.
func (c *multicastConn) poll(group netip.Addr, request []byte, isWanted func([]byte) bool) (map[sender][]byte, error) {
	answers := map[sender][]byte{}
	for range solicitations {
		err := errors.Join(c.send(group, request), c.SetReadDeadline(time.Now().Add(listenTime/solicitations)))
		for err == nil {
			var from sender
			var answer []byte
			from, answer, err = c.receive(rawip.UDPHeader)
			if err == nil && len(answers) < maxForeign && isWanted(answer) {
				answers[from] = answer
			}
		}
		if !errors.Is(err, os.ErrDeadlineExceeded) {
			return nil, err
		}
	}
	return answers, nil
}

// probeDHCP returns the DHCP servers on a device that answer in the family of a network.
func probeDHCP(device *net.Interface, n *inventory.Network) (found []dhcp.Responder, _ error) {
	if n.Prefix.Addr().Is4() {
		return dhcp.Probe(device, listenTime)
	}
	solicit, isOffer, err := dhcp.ProbeSolicit()
	if err != nil {
		return nil, err
	}
	conn, err := listenUDP(device, clientPort6)
	if err != nil {
		return nil, err
	}
	defer conn.Close()
	request := rawip.UDP(clientPort6, serverPort6, solicit)
	answers, err := conn.poll(boot.AllServers, request, func(b []byte) bool { return isOffer(b[rawip.UDPHeader:]) })
	for from := range answers {
		found = append(found, dhcp.Responder{Addr: from.addr, MAC: from.mac})
	}
	return found, err
}

// checkRouters returns a problem for each router on a device that does not advertise the managed flag. One such router is enough,
// because iPXE obeys the first advertisement.
func checkRouters(device *net.Interface, r result) (problems []result, _ error) {
	const minSize, flagsAt, managed = 16, 5, 0x80 // RFC 4861, 4.2
	conn, err := listenICMP(device, ipv6.ICMPTypeRouterAdvertisement)
	if err != nil {
		return nil, err
	}
	defer conn.Close()
	answers, err := conn.poll(netip.IPv6LinkLocalAllRouters(), conn.solicitation(ipv6.ICMPTypeRouterSolicitation, nil), func(b []byte) bool { return len(b) >= minSize })
	for from, advertisement := range answers {
		isHead := from.addr == dhcp.Advertiser // sets the flag only for machines that get an address
		if !isHead && advertisement[flagsAt]&managed == 0 {
			r.Addr = from.addr
			r.Problem = fmt.Sprintf("the advertisements from the MAC address %s lack the managed flag", from.mac)
			problems = append(problems, r)
		}
	}
	return problems, err
}

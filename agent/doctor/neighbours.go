package doctor

import (
	"bytes"
	"context"
	"errors"
	"net"
	"net/netip"
	"os"
	"slices"
	"time"

	"github.com/mdlayher/packet"
	"golang.org/x/net/ipv6"
	"golang.org/x/sys/unix"

	"github.com/clustervision/luna/agent/mesh"
	"github.com/clustervision/luna/inventory"
)

const (
	// askRounds is the number of requests for each address, because packets can be lost.
	askRounds = 2
	// askWait is the time for the answers after each round.
	askWait = 150 * time.Millisecond
	// A pause follows each burst of requests, because every machine on the segment receives them.
	askBurst, askPause = 50, 10 * time.Millisecond
	// maxAnswers limits the recorded machines for each address.
	maxAnswers = 4
)

// resolver finds the MAC addresses for the addresses of one family.
type resolver interface {
	ask(target netip.Addr) error
	nextAnswer() (sender, error)
	SetReadDeadline(time.Time) error
	Close() error
}

func openResolver(device *net.Interface, from netip.Addr) (resolver, error) {
	if from.Is4() {
		conn, err := packet.Listen(device, packet.Datagram, unix.ETH_P_ARP, nil)
		return arpResolver{conn, device, from}, err
	}
	conn, err := listenICMP(device, ipv6.ICMPTypeNeighborAdvertisement)
	return ndpResolver{conn}, err
}

// askSegment returns the MAC addresses of the other machines that answer for each of the addresses. from is an address of the device.
func askSegment(ctx context.Context, device *net.Interface, from netip.Addr, addresses []netip.Addr) (map[netip.Addr][]inventory.MAC, error) {
	conn, err := openResolver(device, from)
	if err != nil {
		return nil, err
	}
	defer conn.Close()
	sent := make(chan error, 1)
	go func() {
		err := sendRequests(ctx, conn, addresses)
		sent <- errors.Join(err, conn.SetReadDeadline(time.Now()))
	}()
	answers, err := readReplies(conn, addresses)
	return answers, errors.Join(err, <-sent)
}

func sendRequests(ctx context.Context, conn resolver, addresses []netip.Addr) error {
	for range askRounds {
		for i, a := range addresses {
			if err := conn.ask(a); err != nil {
				return err
			}
			if (i+1)%askBurst == 0 && !mesh.Sleep(ctx, askPause) {
				return ctx.Err()
			}
		}
		if !mesh.Sleep(ctx, askWait) {
			return ctx.Err()
		}
	}
	return nil
}

// readReplies reads until the deadline of the connection.
func readReplies(conn resolver, addresses []netip.Addr) (map[netip.Addr][]inventory.MAC, error) {
	answers := make(map[netip.Addr][]inventory.MAC, len(addresses))
	for _, a := range addresses {
		answers[a] = nil
	}
	own := ownMACs()
	for {
		from, err := conn.nextAnswer()
		if errors.Is(err, os.ErrDeadlineExceeded) {
			return answers, nil
		} else if err != nil {
			return nil, err
		}
		known, isAsked := answers[from.addr]
		isNewMachine := !own[from.mac] && !slices.Contains(known, from.mac)
		hasRoom := len(known) < maxAnswers
		if isAsked && isNewMachine && hasRoom {
			answers[from.addr] = append(known, from.mac)
		}
	}
}

// ownMACs returns the MAC addresses of the local head. Linux answers for each of its addresses on each card.
func ownMACs() map[inventory.MAC]bool {
	own := map[inventory.MAC]bool{}
	devices, _ := net.Interfaces() // after an error, a second card of the head looks like another machine
	for _, d := range devices {
		own[inventory.MAC(d.HardwareAddr.String())] = true
	}
	return own
}

const (
	arpSize              = 28
	arpRequest, arpReply = 1, 2
)

// arpHeader begins each ARP packet for IPv4 on Ethernet (RFC 826). The low byte of the operation follows.
var arpHeader = []byte{0, 1, 8, 0, 6, 4, 0}

// arpResolver is the resolver of IPv4.
type arpResolver struct {
	*packet.Conn
	device *net.Interface
	from   netip.Addr
}

// ask sends a request for the own address without a sender, because a machine ignores requests from its own address (RFC 5227).
func (r arpResolver) ask(target netip.Addr) error {
	from := r.from
	if from == target {
		from = netip.IPv4Unspecified()
	}
	request := slices.Concat(arpHeader, []byte{arpRequest}, []byte(r.device.HardwareAddr), from.AsSlice(), make([]byte, 6), target.AsSlice())
	_, err := r.WriteTo(request, &packet.Addr{HardwareAddr: bytes.Repeat([]byte{0xff}, 6)})
	return err
}

func (r arpResolver) nextAnswer() (sender, error) {
	b := make([]byte, 128)
	for {
		n, _, err := r.ReadFrom(b)
		if err != nil {
			return sender{}, err
		}
		if n >= arpSize && bytes.HasPrefix(b, arpHeader) && b[len(arpHeader)] == arpReply {
			return sender{netip.AddrFrom4([4]byte(b[14:18])), inventory.MAC(net.HardwareAddr(b[8:14]).String())}, nil
		}
	}
}

// ndpResolver is the resolver of IPv6: neighbour discovery (RFC 4861).
type ndpResolver struct{ *multicastConn }

func (r ndpResolver) ask(target netip.Addr) error {
	a := target.As16()
	solicitedNode := netip.AddrFrom16([16]byte{0xff, 2, 11: 1, 0xff, a[13], a[14], a[15]})
	return r.send(solicitedNode, r.solicitation(ipv6.ICMPTypeNeighborSolicitation, a[:]))
}

func (r ndpResolver) nextAnswer() (sender, error) {
	from, b, err := r.receive(icmpHeader + net.IPv6len)
	if err != nil {
		return sender{}, err
	}
	return sender{netip.AddrFrom16([16]byte(b[icmpHeader:])), from.mac}, nil
}

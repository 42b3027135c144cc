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
	"golang.org/x/sys/unix"

	"github.com/clustervision/luna/agent/mesh"
	"github.com/clustervision/luna/inventory"
)

const (
	// arpRounds is the number of requests for each address, because packets can be lost.
	arpRounds = 2
	// arpWait is the time for the answers after each round.
	arpWait = 150 * time.Millisecond
	// A pause follows each burst of requests, because every machine on the wire receives them.
	arpBurst, arpPause = 50, 10 * time.Millisecond
	// maxAnswers limits the recorded machines for each address.
	maxAnswers = 4

	arpSize              = 28
	arpRequest, arpReply = 1, 2
)

// arpHeader begins each ARP packet for IPv4 on Ethernet (RFC 826). The low byte of the operation follows.
var arpHeader = []byte{0, 1, 8, 0, 6, 4, 0}

// askWire returns the MAC addresses of the other machines that answer for each of the addresses. from is an address of the device.
func askWire(ctx context.Context, device *net.Interface, from netip.Addr, addresses []netip.Addr) (map[netip.Addr][]inventory.MAC, error) {
	conn, err := packet.Listen(device, packet.Datagram, unix.ETH_P_ARP, nil)
	if err != nil {
		return nil, err
	}
	defer conn.Close()
	sent := make(chan error, 1)
	go func() {
		err := sendRequests(ctx, conn, device, from, addresses)
		sent <- errors.Join(err, conn.SetReadDeadline(time.Now()))
	}()
	answers, err := readReplies(conn, addresses)
	return answers, errors.Join(err, <-sent)
}

func sendRequests(ctx context.Context, conn *packet.Conn, device *net.Interface, from netip.Addr, addresses []netip.Addr) error {
	everyone := &packet.Addr{HardwareAddr: bytes.Repeat([]byte{0xff}, 6)}
	for range arpRounds {
		for i, a := range addresses {
			if _, err := conn.WriteTo(requestFor(device.HardwareAddr, from, a), everyone); err != nil {
				return err
			}
			if (i+1)%arpBurst == 0 && !mesh.Sleep(ctx, arpPause) {
				return ctx.Err()
			}
		}
		if !mesh.Sleep(ctx, arpWait) {
			return ctx.Err()
		}
	}
	return nil
}

// requestFor returns an ARP request. A request for the own address has no sender, because a machine ignores requests from its own
// address (RFC 5227).
func requestFor(mac net.HardwareAddr, from, target netip.Addr) []byte {
	if from == target {
		from = netip.IPv4Unspecified()
	}
	return slices.Concat(arpHeader, []byte{arpRequest}, []byte(mac), from.AsSlice(), make([]byte, 6), target.AsSlice())
}

// readReplies reads until the deadline of the connection.
func readReplies(conn *packet.Conn, addresses []netip.Addr) (map[netip.Addr][]inventory.MAC, error) {
	answers := make(map[netip.Addr][]inventory.MAC, len(addresses))
	for _, a := range addresses {
		answers[a] = nil
	}
	own := ownMACs()
	buf := make([]byte, 128)
	for {
		n, _, err := conn.ReadFrom(buf)
		if errors.Is(err, os.ErrDeadlineExceeded) {
			return answers, nil
		} else if err != nil {
			return nil, err
		}
		if n < arpSize || !bytes.HasPrefix(buf, arpHeader) || buf[len(arpHeader)] != arpReply {
			continue
		}
		mac := inventory.MAC(net.HardwareAddr(buf[8:14]).String())
		sender := netip.AddrFrom4([4]byte(buf[14:18]))
		known, isAsked := answers[sender]
		isNewMachine := !own[mac] && !slices.Contains(known, mac)
		hasRoom := len(known) < maxAnswers
		if isAsked && isNewMachine && hasRoom {
			answers[sender] = append(known, mac)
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

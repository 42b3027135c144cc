package tftp

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"os"
	"strings"
	"time"
)

// Opcodes and the code of an error in RFC 1350.
const (
	opRead  = 1
	opData  = 3
	opAck   = 4
	opError = 5

	codeUnknownTransfer = 5
)

// attempts is the number of times that Fetch sends a packet, at intervals of a second.
const attempts = 3

// Fetch reads a file from a server, and discards the content. Without an answer for three seconds, and after the deadline of ctx,
// the error is a net.Error. With CAP_NET_RAW, Fetch receives the answers like firmware, whatever the local firewall does with them.
func Fetch(ctx context.Context, server netip.AddrPort, name string) error {
	network := "udp4"
	if server.Addr().Is6() {
		network = "udp6"
	}
	conn, err := net.ListenUDP(network, nil)
	if err != nil {
		return err
	}
	defer conn.Close()
	d := download{out: conn, in: conn, server: server}
	if tap, err := listenBeforeFirewall(conn, server.Addr()); err == nil {
		defer tap.Close()
		d.in = tap
	}
	request := fmt.Appendf(packetOf(opRead), "%s\x00octet\x00", name)
	for block := uint16(1); ctx.Err() == nil; block++ {
		size, err := d.exchange(request, block)
		if err != nil {
			return err
		}
		request = packetOf(opAck, block)
		if size < defaultBlock {
			_, err := conn.WriteToUDPAddrPort(request, d.server)
			return err
		}
	}
	return ctx.Err()
}

// receiver is the part of a UDP socket that reads.
type receiver interface {
	ReadFromUDPAddrPort(b []byte) (int, netip.AddrPort, error)
	SetReadDeadline(t time.Time) error
}

// download is a transfer of Fetch.
type download struct {
	out     *net.UDPConn
	in      receiver
	server  netip.AddrPort // has the port of the transfer after the first block
	started bool
}

// exchange sends a packet until the block arrives, and returns the size of the block.
func (d *download) exchange(packet []byte, block uint16) (size int, err error) {
	for range attempts {
		if _, err := d.out.WriteToUDPAddrPort(packet, d.server); err != nil {
			return 0, err
		}
		if err := d.in.SetReadDeadline(time.Now().Add(time.Second)); err != nil {
			return 0, err
		}
		size, err = d.await(block)
		if !errors.Is(err, os.ErrDeadlineExceeded) {
			break
		}
	}
	return size, err
}

// await reads packets until the block or an error arrives.
func (d *download) await(block uint16) (size int, err error) {
	for buf := make([]byte, 2*defaultBlock); ; {
		n, from, err := d.in.ReadFromUDPAddrPort(buf)
		if err != nil {
			return 0, err
		}
		from = netip.AddrPortFrom(from.Addr().Unmap(), from.Port())
		opcode, number := binary.BigEndian.Uint16(buf), binary.BigEndian.Uint16(buf[2:])
		switch {
		case n < header || from.Addr() != d.server.Addr():
		case d.started && from != d.server: // a repeated request has started a second transfer
			_, _ = d.out.WriteToUDPAddrPort(append(packetOf(opError, codeUnknownTransfer), "unknown transfer\x00"...), from)
		case opcode == opError:
			return 0, errors.New(strings.TrimRight(string(buf[header:n]), "\x00"))
		case opcode == opData && number == block:
			d.server = from
			d.started = true
			return n - header, nil
		}
	}
}

// packetOf returns the beginning of a packet.
func packetOf(words ...uint16) (b []byte) {
	for _, w := range words {
		b = binary.BigEndian.AppendUint16(b, w)
	}
	return b
}

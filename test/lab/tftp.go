package lab

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"net/netip"
	"net/url"
	"os"
	"strings"
	"time"
)

const (
	tftpFirst = 250 * time.Millisecond // first timeout of iPXE, doubled at each retry
	tftpLast  = 10 * time.Second       // last timeout before an error
	tftpBlock = 512                    // default block size in bytes
)

// readTFTP reads a tftp:// URL like iPXE. The request can go to a broadcast or multicast address: the first host that answers
// becomes the server.
func (n *Node) readTFTP(ctx context.Context, address string, to io.Writer) error {
	u, err := url.Parse(address)
	if err != nil {
		return err
	}
	asked, err := netip.ParseAddr(u.Hostname())
	if err != nil {
		return fmt.Errorf("%s: %w", address, err)
	}
	network := "udp4"
	if asked.Is6() {
		network = "udp6"
	}
	var conn *net.UDPConn
	err = n.Do(func() (err error) {
		conn, err = net.ListenUDP(network, nil)
		return err
	})
	if err != nil {
		return err
	}
	defer conn.Close()
	defer context.AfterFunc(ctx, func() { conn.Close() })()
	var server netip.AddrPort // zero until the first answer
	last := []byte("\x00\x01" + strings.TrimPrefix(u.Path, "/") + "\x00octet\x00")
	for block, wait := uint16(1), tftpFirst; ; {
		dest := server
		if !dest.IsValid() {
			dest = netip.AddrPortFrom(asked, 69)
		}
		if _, err := conn.WriteToUDPAddrPort(last, dest); err != nil {
			return fmt.Errorf("%s: %w", address, err)
		}
		data, from, err := awaitBlock(conn, server, block, wait)
		switch {
		case errors.Is(err, os.ErrDeadlineExceeded) && wait < tftpLast:
			wait *= 2
			continue
		case err != nil:
			return fmt.Errorf("%s: block %d: %w", address, block, withCause(ctx, err))
		}
		if _, err := to.Write(data); err != nil {
			return err
		}
		server, wait = from, tftpFirst
		last = binary.BigEndian.AppendUint16([]byte{0, 4}, block)
		block++
		if len(data) < tftpBlock {
			_, err := conn.WriteToUDPAddrPort(last, server)
			return err
		}
	}
}

// awaitBlock waits for a block from the server. If the server is not known, awaitBlock accepts the first answer.
func awaitBlock(conn *net.UDPConn, server netip.AddrPort, block uint16, timeout time.Duration) (data []byte, from netip.AddrPort, err error) {
	if err := conn.SetReadDeadline(time.Now().Add(timeout)); err != nil {
		return nil, from, err
	}
	buffer := make([]byte, 2*tftpBlock)
	for {
		k, from, err := conn.ReadFromUDPAddrPort(buffer)
		if err != nil {
			return nil, from, err
		}
		from = netip.AddrPortFrom(from.Addr().WithZone(""), from.Port()) // Go may take the name from another namespace
		if server.IsValid() && from != server || k < 4 {
			continue
		}
		switch opcode, number := buffer[1], binary.BigEndian.Uint16(buffer[2:]); {
		case opcode == 3 && number == block:
			return buffer[4:k], from, nil
		case opcode == 5:
			return nil, from, fmt.Errorf("refused: %q", buffer[4:k])
		}
	}
}

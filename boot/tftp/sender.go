package tftp

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"net/netip"
	"strconv"
	"time"

	"github.com/pin/tftp/v3/netascii"
	"golang.org/x/sys/unix"
)

// sender sends one file from a port of its own. The server of the library cannot limit the size of blocks for each client.
type sender struct {
	*Config
	conn   *net.UDPConn
	client netip.AddrPort
	answer [header + defaultBlock]byte
}

// sendFile negotiates the options of a request, and sends the file. n is the number of bytes that were read from the file.
func (s *sender) sendFile(r request, file io.ReadSeeker) (n int64, err error) {
	accepted, size, err := s.negotiate(r, file)
	if err == nil && accepted != nil {
		err = s.send(append(packetOf(opOptionAck), accepted...), 0)
	}
	var content io.Reader = file
	if r.isText {
		content = netascii.ToReader(file)
	}
	packet := append(packetOf(opData, 0), make([]byte, size)...)
	for block, length := uint16(1), size; err == nil && length == size; block++ { // the number of a block starts again at 0
		length, err = io.ReadFull(content, packet[header:])
		n += int64(length)
		if err == nil || errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) {
			binary.BigEndian.PutUint16(packet[2:], block)
			err = s.send(packet[:header+length], block)
		}
	}
	return n, err
}

// negotiate returns the accepted options for the client, and the size of blocks.
func (s *sender) negotiate(r request, file io.Seeker) (accepted []byte, size int, err error) {
	size = defaultBlock
	if wanted, err := strconv.Atoi(r.options["blksize"]); err == nil && wanted >= minBlock {
		size = min(wanted, s.largestBlock())
		accepted = fmt.Appendf(accepted, "blksize\x00%d\x00", size)
	}
	if _, asked := r.options["tsize"]; !asked || r.isText {
		return accepted, size, nil
	}
	total, err := file.Seek(0, io.SeekEnd)
	if err == nil {
		_, err = file.Seek(0, io.SeekStart)
	}
	if total > 0 { // some clients take the size 0 for an error
		accepted = fmt.Appendf(accepted, "tsize\x00%d\x00", total)
	}
	return accepted, size, err
}

// largestBlock returns the size of blocks that reach the client in one piece. Many PXE ROMs cannot join fragments.
func (s *sender) largestBlock() int {
	addr := s.client.Addr()
	mtu := routeMTU(s.conn.LocalAddr().(*net.UDPAddr).IP, s.client)
	if s.MTU != nil && s.MTU(addr) > 0 {
		mtu = min(mtu, s.MTU(addr))
	}
	headers := ipv4Header + udpHeader + header
	if addr.Is6() {
		headers = ipv6Header + udpHeader + header
	}
	return min(max(mtu-headers, defaultBlock), maxBlock)
}

// routeMTU returns the MTU that the kernel knows for a destination: of the interface, of the route, or from a router. It is 0 after
// an error.
func routeMTU(from net.IP, to netip.AddrPort) (mtu int) {
	conn, err := net.DialUDP("udp", &net.UDPAddr{IP: from}, net.UDPAddrFromAddrPort(to)) // sends nothing
	if err != nil {
		return 0
	}
	defer conn.Close()
	raw, err := conn.SyscallConn()
	if err != nil {
		return 0
	}
	level, option := unix.IPPROTO_IP, unix.IP_MTU
	if to.Addr().Is6() {
		level, option = unix.IPPROTO_IPV6, unix.IPV6_MTU
	}
	_ = raw.Control(func(fd uintptr) { mtu, _ = unix.GetsockoptInt(int(fd), level, option) })
	return mtu
}

// send repeats a packet until the client acknowledges the block.
func (s *sender) send(packet []byte, block uint16) (err error) {
	for range 1 + s.Retries {
		if _, err = s.conn.WriteToUDPAddrPort(packet, s.client); err == nil {
			err = s.awaitAck(block)
		}
		if _, isNetwork := errors.AsType[net.Error](err); !isNetwork {
			break
		}
	}
	return err
}

// awaitAck ignores the acknowledgements of other blocks, because an answer to them would double all further packets (RFC 1123 §4.2.3.1).
func (s *sender) awaitAck(block uint16) error {
	if err := s.conn.SetReadDeadline(time.Now().Add(s.Timeout)); err != nil {
		return err
	}
	for {
		n, from, err := s.conn.ReadFromUDPAddrPort(s.answer[:])
		if err != nil {
			return err
		}
		opcode, number := binary.BigEndian.Uint16(s.answer[:]), binary.BigEndian.Uint16(s.answer[2:])
		switch {
		case n < header || unmapped(from) != s.client:
		case opcode == opAck && number == block:
			return nil
		case opcode == opError:
			return &abortError{block, number, errorText(s.answer[:n])}
		}
	}
}

// abortError is the error packet of a client.
type abortError struct {
	block, code uint16
	text        string
}

func (e *abortError) Error() string {
	return fmt.Sprintf("sending block %d: code=%d, error: %s", e.block, e.code, e.text)
}

func unmapped(a netip.AddrPort) netip.AddrPort { return netip.AddrPortFrom(a.Addr().Unmap(), a.Port()) }

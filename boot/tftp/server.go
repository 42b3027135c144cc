// Package tftp serves files by TFTP (RFC 1350, with the options blksize and tsize of RFC 2348 and 2349). Firmware
// loads its first file by TFTP. Later files come by HTTP, which is faster, because TFTP sends a single block per
// round trip.
//
// The server is read-only. Config.Open returns the file for a name, so a client cannot choose a path.
package tftp

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"log/slog"
	"net"
	"net/netip"
	"strings"
	"syscall"
	"time"

	"github.com/pin/tftp/v3"

	"github.com/clustervision/luna/internal/netguard"
)

// Config configures a Server.
type Config struct {
	// Addr is the UDP address to listen on, for example "0.0.0.0:69". A multicast group of IPv6 needs its device as the
	// zone, and Answers.
	Addr string
	// Open returns the file with the name, without leading slashes, for the machine with the address. The error is
	// fs.ErrNotExist if the file does not exist. The name comes from the network, so Open must not use the name as a
	// path. Open is called concurrently. If the file has a method Abort(error), the server calls the method before Close
	// when the machine does not read the whole file.
	Open func(name string, from netip.Addr) (io.ReadSeekCloser, error)
	// Answers reports whether the server may answer at the moment. It is for servers on a broadcast address, where
	// only one server may answer. Otherwise requests are dropped, because a client accepts an error as the answer.
	// Nil: always.
	Answers func() bool
	// Networks returns the networks of the clients, and a channel that is closed when they may have changed. Blocks fit the MTU of
	// each network and of the route to it. Nil: blocks have the size that the client wants.
	Networks func() (_ []Network, changed <-chan struct{})
	// IsMachine selects the IPv6 addresses that have their own limit of transfers: see [netguard.Counter.Distinguish]. It may be nil.
	IsMachine func(netip.Addr) bool
	// Timeout is the time after which a block is sent again if it was not acknowledged. Default: 1 s.
	Timeout time.Duration
	// Retries is the number of times that a block is sent again. The default of 10 covers a short link failure.
	Retries int
	Logger  *slog.Logger
}

const (
	// grace is the time that running transfers get when the server stops.
	grace = 2 * time.Second
	// maxName is the longest name that is passed to Open.
	maxName = 255
	// maxTransfers is the number of concurrent transfers, a quarter of them to one address.
	// Each uses about 130 KB, until the last retry if the client does not acknowledge. Firmware
	// has one transfer at a time, but a rack may be behind one address.
	maxTransfers = 2048
)

// Server serves files.
type Server struct {
	Config
	conn      *net.UDPConn
	transfers *netguard.Counter
}

// New opens the socket.
func New(c Config) (*Server, error) {
	c.Timeout = cmp.Or(c.Timeout, time.Second)
	c.Retries = cmp.Or(c.Retries, 10)
	conn, err := listen(c.Addr)
	if errors.Is(err, syscall.EADDRINUSE) {
		return nil, fmt.Errorf("listen for TFTP on %s: another TFTP server runs there, stop it: %w", c.Addr, err)
	}
	if err != nil {
		return nil, fmt.Errorf("listen for TFTP: %w", err)
	}
	transfers := netguard.NewCounter(maxTransfers)
	transfers.Distinguish(c.IsMachine)
	return &Server{Config: c, conn: conn, transfers: transfers}, nil
}

// Close closes the socket of a Server that does not run. Further calls do nothing.
func (s *Server) Close() error {
	if err := s.conn.Close(); err != nil && !errors.Is(err, net.ErrClosed) {
		return err
	}
	return nil
}

// Run serves files until ctx ends, and then returns nil. Running transfers get two more seconds. After that their
// next read fails, which ends them.
func (s *Server) Run(ctx context.Context) error {
	defer s.Close()
	stop := make(chan struct{}) // when closed, the reads of all transfers fail
	server := tftp.NewServer(func(name string, rf io.ReaderFrom) error { return s.transfer(stop, name, rf) }, nil)
	server.SetTimeout(s.Timeout)
	server.SetRetries(s.Retries)
	// By default, the library adds a random delay of up to 1 s before it sends a block again. This is useful on the
	// Internet, but slows down a boot.
	server.SetBackoff(func(int) time.Duration { return 0 })

	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	s.limitBlocks(ctx, server)

	served := make(chan error, 1)
	go func() { served <- server.Serve(s.requests()) }()
	select {
	case err := <-served:
		return fmt.Errorf("serve TFTP on %s: %w", s.conn.LocalAddr(), err)
	case <-ctx.Done():
	}
	finished := make(chan struct{})
	go func() {
		server.Shutdown()
		close(finished)
	}()
	select {
	case <-finished:
	case <-time.After(grace):
	}
	close(stop)
	return nil
}

// requests returns the connection from which the library reads requests. If the connection is a *net.UDPConn, the
// library sends replies from the destination address of the request. A broadcast address cannot send replies, so with
// Answers the connection has a different type.
func (s *Server) requests() net.PacketConn {
	if s.Answers == nil {
		return s.conn
	}
	return filtered{s.conn, s.Answers}
}

// filtered is a connection that drops packets while answers returns false.
type filtered struct {
	net.PacketConn
	answers func() bool
}

// LocalAddr leaves out the zone, which the library cannot parse.
func (f filtered) LocalAddr() net.Addr {
	a := *f.PacketConn.LocalAddr().(*net.UDPAddr)
	a.Zone = ""
	return &a
}

func (f filtered) ReadFrom(b []byte) (int, net.Addr, error) {
	for {
		n, from, err := f.PacketConn.ReadFrom(b)
		if err != nil || f.answers() {
			return n, from, err
		}
	}
}

// transfer answers one read request.
func (s *Server) transfer(stop <-chan struct{}, name string, rf io.ReaderFrom) error {
	from := remote(rf)
	// Some PXE ROMs append the byte after the name in the DHCP reply, which is the end option (0xff).
	for strings.HasSuffix(name, "\xff") {
		name = name[:len(name)-1]
	}
	if len(name) > maxName {
		return errNotFound
	}
	if !s.transfers.Add(from) {
		return errBusy
	}
	defer s.transfers.Remove(from)
	file, err := s.Open(strings.TrimLeft(name, "/"), from)
	if err != nil {
		if !errors.Is(err, fs.ErrNotExist) {
			s.Logger.Warn("cannot read a file for TFTP", "name", name, "addr", from, "err", err)
		}
		return errNotFound // the reason may be confidential
	}
	defer file.Close()
	n, err := rf.ReadFrom(stoppable{file, stop})
	if err != nil {
		s.Logger.Debug("TFTP transfer aborted", "name", name, "addr", from, "bytes", n, "err", err)
		// UEFI requests the size of the file first, and then aborts the transfer with an error packet.
		_, isNetwork := errors.AsType[net.Error](err)
		if f, ok := file.(interface{ Abort(err error) }); ok && (n > 0 || isNetwork) {
			f.Abort(err)
		}
		return err
	}
	s.Logger.Debug("TFTP transfer finished", "name", name, "addr", from, "bytes", n)
	return nil
}

// Errors that are sent to machines. Some machines show them on the console.
var (
	errBusy     = errors.New("too many transfers at once, try again")
	errNotFound = errors.New("file not found")
	errStopped  = errors.New("the server stops")
)

// stoppable is a file whose reads fail after stop is closed. The library seeks to determine the size of the file.
type stoppable struct {
	io.ReadSeeker
	stop <-chan struct{}
}

func (s stoppable) Read(b []byte) (int, error) {
	select {
	case <-s.stop:
		return 0, errStopped
	default:
		return s.ReadSeeker.Read(b)
	}
}

// remote returns the address of the client.
func remote(rf io.ReaderFrom) netip.Addr {
	t, ok := rf.(tftp.OutgoingTransfer)
	if !ok {
		return netip.Addr{}
	}
	a := t.RemoteAddr()
	return a.AddrPort().Addr().Unmap()
}

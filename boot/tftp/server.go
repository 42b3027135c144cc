// Package tftp serves files by TFTP (RFC 1350, with the options blksize and tsize of RFC 2348 and 2349). Firmware
// loads its first file by TFTP. Later files come by HTTP, which is faster, because TFTP sends a single block per
// round trip.
//
// The server is read-only. Config.Open returns the file for a name, so a client cannot choose a path.
package tftp

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"log/slog"
	"net"
	"net/netip"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/clustervision/luna/netguard"
)

// Config configures a Server.
type Config struct {
	// Addr is the UDP address to listen on, for example "10.30.255.254:69". The answers come from its IP address.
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
	// MTU returns the MTU of the network of a machine, or 0. Blocks also fit the route to the machine. Nil: always 0.
	MTU func(machine netip.Addr) int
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
	// Each uses a socket and a file, until the last retry if the client does not acknowledge. Firmware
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
	if c.Timeout == 0 {
		c.Timeout = time.Second
	}
	if c.Retries == 0 {
		c.Retries = 10
	}
	conn, err := netguard.ListenUDP(c.Addr)
	if errors.Is(err, syscall.EADDRINUSE) {
		return nil, fmt.Errorf("listen for TFTP on %s: another TFTP server runs there, stop it: %w", c.Addr, err)
	}
	if err != nil {
		return nil, fmt.Errorf("listen for TFTP: %w", err)
	}
	return &Server{Config: c, conn: conn, transfers: netguard.NewCounter(maxTransfers)}, nil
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
	defer context.AfterFunc(ctx, func() { _ = s.Close() })()
	stop := make(chan struct{}) // when closed, the reads of all transfers fail
	defer close(stop)
	var running sync.WaitGroup
	err := s.serve(&running, stop)
	if ctx.Err() == nil {
		return fmt.Errorf("serve TFTP on %s: %w", s.conn.LocalAddr(), err)
	}
	finished := make(chan struct{})
	go func() {
		running.Wait()
		close(finished)
	}()
	select {
	case <-finished:
	case <-time.After(grace):
	}
	return nil
}

// serve starts a transfer for each request, until the socket fails.
func (s *Server) serve(running *sync.WaitGroup, stop <-chan struct{}) error {
	for packet := make([]byte, header+defaultBlock); ; {
		n, from, err := s.conn.ReadFromUDPAddrPort(packet)
		if err != nil {
			return err
		}
		r, ok := parseRequest(packet[:n])
		if !ok || s.Answers != nil && !s.Answers() {
			continue
		}
		conn, err := net.ListenUDP("udp", s.source())
		if err != nil {
			s.Logger.Debug("no port for a TFTP transfer", "addr", from, "err", err)
			continue
		}
		running.Go(func() {
			defer conn.Close()
			to := &sender{Config: &s.Config, conn: conn, client: unmapped(from)}
			err := s.transfer(stop, r, to)
			if _, byClient := errors.AsType[*abortError](err); err != nil && !byClient {
				_, _ = conn.WriteToUDPAddrPort(errorPacket(codeNotFound, err.Error()), to.client) // the client has a timeout, too
			}
		})
	}
}

// source returns the address from which transfers are sent. A broadcast address cannot send, so the kernel chooses then.
func (s *Server) source() *net.UDPAddr {
	if s.Answers != nil {
		return nil
	}
	own := *s.conn.LocalAddr().(*net.UDPAddr)
	own.Port = 0
	return &own
}

// transfer answers one request.
func (s *Server) transfer(stop <-chan struct{}, r request, to *sender) error {
	if r.isWrite {
		return errReadOnly
	}
	name, from := r.name, to.client.Addr()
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
	n, err := to.sendFile(r, stoppable{file, stop})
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
	errReadOnly = errors.New("server does not support write requests")
	errStopped  = errors.New("the server stops")
)

// stoppable is a file whose reads fail after stop is closed.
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

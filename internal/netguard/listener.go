// Package netguard keeps the ports of a head usable while clients open more connections than the
// head can serve.
//
// A [Listener] limits the number of open connections, in total and for each source. At the limit,
// a new connection replaces an idle connection. So idle clients cannot keep nodes out, and a
// thousand nodes behind one address can boot. The server behind the listener closes each connection
// whose client does not send a valid request in time, as only the server knows its protocol.
package netguard

import (
	"context"
	"errors"
	"math"
	"net"
	"net/netip"
	"sync"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"github.com/clustervision/luna/internal/sockopt"
)

const (
	// writeTimeout is the time after which the kernel closes a connection if the client accepts no data.
	writeTimeout = 30 * time.Second
	// samples is the number of connections that closeIdle compares.
	samples = 16
)

// Listener is a TCP listener with a limited number of open connections.
type Listener struct {
	net.Listener
	exempt func(netip.Addr) bool
	count  *Counter

	mu   sync.Mutex
	open map[*Conn]struct{} // the connections that count
}

// Dialer returns a dialer whose connections fail if the receiver does not confirm data for 30 seconds. Otherwise, the kernel repeats
// data for about 15 minutes after a power failure of the receiver.
func Dialer(timeout time.Duration) *net.Dialer {
	return &net.Dialer{
		Timeout: timeout, KeepAliveConfig: net.KeepAliveConfig{Enable: true, Idle: 10 * time.Second, Interval: 5 * time.Second, Count: 3},
		Control: func(_, _ string, c syscall.RawConn) (err error) {
			controlErr := c.Control(func(fd uintptr) {
				err = unix.SetsockoptInt(int(fd), unix.IPPROTO_TCP, unix.TCP_USER_TIMEOUT, int(writeTimeout.Milliseconds()))
			})
			return errors.Join(controlErr, err)
		},
	}
}

// Listen opens a TCP port with up to limit connections, a quarter of them from one source. The
// limit does not apply to addresses for which exempt returns true. Exempt may be nil.
func Listen(address string, limit int, exempt func(netip.Addr) bool) (*Listener, error) {
	config := net.ListenConfig{Control: func(network, _ string, c syscall.RawConn) (err error) {
		controlErr := c.Control(func(fd uintptr) { // accepted connections inherit the options
			err = errors.Join(
				unix.SetsockoptInt(int(fd), unix.IPPROTO_TCP, unix.TCP_USER_TIMEOUT, int(writeTimeout.Milliseconds())),
				unix.SetsockoptInt(int(fd), unix.IPPROTO_TCP, unix.TCP_NOTSENT_LOWAT, minUnsent),
			)
			if network == "tcp6" {
				err = errors.Join(err, unix.SetsockoptInt(int(fd), unix.IPPROTO_IPV6, unix.IPV6_V6ONLY, 0))
			}
		})
		if controlErr != nil {
			return controlErr
		}
		return err
	}}
	l, err := listenInBothFamilies(config, address)
	if err != nil {
		return nil, err
	}
	if exempt == nil {
		exempt = func(netip.Addr) bool { return false }
	}
	return &Listener{Listener: l, exempt: exempt, count: NewCounter(limit), open: map[*Conn]struct{}{}}, nil
}

// listenInBothFamilies asks explicitly for an IPv6 socket for all addresses. On a machine without 127.0.0.1, Go would open an IPv4
// socket instead. The second attempt is for kernels without IPv6.
func listenInBothFamilies(config net.ListenConfig, address string) (net.Listener, error) {
	if host, _, _ := net.SplitHostPort(address); host == "" || host == "::" {
		if l, err := config.Listen(context.Background(), "tcp6", address); err == nil {
			return l, nil
		}
	}
	return config.Listen(context.Background(), "tcp", address)
}

// Distinguish is [Counter.Distinguish] for the limits of the listener.
func (l *Listener) Distinguish(isMachine func(netip.Addr) bool) { l.count.Distinguish(isMachine) }

// Accept returns the next connection. The type is [*Conn].
func (l *Listener) Accept() (net.Conn, error) {
	accepted, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	c := &Conn{TCPConn: accepted.(*net.TCPConn), listener: l}
	c.from = c.RemoteAddr().(*net.TCPAddr).AddrPort().Addr().Unmap()
	if l.exempt(c.from) {
		return c, nil
	}
	c.source = l.admit(c.from)
	l.mu.Lock()
	defer l.mu.Unlock()
	l.open[c] = struct{}{}
	return c, nil
}

// admit counts a new connection, for which it makes room, and returns its source.
func (l *Listener) admit(from netip.Addr) netip.Prefix {
	for {
		source, added := l.count.add(from)
		if added {
			return source
		}
		l.closeIdle(source)
	}
}

// countOpen returns the number of connections that count.
func (l *Listener) countOpen() int {
	l.mu.Lock()
	defer l.mu.Unlock()
	return len(l.open)
}

// closeIdle compares some random connections and closes the connection with the longest idle time. If
// the source has reached the limit of one source, closeIdle compares only connections of the source.
func (l *Listener) closeIdle(source netip.Prefix) {
	own := l.count.full(source)
	var found *Conn
	var longest uint32
	l.mu.Lock()
	compared := 0
	for c := range l.open { // in random order
		if own && c.source != source {
			continue
		}
		if idle := c.idle(); found == nil || idle > longest {
			found, longest = c, idle
		}
		if compared++; compared == samples {
			break
		}
	}
	l.mu.Unlock()
	if found != nil {
		_ = found.SetLinger(0) // the kernel forgets the connection at once
		_ = found.Close()
	}
}

// Conn is a connection accepted by a [Listener].
type Conn struct {
	*net.TCPConn
	listener *Listener
	from     netip.Addr
	source   netip.Prefix
}

// Close closes the connection.
func (c *Conn) Close() error {
	c.Release()
	return c.TCPConn.Close()
}

// Release exempts the connection from the limits of the listener, for example after the client has
// authenticated.
func (c *Conn) Release() {
	c.listener.mu.Lock()
	_, counts := c.listener.open[c]
	delete(c.listener.open, c)
	c.listener.mu.Unlock()
	if counts {
		c.listener.count.Remove(c.from)
	}
}

// idle returns for how many milliseconds no data was sent or received.
func (c *Conn) idle() uint32 {
	info, err := c.tcpInfo()
	if err != nil {
		return math.MaxUint32
	}
	return min(info.Last_data_sent, info.Last_data_recv)
}

func (c *Conn) tcpInfo() (info *unix.TCPInfo, err error) {
	err = sockopt.Control(c, func(fd int) (err error) {
		info, err = unix.GetsockoptTCPInfo(fd, unix.IPPROTO_TCP, unix.TCP_INFO)
		return err
	})
	return info, err
}

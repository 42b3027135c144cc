package swarm

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"strconv"
	"sync"
	"time"

	"github.com/clustervision/luna/internal/netguard"
)

const (
	// uploadSlots is the number of connections that send pieces at the same time.
	uploadSlots = 4
	// minSlotWrite is the size in bytes from which a write needs an upload slot. Smaller writes are messages.
	minSlotWrite = 16 << 10
	// slotTimeout is the longest time for which a write keeps its slot. A chunk fits on a slow link, and a peer
	// without power delays the uploads to the remaining peers only briefly.
	slotTimeout = 500 * time.Millisecond
	// sendBuffer is the size in bytes of the kernel's send buffer for BitTorrent. It must be small compared to a chunk: a write
	// returns, and releases its slot, when the rest of the chunk is in the buffer. 64 KiB suffice for 10 Gbit/s.
	sendBuffer = 64 << 10
	// idleTimeout is the time without received data, or for a blocked write, after which a connection is closed. The
	// engine alone would wait for minutes. Active peers send a message every second.
	idleTimeout = 20 * time.Second
	// handshakeTimeout is the time in which a new peer must send its first byte.
	handshakeTimeout = 10 * time.Second
	// maxConnections is the number of connections that peers may have open to this machine.
	maxConnections = 4096
)

// listener opens all connections of a swarm, incoming and outgoing. It passes connections of relay successors to the
// function serve, and all remaining connections to the engine. It also limits the concurrent uploads of the engine.
type listener struct {
	net.Listener
	dialer   net.Dialer
	slots    chan struct{} // has one element for each used upload slot
	torrents chan net.Conn // accepted connections for the engine

	isMachine func(netip.Addr) bool

	ctx     context.Context // ends dials and handshakes
	cancel  context.CancelFunc
	running sync.WaitGroup

	serve   func(socket) // answers and closes the connection of a relay successor
	mu      sync.Mutex
	further map[netip.Addr]net.Listener // see also
}

// listen opens the first free port of the range.
func listen(cfg Config) (*listener, error) {
	return netguard.WhenFree(func() (*listener, error) { return listenOnce(cfg) })
}

func listenOnce(cfg Config) (*listener, error) {
	host := ""
	if cfg.Listen.IsValid() {
		host = cfg.Listen.String()
	}
	err := errors.New("the range is empty")
	for port := cfg.PortMin; port <= cfg.PortMax; port++ {
		var nl *netguard.Listener
		if nl, err = netguard.Listen(net.JoinHostPort(host, strconv.Itoa(port)), maxConnections, nil); err != nil {
			continue
		}
		nl.Distinguish(cfg.IsMachine)
		l := &listener{
			Listener: nl, dialer: net.Dialer{LocalAddr: localAddr(cfg.Listen)}, isMachine: cfg.IsMachine,
			slots: make(chan struct{}, uploadSlots), torrents: make(chan net.Conn), further: map[netip.Addr]net.Listener{},
		}
		l.ctx, l.cancel = context.WithCancel(context.Background())
		return l, nil
	}
	return nil, fmt.Errorf("no free swarm port from %d to %d: %w", cfg.PortMin, cfg.PortMax, err)
}

// localAddr returns the local address of outgoing connections: the address on which the swarm listens. So a
// machine with several addresses has one address in the swarm. With nil the kernel chooses.
func localAddr(a netip.Addr) net.Addr {
	if !a.IsValid() || a.IsUnspecified() {
		return nil
	}
	return net.TCPAddrFromAddrPort(netip.AddrPortFrom(a, 0))
}

func (l *listener) port() int { return l.Addr().(*net.TCPAddr).Port }

func (l *listener) close() {
	l.cancel()
	_ = l.Listener.Close()
	l.mu.Lock()
	for _, nl := range l.further {
		_ = nl.Close()
	}
	l.mu.Unlock()
	l.running.Wait()
}

// also opens the port at a further address, if the listener has only one address. After an error, the peers at this address use
// HTTP.
func (l *listener) also(a netip.Addr) {
	own := l.Addr().(*net.TCPAddr).AddrPort()
	l.mu.Lock()
	defer l.mu.Unlock()
	if own.Addr().IsUnspecified() || own.Addr().Unmap() == a || l.further[a] != nil || l.ctx.Err() != nil {
		return
	}
	if nl, err := netguard.Listen(netip.AddrPortFrom(a, own.Port()).String(), maxConnections, nil); err == nil {
		nl.Distinguish(l.isMachine)
		l.further[a] = nl
		l.running.Go(func() { l.run(nl) })
	}
}

// run accepts connections until close is called.
func (l *listener) run(nl net.Listener) {
	for {
		c, err := nl.Accept()
		switch {
		case err == nil:
			l.running.Go(func() { l.route(c) })
		case errors.Is(err, net.ErrClosed):
			return
		default:
			time.Sleep(100 * time.Millisecond) // for example, if there are too many open files
		}
	}
}

// route reads the first byte of a connection, which differs between the protocols.
func (l *listener) route(c net.Conn) {
	defer context.AfterFunc(l.ctx, func() { c.Close() })()
	first := make([]byte, 1)
	_ = c.SetReadDeadline(time.Now().Add(handshakeTimeout))
	if _, err := c.Read(first); err != nil {
		c.Close()
		return
	}
	if first[0] == relayGreeting[0] {
		l.serve(c.(*netguard.Conn))
		return
	}
	peer := l.wrap(c)
	peer.first = first
	select {
	case l.torrents <- peer:
	case <-l.ctx.Done():
		c.Close()
	}
}

// Accept returns the next connection for the engine.
func (l *listener) Accept() (net.Conn, error) {
	select {
	case c := <-l.torrents:
		return c, nil
	case <-l.ctx.Done():
		return nil, net.ErrClosed
	}
}

// dialRelay connects to a relay predecessor.
func (l *listener) dialRelay(ctx context.Context, to netip.AddrPort, timeout time.Duration) (socket, error) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	c, err := l.dialer.DialContext(ctx, "tcp", to.String())
	if err != nil {
		return nil, err
	}
	return c.(*net.TCPConn), nil
}

// Dial connects to a peer. Dial and DialerNetwork implement [torrent.Dialer].
func (l *listener) Dial(ctx context.Context, addr string) (net.Conn, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(l.ctx, cancel)()
	c, err := l.dialer.DialContext(ctx, "tcp", addr)
	if err != nil {
		return nil, err
	}
	return l.wrap(c), nil
}

// DialerNetwork returns the network of Dial.
func (l *listener) DialerNetwork() string { return "tcp" }

func (l *listener) wrap(c net.Conn) *conn {
	return &conn{Conn: l.limitBuffer(c), slots: l.slots, done: make(chan struct{})}
}

// limitBuffer sets the size of the send buffer and returns c.
func (l *listener) limitBuffer(c net.Conn) net.Conn {
	if tcp, ok := c.(interface{ SetWriteBuffer(int) error }); ok {
		_ = tcp.SetWriteBuffer(sendBuffer)
	}
	return c
}

// conn is a connection to a peer. A write of piece data waits for an upload slot.
type conn struct {
	net.Conn
	first []byte // received, but not yet read by the engine
	slots chan struct{}
	done  chan struct{} // closed by Close
	once  sync.Once
}

// Read returns the first byte, and then the data of the connection.
func (c *conn) Read(b []byte) (int, error) {
	if len(c.first) > 0 {
		n := copy(b, c.first)
		c.first = c.first[n:]
		return n, nil
	}
	return c.Conn.Read(b)
}

// Close also ends a write that waits for a slot.
func (c *conn) Close() error {
	c.once.Do(func() { close(c.done) })
	return c.Conn.Close()
}

// SetReadDeadline limits the deadline to idleTimeout.
func (c *conn) SetReadDeadline(t time.Time) error {
	if latest := time.Now().Add(idleTimeout); t.IsZero() || t.After(latest) {
		t = latest
	}
	return c.Conn.SetReadDeadline(t)
}

// Write writes messages at once, and piece data when a slot is free.
func (c *conn) Write(b []byte) (int, error) {
	if len(b) >= minSlotWrite {
		select {
		case c.slots <- struct{}{}:
		case <-c.done:
			return 0, net.ErrClosed
		}
		release := sync.OnceFunc(func() { <-c.slots })
		defer release()
		defer time.AfterFunc(slotTimeout, release).Stop()
	}
	if err := c.SetWriteDeadline(time.Now().Add(idleTimeout)); err != nil {
		return 0, err
	}
	return c.Conn.Write(b)
}

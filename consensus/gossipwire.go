package consensus

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/netip"
	"strconv"
	"sync"
	"time"

	"github.com/hashicorp/memberlist"

	"github.com/clustervision/luna/internal/netguard"
	"github.com/clustervision/luna/internal/sleep"
)

// gossipTransport sends and receives the messages of memberlist: packets by UDP, full state
// exchanges by TCP, both on the same port.
//
// The transport of memberlist clears a buffer of 64 KiB for each packet before checking the packet.
// With 20,000 packets of garbage per second, the garbage collector used too much CPU time, and heads
// missed heartbeats. gossipTransport allocates only the length of the packet. It also limits
// the number of TCP connections, and Shutdown cancels dials.
type gossipTransport struct {
	ctx    context.Context // ends with Shutdown; memberlist passes no context
	cancel context.CancelFunc
	log    *slog.Logger
	tcp    *netguard.Listener
	udp    *net.UDPConn

	streams   chan net.Conn
	packets   chan *memberlist.Packet
	listening sync.WaitGroup
}

const (
	// packetMax is larger than the longest packet of memberlist (UDPBufferSize and the
	// overhead of encryption).
	packetMax = 2 << 10
	// packetHeaders is the length of the headers that memberlist does not count: IPv6, UDP, and its own checksum.
	packetHeaders = 40 + 8 + 5
	// minMTU is the size of packets that every network must carry.
	minMTU = 576
	// packetMin is the length of an empty encrypted packet: version, nonce and tag.
	packetMin = 1 + 12 + 16
	// packetVersion is the first byte of packets encrypted with AES-GCM without padding.
	packetVersion = 1
	// packetBuffer is the size of the receive buffer, for packets that arrive while the
	// agent waits for a CPU.
	packetBuffer = 2 << 20
	// retryPause is the delay after an error of the socket, for example too many open files.
	retryPause = 50 * time.Millisecond
)

// mtuAt returns the MTU of the interface with an address. Without such an interface, the result is that of Ethernet.
func mtuAt(a netip.Addr) int {
	interfaces, _ := net.Interfaces() // none after an error
	for _, i := range interfaces {
		addresses, _ := i.Addrs()
		for _, own := range addresses {
			if p, ok := own.(*net.IPNet); ok && p.IP.Equal(a.AsSlice()) {
				return max(i.MTU, minMTU)
			}
		}
	}
	return 1500
}

// listenGossip opens the same port for TCP and UDP. If any port will do, and the free TCP port is in
// use for UDP, listenGossip tries another port.
func listenGossip(cfg *Config) (*gossipTransport, error) {
	bind := cfg.Bind
	if !bind.IsValid() {
		bind = netip.IPv4Unspecified()
		if cfg.Advertise.Is6() {
			bind = netip.IPv6Unspecified()
		}
	}
	for attempt := 1; ; attempt++ {
		tcp, udp, err := listenBoth(bind, cfg.GossipPort)
		if err == nil {
			tcp.Distinguish(cfg.IsMachine)
			ctx, cancel := context.WithCancel(context.Background())
			t := &gossipTransport{
				ctx: ctx, cancel: cancel, log: cfg.Logger, tcp: tcp, udp: udp,
				streams: make(chan net.Conn), packets: make(chan *memberlist.Packet),
			}
			return t, nil
		}
		if cfg.GossipPort != 0 || attempt == 10 {
			return nil, fmt.Errorf("open the gossip port %s (TCP and UDP): %w", net.JoinHostPort(bind.String(), strconv.Itoa(cfg.GossipPort)), err)
		}
	}
}

func listenBoth(bind netip.Addr, port int) (*netguard.Listener, *net.UDPConn, error) {
	tcp, err := listenTCP(netip.AddrPortFrom(bind, uint16(port)).String())
	if err != nil {
		return nil, nil, err
	}
	addr := net.UDPAddrFromAddrPort(tcp.Addr().(*net.TCPAddr).AddrPort())
	udp, err := netguard.WhenFree(func() (*net.UDPConn, error) { return net.ListenUDP("udp", addr) })
	if err != nil {
		return nil, nil, errors.Join(err, tcp.Close())
	}
	if err := udp.SetReadBuffer(packetBuffer); err != nil {
		return nil, nil, errors.Join(err, tcp.Close(), udp.Close())
	}
	return tcp, udp, nil
}

// start begins to pass messages to memberlist. Earlier messages wait in the sockets.
func (t *gossipTransport) start() {
	t.listening.Go(t.accept)
	t.listening.Go(t.receive)
}

// port returns the port number of both sockets.
func (t *gossipTransport) port() int { return t.tcp.Addr().(*net.TCPAddr).Port }

// accept passes connections to memberlist, which closes each of them after gossipTCPTimeout at the
// latest.
func (t *gossipTransport) accept() {
	for t.ctx.Err() == nil {
		conn, err := t.tcp.Accept()
		if err != nil {
			if t.ctx.Err() == nil {
				t.log.Debug("cannot accept a gossip connection", "err", err)
			}
			_ = sleep.For(t.ctx, retryPause)
			continue
		}
		select {
		case t.streams <- conn:
		case <-t.ctx.Done():
			_ = conn.Close()
		}
	}
}

// receive passes packets to memberlist. Garbage is dropped first, as memberlist would log each
// invalid packet.
func (t *gossipTransport) receive() {
	buf := make([]byte, packetMax)
	for {
		n, from, err := t.udp.ReadFromUDPAddrPort(buf)
		at := time.Now()
		switch {
		case t.ctx.Err() != nil:
			return
		case err != nil:
			t.log.Debug("cannot receive a gossip packet", "err", err)
			_ = sleep.For(t.ctx, retryPause)
			continue
		case n < packetMin || buf[0] != packetVersion:
			continue
		}
		packet := &memberlist.Packet{Buf: append([]byte(nil), buf[:n]...), From: net.UDPAddrFromAddrPort(from), Timestamp: at}
		select {
		case t.packets <- packet:
		case <-t.ctx.Done():
			return
		}
	}
}

// StreamCh implements memberlist.Transport, like the methods below.
func (t *gossipTransport) StreamCh() <-chan net.Conn { return t.streams }

func (t *gossipTransport) PacketCh() <-chan *memberlist.Packet { return t.packets }

func (t *gossipTransport) FinalAdvertiseAddr(ip string, port int) (net.IP, int, error) {
	addr, err := netip.ParseAddr(ip)
	return addr.Unmap().AsSlice(), port, err
}

func (t *gossipTransport) WriteTo(b []byte, addr string) (time.Time, error) {
	to, err := netip.ParseAddrPort(addr)
	if err == nil {
		_, err = t.udp.WriteToUDPAddrPort(b, to)
	}
	return time.Now(), err
}

func (t *gossipTransport) DialTimeout(addr string, timeout time.Duration) (net.Conn, error) {
	dialer := net.Dialer{Timeout: timeout}
	return dialer.DialContext(t.ctx, "tcp", addr)
}

func (t *gossipTransport) Shutdown() error {
	t.cancel()
	err := errors.Join(ignoreClosed(t.tcp.Close()), ignoreClosed(t.udp.Close())) // memberlist may call Shutdown twice
	t.listening.Wait()
	return err
}

func ignoreClosed(err error) error {
	if errors.Is(err, net.ErrClosed) {
		return nil
	}
	return err
}

package consensus

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"maps"
	"net"
	"net/netip"
	"sync"
	"syscall"
	"time"

	"github.com/hashicorp/raft"

	"github.com/clustervision/luna/internal/netguard"
	"github.com/clustervision/luna/internal/sleep"
)

const (
	// handshakeTimeout bounds the TLS handshake of a client.
	handshakeTimeout = 3 * time.Second

	// maxUnauthenticated is the number of open connections at the raft port, and at the
	// gossip port, whose clients have not authenticated themselves. Heads need about ten,
	// for milliseconds. Each connection may cost a signature, and heartbeats wait for the
	// CPU meanwhile: 64 signatures take two cores about 20 ms.
	maxUnauthenticated = 64
)

// stream is raft's stream layer: mutual TLS 1.3 over TCP. Handshakes run concurrently, and raft
// receives a connection only after a successful handshake. Idle connections and invalid data do not
// delay valid connections.
type stream struct {
	listener  *netguard.Listener
	advertise netip.AddrPort
	tls       func() *tls.Config
	protocols []string // for ALPN: see listenStream
	authorize func(*x509.Certificate) error
	known     func(*x509.Certificate) bool
	log       *slog.Logger
	limit     *limiter

	accepted chan net.Conn
	ctx      context.Context // ends with Close; raft has no contexts
	cancel   context.CancelFunc
	serving  sync.WaitGroup

	mu    sync.Mutex
	conns map[net.Conn]proof // all open connections; nil after Close
}

// proof contains the certificates of the remote head on a connection.
type proof struct {
	chain  []*x509.Certificate // nil before the end of the handshake
	called bool                // the local head opened the connection
}

var _ raft.StreamLayer = (*stream)(nil)

func listenTCP(addr string) (*netguard.Listener, error) {
	return netguard.WhenFree(func() (*netguard.Listener, error) { return netguard.Listen(addr, maxUnauthenticated, nil) })
}

// listenStream opens the port and accepts connections.
func listenStream(cfg *Config, limit *limiter) (*stream, error) {
	host := ""
	if cfg.Bind.IsValid() && !cfg.Bind.IsUnspecified() {
		host = cfg.Bind.String()
	}
	addr := net.JoinHostPort(host, fmt.Sprint(cfg.RaftPort))
	listener, err := listenTCP(addr)
	if err != nil {
		return nil, fmt.Errorf("opening the raft port %s: %w", addr, err)
	}
	listener.Distinguish(cfg.IsMachine)
	port := listener.Addr().(*net.TCPAddr).AddrPort().Port()
	ctx, cancel := context.WithCancel(context.Background())
	s := &stream{
		listener:  listener,
		advertise: netip.AddrPortFrom(cfg.Advertise, port),
		tls:       cfg.TLS,
		authorize: cfg.Authorize,
		known:     cfg.Known,
		log:       cfg.Logger,
		limit:     limit,
		accepted:  make(chan net.Conn),
		ctx:       ctx,
		cancel:    cancel,
		conns:     make(map[net.Conn]proof),
	}
	// Heads of an older generation must not connect, even before gossip has started. Therefore
	// the generation is part of the handshake (ALPN, RFC 7301).
	if cfg.Generation > 0 {
		s.protocols = []string{fmt.Sprintf("luna-raft/%d", cfg.Generation)}
	}
	s.serving.Go(s.serve)
	return s, nil
}

func (s *stream) serve() {
	for {
		conn, err := s.listener.Accept()
		if err == nil {
			s.serving.Go(func() { s.handshake(conn.(*netguard.Conn)) })
			continue
		}
		if s.ctx.Err() == nil && s.limit.first("accept "+err.Error()) {
			s.log.Warn("cannot accept raft connections, will retry", "err", err)
		}
		if sleep.For(s.ctx, 100*time.Millisecond) != nil { // for example, if there are too many open files
			return
		}
	}
}

// handshake passes the connection to raft if the client is a head. Otherwise handshake
// logs the reason.
func (s *stream) handshake(raw *netguard.Conn) {
	conn, err := s.track(raw)
	if err != nil {
		return
	}
	ctx, cancel := context.WithTimeout(s.ctx, handshakeTimeout)
	defer cancel()
	secure := tls.Server(conn, s.answering())
	err = secure.HandshakeContext(ctx)
	if err != nil {
		_ = secure.Close()
		s.refused(raw.RemoteAddr(), err)
		return
	}
	raw.Release()
	s.proved(raw, proof{chain: secure.ConnectionState().PeerCertificates})
	select {
	case s.accepted <- secure:
	case <-s.ctx.Done():
		_ = secure.Close()
	}
}

func (s *stream) refused(remote net.Addr, reason error) {
	if s.ctx.Err() != nil {
		return // the local head has closed the connection
	}
	host, _, _ := net.SplitHostPort(remote.String())
	level := slog.LevelDebug
	if gone := errors.Is(reason, io.EOF) || errors.Is(reason, syscall.ECONNRESET); !gone && s.limit.first("refused "+host) {
		level = slog.LevelWarn // except for port scans, which close the connection without data
	}
	s.log.Log(context.Background(), level, "raft connection refused", "addr", host, "err", reason)
}

// Accept implements net.Listener.
func (s *stream) Accept() (net.Conn, error) {
	select {
	case conn := <-s.accepted:
		return conn, nil
	case <-s.ctx.Done():
		return nil, net.ErrClosed
	}
}

// Dial implements raft.StreamLayer. The server has the form of transport.ServerAddr.
func (s *stream) Dial(server raft.ServerAddress, timeout time.Duration) (net.Conn, error) {
	name, addr, err := splitServer(server)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(s.ctx, timeout)
	defer cancel()
	raw, err := new(net.Dialer).DialContext(ctx, "tcp", addr)
	if err != nil {
		return nil, err
	}
	conn, err := s.track(raw)
	if err != nil {
		return nil, err
	}
	secure := tls.Client(conn, s.dialing(name))
	if err := secure.HandshakeContext(ctx); err != nil {
		_ = secure.Close()
		return nil, fmt.Errorf("raft to head %s at %s: %w", name, addr, err)
	}
	s.proved(raw, proof{chain: secure.ConnectionState().PeerCertificates, called: true})
	return secure, nil
}

// answering returns the TLS configuration for connections that remote heads open.
func (s *stream) answering() *tls.Config {
	conf := s.tls().Clone()
	conf.MinVersion = tls.VersionTLS13
	conf.ClientAuth = tls.RequireAndVerifyClientCert
	conf.NextProtos = s.protocols
	conf.VerifyConnection = func(cs tls.ConnectionState) error {
		if err := s.sameGeneration(cs); err != nil {
			return err
		}
		return s.authorize(cs.PeerCertificates[0])
	}
	return conf
}

// dialing returns the TLS configuration for connecting to a head. crypto/tls would compare the
// certificate with a DNS name or address. Here the common name must be the name of the head, and the
// address does not matter. Therefore VerifyConnection verifies the whole certificate.
func (s *stream) dialing(name string) *tls.Config {
	conf := s.tls().Clone()
	conf.MinVersion = tls.VersionTLS13
	conf.NextProtos = s.protocols
	conf.InsecureSkipVerify = true //nolint:gosec // VerifyConnection verifies authority, name and role
	conf.VerifyConnection = func(cs tls.ConnectionState) error {
		if leaf := cs.PeerCertificates[0]; leaf.Subject.CommonName != name {
			return fmt.Errorf("head %s answers at the address of head %s", leaf.Subject.CommonName, name)
		}
		if err := s.sameGeneration(cs); err != nil {
			return err
		}
		return s.verify(proof{chain: cs.PeerCertificates, called: true})
	}
	return conf
}

// verify verifies the certificate of a remote head with the current authorities.
func (s *stream) verify(p proof) error {
	conf, leaf := s.tls(), p.chain[0]
	opts := x509.VerifyOptions{
		Roots: conf.ClientCAs, Intermediates: x509.NewCertPool(), KeyUsages: []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth},
	}
	if p.called {
		opts.Roots, opts.KeyUsages = conf.RootCAs, []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth}
	}
	if conf.Time != nil {
		opts.CurrentTime = conf.Time()
	}
	for _, cert := range p.chain[1:] {
		opts.Intermediates.AddCert(cert)
	}
	if _, err := leaf.Verify(opts); err != nil && !(p.called && s.known(leaf)) {
		return err
	}
	return s.authorize(leaf)
}

// Recheck closes the connections to heads that Config.TLS and Config.Authorize no longer accept.
func (s *stream) Recheck() {
	s.mu.Lock()
	open := maps.Clone(s.conns)
	s.mu.Unlock()
	for conn, p := range open {
		if p.chain == nil {
			continue
		}
		if err := s.verify(p); err != nil {
			s.log.Info("raft connection closed", "head", p.chain[0].Subject.CommonName, "err", err)
			_ = conn.Close()
			s.forget(conn) // raft keeps idle connections in a pool and closes them later
		}
	}
}

func (s *stream) forget(conn net.Conn) {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.conns, conn)
}

// proved stores the certificates of a connection.
func (s *stream) proved(conn net.Conn, p proof) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if _, open := s.conns[conn]; open {
		s.conns[conn] = p
	}
}

// sameGeneration refuses a head of another generation of the cluster.
func (s *stream) sameGeneration(cs tls.ConnectionState) error {
	if len(s.protocols) > 0 && cs.NegotiatedProtocol != s.protocols[0] {
		return fmt.Errorf("head %s belongs to a different generation of the cluster", cs.PeerCertificates[0].Subject.CommonName)
	}
	return nil
}

// Addr implements net.Listener. raft uses the result as the address of the local head. Therefore Addr
// returns the advertised address instead of the bound address.
func (s *stream) Addr() net.Addr { return net.TCPAddrFromAddrPort(s.advertise) }

// Close closes the port and every connection, and waits for the handshakes.
func (s *stream) Close() error {
	s.cancel()
	err := s.listener.Close()
	s.mu.Lock()
	conns := s.conns
	s.conns = nil
	s.mu.Unlock()
	for conn := range conns {
		_ = conn.Close()
	}
	s.serving.Wait()
	if errors.Is(err, net.ErrClosed) {
		return nil // Close was called twice
	}
	return err
}

// track registers a connection for Close.
func (s *stream) track(conn net.Conn) (net.Conn, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.conns == nil {
		_ = conn.Close()
		return nil, net.ErrClosed
	}
	s.conns[conn] = proof{}
	return &trackedConn{Conn: conn, stream: s}, nil
}

type trackedConn struct {
	net.Conn
	stream *stream
}

func (c *trackedConn) Close() error {
	c.stream.forget(c.Conn)
	return c.Conn.Close()
}

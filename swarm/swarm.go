package swarm

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"net"
	"net/http"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

// Config configures a [Swarm]. With the zero value a swarm listens on a free port of all addresses.
type Config struct {
	// Listen is the local address of incoming and outgoing connections. The swarm also listens at the addresses at which
	// its [Tracker] gets requests. Default: all addresses.
	Listen netip.Addr
	// PortMin and PortMax are the range of TCP ports. The swarm uses the first free port. Default: any port.
	PortMin, PortMax int
	// MaxPeers is the maximum number of connections per artifact. Default: 12. Heads need about 64, because
	// at first every node connects to a head.
	MaxPeers int
	// Window, if not 0, limits the size in bytes of a file during [Swarm.Fetch]: pieces are deleted soon after a
	// [Download.Reader] has read them. Such a download does not use BitTorrent. Default: keep the whole file.
	Window int64
	// LinkMbit is the speed of the link in Mbit/s. A head that is much faster than its nodes feeds several chains. Default: the
	// speed of the network card.
	LinkMbit int
	// HTTP sends the requests to trackers and HTTP sources. Default: a transport without a proxy.
	HTTP http.RoundTripper
	// Authorization, if not nil, returns the Authorization header of requests to HTTP sources.
	Authorization func() string
	// IsMachine selects the IPv6 addresses that have their own limit of connections: see [netguard.Counter.Distinguish]. It may be nil.
	IsMachine func(netip.Addr) bool
	// Logger receives warnings. Default: no logging.
	Logger *slog.Logger
}

// Swarm exchanges artifacts with peers. Its methods are safe for concurrent use.
type Swarm struct {
	engine        *engine
	http          *http.Client
	authorization func() string
	log           *slog.Logger
	id            string       // peer ID, 20 bytes
	window        int64        // of downloads, in bytes
	linkMbit      int          // see Config
	links         sync.Map     // results of linkTo
	relayed       atomic.Int64 // bytes sent to relay successors

	mu     sync.Mutex
	active map[string]*Download // seeded and fetched artifacts by info hash
	closed bool
}

// errEnded is the error of calls after the end of [Swarm.Run].
var errEnded = errors.New("the swarm has ended")

// New opens the port. The swarm can seed and fetch at once. The caller must call [Swarm.Run] in any case,
// because Run releases all resources.
func New(cfg Config) (*Swarm, error) {
	cfg.MaxPeers = cmp.Or(cfg.MaxPeers, 12)
	if cfg.Logger == nil {
		cfg.Logger = slog.New(slog.DiscardHandler)
	}
	if cfg.HTTP == nil {
		dialer := net.Dialer{Timeout: announceTimeout, LocalAddr: localAddr(cfg.Listen)}
		cfg.HTTP = &http.Transport{DialContext: dialer.DialContext, IdleConnTimeout: 30 * time.Second, DisableCompression: true}
	}
	id := make([]byte, 6)
	_, _ = rand.Read(id) // never fails
	s := &Swarm{
		http: &http.Client{Transport: cfg.HTTP}, authorization: cfg.Authorization, log: cfg.Logger,
		id: fmt.Sprintf("-LU2000-%x", id), window: cfg.Window, linkMbit: cfg.LinkMbit, active: map[string]*Download{},
	}
	l, err := listen(cfg)
	if err != nil {
		return nil, err
	}
	if s.engine, err = newEngine(cfg, s.id, l); err != nil {
		l.close()
		return nil, err
	}
	l.serve = s.serveRelay
	l.running.Go(func() { l.run(l.Listener) })
	return s, nil
}

// Run blocks until ctx ends. Then Run ends all downloads and seeding, and returns nil.
func (s *Swarm) Run(ctx context.Context) error {
	<-ctx.Done()
	s.mu.Lock()
	s.closed = true
	active := slices.Collect(maps.Values(s.active))
	s.mu.Unlock()
	var wg sync.WaitGroup
	for _, d := range active {
		wg.Go(d.Close)
	}
	wg.Wait()
	s.engine.close()
	s.http.CloseIdleConnections()
	return nil
}

// Sent returns the number of bytes sent to peers since the start, without protocol overhead.
func (s *Swarm) Sent() int64 {
	stats := s.engine.client.ConnStats()
	return s.relayed.Load() + stats.BytesWrittenData.Int64()
}

// Port returns the TCP port of the swarm.
func (s *Swarm) Port() int { return s.engine.listener.port() }

// Seed serves the file at path until [Swarm.Drop]. Seed checks only the size of the file: the caller must have
// verified the content. The file may be renamed or removed during seeding, but must not change. If the artifact
// is already seeded or fetched, Seed does nothing.
func (s *Swarm) Seed(d Descriptor, path string) error {
	if s.has(d.InfoHash) {
		return nil
	}
	c, err := openContent(d, path, true)
	if err == nil {
		_, err = s.start(context.Background(), c)
	}
	if err != nil {
		return fmt.Errorf("seed %s: %w", d.Name, err)
	}
	return nil
}

// Drop ends the seeding or fetching of an artifact and closes its file.
func (s *Swarm) Drop(infoHash string) {
	if d := s.find(infoHash); d != nil {
		d.Close()
	}
}

// start adds an artifact to the engine. After an error the file is closed.
func (s *Swarm) start(ctx context.Context, c *content) (*Download, error) {
	t := &transfer{engine: s.engine, stopped: true}
	if c.window == 0 {
		var err error
		if t, err = s.engine.add(c); err != nil {
			c.file.Close()
			return nil, err
		}
	}
	d := &Download{
		swarm: s, desc: c.desc, content: c, transfer: t,
		known: knownPeers{peers: map[netip.AddrPort]knownPeer{}}, trackers: map[string]context.CancelFunc{},
		relay: newRelay(),
	}
	d.ctx, d.cancel = context.WithCancelCause(ctx)
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.closed {
		t.stop()
		c.file.Close()
		return nil, errEnded
	}
	s.active[c.desc.InfoHash] = d
	return d, nil
}

// has reports whether an artifact is seeded or fetched here.
func (s *Swarm) has(infoHash string) bool { return s.find(infoHash) != nil }

// find returns an artifact that is seeded or fetched here, or nil.
func (s *Swarm) find(infoHash string) *Download {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.active[infoHash]
}

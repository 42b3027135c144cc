package dns

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	miekg "github.com/miekg/dns"

	"github.com/clustervision/luna/internal/netguard"
	"github.com/clustervision/luna/internal/sleep"
	"github.com/clustervision/luna/inventory"
)

// Config configures a Server.
type Config struct {
	// Port is the UDP and TCP port.
	Port int
	// View returns the inventory. Changed returns a channel that is closed at the next change of the inventory.
	View    func() *inventory.Inventory
	Changed func() <-chan struct{}
	// TTL returns the present limit for the TTL of records, up to MaxTTL. The limit is lower if the inventory may be old.
	// With the limit 0, the server answers SERVFAIL, and clients ask their next name server.
	TTL    func() uint32
	Logger *slog.Logger
}

const (
	// refreshInterval is the shortest time between two new tables.
	refreshInterval = 500 * time.Millisecond
	// stopTimeout is the time for running queries when the server stops.
	stopTimeout = time.Second
	// maxConnections is the number of open TCP connections at an address.
	maxConnections = 1024
	// maxQuery is the length of the longest query in bytes.
	maxQuery = 4096
	// udpSize is the size of UDP packets that no network splits (RFC 9715).
	udpSize = 1232
	// maxAmplification limits the length of an answer over UDP to unknown clients, as a multiple of the length of the
	// query.
	maxAmplification = 4
)

// Server answers DNS queries. The server is authoritative for the zones of the inventory, and forwards other queries
// for clients in the networks of the cluster. Run follows the inventory, and each [Listener] serves an address.
type Server struct {
	Config
	table   atomic.Pointer[table] // nil before Run
	forward *forwarder

	updating sync.Mutex
	updater  updater
}

// New returns a Server.
func New(c Config) *Server {
	s := &Server{Config: c, forward: newForwarder()}
	s.forward.waiting.Distinguish(s.isMachine)
	return s
}

func (s *Server) isMachine(a netip.Addr) bool { return s.View().IsMachine(a) }

// Run makes a new table after each change of the names, and sends NOTIFY to the secondary name servers, until ctx ends.
// Queries do not wait for the new table.
func (s *Server) Run(ctx context.Context) error {
	var notifying sync.WaitGroup
	defer notifying.Wait()
	for {
		changed := s.Changed()
		if t := s.refresh(); t != nil {
			notifying.Go(func() { s.notify(ctx, t) })
		}
		if sleep.For(ctx, refreshInterval) != nil {
			return nil
		}
		select {
		case <-ctx.Done():
			return nil
		case <-changed:
		}
	}
}

// refresh makes a new table if an object has changed that has an effect on the table. Otherwise refresh returns nil.
func (s *Server) refresh() *table {
	s.updating.Lock()
	defer s.updating.Unlock()
	t := s.updater.update(s.View())
	if t != nil {
		s.table.Store(t)
	}
	return t
}

// Listener answers the queries to one address.
type Listener struct {
	server *Server
	udp    *net.UDPConn
	tcp    net.Listener
}

// Listen opens the UDP and the TCP port at an address.
func (s *Server) Listen(a netip.Addr) (*Listener, error) {
	udp, err := netguard.ListenUDP(netip.AddrPortFrom(a, uint16(s.Port)).String())
	if err != nil {
		return nil, portError(err)
	}
	tcp, err := netguard.Listen(udp.LocalAddr().String(), maxConnections, nil)
	if err != nil {
		return nil, errors.Join(portError(err), udp.Close())
	}
	tcp.Distinguish(s.isMachine)
	return &Listener{s, udp, tcp}, nil
}

// portError adds the remedy to the error of an occupied port.
func portError(err error) error {
	if errors.Is(err, syscall.EADDRINUSE) {
		return fmt.Errorf("another program uses the port: stop the program, or switch DNS off with `luna cluster set dns=no`: %w", err)
	}
	return err
}

// Run answers queries until ctx ends, and then closes the ports.
func (l *Listener) Run(ctx context.Context) (err error) {
	handler := miekg.HandlerFunc(func(w miekg.ResponseWriter, q *miekg.Msg) { l.server.answer(ctx, w, q) })
	tcp := &miekg.Server{Listener: l.tcp, Handler: handler}
	tcp.DecorateReader = func(r miekg.Reader) miekg.Reader { return tcpReader{r, ctx} }
	ended := make(chan error, 2)
	var running sync.WaitGroup
	defer running.Wait()
	running.Go(func() { ended <- tcp.ActivateAndServe() })
	running.Go(func() { ended <- serveUDP(l.udp, handler) })
	select {
	case err = <-ended:
		err = fmt.Errorf("serve DNS on %s: %w", l.udp.LocalAddr(), err)
	case <-ctx.Done():
	}
	stopping, cancel := context.WithTimeout(context.WithoutCancel(ctx), stopTimeout)
	defer cancel()
	_ = l.udp.Close()
	_ = tcp.ShutdownContext(stopping) // fails for a server that has not started or has failed
	_ = l.tcp.Close()                 // ends a server that starts only now
	return err
}

// answer answers a query.
func (s *Server) answer(ctx context.Context, w miekg.ResponseWriter, q *miekg.Msg) {
	t, ttl, c := s.table.Load(), s.TTL(), clientOf(w)
	known := t != nil && t.isClient(c.addr)
	m := new(miekg.Msg).SetReply(q)
	m.RecursionAvailable = known
	opt := q.IsEdns0()
	var question miekg.Question
	if len(q.Question) > 0 {
		question = q.Question[0]
	}
	switch {
	case len(q.Question) != 1: // the packet ends after the header
		m.Rcode = miekg.RcodeFormatError
	case q.Opcode != miekg.OpcodeQuery:
		m.Rcode = miekg.RcodeNotImplemented
	case opt != nil && opt.Version() != 0:
		m.Rcode = miekg.RcodeBadVers
	case t == nil || ttl == 0:
		m.Rcode = miekg.RcodeServerFailure
	case question.Qclass != miekg.ClassINET:
		m.Rcode = miekg.RcodeRefused
	case question.Qtype == miekg.TypeAXFR || question.Qtype == miekg.TypeIXFR:
		if t.transfer(w, q, c) {
			return
		}
		m.Rcode = miekg.RcodeRefused
	default:
		s.resolve(ctx, t, m, q, c, ttl)
	}
	if c.network == "udp" && !known && m.Len() > maxAmplification*q.Len() {
		// The source address may be forged. A client with this address repeats the query over TCP.
		m.Answer, m.Ns, m.Extra, m.Truncated = nil, nil, nil, true
	}
	size := miekg.MaxMsgSize
	if c.network == "udp" {
		size = miekg.MinMsgSize
	}
	if opt != nil {
		m.SetEdns0(udpSize, opt.Do())
		if c.network == "udp" && t != nil {
			size = min(int(opt.UDPSize()), t.udpLimit(c.addr))
		}
	}
	m.Truncate(size)
	if err := w.WriteMsg(m); err != nil {
		s.Logger.Debug("cannot send a DNS answer", "addr", c.addr, "err", err)
	}
}

// resolve adds the answer to m: from the zones, and for known clients also from other name servers. The name server of a
// delegated zone does not resolve aliases to names outside of its zone. Then resolve continues with the target of the alias.
func (s *Server) resolve(ctx context.Context, t *table, m, q *miekg.Msg, c client, ttl uint32) {
	name := q.Question[0].Name
	for range maxAliases {
		rest := t.resolve(m, name)
		limitTTL(m, ttl)
		switch {
		case rest.name == "":
			return
		case !m.RecursionAvailable || !q.RecursionDesired || len(rest.servers) == 0:
			if len(m.Answer)+len(m.Ns) == 0 {
				m.Rcode = miekg.RcodeRefused
			}
			return
		}
		s.forward.complete(ctx, m, q, rest, c)
		name = missingTarget(m)
		if rest.recursive || name == "" || name == rest.name || m.Rcode != miekg.RcodeSuccess || m.Truncated {
			return
		}
		m.AuthenticatedData, m.Ns, m.Extra = false, nil, nil
	}
}

// missingTarget returns the canonical target of the alias without records for the target, or "".
func missingTarget(m *miekg.Msg) string {
	if t := m.Question[0].Qtype; t == miekg.TypeCNAME || t == miekg.TypeANY {
		return "" // the alias is the answer
	}
	for _, rr := range m.Answer {
		alias, ok := rr.(*miekg.CNAME)
		if !ok {
			continue
		}
		target := miekg.CanonicalName(alias.Target)
		if !slices.ContainsFunc(m.Answer, func(rr miekg.RR) bool { return miekg.CanonicalName(rr.Header().Name) == target }) {
			return target
		}
	}
	return ""
}

// client is the sender of a query.
type client struct {
	addr    netip.Addr
	network string // "udp" or "tcp"
	// waits is called before the server waits for another name server. Nil for TCP.
	waits func()
}

func clientOf(w miekg.ResponseWriter) client {
	if a, ok := w.RemoteAddr().(*net.UDPAddr); ok {
		c := client{addr: a.AddrPort().Addr().Unmap(), network: "udp"}
		if u, ok := w.(*udpWriter); ok {
			c.waits = u.release
		}
		return c
	}
	a, _ := w.RemoteAddr().(*net.TCPAddr)
	return client{addr: a.AddrPort().Addr().Unmap(), network: "tcp"}
}

// limitTTL lowers the TTL of the records in m. The records of the table are copied first.
func limitTTL(m *miekg.Msg, limit uint32) {
	if limit >= MaxTTL {
		return
	}
	for _, section := range []*[]miekg.RR{&m.Answer, &m.Ns, &m.Extra} {
		*section = slices.Clone(*section)
		for i, rr := range *section {
			rr = miekg.Copy(rr)
			rr.Header().Ttl = min(rr.Header().Ttl, limit)
			(*section)[i] = rr
		}
	}
}

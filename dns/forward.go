package dns

import (
	"cmp"
	"context"
	"net/netip"
	"slices"
	"sync"
	"time"

	miekg "github.com/miekg/dns"

	"github.com/clustervision/luna/internal/netguard"
)

const (
	// forwardDelay is the time after which the next name server is asked too. It is shorter than the timeout of 1 s of the
	// nodes, so that the answer of a second name server arrives in time.
	forwardDelay = 800 * time.Millisecond
	// forwardTimeout is the time for the answer of a name server. It is shorter than the default timeout of resolvers, 5 s.
	forwardTimeout = 4 * time.Second
	// failedTimeout is the time for which a name server is asked last after a failure.
	failedTimeout = time.Minute
	// maxForwarded and maxForwardedEach are the numbers of queries that wait for other name servers, in total and for each
	// client. A client whose queries get no answer cannot block the other clients.
	maxForwarded, maxForwardedEach = 4096, 256
)

// forwarder sends queries to other name servers.
type forwarder struct {
	port    uint16 // of the other name servers
	waiting *netguard.Counter
	failed  sync.Map // netip.Addr to time.Time: the last failure
}

func newForwarder() *forwarder {
	return &forwarder{port: 53, waiting: netguard.NewShares(maxForwarded, maxForwardedEach)}
}

// complete asks name servers for the rest of the answer to q, and adds the response to m.
func (f *forwarder) complete(ctx context.Context, m, q *miekg.Msg, rest remainder, c client) {
	m.Rcode = miekg.RcodeServerFailure
	if !f.waiting.Add(c.addr) {
		return
	}
	defer f.waiting.Remove(c.addr)
	if c.waits != nil {
		c.waits()
	}
	query := new(miekg.Msg).SetQuestion(rest.name, q.Question[0].Qtype)
	query.RecursionDesired, query.CheckingDisabled = rest.recursive, q.CheckingDisabled
	opt := q.IsEdns0()
	query.SetEdns0(udpSize, opt != nil && opt.Do())
	r := f.ask(ctx, query, rest.servers, c.network)
	if r == nil {
		return
	}
	m.AuthenticatedData = r.AuthenticatedData && len(m.Answer) == 0
	m.Rcode, m.Truncated = r.Rcode, r.Truncated
	m.Answer, m.Ns = append(m.Answer, r.Answer...), r.Ns
	m.Extra = slices.DeleteFunc(r.Extra, func(rr miekg.RR) bool { return rr.Header().Rrtype == miekg.TypeOPT })
}

// ask returns the first useful response of the name servers. The next name server is asked after a failure, or after
// forwardDelay. A slow name server can still answer then. The result is nil without any response.
func (f *forwarder) ask(ctx context.Context, query *miekg.Msg, servers []netip.Addr, network string) (response *miekg.Msg) {
	servers = slices.Clone(servers)
	slices.SortStableFunc(servers, func(a, b netip.Addr) int { return cmp.Compare(f.failures(a), f.failures(b)) })
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	responses := make(chan *miekg.Msg, len(servers))
	for asked, answered := 0, 0; answered < len(servers); {
		var delay <-chan time.Time
		if asked < len(servers) {
			go func(a netip.Addr, q *miekg.Msg) { responses <- f.exchange(ctx, q, a, network) }(servers[asked], query.Copy())
			asked, delay = asked+1, time.After(forwardDelay)
		}
		select {
		case <-delay:
			f.failed.Store(servers[asked-1], time.Now())
		case r := <-responses:
			if r != nil && r.Rcode != miekg.RcodeServerFailure && r.Rcode != miekg.RcodeRefused {
				return r
			}
			answered, response = answered+1, cmp.Or(r, response)
		}
	}
	return response
}

// exchange returns the response of a name server, or nil.
func (f *forwarder) exchange(ctx context.Context, query *miekg.Msg, server netip.Addr, network string) (r *miekg.Msg) {
	client := miekg.Client{Net: network, Timeout: forwardTimeout}
	conn, err := client.DialContext(ctx, netip.AddrPortFrom(server, f.port).String())
	if err == nil {
		defer conn.Close()
		defer context.AfterFunc(ctx, func() { _ = conn.Close() })() // the client ignores a canceled context
		r, _, err = client.ExchangeWithConnContext(ctx, query, conn)
	}
	if err == nil && len(r.Question) == 1 && r.Question[0] == query.Question[0] && r.Rcode <= 0xf {
		f.failed.Delete(server)
		return r
	}
	if ctx.Err() == nil {
		f.failed.Store(server, time.Now())
	}
	return nil
}

// failures returns 1 after a recent failure of the name server, and 0 otherwise.
func (f *forwarder) failures(a netip.Addr) int {
	if at, ok := f.failed.Load(a); ok && time.Since(at.(time.Time)) < failedTimeout {
		return 1
	}
	return 0
}

package dns

import (
	"cmp"
	"context"
	"net/netip"
	"slices"
	"sync"
	"time"

	miekg "github.com/miekg/dns"

	"github.com/clustervision/luna/netguard"
)

const (
	// forwardTimeout is shorter than the timeout of 1 s of the nodes, so that the answer of a second name server arrives
	// in time.
	forwardTimeout = 800 * time.Millisecond
	// failedTimeout is the time for which a name server is asked last after a failure.
	failedTimeout = time.Minute
	// maxForwarded and maxForwardedEach are the numbers of queries that wait for other name servers, in total and for each
	// client. A client whose queries get no answer cannot block the other clients.
	maxForwarded, maxForwardedEach = 4096, 64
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

// ask asks the name servers one after another until a name server can answer. The result is nil without any response.
func (f *forwarder) ask(ctx context.Context, query *miekg.Msg, servers []netip.Addr, network string) (response *miekg.Msg) {
	servers = slices.Clone(servers)
	slices.SortStableFunc(servers, func(a, b netip.Addr) int { return cmp.Compare(f.failures(a), f.failures(b)) })
	client := miekg.Client{Net: network, Timeout: forwardTimeout}
	for _, a := range servers {
		if ctx.Err() != nil {
			return nil
		}
		r, _, err := client.ExchangeContext(ctx, query, netip.AddrPortFrom(a, f.port).String())
		if err != nil || len(r.Question) != 1 || r.Question[0] != query.Question[0] || r.Rcode > 0xf {
			f.failed.Store(a, time.Now())
			continue
		}
		f.failed.Delete(a)
		response = r
		if r.Rcode != miekg.RcodeServerFailure && r.Rcode != miekg.RcodeRefused {
			break
		}
	}
	return response
}

// failures returns 1 after a recent failure of the name server, and 0 otherwise.
func (f *forwarder) failures(a netip.Addr) int {
	if at, ok := f.failed.Load(a); ok && time.Since(at.(time.Time)) < failedTimeout {
		return 1
	}
	return 0
}

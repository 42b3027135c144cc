package dns

import (
	"context"
	"errors"
	"net/netip"
	"time"

	miekg "github.com/miekg/dns"
)

const (
	probeRounds  = 3
	probeTimeout = time.Second // for each round
)

// The errors of Probe.
var (
	ErrNoAnswer = errors.New("does not answer")
	ErrRefuses  = errors.New("refuses queries for names outside its own zones")
)

// Probe tests a name server for forwarded queries. A server without a connection to the internet may be slow with the root zone,
// so its answer for localhost counts too.
func Probe(ctx context.Context, server netip.AddrPort) error {
	for range probeRounds {
		root := probe(ctx, server, ".", miekg.TypeNS)
		local := probe(ctx, server, "localhost.", miekg.TypeA)
		switch r, l := <-root, <-local; {
		case r != nil && r.Rcode == miekg.RcodeRefused:
			return ErrRefuses
		case r != nil || l != nil:
			return nil
		case ctx.Err() != nil:
			return ctx.Err()
		}
	}
	return ErrNoAnswer
}

// probe sends a query. The channel gets the response, or nil.
func probe(ctx context.Context, server netip.AddrPort, name string, kind uint16) <-chan *miekg.Msg {
	response := make(chan *miekg.Msg, 1)
	go func() {
		client := miekg.Client{Timeout: probeTimeout}
		r, _, _ := client.ExchangeContext(ctx, new(miekg.Msg).SetQuestion(name, kind), server.String()) // nil without an answer
		response <- r
	}()
	return response
}

package dns

import (
	"context"
	"net/netip"
	"slices"
	"sync"
	"time"

	miekg "github.com/miekg/dns"
)

const (
	// transferSize is the length of the records in a message of a zone transfer. The limit of the protocol is 64 KiB.
	transferSize = 32 << 10
	// notifyTimeout and notifyAttempts apply to each zone.
	notifyTimeout  = time.Second
	notifyAttempts = 3
)

// transfer sends a zone to a secondary name server (RFC 5936). Incremental transfers (RFC 1995) contain the whole zone
// too. The result is false if the client may not have the zone.
func (t *table) transfer(w miekg.ResponseWriter, q *miekg.Msg, c client) bool {
	z := t.zones[miekg.CanonicalName(q.Question[0].Name)]
	incremental := q.Question[0].Qtype == miekg.TypeIXFR
	if z == nil || z.partial || !slices.Contains(t.secondaries, c.addr) || c.network == "udp" && !incremental {
		return false
	}
	rest := []miekg.RR{z.soa}
	// The SOA record is enough if the client has the zone, or repeats the query over TCP.
	if enough := incremental && (c.network == "udp" || len(q.Ns) == 1 && serialOf(q.Ns[0]) == z.soa.Serial); !enough {
		rest = slices.Concat(rest, z.records(), rest)
	}
	for len(rest) > 0 {
		m := new(miekg.Msg).SetReply(q)
		m.Authoritative, m.Compress = true, true
		n := 0
		for size := 0; n < len(rest) && (n == 0 || size+miekg.Len(rest[n]) <= transferSize); n++ {
			size += miekg.Len(rest[n])
		}
		m.Answer, rest = rest[:n], rest[n:]
		if w.WriteMsg(m) != nil {
			return true // the client is gone
		}
	}
	return true
}

func serialOf(rr miekg.RR) uint32 {
	if soa, ok := rr.(*miekg.SOA); ok {
		return soa.Serial
	}
	return 0
}

// notify announces the zones of a new table to the secondary name servers (RFC 1996). Every head sends NOTIFY, because
// a secondary name server may have contact to a part of the heads only. A secondary name server ignores a NOTIFY with
// a known serial number.
func (s *Server) notify(ctx context.Context, t *table) {
	var all sync.WaitGroup
	defer all.Wait()
	for _, a := range t.secondaries {
		all.Go(func() {
			for _, z := range t.zones {
				if z.partial {
					continue
				}
				if err := s.notifyZone(ctx, a, z); err != nil {
					s.Logger.Warn("secondary name server does not acknowledge a change", "addr", a, "zone", z.Name, "err", err)
					return
				}
			}
		})
	}
}

func (s *Server) notifyZone(ctx context.Context, to netip.Addr, z *zoneTable) (err error) {
	m := new(miekg.Msg).SetNotify(z.Name)
	m.Answer = []miekg.RR{z.soa}
	client := miekg.Client{Timeout: notifyTimeout}
	for range notifyAttempts {
		if _, _, err = client.ExchangeContext(ctx, m, netip.AddrPortFrom(to, s.forward.port).String()); err == nil || ctx.Err() != nil {
			return nil
		}
	}
	return err
}

package failover

import (
	"context"
	"net"
	"net/netip"
	"sync"
	"testing"
	"time"

	"github.com/miekg/dns"
	"golang.org/x/net/ipv4"

	"github.com/clustervision/luna/test/site"
)

// queryBatch is the largest number of DNS queries in a system call.
const queryBatch = 64

// startQueries sends DNS queries for a node to a head, until stop is called. stop returns the numbers of queries and of answers
// with an address per second.
func (m *mesh) startQueries(t *testing.T, to *site.Head, node string, perSecond int) (stop func() (sent, answered float64)) {
	t.Helper()
	host, err := m.Lab.Host(t.Context(), "resolver", netip.MustParsePrefix("10.30.200.1/16"))
	must(t, err)
	conn, err := host.Dial(t.Context(), "udp", netip.AddrPortFrom(to.Addr, 53).String())
	must(t, err)
	t.Cleanup(func() { conn.Close() })
	query, err := new(dns.Msg).SetQuestion(node+".cluster.", dns.TypeA).Pack()
	must(t, err)
	queries, answers := make([]ipv4.Message, queryBatch), make([]ipv4.Message, queryBatch)
	for i := range queryBatch {
		queries[i].Buffers, answers[i].Buffers = [][]byte{query}, [][]byte{make([]byte, dns.MinMsgSize)}
	}
	packets := ipv4.NewPacketConn(conn.(net.PacketConn))
	ctx, cancel := context.WithCancel(t.Context())
	began, sent, answered := time.Now(), 0, 0
	var running sync.WaitGroup
	running.Go(func() {
		for tick := time.NewTicker(time.Millisecond); ctx.Err() == nil; <-tick.C {
			if due := int(time.Since(began).Seconds()*float64(perSecond)) - sent; due > 0 {
				n, _ := packets.WriteBatch(queries[:min(due, queryBatch)], 0) // the result has the number of lost queries
				sent += max(n, 0)
			}
		}
	})
	running.Go(func() {
		for ctx.Err() == nil {
			n, _ := packets.ReadBatch(answers, 0) // fails after the end of ctx
			for _, a := range answers[:max(n, 0)] {
				const rcode, count = 3, 7 // offsets of the lower bits (RFC 1035 §4.1.1)
				if b := a.Buffers[0]; b[rcode]&0xf == dns.RcodeSuccess && b[count] == 1 {
					answered++
				}
			}
		}
	})
	return func() (float64, float64) {
		seconds := time.Since(began).Seconds()
		cancel()
		conn.Close()
		running.Wait()
		return float64(sent) / seconds, float64(answered) / seconds
	}
}

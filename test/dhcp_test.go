package test

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/insomniacslk/dhcp/dhcpv4"
	"github.com/insomniacslk/dhcp/dhcpv4/nclient4"
	"golang.org/x/sync/errgroup"

	"github.com/clustervision/luna/test/lab"
	"github.com/clustervision/luna/test/lab/labtest"
	"github.com/clustervision/luna/test/site"
)

// TestDHCP verifies that exactly one head answers DHCP, that a different head takes over after a
// kill, and that addresses stay stable. A known node and an unknown machine send requests during
// the whole test. More clients start at each kill.
func TestDHCP(t *testing.T) {
	s := newMesh(t, "dhcp", 3)
	ctx := labtest.Context(t, 3*time.Minute)
	holder, err := s.ServeDHCP(ctx)
	must(t, err)
	known, unknown := newDHCPClient(t, s.Lab, "known"), newDHCPClient(t, s.Lab, "stranger")
	addGroup(t, s.Heads[0], kernelTree(t, s.Lab))
	luna(t, s.Heads[0], "node", "add", "-g", "compute", "-n", "node001")
	luna(t, s.Heads[0], "node", "change", "node001", "--mac", known.node.MAC().String())

	addresses := map[*dhcpClient]netip.Prefix{known: netip.MustParsePrefix("10.30.0.1/16"), unknown: netip.MustParsePrefix("10.30.128.1/16")}
	leases := func(t *testing.T, from *site.Head) {
		t.Helper()
		for a, want := range addresses {
			lease, err := a.node.DHCP(ctx, false)
			must(t, err)
			if lease.Address != want || lease.Server != from.Addr {
				t.Errorf("%s has %s from %s, want %s from %s, %s", a.node.Name(), lease.Address, lease.Server, want, from.Name, from.Addr)
			}
		}
	}
	leases(t, holder)
	stop := known.start(ctx, t, unknown)
	all := []*dhcpClient{known, unknown}
	for i := range 2 {
		t.Run("kill -9 of "+holder.Name, func(t *testing.T) {
			late := newDHCPClient(t, s.Lab, fmt.Sprintf("late%d", i+1))
			moving := newDHCPClient(t, s.Lab, fmt.Sprintf("moving%d", i+1))
			all = append(all, late)
			defer moving.start(ctx, t)()
			must(t, site.Until(ctx, 5*time.Second, "an unknown machine has an address from the DHCP range", func() error { return moving.has("10.30.128.", time.Time{}) }))
			defer late.start(ctx, t)()
			next := killHolder(t, s, holder, known, unknown, late)
			leases(t, next)

			// The state of the killed head becomes outdated. After the restart, the head must not
			// offer outdated addresses.
			node, address := nodeName(i+2), fmt.Sprintf("10.30.0.%d", i+2)
			luna(t, next, "node", "add", "-g", "compute", "-n", node)
			luna(t, next, "node", "change", node, "--mac", moving.node.MAC().String())
			moved := time.Now()
			must(t, site.Until(ctx, 5*time.Second, "the machine has the address of the node", func() error { return moving.has(address, moved) }))
			must(t, holder.Start(ctx))
			must(t, s.Settle(ctx))
			checkSingleServer(t, next, known, unknown, moving)
			for _, r := range moving.since(moved) {
				if r.address.String() != address {
					t.Errorf("%s: %s with address %s from %s, but the machine is %s with address %s", moving.node.Name(), r.kind, r.address, r.server, node, address)
				}
			}
			holder = next
		})
	}
	stop()
	owner := map[netip.Addr]string{}
	for _, a := range all {
		answers := a.since(time.Time{})
		t.Logf("%s: %d answers", a.node.Name(), len(answers))
		for _, r := range answers {
			if r.kind == dhcpv4.MessageTypeNak || r.address != answers[0].address {
				t.Errorf("%s: %s with address %s from %s, but the first answer had address %s", a.node.Name(), r.kind, r.address, r.server, answers[0].address)
			}
		}
		if other := owner[answers[0].address]; other != "" {
			t.Errorf("%s and %s have the same address %s", a.node.Name(), other, answers[0].address)
		}
		owner[answers[0].address] = a.node.Name()
	}
}

// killHolder kills the head holding DHCP, measures the time until each client receives an answer,
// and returns the new holder.
func killHolder(t *testing.T, s *site.Site, holder *site.Head, clients ...*dhcpClient) *site.Head {
	t.Helper()
	suspended := suspendedTime(t)
	holder.Agent.Kill9()
	killed := time.Now()
	for _, a := range clients {
		var first reply
		must(t, site.Until(t.Context(), 10*time.Second, a.node.Name()+" has an offer from a different head", func() error {
			for _, r := range a.since(killed) {
				if r.server != holder.Addr && r.kind == dhcpv4.MessageTypeOffer {
					first = r
					return nil
				}
			}
			return errors.New("no answer")
		}))
		gap := first.at.Sub(killed)
		t.Logf("%s received an offer with address %s from %s %.2f s after the kill", a.node.Name(), first.address, first.server, gap.Seconds())
		labtest.Outage(t, "time without an offer", gap-suspended(), maxOutage)
	}
	next, err := s.Holder(t.Context(), s.Other(holder))
	must(t, err)
	if next == holder {
		t.Fatalf("the killed head %s still holds DHCP", holder.Name)
	}
	return next
}

// checkSingleServer verifies that the holder answers each request exactly once, and that no
// different head answers.
func checkSingleServer(t *testing.T, holder *site.Head, clients ...*dhcpClient) {
	t.Helper()
	from := time.Now()
	for _, a := range clients {
		must(t, site.Until(t.Context(), 10*time.Second, a.node.Name()+" has received 20 answers", func() error {
			if n := len(a.since(from)); n < 20 {
				return fmt.Errorf("%d answers", n)
			}
			return nil
		}))
		seen := map[dhcpv4.TransactionID]bool{}
		for _, r := range a.since(from) {
			if r.server != holder.Addr || seen[r.transaction] {
				t.Errorf("%s: unexpected additional answer from %s while %s holds DHCP", a.node.Name(), r.server, holder.Addr)
			}
			seen[r.transaction] = true
		}
	}
}

// dhcpClient is a simulated node with repeated DHCP requests. dhcpClient records every received
// answer, including answers to different requests.
type dhcpClient struct {
	node *lab.Node
	conn net.PacketConn

	mu      sync.Mutex
	replies []reply
}

type reply struct {
	at              time.Time
	asked           time.Time // time of the request, zero for the requests of different clients
	transaction     dhcpv4.TransactionID
	kind            dhcpv4.MessageType
	address, server netip.Addr
}

func newDHCPClient(t *testing.T, l *lab.Lab, name string) *dhcpClient {
	t.Helper()
	n, err := l.Node(t.Context(), lab.NodeConfig{Name: name})
	must(t, err)
	a := &dhcpClient{node: n}
	must(t, n.Do(func() (err error) {
		a.conn, err = nclient4.NewRawUDPConn("eth0", nclient4.ClientPort)
		return err
	}))
	return a
}

// has returns an error unless a request sent after the given time was answered with an address
// starting with the given text.
func (a *dhcpClient) has(address string, after time.Time) error {
	for _, r := range a.since(after) {
		if strings.HasPrefix(r.address.String(), address) {
			return nil
		}
	}
	return errors.New("no such answer")
}

// start sends ten requests per second for the client and the given additional clients, until stop
// is called.
func (a *dhcpClient) start(ctx context.Context, t *testing.T, others ...*dhcpClient) (stop func()) {
	t.Helper()
	ctx, cancel := context.WithCancel(ctx)
	all, ctx := errgroup.WithContext(ctx)
	for _, a := range append(others, a) {
		var asked sync.Map // request times by transaction ID
		all.Go(func() error { return a.ask(ctx, &asked) })
		all.Go(func() error { return a.listen(&asked) })
		context.AfterFunc(ctx, func() { a.conn.Close() })
	}
	stop = sync.OnceFunc(func() {
		cancel()
		if err := all.Wait(); err != nil {
			t.Error(err)
		}
	})
	t.Cleanup(stop)
	return stop
}

func (a *dhcpClient) ask(ctx context.Context, asked *sync.Map) error {
	tick := time.NewTicker(100 * time.Millisecond)
	defer tick.Stop()
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-tick.C:
		}
		discover, err := dhcpv4.NewDiscovery(a.node.MAC())
		if err != nil {
			return err
		}
		asked.Store(discover.TransactionID, time.Now())
		if _, err := a.conn.WriteTo(discover.ToBytes(), &net.UDPAddr{IP: net.IPv4bcast, Port: nclient4.ServerPort}); err != nil && ctx.Err() == nil {
			return fmt.Errorf("%s: ask DHCP: %w", a.node.Name(), err)
		}
	}
}

func (a *dhcpClient) listen(asked *sync.Map) error {
	buffer := make([]byte, 4096)
	for {
		n, _, err := a.conn.ReadFrom(buffer)
		if err != nil {
			return nil //nolint:nilerr // the connection was closed by stop
		}
		packet, err := dhcpv4.FromBytes(buffer[:n])
		if err != nil {
			return fmt.Errorf("%s: a malformed answer: %w", a.node.Name(), err)
		}
		if !slices.Equal(packet.ClientHWAddr, a.node.MAC()) || packet.OpCode != dhcpv4.OpcodeBootReply {
			continue
		}
		r := reply{at: time.Now(), transaction: packet.TransactionID, kind: packet.MessageType()}
		r.address, _ = netip.AddrFromSlice(packet.YourIPAddr.To4())
		r.server, _ = netip.AddrFromSlice(packet.ServerIdentifier().To4())
		if at, ok := asked.Load(packet.TransactionID); ok {
			r.asked = at.(time.Time)
		}
		a.mu.Lock()
		a.replies = append(a.replies, r)
		a.mu.Unlock()
	}
}

// since returns the answers to requests sent after the given time. For the zero time, since returns
// every received answer.
func (a *dhcpClient) since(moment time.Time) []reply {
	a.mu.Lock()
	defer a.mu.Unlock()
	var found []reply
	for _, r := range a.replies {
		if moment.IsZero() || r.asked.After(moment) {
			found = append(found, r)
		}
	}
	return found
}

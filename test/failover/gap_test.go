package failover

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/clustervision/luna/internal/soak"
	"github.com/clustervision/luna/test/lab"
	"github.com/clustervision/luna/test/site"
)

// Limits for the time without DHCP answers after the failure of the holder.
const (
	maxMedianGap = 1500 * time.Millisecond
	maxP99Gap    = 3 * time.Second // 99th percentile
	// maxGap is the limit for every gap, even on a busy machine.
	maxGap = 15 * time.Second
)

// server is a DHCP server to kill: a head, or a member of the dhcpd pair.
type server struct {
	name    string
	host    *lab.Host
	addr    netip.Addr
	process *lab.Process
}

// service is a group of DHCP servers: a Luna cluster, or the dhcpd pair.
type service interface {
	// target returns the next server to kill.
	target(ctx context.Context, round int) (server, error)
	// restart starts a killed server again and waits until the service has recovered.
	restart(ctx context.Context, dead server) error
}

// kill is a kind of failure.
type kill struct {
	name string
	do   func(ctx context.Context, s server) error
}

// kills returns the kinds of failure. After SIGKILL, the kernel closes the connections of the
// process and rejects new connections, so the remaining servers detect the failure immediately.
// After a power failure, the server sends nothing.
func kills() []kill {
	return []kill{
		{"kill -9", func(_ context.Context, s server) error {
			s.process.Kill9()
			return nil
		}},
		{"power cut", func(ctx context.Context, s server) error {
			err := s.host.Cut(ctx)
			s.process.Kill9()
			return err
		}},
	}
}

// load runs DHCP clients continuously: known nodes, unknown machines, and two hosts with udhcpc.
type load struct {
	of      string // name of the service
	wires   []*wire
	known   []*client
	unknown []*client
	real    []*udhcpc
	late    int // number of machines added later
	stop    func()
}

const (
	loadWires   = 6
	loadClients = 2 // number of known nodes and of unknown machines on each wire
)

// loadNodes returns the known nodes of the load as CSV for luna import. The names and MAC addresses
// are the same in every lab.
func loadNodes() (csv string) {
	var text strings.Builder
	text.WriteString("name,mac,ip\n")
	for i := range loadWires * loadClients {
		fmt.Fprintf(&text, "node%03d,%s,10.30.0.%d\n", i+1, macFor(fmt.Sprintf("known%d", i)), i+1)
	}
	return text.String()
}

func newLoad(tb testing.TB, l *lab.Lab, b *offerLog, name string) *load {
	tb.Helper()
	d := &load{of: name}
	var all []requester
	for i := range loadWires {
		w, err := newWire(tb.Context(), l, b, "", fmt.Sprintf("wire%d", i))
		must(tb, err)
		tb.Cleanup(w.close)
		d.wires = append(d.wires, w)
		for j := range loadClients {
			n := i*loadClients + j
			d.known = append(d.known, w.machine(fmt.Sprintf("known%d", n)))
			d.unknown = append(d.unknown, w.machine(fmt.Sprintf("unknown%d", n)))
			all = append(all, d.known[n], d.unknown[n])
		}
	}
	for i := range 2 {
		u, err := newUDHCPC(tb.Context(), l, b, fmt.Sprintf("udhcpc%d", i))
		must(tb, err)
		d.real = append(d.real, u)
		all = append(all, u)
	}
	d.stop = startRequests(tb, all...)
	must(tb, site.Until(tb.Context(), time.Minute, "every client of the load has an address", func() error {
		for _, s := range d.all() {
			if !s.latest().address.IsValid() {
				return errors.New("not yet")
			}
		}
		return nil
	}))
	return d
}

// all returns the gap timers of every client.
func (d *load) all() (all []*gapTimer) {
	for _, c := range append(append([]*client{}, d.known...), d.unknown...) {
		all = append(all, &c.gapTimer)
	}
	for _, u := range d.real {
		all = append(all, &u.gapTimer)
	}
	return all
}

func (d *load) begin() {
	for _, s := range d.all() {
		s.begin()
	}
}

// waitForOtherServer waits until every client has an answer from a server different from the killed
// server.
func (d *load) waitForOtherServer(ctx context.Context, dead server) error {
	return site.Until(ctx, time.Minute, "each client has an answer from a server other than "+dead.name, func() error {
		for _, s := range d.all() {
			if err := s.checkOtherServer(dead.addr); err != nil {
				return err
			}
		}
		return nil
	})
}

// gaps contains the measured times without answers, by kind of client.
type gaps struct {
	known, unknown, real, late, back sample
	suspended                        time.Duration // total time without a running test machine
}

// add records the longest gap of each client since begin. The time without a running test machine
// does not count.
func (g *gaps) add(d *load, suspended time.Duration) {
	for _, c := range d.known {
		g.known.add(c.longest() - suspended)
	}
	for _, c := range d.unknown {
		g.unknown.add(c.longest() - suspended)
	}
	for _, u := range d.real {
		g.real.add(u.longest() - suspended)
	}
	g.suspended += suspended
}

// combined returns the gaps of the simulated clients. udhcpc repeats requests too slowly to measure
// short gaps.
func (g *gaps) combined() sample { return append(append(sample{}, g.known...), g.unknown...) }

// kill kills one server per round and measures the time without answers for each client. At each
// kill, a new unknown machine starts, too.
func (d *load) kill(ctx context.Context, s service, rounds int, until time.Time) (map[string]*gaps, error) {
	measured := map[string]*gaps{}
	for i := range rounds {
		if !until.IsZero() && time.Now().After(until) {
			break
		}
		how := kills()[i%len(kills())]
		if measured[how.name] == nil {
			measured[how.name] = &gaps{}
		}
		if err := d.killOnce(ctx, s, i, how, measured[how.name]); err != nil {
			return nil, fmt.Errorf("%s, %s number %d: %w", d.of, how.name, i+1, err)
		}
	}
	return measured, nil
}

func (d *load) killOnce(ctx context.Context, s service, round int, how kill, g *gaps) error {
	target, err := s.target(ctx, round)
	if err != nil {
		return err
	}
	d.late++
	late := d.wires[d.late%len(d.wires)].machine(fmt.Sprintf("late%d", d.late))
	d.begin()
	suspended := newSuspension()
	if err := how.do(ctx, target); err != nil {
		return err
	}
	came := time.Now()
	first, err := late.lease(ctx)
	if err != nil {
		return fmt.Errorf("a new machine at the kill of %s: %w", target.name, err)
	}
	if err := d.waitForOtherServer(ctx, target); err != nil {
		return err
	}
	suspendedTime := suspended.end()
	g.add(d, suspendedTime)
	g.late.add(first.at.Sub(came) - suspendedTime)

	// The restart of the server must not interrupt the service.
	d.begin()
	suspended = newSuspension()
	if err := target.host.Heal(ctx); err != nil {
		return err
	}
	if err := s.restart(ctx, target); err != nil {
		return err
	}
	suspendedTime = suspended.end()
	for _, c := range append(append([]*client{}, d.known...), d.unknown...) {
		g.back.add(c.longest() - suspendedTime)
	}
	return nil
}

// target returns the head holding DHCP.
func (m *mesh) target(ctx context.Context, _ int) (server, error) {
	h, err := m.holder(ctx, nil)
	if err != nil {
		return server{}, err
	}
	return server{h.Name, h.Host, h.Addr, h.Agent}, nil
}

func (m *mesh) restart(ctx context.Context, dead server) error {
	if err := m.Head(dead.name).Start(ctx); err != nil {
		return err
	}
	return m.Settle(ctx)
}

// TestKilledHolder verifies that clients get answers again soon after the DHCP holder is killed,
// and that addresses stay unique. For comparison, the test runs the same failures with a pair of
// ISC dhcpd.
func TestKilledHolder(t *testing.T) {
	m := newMesh(t, "holder", false)
	importNodes(t, m, loadNodes())
	conf := m.exportPair(t)
	d := newLoad(t, m.Lab, m.offerLog, "luna")
	lunaGaps, err := d.kill(t.Context(), m, soak.Rounds(8, 100), endOfKills())
	must(t, err)
	d.stop()
	for _, duplicate := range m.offerLog.duplicates() {
		t.Error(duplicate)
	}
	must(t, m.Lab.Close())
	logGaps(t, "luna", lunaGaps, m.offerLog)

	var all sample
	for how, g := range lunaGaps {
		all = append(all, g.combined()...)
		if worst := g.combined().at(1); worst > maxGap {
			t.Errorf("%s: a client got no answer for %s", how, worst)
		}
	}
	t.Run("percentiles", func(t *testing.T) {
		soak.Only(t, "the limits need many kills")
		if all.at(0.5) > maxMedianGap || all.at(0.99) > maxP99Gap {
			t.Errorf("median gap %s, 99th percentile %s; want at most %s and %s", all.at(0.5), all.at(0.99), maxMedianGap, maxP99Gap)
		}
	})
	t.Run("dhcpd pair", func(t *testing.T) {
		p := newPair(t, conf)
		d := newLoad(t, p.lab, p.offerLog, "dhcpd")
		dhcpdGaps, err := d.kill(t.Context(), p, soak.Rounds(2, 6), endOfKills()) // the pair needs up to 15 seconds to recover
		must(t, err)
		d.stop()
		logGaps(t, "dhcpd pair", dhcpdGaps, p.offerLog)
	})
}

// endOfKills gives each kind of server half of the length of a shortened soak. The zero time is no limit.
func endOfKills() time.Time {
	length := soak.Duration(0, 0)
	if length == 0 {
		return time.Time{}
	}
	return time.Now().Add(length / 2)
}

// logGaps prints the results of one kind of server.
func logGaps(t *testing.T, name string, measured map[string]*gaps, log *offerLog) {
	t.Helper()
	t.Log("\n" + gapTable(map[string]map[string]*gaps{name: measured}))
	offers, addresses := log.count()
	t.Logf("%d offers with %d addresses, %d addresses offered to more than one machine", offers, addresses, len(log.duplicates()))
}

// importNodes adds the nodes of a CSV table.
func importNodes(tb testing.TB, m *mesh, csv string) {
	tb.Helper()
	_, err := m.Heads[0].LunaIn(tb.Context(), csv, "import", "-", "-g", "compute")
	must(tb, err)
}

// BenchmarkKilledHolder measures the time without answers after a DHCP server is killed, for Luna
// and for a pair of ISC dhcpd.
func BenchmarkKilledHolder(b *testing.B) {
	report := func(b *testing.B, measured map[string]*gaps) {
		b.Helper()
		for how, g := range measured {
			unit := strings.ReplaceAll(how, " ", "")
			b.ReportMetric(g.combined().at(0.5).Seconds(), unit+"-p50-s")
			b.ReportMetric(g.combined().at(0.99).Seconds(), unit+"-p99-s")
		}
		b.ReportMetric(0, "ns/op") // the time of a round includes the restart and has no meaning
	}
	m := newMesh(b, "bench", false)
	importNodes(b, m, loadNodes())
	conf := m.exportPair(b)
	d := newLoad(b, m.Lab, m.offerLog, "luna")
	b.Run("luna", func(b *testing.B) {
		measured, err := d.kill(b.Context(), m, 2*b.N, time.Time{})
		must(b, err)
		report(b, measured)
	})
	d.stop()
	must(b, m.Lab.Close())
	p := newPair(b, conf)
	d = newLoad(b, p.lab, p.offerLog, "dhcpd")
	b.Run("dhcpd", func(b *testing.B) {
		measured, err := d.kill(b.Context(), p, 2*b.N, time.Time{})
		must(b, err)
		report(b, measured)
	})
}

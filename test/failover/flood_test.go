package failover

import (
	"context"
	"crypto/rand"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/netip"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/insomniacslk/dhcp/dhcpv4"
	"golang.org/x/sync/errgroup"

	"github.com/clustervision/luna/internal/soak"
	"github.com/clustervision/luna/test/lab"
	"github.com/clustervision/luna/test/lab/labtest"
)

// maxGrowth is the permitted growth of an agent's memory during a flood, in bytes.
const maxGrowth = 512 << 20

// TestFlood verifies that the service continues while a host floods the leader. The host sends
// random data to every port, opens many connections without using them, and sends DHCP requests for
// invented machines. Writes and DHCP requests must succeed, the leader must stay the same, and the
// memory of the agents must not grow without limit.
func TestFlood(t *testing.T) {
	m := newMesh(t, "flood", false)
	importNodes(t, m, loadNodes())
	w := m.newWire(t, "", "wire")
	clients := map[string]*client{"node without an answer": w.machine("known0"), "unknown machine without an answer": w.machine("unknown0")}
	target, err := m.leader(t.Context(), m.Heads[0])
	must(t, err)
	attacker, err := m.Lab.Host(t.Context(), "bad", netip.MustParsePrefix("10.30.200.1/16"))
	must(t, err)

	checkStable := m.watchStability(t)
	stop := m.startWrites(t)
	memory := m.memory(t)
	for _, c := range clients {
		startRequests(t, c)
		waitForAnswer(t, c)
		c.begin()
	}
	f := flood{
		Target: target.Addr, UDP: []int{53, 67, 69, 7946}, TCP: tcpPorts(),
		Lasting: soak.Duration(10*time.Second, 2*time.Minute),
		// The soak floods at the maximum rate.
		Burst: soak.Size(50, 1000), Connecting: soak.Size(1, 8), Pause: soak.Size(20*time.Millisecond, 0),
	}
	sent, err := f.runOn(t.Context(), attacker)
	must(t, err)
	measured := map[string]sample{}
	for what, c := range clients {
		waitForAnswer(t, c)
		measured[what] = sample{c.longest()}
	}
	measured["write is done"] = stop()
	checkStable(t)
	for name, rss := range memory() {
		t.Logf("memory of the agent of %s: %d MiB before, at most %d MiB, %d MiB after", name, rss[0]>>20, slices.Max(rss)>>20, rss[len(rss)-1]>>20)
		labtest.Limit(t, "growth in bytes of the agent of "+name, slices.Max(rss)-rss[0], maxGrowth)
	}
	t.Logf("%s received %d UDP packets, requests of %d invented machines, and %d connections with %d MiB", target.Name,
		sent.Packets, sent.Invented, sent.Connections, sent.Bytes>>20)
	t.Logf("\n%s", durationTable(measured))
}

// tcpPorts returns every TCP port possibly used by a head. The swarm uses one port, starting with
// 7052.
func tcpPorts() []int { return []int{53, 7050, 7051, 8300, 7946, 7052, 7053, 7054} }

// TestFloodSinglePort floods each TCP port of the leader at the maximum rate. Writes must succeed, and the leader and
// the DHCP holder must stay the same.
func TestFloodSinglePort(t *testing.T) {
	soak.Only(t, "six floods take minutes")
	m := newMesh(t, "floods", false)
	attacker, err := m.Lab.Host(t.Context(), "bad", netip.MustParsePrefix("10.30.200.1/16"))
	must(t, err)
	m.startWrites(t)()
	for _, port := range []int{53, 7050, 7051, 7052, 7946, 8300} {
		t.Run(strconv.Itoa(port), func(t *testing.T) {
			checkStable := m.watchStability(t)
			target, err := m.leader(t.Context(), m.Heads[0])
			must(t, err)
			cpu, err := cpuTime(target.Agent.Pid())
			must(t, err)
			stop := m.repeatWrites(t)
			f := flood{Target: target.Addr, TCP: []int{port}, Connecting: 8, Lasting: soak.Duration(10*time.Second, 30*time.Second)}
			sent, err := f.runOn(t.Context(), attacker)
			must(t, err)
			writes := stop()
			spent, err := cpuTime(target.Agent.Pid())
			must(t, err)
			checkStable(t)
			if sent.Connections <= leftOpen {
				t.Errorf("the flood has opened only %d connections", sent.Connections)
			}
			if len(writes) < len(m.Heads) {
				t.Errorf("only %d heads have written during the flood", len(writes))
			}
			t.Logf("%d connections with %d MiB in %s; CPU time of the agent %s\n%s",
				sent.Connections, sent.Bytes>>20, f.Lasting, spent-cpu, durationTable(map[string]sample{"write is done": writes}))
		})
	}
}

// cpuTime returns the CPU time of a process.
func cpuTime(pid int) (time.Duration, error) {
	text, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid))
	if err != nil {
		return 0, err
	}
	// proc(5): utime and stime are fields 14 and 15, in hundredths of a second. Field 2 is the
	// program name in parentheses and may contain blanks.
	_, rest, _ := strings.Cut(string(text), ") ")
	var ticks int64
	if fields := strings.Fields(rest); len(fields) > 12 {
		for _, field := range fields[11:13] {
			n, err := strconv.ParseInt(field, 10, 64)
			if err != nil {
				return 0, err
			}
			ticks += n
		}
	}
	return time.Duration(ticks) * 10 * time.Millisecond, nil
}

// memory records the resident memory of each agent until stop is called.
func (m *mesh) memory(t *testing.T) (stop func() map[string][]int64) {
	t.Helper()
	ctx, cancel := context.WithCancel(t.Context())
	all := map[string][]int64{}
	read := func() (err error) {
		for _, h := range m.Heads {
			rss, _, e := resident(h.Agent.Pid())
			all[h.Name] = append(all[h.Name], rss)
			err = errors.Join(err, e)
		}
		return err
	}
	must(t, read())
	done := make(chan error, 1)
	go func() {
		tick := time.NewTicker(200 * time.Millisecond)
		defer tick.Stop()
		for {
			select {
			case <-ctx.Done():
				done <- nil
				return
			case <-tick.C:
			}
			if err := read(); err != nil {
				done <- err
				return
			}
		}
	}()
	return func() map[string][]int64 {
		cancel()
		if err := errors.Join(<-done, read()); err != nil {
			t.Error(err)
		}
		return all
	}
}

// resident returns the resident memory of a process in bytes, and the part for pages of files.
func resident(pid int) (total, files int64, err error) {
	text, err := os.ReadFile(fmt.Sprintf("/proc/%d/statm", pid))
	if err != nil {
		return 0, 0, err
	}
	var virtual int64
	_, err = fmt.Sscan(string(text), &virtual, &total, &files)
	page := int64(os.Getpagesize())
	return total * page, files * page, err
}

// flood sends random data from a host to a head. The flood runs in a separate process to keep the
// measuring process idle.
type flood struct {
	Target     netip.Addr
	UDP, TCP   []int         // port numbers
	Burst      int           // packets to each UDP port every ten milliseconds
	Connecting int           // parallel connections to each TCP port
	Pause      time.Duration // time between two TCP connections
	Lasting    time.Duration // total time

	sent struct{ packets, invented, connections, bytes atomic.Int64 }
}

// sent contains the totals of a flood.
type sent struct{ Packets, Invented, Connections, Bytes int64 }

// floodVariable is the environment variable with the JSON settings of a flood. TestMain then runs
// the flood instead of the tests.
const floodVariable = "LUNA_TEST_FLOOD"

// TestMain runs the tests, or a flood if floodVariable is set.
func TestMain(m *testing.M) {
	order := os.Getenv(floodVariable)
	if order == "" {
		os.Exit(m.Run())
	}
	var f flood
	err := json.Unmarshal([]byte(order), &f)
	if err == nil {
		ctx, cancel := context.WithTimeout(context.Background(), f.Lasting)
		defer cancel()
		err = f.run(ctx)
	}
	if err == nil {
		err = json.NewEncoder(os.Stdout).Encode(sent{f.sent.packets.Load(), f.sent.invented.Load(), f.sent.connections.Load(), f.sent.bytes.Load()})
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

// runOn runs the flood in a new process on a host.
func (f *flood) runOn(ctx context.Context, h *lab.Host) (s sent, err error) {
	program, err := os.Executable()
	if err != nil {
		return s, err
	}
	order, err := json.Marshal(f)
	if err != nil {
		return s, err
	}
	cmd := h.Command(ctx, program)
	cmd.Env = append(os.Environ(), floodVariable+"="+string(order))
	cmd.Stderr = os.Stderr
	out, err := cmd.Output()
	if err == nil {
		err = json.Unmarshal(out, &s)
	}
	return s, err
}

// dial connects to the head with a short timeout.
func (f *flood) dial(ctx context.Context, network string, port int) (net.Conn, error) {
	dialer := net.Dialer{Timeout: time.Second}
	return dialer.DialContext(ctx, network, netip.AddrPortFrom(f.Target, uint16(port)).String())
}

// Further parameters of the flood.
const (
	inventedMachines = 1000 // less than the size of the address pool
	leftOpen         = 100  // idle connections to each TCP port
)

func (f *flood) run(ctx context.Context) error {
	all, ctx := errgroup.WithContext(ctx)
	for _, port := range f.UDP {
		all.Go(func() error { return f.udp(ctx, port) })
	}
	for _, port := range f.TCP {
		for range f.Connecting {
			all.Go(func() error { return f.tcp(ctx, port) })
		}
		all.Go(func() error { return f.holdConnections(ctx, port) })
	}
	if slices.Contains(f.UDP, serverPort) {
		all.Go(func() error { return f.inventMachines(ctx) })
	}
	return all.Wait()
}

// udp sends packets of different lengths. Half of the packets start with valid data for the port.
func (f *flood) udp(ctx context.Context, port int) error {
	conn, err := f.dial(ctx, "udp", port)
	if err != nil {
		return err
	}
	defer conn.Close()
	discover, err := dhcpv4.NewDiscovery(net.HardwareAddr{2, 0xba, 0xd, 0, 0, 0})
	if err != nil {
		return err
	}
	query := "\x00\x01\x01\x00\x00\x01\x00\x00\x00\x00\x00\x00\x03www\x07example\x03org\x00\x00\x01\x00\x01"
	starts := map[int][]byte{53: []byte(query), 67: discover.ToBytes()[:236], 69: []byte("\x00\x01../../etc/passwd\x00octet\x00"), 7946: {12}}
	garbage := make([]byte, 1400)
	tick := time.NewTicker(10 * time.Millisecond)
	defer tick.Stop()
	for i := 0; ; {
		select {
		case <-ctx.Done():
			return nil
		case <-tick.C:
		}
		for range f.Burst {
			if i++; i%100 == 1 {
				_, _ = rand.Read(garbage) // never fails
			}
			if copy(garbage, starts[port]); i%2 == 0 {
				garbage[0] ^= 0x55
			}
			if _, err := conn.Write(garbage[:1+i*37%len(garbage)]); err == nil { // errors: full buffer, or ICMP error for an earlier packet
				f.sent.packets.Add(1)
			}
			if ctx.Err() != nil {
				return nil
			}
		}
	}
}

// tcp opens connections and sends the start of a TLS, HTTP or BitTorrent message, followed by
// random data, until the head closes the connection.
func (f *flood) tcp(ctx context.Context, port int) error {
	starts := []string{"", "\x16\x03\x01\xff\xff\x01", "GET /luna HTTP/1.1\r\nX: ", "\x13BitTorrent protocol", "POST / HTTP/1.1\r\nContent-Length: 99999999999\r\n\r\n"}
	garbage := make([]byte, 16<<10)
	for i := 0; ctx.Err() == nil; i++ {
		err := f.connect(ctx, port, func(conn net.Conn) {
			_, _ = rand.Read(garbage) // never fails
			n, _ := io.WriteString(conn, starts[i%len(starts)])
			f.sent.bytes.Add(int64(n))
			for range 64 {
				n, err := conn.Write(garbage)
				f.sent.bytes.Add(int64(n))
				if err != nil {
					return
				}
			}
		})
		pause := f.Pause
		if err != nil && !errors.Is(err, syscall.ECONNRESET) { // the port is closed, or the queue is full
			pause = 100 * time.Millisecond
		}
		select {
		case <-ctx.Done():
		case <-time.After(pause):
		}
	}
	return nil
}

// connect opens a connection for at most one second.
func (f *flood) connect(ctx context.Context, port int, do func(net.Conn)) error {
	conn, err := f.dial(ctx, "tcp", port)
	if err != nil {
		return err
	}
	defer conn.Close()
	stop := context.AfterFunc(ctx, func() { conn.Close() })
	defer stop()
	f.sent.connections.Add(1)
	if err := conn.SetDeadline(time.Now().Add(time.Second)); err != nil {
		return err
	}
	do(conn)
	return nil
}

// holdConnections opens connections, sends a single byte on each, and keeps the connections open.
func (f *flood) holdConnections(ctx context.Context, port int) error {
	var open []net.Conn
	defer func() {
		for _, c := range open {
			c.Close()
		}
	}()
	for range leftOpen {
		conn, err := f.dial(ctx, "tcp", port)
		if err != nil {
			continue
		}
		f.sent.connections.Add(1)
		open = append(open, conn)
		_, _ = conn.Write([]byte{0x16})
	}
	<-ctx.Done()
	return nil
}

// inventMachines sends DHCP requests for invented machines.
func (f *flood) inventMachines(ctx context.Context) error {
	conn, err := f.dial(ctx, "udp", serverPort)
	if err != nil {
		return err
	}
	defer conn.Close()
	for i := range inventedMachines {
		mac := net.HardwareAddr{2, 0xba, 0xd, 0, 0, 0}
		binary.BigEndian.PutUint16(mac[4:], uint16(i+1))
		discover, err := dhcpv4.NewDiscovery(mac)
		if err != nil {
			return err
		}
		if _, err := conn.Write(discover.ToBytes()); err == nil {
			f.sent.invented.Add(1)
		}
		select {
		case <-ctx.Done():
			return nil
		case <-time.After(2 * time.Millisecond):
		}
	}
	return nil
}

package failover

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"net/netip"
	"os/exec"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/insomniacslk/dhcp/dhcpv4"
	"golang.org/x/sync/errgroup"

	"github.com/clustervision/luna/test/lab"
)

// client is a simulated machine with DHCP requests.
type client struct {
	mac             net.HardwareAddr
	wire            *wire
	in              chan received
	requestInterval time.Duration // average time between two exchanges, 0 for the default
	isFirmware      bool          // the requests come from a PXE ROM
	gapTimer
}

// machine adds a machine to the wire, with a MAC address derived from the name.
func (w *wire) machine(name string) *client { return w.machineOf(macFor(name)) }

// get returns an existing machine.
func (w *wire) get(name string) *client {
	mac := macFor(name).String()
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.machines[mac]
}

// macFor returns a MAC address derived from a name.
func macFor(name string) net.HardwareAddr {
	sum := sha256.Sum256([]byte(name))
	return net.HardwareAddr{0x02, 0x30, sum[0], sum[1], sum[2], sum[3]}
}

func (w *wire) machineOf(mac net.HardwareAddr) *client {
	c := &client{mac: mac, wire: w, in: make(chan received, 32)}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.machines[mac.String()] = c
	return c
}

// errNoAnswer means that no answer arrived before the timeout.
var errNoAnswer = errors.New("no answer")

// exchange repeats the sequence DISCOVER, OFFER, REQUEST, ACK until success. A request without an
// answer is repeated after the retry time. The secs field contains the waiting time of the machine
// because servers of a failover pair need the value.
func (c *client) exchange(ctx context.Context, retry time.Duration) (answer, error) {
	began := time.Now()
	for {
		a, err := c.attempt(ctx, began, retry)
		if err == nil {
			c.record(a)
			return a, nil
		}
		if ctx.Err() != nil {
			return answer{}, fmt.Errorf("%s: %w, after %.1f s", c.mac, err, time.Since(began).Seconds())
		}
		if !errors.Is(err, errNoAnswer) {
			return answer{}, err
		}
	}
}

// lease runs an exchange with short retry times. The exchange must succeed within a minute.
func (c *client) lease(ctx context.Context) (answer, error) {
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	return c.exchange(ctx, retryInterval)
}

func (c *client) attempt(ctx context.Context, began time.Time, retry time.Duration) (answer, error) {
	discover, err := dhcpv4.NewDiscovery(c.mac)
	if err != nil {
		return answer{}, err
	}
	offer, err := c.ask(ctx, discover, began, retry)
	if err != nil {
		return answer{}, err
	}
	request, err := dhcpv4.NewRequestFromOffer(offer.packet)
	if err != nil {
		return answer{}, err
	}
	request.TransactionID = discover.TransactionID
	ack, err := c.ask(ctx, request, began, retry)
	if err != nil {
		return answer{}, err
	}
	if ack.kind != dhcpv4.MessageTypeAck {
		return answer{}, errNoAnswer // start again after a NAK
	}
	return ack.answer, nil
}

// ask sends a request and waits for the answer.
func (c *client) ask(ctx context.Context, p *dhcpv4.DHCPv4, began time.Time, timeout time.Duration) (received, error) {
	p.NumSeconds = uint16(time.Since(began) / time.Second)
	if c.isFirmware {
		p.UpdateOption(dhcpv4.OptClassIdentifier("PXEClient:Arch:00000:UNDI:002001"))
		p.UpdateOption(dhcpv4.OptGeneric(dhcpv4.OptionClientSystemArchitectureType, []byte{0, 0}))
	}
	c.wire.offerLog.addRequest(p)
	if err := c.wire.send(c.mac, p); err != nil && ctx.Err() == nil && !errors.Is(err, net.ErrClosed) {
		return received{}, fmt.Errorf("%s: ask: %w", c.mac, err)
	}
	wants := dhcpv4.MessageTypeOffer
	if p.MessageType() == dhcpv4.MessageTypeRequest {
		wants = dhcpv4.MessageTypeAck
	}
	timer := time.NewTimer(timeout)
	defer timer.Stop()
	for {
		select {
		case h := <-c.in:
			if h.transaction == p.TransactionID && (h.kind == wants || wants == dhcpv4.MessageTypeAck && h.kind == dhcpv4.MessageTypeNak) {
				return h, nil
			}
		case <-timer.C:
			return received{}, errNoAnswer
		case <-ctx.Done():
			return received{}, errNoAnswer
		}
	}
}

const (
	retryInterval   = 150 * time.Millisecond // timeout before a client repeats a request
	requestInterval = 150 * time.Millisecond // default time between two exchanges
)

// run repeats exchanges until ctx ends.
func (c *client) run(ctx context.Context) error {
	pause := max(c.requestInterval, requestInterval)
	for ctx.Err() == nil {
		if _, err := c.exchange(ctx, max(retryInterval, pause/2)); err != nil && ctx.Err() == nil {
			return err
		}
		select {
		case <-ctx.Done():
		case <-time.After(pause/2 + rand.N(pause)):
		}
	}
	return nil
}

// gapTimer measures the time between two successful answers.
type gapTimer struct {
	mu    sync.Mutex
	last  answer
	since time.Time // time of the first answer with the current address
	worst time.Duration
	from  map[netip.Addr]bool
}

// begin restarts the measurement. The time since the last successful answer counts.
func (s *gapTimer) begin() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.worst, s.from = 0, map[netip.Addr]bool{}
}

// record adds a successful answer.
func (s *gapTimer) record(a answer) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.last.at.IsZero() {
		s.worst = max(s.worst, a.at.Sub(s.last.at))
	}
	if s.from == nil {
		s.from = map[netip.Addr]bool{}
	}
	if a.address != s.last.address {
		s.since = a.at
	}
	s.last = a
	s.from[a.from] = true
}

// longest returns the longest time without a successful answer since begin.
func (s *gapTimer) longest() time.Duration {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.worst
}

// latest returns the last successful answer.
func (s *gapTimer) latest() answer {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.last
}

// addressSince returns the time of the first answer with the current address.
func (s *gapTimer) addressSince() time.Time {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.since
}

// checkOtherServer returns an error unless a server different from the given server has answered
// successfully since begin.
func (s *gapTimer) checkOtherServer(than netip.Addr) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	for a := range s.from {
		if a != than {
			return nil
		}
	}
	return fmt.Errorf("no successful answer from a server other than %s; last answer: %s", than, s.last)
}

// udhcpc runs the DHCP client of busybox repeatedly on a separate host. udhcpc repeats a request
// after one second at the earliest.
type udhcpc struct {
	host     *lab.Host
	offerLog *offerLog
	gapTimer
}

func newUDHCPC(ctx context.Context, l *lab.Lab, b *offerLog, name string) (*udhcpc, error) {
	if out, err := exec.CommandContext(ctx, "busybox", "--list").Output(); err != nil || !strings.Contains(string(out), "udhcpc\n") {
		return nil, errors.New("busybox with udhcpc is not installed: run make deps")
	}
	host, err := l.Host(ctx, name)
	return &udhcpc{host: host, offerLog: b}, err
}

func (u *udhcpc) run(ctx context.Context) error {
	for ctx.Err() == nil {
		cmd := u.host.Command(ctx, "busybox", "udhcpc", "-f", "-q", "-n", "-i", "eth0", "-T", "1", "-t", "20", "-s", "/bin/true")
		out, err := cmd.CombinedOutput()
		at := time.Now()
		for line := range strings.Lines(string(out)) {
			// udhcpc: lease of 10.30.0.1 obtained from 10.30.255.254, lease time 28800
			words := strings.Fields(strings.ReplaceAll(line, ",", ""))
			if len(words) > 6 && words[1] == "lease" && words[4] == "obtained" && words[5] == "from" {
				address, err1 := netip.ParseAddr(words[3])
				from, err2 := netip.ParseAddr(words[6])
				if err := errors.Join(err1, err2); err != nil {
					return fmt.Errorf("cannot parse the udhcpc output %q: %w", line, err)
				}
				a := answer{at: at, from: from, kind: dhcpv4.MessageTypeAck, mac: u.host.MAC().String(), address: address}
				u.offerLog.add(a)
				u.record(a)
			}
		}
		var exit *exec.ExitError
		if err != nil && !errors.As(err, &exit) && ctx.Err() == nil {
			return fmt.Errorf("udhcpc: %w", err)
		}
		select {
		case <-ctx.Done():
		case <-time.After(requestInterval):
		}
	}
	return nil
}

// requester is a client with repeated DHCP requests.
type requester interface {
	run(ctx context.Context) error
}

// startRequests runs every client until stop is called or the test ends.
func startRequests[A requester](tb testing.TB, all ...A) (stop func()) {
	tb.Helper()
	ctx, cancel := context.WithCancel(tb.Context())
	group, ctx := errgroup.WithContext(ctx)
	for _, a := range all {
		group.Go(func() error { return a.run(ctx) })
	}
	stop = sync.OnceFunc(func() {
		cancel()
		if err := group.Wait(); err != nil {
			tb.Error(err)
		}
	})
	tb.Cleanup(stop)
	return stop
}

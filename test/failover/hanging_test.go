package failover

import (
	"bufio"
	"fmt"
	"net/netip"
	"os"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/insomniacslk/dhcp/dhcpv4"

	"github.com/clustervision/luna/internal/soak"
	"github.com/clustervision/luna/test/site"
)

// pool contains the addresses for unknown machines, as configured by site.ServeDHCP.
var pool = netip.MustParsePrefix("10.30.128.0/20")

// TestHangingHolder verifies that a DHCP holder sends no outdated answers after a pause. During the
// pause, a different head takes over and reassigns addresses. After the pause, hundreds of requests
// are waiting in the socket of the old holder. The old holder must not offer an address from the
// pool, nor a reassigned node address.
func TestHangingHolder(t *testing.T) {
	t.Parallel() // in parallel with TestPartition, because both tests mostly wait
	rounds := soak.Rounds(8, 30)
	length := soak.Duration(0, 0) // 0 is no limit
	m := newMesh(t, "twin", false)
	importNodes(t, m, loadNodes())
	d := newLoad(t, m.Lab, m.offerLog, "luna")
	end := time.Now().Add(length)
	var waiting []string
	for i := range rounds {
		if length > 0 && time.Now().After(end) {
			break
		}
		// Resume the old holder immediately after the takeover, or later than every internal
		// timeout.
		w := &hangTest{mesh: m, load: d, number: i, extra: time.Duration(i%5) * 700 * time.Millisecond}
		t.Run(fmt.Sprintf("round %d", i+1), func(t *testing.T) { waiting = append(waiting, w.run(t)) })
	}
	t.Logf("bytes waiting in the DHCP socket at each resume: %s", strings.Join(waiting, " "))
}

// hangTest is one pause of the DHCP holder.
type hangTest struct {
	*mesh
	load   *load
	number int
	extra  time.Duration // additional pause after the takeover

	leased, old, replacement *client // an unknown machine added as a node later; the old and the new MAC address of a node
	node                     string  // name of the node with a new MAC address
	address                  netip.Addr
}

func (w *hangTest) run(t *testing.T) (waiting string) {
	ctx := t.Context()
	w.offerLog.clear()
	w.prepare(t)
	hanging, err := w.holder(ctx, nil)
	must(t, err)
	defer hanging.Agent.Continue()
	hanging.Agent.Pause()
	pausedAt := time.Now()
	next, err := w.holder(ctx, hanging)
	must(t, err)
	w.load.begin()
	bound := fmt.Sprintf("bound%03d", w.number)
	luna(t, next, "node", "add", "-g", "compute", "-n", bound, "--mac", w.leased.mac.String())
	luna(t, next, "node", "change", w.node, "--mac", w.replacement.mac.String())
	unknown := w.load.wires[0].machine(fmt.Sprintf("fresh%d", w.number))
	_, err = unknown.lease(ctx)
	must(t, err)
	must(t, w.load.waitForOtherServer(ctx, server{name: hanging.Name, addr: hanging.Addr}))
	select {
	case <-ctx.Done():
	case <-time.After(w.extra):
	}
	waiting, err = queued(hanging)
	must(t, err)
	resumedAt := time.Now()

	w.offerLog.startRecording()
	w.load.begin()
	hanging.Agent.Continue()
	must(t, site.Until(ctx, 30*time.Second, hanging.Name+" knows the new DHCP holder", func() error {
		h, err := w.Holder(ctx, hanging)
		if err == nil && h != next {
			err = fmt.Errorf("the known holder is %s", h.Name)
		}
		return err
	}))
	must(t, w.Settle(ctx))
	must(t, w.load.waitForOtherServer(ctx, server{name: hanging.Name, addr: hanging.Addr}))
	must(t, site.Until(ctx, 30*time.Second, "the new MAC address of the node gets the address", func() error {
		if got := w.replacement.latest(); got.address != w.address {
			return fmt.Errorf("the last answer: %s", got)
		}
		return nil
	}))
	answers := w.checkAnswers(t, hanging, pausedAt, resumedAt)
	t.Logf("%s was paused for %.1f s, had %s bytes waiting, and sent %d answers after the pause; the new holder is %s", hanging.Name, resumedAt.Sub(pausedAt).Seconds(), waiting, answers, next.Name)
	return waiting
}

// prepare starts three further machines.
func (w *hangTest) prepare(t *testing.T) {
	on := w.load.wires[w.number%loadWires]
	name := func(what string) string { return fmt.Sprintf("%s%d", what, w.number) }
	w.leased, w.old, w.replacement = on.machine(name("leased")), on.machine(name("old")), on.machine(name("new"))
	w.node, w.address = fmt.Sprintf("moves%03d", w.number), netip.AddrFrom4([4]byte{10, 30, 1, byte(w.number + 1)})
	importNodes(t, w.mesh, fmt.Sprintf("name,mac,ip\n%s,%s,%s\n", w.node, w.old.mac, w.address))
	startRequests(t, w.leased, w.old, w.replacement)
	must(t, site.Until(t.Context(), 30*time.Second, "the machines have addresses", func() error {
		switch {
		case !pool.Contains(w.leased.latest().address):
			return fmt.Errorf("the unknown machine: %s", w.leased.latest())
		case w.old.latest().address != w.address:
			return fmt.Errorf("the known node: %s", w.old.latest())
		}
		return nil
	}))
}

// checkAnswers verifies every answer of the old holder after the pause. An answer to a request from
// before the pause is permitted because the answer was already in progress.
func (w *hangTest) checkAnswers(t *testing.T, hanging *site.Head, pausedAt, resumedAt time.Time) (answers int) {
	want := map[string]netip.Addr{w.replacement.mac.String(): w.address, w.leased.mac.String(): w.leased.latest().address}
	for i, c := range w.load.known {
		want[c.mac.String()] = netip.AddrFrom4([4]byte{10, 30, 0, byte(i + 1)})
	}
	var wrong [3][]answer
	for _, a := range w.offerLog.recorded() {
		if a.from != hanging.Addr {
			continue
		}
		if at := w.offerLog.requestTime(a); !at.IsZero() && at.Before(pausedAt) {
			t.Logf("answer in progress at the start of the pause: %s", a)
			continue
		}
		answers++
		switch {
		case a.kind == dhcpv4.MessageTypeNak:
			wrong[0] = append(wrong[0], a)
		case pool.Contains(a.address):
			wrong[1] = append(wrong[1], a)
		case a.address != want[a.mac]:
			wrong[2] = append(wrong[2], a)
		}
	}
	for i, what := range []string{"sent a NAK", "offered a pool address", "offered an outdated address"} {
		if n := len(wrong[i]); n > 0 {
			t.Errorf("the old holder %s, %d times within %s after the pause, first: %s", what, n, wrong[i][n-1].at.Sub(resumedAt).Round(time.Millisecond), wrong[i][0])
		}
	}
	for _, duplicate := range w.offerLog.duplicates() {
		if strings.Contains(duplicate, alternating) {
			t.Error(duplicate)
		}
	}
	return answers
}

// queued returns the size of the waiting requests in the DHCP socket of a head, in bytes.
func queued(h *site.Head) (string, error) {
	f, err := os.Open(fmt.Sprintf("/proc/%d/net/udp", h.Agent.Pid()))
	if err != nil {
		return "", err
	}
	defer f.Close()
	for lines := bufio.NewScanner(f); lines.Scan(); {
		fields := strings.Fields(lines.Text())
		if len(fields) > 4 && strings.HasSuffix(fields[1], fmt.Sprintf(":%04X", serverPort)) {
			_, hex, _ := strings.Cut(fields[4], ":")
			n, err := strconv.ParseInt(hex, 16, 64)
			return strconv.FormatInt(n, 10), err
		}
	}
	return "", fmt.Errorf("%s has no DHCP socket", h.Name)
}

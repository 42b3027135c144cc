package observe

import (
	"errors"
	"fmt"
	"net/netip"
	"testing"
	"time"

	"github.com/clustervision/luna/internal/released"
	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/plan"
)

// network simulates the nodes behind a pinger.
type network struct {
	*pinger
	now     time.Time
	start   time.Time
	inv     *inventory.Inventory
	answers bool
	cut     bool // the head has no route to the node
	pings   int
	reports []string
	after   time.Duration // time of the last report since start
}

func newNetwork(s inventory.Status) *network {
	n := &network{start: time.Now()}
	n.now = n.start
	if s.Stage != "" {
		s.Time = n.start
	}
	n.inv = fixture(s)
	n.pinger = &pinger{view: func() *inventory.Inventory { return n.inv }, responsible: func(*inventory.Network) bool { return true }}
	n.send = func(netip.Addr) error {
		n.pings++
		if n.cut {
			return errors.New("network is unreachable")
		}
		return nil
	}
	n.report = func(node string, up bool) {
		n.reports, n.after = append(n.reports, fmt.Sprint(node, " ", up)), n.now.Sub(n.start)
		s, _ := n.inv.Status(3)
		stored := inventory.Status{Up: up, UpSince: n.now}
		if s != nil {
			stored = stored.Replacing(*s)
		}
		n.inv = fixture(stored)
	}
	return n
}

// run simulates a period.
func (n *network) run(d time.Duration) {
	for end := n.now.Add(d); n.now.Before(end); n.now = n.now.Add(time.Second) {
		n.refresh(n.now)
		before := n.pings
		n.ping(n.now)
		if n.answers && !n.cut && n.pings > before {
			n.answered(addr("10.30.0.1"), n.now)
		}
	}
}

// TestPing: a new node is up a few seconds after its first answer, and down after three missing answers.
func TestPing(t *testing.T) {
	n := newNetwork(inventory.Status{Stage: plan.StageSuccess})
	n.run(20 * time.Second)
	if n.pings < 6 || len(n.reports) != 0 {
		t.Errorf("%d pings of a new node, reports %q", n.pings, n.reports)
	}
	n.answers = true
	n.run(4 * time.Second)
	if len(n.reports) != 1 {
		t.Errorf("the node answers, reports %q", n.reports)
	}
	n.pings = 0
	n.run(5 * time.Minute)
	if n.pings < 9 || n.pings > 11 {
		t.Errorf("%d pings in five minutes", n.pings)
	}
	n.cut = true
	n.run(5 * time.Minute)
	if len(n.reports) != 1 {
		t.Errorf("the head has no connection, reports %q", n.reports)
	}
	n.answers, n.cut, n.start = false, false, n.now
	n.run(5 * time.Minute)
	if last := n.reports[len(n.reports)-1]; last != "node001 false" || n.after < maxMissed*retryInterval || n.after > 75*time.Second {
		t.Errorf("the node does not answer, last report %s after %s", last, n.after)
	}
	n.answers = true
	n.run(time.Minute)
	if len(n.reports) != 3 {
		t.Errorf("after an interruption: reports %q", n.reports)
	}
}

// TestPingAfterFastBoot: a node that boots again between two refreshes is up as soon as after any other boot.
func TestPingAfterFastBoot(t *testing.T) {
	for uptime := 4 * time.Second; uptime < time.Minute; uptime += time.Second {
		n := newNetwork(inventory.Status{Stage: plan.StageSuccess})
		n.answers = true
		n.run(uptime)
		n.inv = fixture(inventory.Status{Stage: plan.StageSuccess, Time: n.now})
		n.run(4 * time.Second)
		if len(n.reports) != 2 {
			t.Errorf("a second boot after %s: reports %q", uptime, n.reports)
		}
	}
}

// TestPingTargets: a node without a status is pinged. A node in the installer or in a shell is not pinged, because the installer
// answers too.
func TestPingTargets(t *testing.T) {
	for _, test := range []struct {
		status inventory.Status
		want   bool
	}{
		{inventory.Status{}, true},
		{inventory.Status{Up: true, UpSince: time.Now()}, true},
		{inventory.Status{Stage: plan.StageSuccess}, true},
		{inventory.Status{Stage: "job.ready"}, true},
		{inventory.Status{Stage: inventory.StageRequest, Message: inventory.MessageLocalBoot}, true},
		{inventory.Status{Stage: inventory.StageRequest, Message: released.Service}, false},
		{inventory.Status{Stage: inventory.StageAddress}, false},
		{inventory.Status{Stage: plan.StageUnpack}, false},
		{inventory.Status{Stage: plan.StagePostScript, Failed: true}, false},
	} {
		n := newNetwork(test.status)
		n.run(time.Minute)
		if got := n.pings > 0; got != test.want {
			t.Errorf("%+v: pinged %t, want %t", test.status, got, test.want)
		}
	}
	n := newNetwork(inventory.Status{})
	n.responsible = func(*inventory.Network) bool { return false }
	n.run(time.Minute)
	if n.pings > 0 {
		t.Error("a head pings a node of a network for which it is not responsible")
	}
}

// TestPingSocket pings the loopback address with a real socket. sync.TestWithoutIPv4 covers IPv6.
func TestPingSocket(t *testing.T) {
	s, err := echoFamilies[0].open()
	if err != nil {
		t.Skip("this user may not ping: ", err)
	}
	loopback := addr("127.0.0.1")
	reports := make(chan string, 1)
	p := &pinger{report: func(node string, up bool) { reports <- fmt.Sprint(node, " ", up) }, targets: map[netip.Addr]*target{loopback: {node: "node001"}}}
	received := make(chan error, 1)
	go func() { received <- s.receive(func(from netip.Addr) { p.answered(from, time.Now()) }) }()
	if err := (echoSockets{s}).send(loopback); err != nil {
		t.Fatal(err)
	}
	select {
	case got := <-reports:
		if got != "node001 true" {
			t.Errorf("report %s", got)
		}
	case <-time.After(10 * time.Second):
		t.Error("no answer")
	}
	s.conn.Close()
	<-received
}

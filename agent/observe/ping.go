package observe

import (
	"container/heap"
	"context"
	"net/netip"
	"sync"
	"time"

	"github.com/clustervision/luna/agent/mesh"
	"github.com/clustervision/luna/inventory"
)

const (
	// pingInterval is the time between two pings of a node.
	pingInterval = 30 * time.Second
	// retryInterval is the time between two pings of a node without an answer, until the node counts as down.
	retryInterval = 5 * time.Second
	// installedInterval is the time between two pings of a node that was installed within installedPeriod, and has not answered
	// yet.
	installedInterval, installedPeriod = 3 * time.Second, 10 * time.Minute
	// maxMissed is the number of consecutive missing answers after which a node is down.
	maxMissed = 3
	// maxSilent limits the pings per pingInterval to nodes that have not answered yet. Each of these pings causes broadcasts or multicasts.
	maxSilent = 10_000

	// sendInterval is the time between two groups of pings. With 10,000 nodes, a group has about 30 pings.
	sendInterval = 100 * time.Millisecond
	// refreshInterval is the time between two comparisons of the targets with the inventory.
	refreshInterval = 5 * time.Second
	// storeTimeout is the time in which the inventory receives a reported change.
	storeTimeout = 10 * time.Second
	// openInterval is the time between two attempts to open the socket.
	openInterval = time.Minute
)

// Ping pings the nodes of the networks for which the local head is responsible, until ctx ends. Ping calls report when a node
// answers again, and when a node no longer answers. A node that never answers causes no report, because a firewall may block
// pings.
func Ping(ctx context.Context, m *mesh.Mesh, report func(node string, up bool)) error {
	return pingUntilEnd(ctx, m, &pinger{report: report})
}

// PingNewAddresses is [Ping] for the new addresses of nodes that may still have an old one. It calls seen for each answer.
func PingNewAddresses(ctx context.Context, m *mesh.Mesh, seen func(*inventory.Node, netip.Addr)) error {
	return pingUntilEnd(ctx, m, &pinger{seen: seen})
}

func pingUntilEnd(ctx context.Context, m *mesh.Mesh, p *pinger) error {
	p.view = m.View
	p.responsible = func(n *inventory.Network) bool { return isResponsible(m, n) }
	for {
		pause := refreshInterval
		if err := p.run(ctx, m.Clocks.Now); err != nil && ctx.Err() == nil {
			m.Log.Warn("cannot ping nodes", "err", err)
			pause = openInterval
		}
		if !mesh.Sleep(ctx, pause) {
			return nil
		}
	}
}

// isResponsible reports whether the local head pings the nodes of a network: the DHCP holder, or the first head for a network
// without a holder.
func isResponsible(m *mesh.Mesh, n *inventory.Network) bool {
	if !m.State().Rights().UnknownMachines {
		return false
	}
	inv := m.View()
	if holder, ok := inv.HeadByID(n.Duty.Holder); ok && n.ServesDHCP() {
		return holder.Name == m.Name
	}
	for _, isLocal := range []bool{true, false} { // heads with an address in the network come first
		for h := range inv.Heads() {
			if _, ok := h.AddressIn(n.Prefix); ok == isLocal && m.Serves(h.Name) {
				return h.Name == m.Name
			}
		}
	}
	return false
}

// pinger has the state of the pinged nodes.
type pinger struct {
	view        func() *inventory.Inventory
	responsible func(*inventory.Network) bool
	report      func(node string, up bool)
	seen        func(*inventory.Node, netip.Addr) // set instead of report for PingNewAddresses
	send        func(netip.Addr) error

	mu      sync.Mutex
	targets map[netip.Addr]*target
	byNode  map[inventory.ID]*target
	queue   queue
	inv     *inventory.Inventory          // of the last refresh
	pinged  map[inventory.ID]inventory.ID // see pingedInterfaces
}

// target is a node that may run its operating system.
type target struct {
	node      string
	address   netip.Addr
	position  int // in the queue
	up        bool
	storedUp  bool      // by the inventory
	silent    bool      // the node has not answered since its last boot, or has never booted
	changed   time.Time // last report
	installed time.Time
	from      time.Time // earlier answers come from the firmware
	next      time.Time // time of the next ping
	waiting   bool      // the last ping has no answer yet
	missed    int       // consecutive pings without an answer
}

// run sends pings and receives the answers until ctx ends, the socket fails, or no target is left. Without a target, it opens no socket.
func (p *pinger) run(ctx context.Context, now func() time.Time) error {
	refreshed := now()
	p.refresh(refreshed)
	if p.isIdle() {
		return nil
	}
	sockets, err := openEchoSockets()
	if err != nil {
		return err
	}
	var receiving sync.WaitGroup
	defer receiving.Wait()
	received := make(chan error, len(sockets))
	for _, s := range sockets {
		defer s.conn.Close()
		receiving.Go(func() { received <- s.receive(func(from netip.Addr) { p.answered(from, now()) }) })
	}
	p.send = sockets.send
	for !p.isIdle() && mesh.Sleep(ctx, sendInterval) {
		select {
		case err := <-received:
			return err
		default:
		}
		if at := now(); at.Sub(refreshed).Abs() > refreshInterval {
			p.refresh(at)
			refreshed = at
		}
		p.ping(now())
	}
	return nil
}

func (p *pinger) isIdle() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return len(p.queue) == 0
}

// interval returns the time between two pings of a target.
func (p *pinger) interval(t *target, now time.Time) time.Duration {
	switch {
	case t.isNew(now):
		return installedInterval
	case t.up && t.missed > 0:
		return retryInterval
	case t.silent && !t.up:
		return max(pingInterval, pingInterval/maxSilent*time.Duration(p.inv.Count("node")))
	}
	return pingInterval
}

// adoptStored takes the state from the inventory, unless a report is on its way. So a lost report is repeated.
func (t *target) adoptStored(now time.Time) {
	if now.Sub(t.changed) > storeTimeout+refreshInterval {
		t.up = t.storedUp
	}
}

// isNew reports whether the node was installed a short time ago, and has not answered yet.
func (t *target) isNew(now time.Time) bool { return !t.up && now.Sub(t.installed) < installedPeriod }

// ping sends the pings that are due, and reports the nodes that are down.
func (p *pinger) ping(now time.Time) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for len(p.queue) > 0 && !now.Before(p.queue[0].next) {
		t := p.queue[0]
		t.adoptStored(now)
		if t.waiting {
			t.missed++
		}
		if t.up && t.missed >= maxMissed {
			t.change(p, now, false)
		}
		if t.waiting = p.send(t.address) == nil; !t.waiting {
			t.missed = 0 // the head has no connection to the network
		}
		t.next = now.Add(p.interval(t, now))
		heap.Fix(&p.queue, 0)
	}
}

// answered handles the answer of an address.
func (p *pinger) answered(from netip.Addr, now time.Time) {
	p.mu.Lock()
	defer p.mu.Unlock()
	t, ok := p.targets[from]
	if !ok || now.Before(t.from) {
		return
	}
	t.waiting, t.missed = false, 0
	if p.seen != nil {
		n, _ := p.inv.Node(t.node)
		p.seen(n, from)
	} else if !t.up {
		t.change(p, now, true)
	}
}

func (t *target) change(p *pinger, now time.Time, up bool) {
	t.up, t.changed = up, now
	p.report(t.node, up)
}

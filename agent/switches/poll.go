package switches

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"net/netip"
	"slices"
	"sync"
	"time"

	"golang.org/x/time/rate"

	"github.com/clustervision/luna/agent/mesh"
	"github.com/clustervision/luna/agent/switches/discovery"
	"github.com/clustervision/luna/internal/plural"
	"github.com/clustervision/luna/inventory"
)

const (
	// pollInterval is the time between two reads of a switch. After a failure, the time doubles up to maxPollInterval.
	pollInterval    = 30 * time.Second
	maxPollInterval = 5 * time.Minute
	// A request for the table of a switch causes a new read, because the table must contain a machine that was switched on a
	// few seconds ago. Unknown machines repeat their requests for ever, and must not cause much load on the switches. So after
	// extraReads requests, only one request in minPollInterval causes a read. An unknown machine repeats its request after 10 s.
	minPollInterval = 10 * time.Second
	extraReads      = 3
	// refreshTimeout bounds the wait for new tables.
	refreshTimeout = 2 * time.Second
	// tableTimeout is the lifetime of the last table of a switch that does not answer. A switch also deletes an address
	// after five minutes without a packet (IEEE 802.1D, ageing time).
	tableTimeout = 5 * time.Minute
	// snmpPort is the port of SNMP agents.
	snmpPort = 161
)

var errNoAddresses = errors.New("the switch answers, but shows no MAC address: check its SNMP view and the OID of the bridge table")

// poll reads a switch regularly.
type poll struct {
	inventory.Switch
	stop  context.CancelFunc
	wake  chan struct{} // requests a read
	extra *rate.Limiter // for requested reads

	mu     sync.Mutex
	table  discovery.Table
	at     time.Time     // time of the table
	failed bool          // the last read has failed
	done   chan struct{} // closed at the end of the next read
}

// Run polls the switches of the local head until ctx ends. Each switch has a goroutine, so a slow switch delays no other
// switch.
func (s *Switches) Run(ctx context.Context) error {
	var running sync.WaitGroup
	defer running.Wait()
	for ok := true; ok; ok = mesh.Sleep(ctx, time.Second) {
		wanted := map[inventory.ID]inventory.Switch{}
		inv := s.mesh.View()
		self, _ := inv.Head(s.mesh.Name)
		for w := range inv.Switches() {
			if self != nil && w.Duty.Holder == self.ID && w.HasLogin() {
				wanted[w.ID] = *w
			}
		}
		s.mu.Lock()
		for id, p := range s.polls {
			if wanted[id] != p.Switch {
				p.stop()
				delete(s.polls, id)
			}
		}
		for id, w := range wanted {
			if s.polls[id] != nil {
				continue
			}
			own, stop := context.WithCancel(ctx)
			p := &poll{Switch: w, stop: stop, wake: make(chan struct{}, 1), done: make(chan struct{}), extra: rate.NewLimiter(rate.Every(minPollInterval), extraReads)}
			s.polls[id] = p
			running.Go(func() { s.poll(own, p) })
		}
		s.mu.Unlock()
	}
	return nil
}

// poll reads a switch until ctx ends.
func (s *Switches) poll(ctx context.Context, p *poll) {
	port := cmp.Or(s.mesh.Config.SNMPPort, snmpPort)
	subject := "switch " + p.Name
	defer s.mesh.Warnings.Set(subject, nil)
	interval, wake := time.Duration(0), p.wake
	for wait := rand.N(time.Second); mesh.Wait(ctx, wake, wait); wait = interval + rand.N(interval/10) {
		t, err := discovery.Read(ctx, discovery.Switch{Addr: netip.AddrPortFrom(p.Addr, uint16(port)), SwitchSettings: p.SwitchSettings})
		if ctx.Err() != nil {
			return
		}
		err = p.store(t, err)
		if err == nil && problemOf(t) != nil {
			s.mesh.Warnings.Set(subject, problemOf(t))
		} else if s.mesh.Warnings.Set(subject, err) {
			if err != nil {
				s.mesh.Log.Warn("cannot read the bridge table of a switch", "switch", p.Name, "addr", p.Addr, "err", err)
			} else {
				s.mesh.Log.Info("the switch answers again", "switch", p.Name)
			}
		}
		if err != nil {
			interval, wake = min(max(2*interval, pollInterval), maxPollInterval), nil // requests do not shorten the backoff
		} else {
			interval, wake = pollInterval, p.wake
		}
	}
}

// problemOf returns the reason why machines can be missing in a table, or nil.
func problemOf(t discovery.Table) error {
	parts := plural.First(t.Unread, 5)
	switch {
	case t.LacksAddresses():
		return fmt.Errorf("the switch has not sent %s: give access to the contexts of all VLANs, or select one VLAN with read=COMMUNITY@VLAN or snmp_context=vlan-VLAN", parts)
	case parts != "":
		return fmt.Errorf("the switch has not sent %s: check its SNMP view", parts)
	case len(t.Ports) == 0:
		return errNoAddresses
	}
	return nil
}

// store records the result of a read, and returns the reason if the last table remains. The last table remains after a failure.
// Until its timeout, it also remains if the new table lacks one of its parts.
func (p *poll) store(t discovery.Table, err error) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	isLost := func(part string) bool { return !slices.Contains(p.table.Unread, part) }
	if time.Since(p.at) < tableTimeout && slices.ContainsFunc(t.Unread, isLost) {
		err = problemOf(t)
	}
	if p.failed = err != nil; !p.failed {
		p.table, p.at = t, time.Now()
	}
	close(p.done)
	p.done = make(chan struct{})
	return err
}

// refresh requests a read. The result is closed at the end of the read. The result is nil after too many requests, or if the
// switch does not answer.
func (p *poll) refresh() <-chan struct{} {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.failed || !p.extra.Allow() {
		return nil
	}
	select {
	case p.wake <- struct{}{}:
	default: // requested before
	}
	return p.done
}

// reading is the last table of a switch.
type reading struct {
	Switch inventory.ID    `json:"switch"`
	Age    time.Duration   `json:"age"` // ns since the read
	Table  discovery.Table `json:"table"`
}

// readings returns the tables of the switches of the local head. If the limit allows a new read, readings waits for the new
// tables, up to refreshTimeout.
func (s *Switches) readings(ctx context.Context) []reading {
	ctx, cancel := context.WithTimeout(ctx, refreshTimeout)
	defer cancel()
	s.mu.Lock()
	polls := slices.Collect(maps.Values(s.polls))
	s.mu.Unlock()
	var reads []<-chan struct{}
	for _, p := range polls {
		if done := p.refresh(); done != nil {
			reads = append(reads, done)
		}
	}
	for _, done := range reads {
		select {
		case <-done:
		case <-ctx.Done():
		}
	}
	list := []reading{}
	for _, p := range polls {
		p.mu.Lock()
		if age := time.Since(p.at); age < tableTimeout {
			list = append(list, reading{p.ID, age, p.table})
		}
		p.mu.Unlock()
	}
	return list
}

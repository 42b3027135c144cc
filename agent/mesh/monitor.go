package mesh

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"time"

	"github.com/clustervision/luna/consensus"
	"github.com/clustervision/luna/inventory"
)

// Monitor observes the conditions for the state of the local head.
type Monitor struct {
	name          string
	generation    uint64 // of the cluster, as the local head knows it
	holderTimeout time.Duration
	peer          *consensus.Peer
	view          func() *inventory.Inventory
	record        confirmationFile
	log           *slog.Logger
	resumed       chan struct{} // has room for one event: a pause of the process has ended

	mu           sync.Mutex
	checked      time.Time // the last check that the process runs
	started      time.Time // the start, or the end of the last pause of the process
	doubted      time.Time // the last event that makes earlier confirmations invalid: a start, a pause, or a time without a leader
	confirmed    time.Time // the last confirmation that the state is the newest
	delayEnd     time.Time // the end of installDelay; zero after the first confirmation
	listed       bool      // the inventory has listed this head: if it lists it no more, the head was removed
	removed      bool      // another head has said that this head was removed
	keysReplaced bool
	successor    string // a head of a later generation
}

// begin continues the time since the last confirmation where the last agent ended.
func (m *Monitor) begin(member bool, delay time.Duration) {
	ago := m.record.age(m.log)
	m.mu.Lock()
	defer m.mu.Unlock()
	now := time.Now()
	m.checked, m.started, m.doubted, m.confirmed = now, now, now, now.Add(-ago)
	m.delayEnd = now.Add(delay)
	m.listed = member
}

// State returns the state of the local head.
func (m *Monitor) State() State {
	contact, diskFailed := m.peer.LastContact(), m.peer.DiskError() != nil
	inv := m.view()
	_, exists := inv.Cluster()
	_, listed := inv.Head(m.name)
	m.mu.Lock()
	defer m.mu.Unlock()
	return stateOf(conditions{
		removed: m.removed || exists && !listed && m.listed, superseded: m.successor != "", diskFailed: diskFailed, tooOld: isTooOld(inv.Format()),
		sinceCheck: time.Since(m.checked), sinceStart: time.Since(m.started), sinceContact: contact,
		sinceConfirmed: time.Since(m.confirmed), confirmed: m.confirmed.After(m.doubted),
		delay: time.Until(m.delayEnd), holderTimeout: m.holderTimeout, keysReplaced: m.keysReplaced,
	})
}

// SettledState is State for a request that can wait. Right after a start or a pause of the process, the
// confirmation by the leader is only moments away, and GRUB cannot ask another head after a refusal.
func (m *Monitor) SettledState(ctx context.Context) State {
	resumed := time.Now()
	if m.Responsive(pauseTimeout) { // otherwise, check has not recorded the end of the pause yet
		resumed = m.Started()
	}
	for {
		state := m.State()
		settled := state != CatchingUp || time.Since(resumed) > contactTimeout
		if settled || !Sleep(ctx, settleInterval) {
			return state
		}
	}
}

// Excluded returns an error if the local head does not belong to the cluster any more.
func (m *Monitor) Excluded() error {
	state := m.State()
	if state.Rights().Member {
		return nil
	}
	if state == Superseded {
		m.mu.Lock()
		defer m.mu.Unlock()
		return fmt.Errorf("the cluster was recovered or restored on head '%s' without this head, which serves nobody: run `luna leave` on '%s', then it can join again", m.successor, m.name)
	}
	return fmt.Errorf("head '%s' was removed from the cluster and serves nobody: run `luna leave` on it, then it can join again", m.name)
}

// Delay returns why the local head begins no installation yet, and for how long, or nil.
func (m *Monitor) Delay() error {
	if m.State().Rights().Install {
		return nil
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	left := max(0, time.Until(m.delayEnd)).Truncate(time.Second)
	return fmt.Errorf("has seen no leader since its start and may have old settings, so installations wait for up to %s more, "+
		"or until a majority of the heads is back", left)
}

// Age returns the time since the leader has last confirmed the inventory of the local head as the newest.
func (m *Monitor) Age() time.Duration {
	m.mu.Lock()
	defer m.mu.Unlock()
	return time.Since(m.confirmed)
}

// Started returns the time of the start, or of the end of the last pause of the process.
func (m *Monitor) Started() time.Time {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.started
}

// Responsive reports whether the last check of the process is recent enough.
func (m *Monitor) Responsive(within time.Duration) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	return time.Since(m.checked) < within
}

// setRemoved records the removal of the local head from the cluster.
func (m *Monitor) setRemoved() {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.removed = true
}

// check records the time, and looks for a reason to doubt the inventory of the local head.
func (m *Monitor) check() {
	contact := m.peer.LastContact()
	_, listed := m.view().Head(m.name)
	successor := m.findSuccessor()
	m.mu.Lock()
	defer m.mu.Unlock()
	now := time.Now()
	if now.Sub(m.checked) > pauseTimeout {
		m.started, m.doubted = now, now
		select {
		case m.resumed <- struct{}{}:
		default:
		}
	}
	if contact > contactTimeout {
		m.doubted = now
	}
	m.checked = now
	m.listed = m.listed || listed
	if m.successor == "" { // stays set when that head is away
		m.successor = successor
	}
}

// findSuccessor returns a head of a later generation of the cluster, or "".
//
// Gossip proves only the possession of the gossip key, and a removed head has the key too. Unless the local
// head is cut off, findSuccessor ignores heads with an address unknown to the cluster.
func (m *Monitor) findSuccessor() string {
	for _, p := range m.peer.Members() {
		if p.State != consensus.Alive || p.Generation <= m.generation {
			continue
		}
		if h, ok := m.view().Head(p.Name); ok && h.Address == p.Addr.Addr() || m.State().IsCutOff() {
			return p.Name
		}
	}
	return ""
}

// confirm asks the leader whether the state of the local head is the newest.
func (m *Monitor) confirm(ctx context.Context, catchUp func(context.Context) error) {
	began := time.Now()
	err := catchUp(ctx)
	if errors.Is(err, inventory.ErrDenied) { // the leader does not accept the local head
		m.setRemoved()
	}
	if err == nil && m.setConfirmed(began) {
		m.record.update(began, m.log)
	}
}

// setConfirmed records a confirmation, and reports whether the confirmation is valid. A pause of the process
// or a loss of contact since the question makes a confirmation invalid.
func (m *Monitor) setConfirmed(at time.Time) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	valid := at.After(m.doubted) && time.Since(m.checked) <= pauseTimeout
	if valid {
		m.confirmed = at
		m.delayEnd = time.Time{}
	}
	return valid
}

// run observes the local head until ctx ends. Another function asks the remote heads whether they have
// removed the local head, and whether they have new keys.
func (m *Monitor) run(ctx context.Context, catchUp func(context.Context) error, askOthers func(context.Context) (removed, keysReplaced bool)) {
	var parts sync.WaitGroup
	defer parts.Wait()
	parts.Go(func() {
		for wait := checkInterval; Wait(ctx, m.resumed, wait); {
			m.confirm(ctx, catchUp)
			if wait = checkInterval; m.State().Rights().Newest {
				wait = confirmInterval
			}
		}
	})
	parts.Go(func() {
		logDelay := sync.OnceFunc(func() { m.log.Warn("this head delays installations", "reason", m.Delay()) })
		for Sleep(ctx, contactTimeout) {
			if m.State() == Returned {
				logDelay()
			}
			var removed, keysReplaced bool
			if m.State().IsCutOff() {
				removed, keysReplaced = askOthers(ctx)
			}
			m.mu.Lock()
			m.removed, m.keysReplaced = m.removed || removed, keysReplaced
			m.mu.Unlock()
			if err := m.Excluded(); err != nil {
				m.log.Error("this head does not belong to its cluster any more", "err", err)
				return
			}
		}
	})
	for Sleep(ctx, checkInterval) {
		m.check()
	}
}

package consensus

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/netip"
	"slices"
	"sync"
	"time"

	"github.com/cenkalti/backoff/v7"
	"github.com/hashicorp/raft"
)

const (
	// minBackoff and maxBackoff bound the delay before a failed leader function is
	// called again. The delay doubles after each failure.
	minBackoff = 100 * time.Millisecond
	maxBackoff = 5 * time.Second

	// After the end of leadership, leader functions must return. returnWarning is the time until
	// a warning, and returnTimeout the time until the Peer stops with an error.
	returnWarning = 5 * time.Second
	returnTimeout = 35 * time.Second

	// barrierTimeout bounds one attempt of a new leader to commit its first entry.
	barrierTimeout = 10 * time.Second
)

// Leader returns the name of the leader, as known to the local head. A head notices the failure of
// the leader after Timing.Heartbeat.
func (r *core) Leader() (name string, ok bool) {
	_, id := r.raft.LeaderWithID()
	return string(id), id != ""
}

// IsLeader reports whether the local head is the leader, as known to raft. ReadIndex asks the remote heads.
func (r *core) IsLeader() bool { return r.raft.State() == raft.Leader }

// Term returns the present term of raft, as known to the local head.
func (r *core) Term() uint64 { return r.raft.CurrentTerm() }

// LeaderChanged returns a channel that is closed when the result of Leader or IsLeader may have
// changed. Get the channel before calling them, or a change between the calls is missed.
func (r *core) LeaderChanged() <-chan struct{} { return r.leaderChanged.wait() }

// LastContact returns the time since the last message of a leader, or since the start of the local
// head. The leader itself returns 0.
func (r *core) LastContact() time.Duration {
	if r.IsLeader() {
		return 0
	}
	last := r.raft.LastContact()
	if last.Before(r.started) {
		last = r.started
	}
	return time.Since(last)
}

// Follows reports whether a head has answered a raft message of the local leader, sent after the given
// time. A head can be alive in gossip and not follow, for example because of a closed raft port or a
// wrong clock, which makes certificates invalid. On a follower, the result is false.
func (r *reads) Follows(name string, since time.Time) bool {
	return r.IsLeader() && (name == r.name || r.transport.answers.since(name, r.raft.CurrentTerm(), since))
}

// MajorityFollows reports whether Follows is true for most voters. If not, the local head itself may
// have been suspended.
func (r *reads) MajorityFollows(since time.Time) bool {
	majority, err := r.majority(r.raft.CurrentTerm(), since)
	return err == nil && majority
}

// Server is a head in the raft configuration.
type Server struct {
	Name  string
	Addr  netip.AddrPort // the raft address in the configuration; a newer address in gossip has priority
	Voter bool
}

// Servers returns the raft configuration, as known to the local head.
func (r *core) Servers() ([]Server, error) {
	future := r.raft.GetConfiguration()
	if err := future.Error(); err != nil {
		return nil, fmt.Errorf("reading the raft configuration: %w", err)
	}
	var servers []Server
	for _, s := range future.Configuration().Servers {
		addr, err := netip.ParseAddrPort(string(s.Address))
		if err != nil {
			return nil, fmt.Errorf("raft address of head %s: %w", s.ID, err)
		}
		servers = append(servers, Server{Name: string(s.ID), Addr: addr, Voter: s.Suffrage == raft.Voter})
	}
	return servers, nil
}

// voters changes the raft configuration and the leader.
type voters struct {
	*core
	members *gossip
	log     *slog.Logger
}

// address returns the raft address of a head: from gossip if the head is alive, otherwise from
// the raft configuration. Heads can return with new addresses, even if the whole cluster restarts and
// no majority can change the configuration. A wrong address is harmless, because the certificate must
// contain the name of the head.
func (r *voters) address(name string) (netip.AddrPort, bool) {
	if m := r.members.member(name); m.State == Alive && m.Raft.IsValid() {
		return m.Raft, true
	}
	servers, err := r.Servers()
	if err != nil {
		return netip.AddrPort{}, false
	}
	for _, s := range servers {
		if s.Name == name {
			return s.Addr, true
		}
	}
	return netip.AddrPort{}, false
}

// AddVoter makes a head a voter, or changes the address of a voter. Only the leader can add
// voters; the errors are the errors of Apply.
//
// An absent voter counts for the majority: if the second voter of a cluster cannot be
// reached, the first voter can never decide again. Therefore first add the head with AddNonvoter, wait
// until the head has caught up, and then call AddVoter.
func (r *voters) AddVoter(ctx context.Context, name string, addr netip.AddrPort) error {
	if err := r.vacate(ctx, name, addr); err != nil {
		return err
	}
	return r.configure(ctx, "giving a vote to", name, func(enqueue time.Duration) raft.Future {
		return r.raft.AddVoter(raft.ServerID(name), raft.ServerAddress(addr.String()), 0, enqueue)
	})
}

// AddNonvoter makes a head a follower without a vote, or changes the address of a head. A voter stays a voter. Only the
// leader can add heads; the errors are the errors of Apply.
func (r *voters) AddNonvoter(ctx context.Context, name string, addr netip.AddrPort) error {
	if err := r.vacate(ctx, name, addr); err != nil {
		return err
	}
	return r.add(ctx, name, addr)
}

// vacate takes an address from the head that had it before. raft refuses two heads with the same address, so two heads could
// never exchange their addresses. Until the former head gets its new address, it has an unused port, and gossip finds it.
func (r *voters) vacate(ctx context.Context, name string, addr netip.AddrPort) error {
	servers, err := r.Servers()
	if err != nil {
		return err
	}
	holder := func(a netip.AddrPort) int {
		return slices.IndexFunc(servers, func(s Server) bool { return s.Addr == a })
	}
	former := holder(addr)
	isMember := slices.ContainsFunc(servers, func(s Server) bool { return s.Name == name })
	if former < 0 || servers[former].Name == name || !isMember { // a new head displaces nobody
		return nil
	}
	unused := netip.AddrPortFrom(addr.Addr(), 0)
	for holder(unused) >= 0 {
		unused = netip.AddrPortFrom(addr.Addr(), unused.Port()+1)
	}
	return r.add(ctx, servers[former].Name, unused)
}

func (r *voters) add(ctx context.Context, name string, addr netip.AddrPort) error {
	return r.configure(ctx, "adding", name, func(enqueue time.Duration) raft.Future {
		return r.raft.AddNonvoter(raft.ServerID(name), raft.ServerAddress(addr.String()), 0, enqueue)
	})
}

// Demote makes a voter a follower without a vote. For non-voters, Demote does nothing.
// Only the leader can demote voters; the errors are the errors of Apply.
func (r *voters) Demote(ctx context.Context, name string) error {
	return r.configure(ctx, "taking the vote of", name, func(enqueue time.Duration) raft.Future {
		return r.raft.DemoteVoter(raft.ServerID(name), 0, enqueue)
	})
}

// RemoveServer removes a head from the raft configuration. The removed head receives no message
// about the removal and keeps the state on disk. Delete the state before the head joins again. Only
// the leader can remove heads, including the leader; the errors are the errors of Apply.
func (r *voters) RemoveServer(ctx context.Context, name string) error {
	return r.configure(ctx, "removing", name, func(enqueue time.Duration) raft.Future {
		return r.raft.RemoveServer(raft.ServerID(name), 0, enqueue)
	})
}

func (r *voters) configure(ctx context.Context, doing, name string, begin func(time.Duration) raft.Future) error {
	err := r.await(ctx, begin)
	if err == nil {
		return nil
	}
	if explained := r.explain(err); !errors.Is(explained, ErrOutcomeUnknown) || ctx.Err() != nil || errors.Is(err, raft.ErrLeadershipLost) {
		err = explained // otherwise raft has refused the change, and err contains the reason
	}
	return fmt.Errorf("%s head %s: %w", doing, name, err)
}

// TransferLeadership makes a remote voter the leader and returns when the local head has stepped down.
// Candidates are the alive voters with a working disk, except barred heads and the heads in avoid.
func (r *voters) TransferLeadership(ctx context.Context, avoid ...string) error {
	servers, err := r.Servers()
	if err != nil {
		return err
	}
	if !r.IsLeader() {
		return r.explain(raft.ErrNotLeader)
	}
	defer r.transport.sendAll()()
	var errs []error
	for _, s := range servers {
		if m := r.members.member(s.Name); !s.Voter || s.Name == r.name || m.State != Alive || m.Unfit || m.Barred || slices.Contains(avoid, s.Name) {
			continue
		}
		// For a moment, a killed head is alive for gossip. raft would wait for the answer of the head, and refuse every
		// change and every further transfer for up to absentTimeout.
		if !r.awaitFollower(ctx, s.Name) {
			errs = append(errs, fmt.Errorf("head %s: does not answer", s.Name))
			continue
		}
		err := r.await(ctx, func(time.Duration) raft.Future {
			return r.raft.LeadershipTransferToServer(raft.ServerID(s.Name), raft.ServerAddress(s.Addr.String()))
		})
		if err == nil {
			return nil
		}
		if errors.Is(err, raft.ErrNotLeader) {
			return r.explain(err)
		}
		errs = append(errs, fmt.Errorf("head %s: %w", s.Name, err))
	}
	if len(errs) == 0 {
		errs = append(errs, errors.New("no other voter can lead"))
	}
	return fmt.Errorf("handing over leadership: %w", errors.Join(errs...))
}

// awaitFollower waits for an answer of a head in the present term, and reports whether there is an answer in time.
func (r *voters) awaitFollower(ctx context.Context, name string) bool {
	timeout := 3 * r.transport.heartbeat // a follower answers at least twice in this time
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	since := time.Now().Add(-timeout)
	for {
		answered := r.transport.answers.changed.wait()
		if r.transport.answers.since(name, r.raft.CurrentTerm(), since) {
			return true
		}
		select {
		case <-answered:
		case <-ctx.Done():
			return false
		}
	}
}

// requestElection asks the voter with the newest log to start an election immediately. disk calls
// requestElection after a failed write. raft has then already stepped down and cannot transfer
// leadership. Without the request, the cluster would wait for the election timeout.
func (r *voters) requestElection() {
	if !r.transport.isOpen() {
		return
	}
	servers, err := r.Servers()
	if err != nil {
		return
	}
	term, next, newest := r.raft.CurrentTerm(), Server{}, uint64(0)
	for _, s := range servers {
		matched, follows := r.transport.answers.matched(s.Name, term)
		if follows && s.Voter && s.Name != r.name && !r.members.member(s.Name).Barred && (next.Name == "" || matched > newest) {
			next, newest = s, matched
		}
	}
	if next.Name == "" {
		return // the local head was not the leader
	}
	self := r.transport.LocalAddr()
	request := &raft.TimeoutNowRequest{
		ProtocolVersion: raft.ProtocolVersionMax, ID: []byte(r.name), Addr: r.transport.EncodePeer(raft.ServerID(r.name), self),
	}
	if err := r.transport.TimeoutNow(raft.ServerID(next.Name), raft.ServerAddress(next.Addr.String()), request, new(raft.TimeoutNowResponse)); err != nil {
		r.log.Debug("cannot request an election", "head", next.Name, "err", err)
	}
}

// leadership runs functions while the local head is the leader.
type leadership struct {
	*replica
	log       *slog.Logger
	functions []func(context.Context) error
	logged    string // the last leader in the log
}

// run returns after the end of ctx, when all functions have returned.
func (l *leadership) run(ctx context.Context) error {
	for ctx.Err() == nil {
		changed := l.LeaderChanged()
		if l.IsLeader() && l.mustHandOver() {
			l.resign(ctx)
			continue
		}
		l.logLeader()
		if l.IsLeader() {
			if err := l.lead(ctx, l.raft.CurrentTerm()); err != nil {
				return err
			}
			continue
		}
		select {
		case <-changed:
		case <-ctx.Done():
		}
	}
	return nil
}

// logLeader logs a change of the leader.
func (l *leadership) logLeader() {
	leader, ok := l.Leader()
	switch {
	case leader == l.logged:
		return
	case ok:
		l.log.Info("head leads", "head", leader, "before", l.logged)
	case !l.IsLeader(): // raft reports its own leadership before its own name
		l.log.Warn("no head leads", "before", l.logged)
	}
	l.logged = leader
}

// lead runs the functions until the term or ctx ends.
func (l *leadership) lead(ctx context.Context, term uint64) error {
	termCtx, cancel := context.WithCancel(ctx)
	defer cancel()
	var running sync.WaitGroup
	running.Go(func() {
		// The functions need the state of all earlier terms. The remote heads need the entry
		// too: see machine.
		if !l.retry(termCtx, "committing the first entry of the term", l.commitBarrier) {
			return
		}
		for _, f := range l.functions {
			running.Go(func() { l.retry(termCtx, "running a function of the leader", f) })
		}
	})
	for {
		changed := l.LeaderChanged()
		if ctx.Err() != nil {
			break
		}
		l.logLeader()
		// A leader that lost an election and won the next one has a new term. The functions
		// start again, because another leader may have changed the state in between.
		if !l.IsLeader() || l.raft.CurrentTerm() != term || l.mustHandOver() {
			break
		}
		select {
		case <-changed:
		case <-ctx.Done():
		}
	}
	cancel()
	done := make(chan struct{})
	go func() { // ends with the functions
		running.Wait()
		close(done)
	}()
	warning, timeout := time.After(returnWarning), time.After(returnTimeout)
	for {
		select {
		case <-done:
			return nil
		case <-warning:
			l.log.Warn("function of the leader still runs after the end of leadership", "timeout", returnTimeout)
		case <-timeout:
			return fmt.Errorf("a function of the leader still runs %s after the end of leadership", returnTimeout)
		}
	}
}

func (l *leadership) commitBarrier(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, barrierTimeout)
	defer cancel()
	_, err := l.Barrier(ctx)
	return err
}

// retry calls f until f succeeds, with a backoff. It reports whether f succeeded before the end
// of ctx.
func (l *leadership) retry(ctx context.Context, doing string, f func(context.Context) error) bool {
	pauses := &backoff.ExponentialBackOff{InitialInterval: minBackoff, Multiplier: 2, MaxInterval: maxBackoff}
	warn := func(err error, pause time.Duration) {
		l.log.Warn("function of the leader failed, will retry", "function", doing, "err", err, "backoff", pause)
	}
	attempt := func() (struct{}, error) { return struct{}{}, f(ctx) }
	_, err := backoff.Retry(ctx, attempt, backoff.WithBackOff(pauses), backoff.WithMaxElapsedTime(0), backoff.WithNotify(warn))
	return err == nil && ctx.Err() == nil
}

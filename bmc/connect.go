package bmc

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"
)

// This file finds the protocol of a BMC.

// Protocol is a protocol of BMCs.
type Protocol string

// The protocols.
const (
	IPMI    Protocol = "IPMI"
	Redfish Protocol = "Redfish"
)

// controller is a session with a BMC in one of the protocols, for a single operation.
type controller interface {
	power(ctx context.Context) (string, error)
	switchPower(ctx context.Context) (Result, error)
	shutdown(ctx context.Context) (Result, error)
	reset(ctx context.Context) (Result, error)
	cycle(ctx context.Context) (Result, error)
	identify(ctx context.Context) (verified bool, _ error)
	nextBoot(ctx context.Context, b Boot) (verified bool, _ error)
	close()
}

const (
	// shortLead is the time in which a BMC normally answers the first packet of IPMI.
	shortLead = 100 * time.Millisecond
	// longLead also covers the second packet, with the second cipher suite.
	longLead = firstLoginTimeout + loginPause + 400*time.Millisecond
)

// leads has the time between the first packet of IPMI and the start of Redfish, by the protocol of the last contact.
var leads = map[Protocol]time.Duration{IPMI: longLead, "": shortLead, Redfish: 0}

// connection is a session with a BMC.
type connection struct {
	controller
	protocol Protocol
	login    int // index in Target.logins
}

// ipmiAttempt is a login over IPMI that runs beside the search for a Redfish service.
type ipmiAttempt struct {
	heard  atomic.Bool // the BMC has sent a packet
	cancel context.CancelFunc
	done   chan struct{} // closed when the following fields are set
	connection
	err error
}

func startIPMI(ctx context.Context, t Target, op Op) *ipmiAttempt {
	a := &ipmiAttempt{done: make(chan struct{})}
	ctx, a.cancel = context.WithCancel(ctx)
	t.heard = &a.heard
	go func() {
		defer close(a.done)
		a.connection, a.err = openIPMI(ctx, t, op)
	}()
	return a
}

// wait waits for the end of the attempt, but not longer than until the time.
func (a *ipmiAttempt) wait(until time.Time) {
	select {
	case <-a.done:
	case <-time.After(time.Until(until)):
	}
}

// decides reports whether IPMI has the last word: the login works, or Redfish would fail too. A failed login over Redfish
// can lock the account, so Redfish does not get a password that IPMI has shown to be wrong.
func (a *ipmiAttempt) decides(last Protocol) bool {
	if !a.heard.Load() {
		return false
	}
	<-a.done
	return a.err == nil || last != Redfish && errors.As(a.err, new(wrongPassword))
}

// abandon ends the attempt and its session.
func (a *ipmiAttempt) abandon() {
	a.cancel()
	if <-a.done; a.err == nil {
		a.close()
	}
}

func openIPMI(ctx context.Context, t Target, op Op) (connection, error) {
	if t.Redfish != nil && t.Redfish.System != "" {
		return connection{}, fmt.Errorf("IPMI cannot address the computer system %q", t.Redfish.System)
	}
	s, login, err := connect(ctx, t, op)
	if err != nil {
		return connection{}, err
	}
	return connection{s, IPMI, login}, nil
}

// open logs in with IPMI if the BMC answers IPMI, and otherwise with Redfish. IPMI starts first. Both protocols then wait at
// the same time, so a silent BMC costs the time only once. Neither attempt changes the machine.
func open(ctx context.Context, t Target, op Op) (connection, error) {
	if t.Redfish == nil {
		return openIPMI(ctx, t, op)
	}
	if !t.Addr.Addr().IsValid() {
		return connection{}, t.validate()
	}
	start, last := time.Now(), t.Redfish.Last
	if t.Redfish.System != "" {
		last = Redfish
	}
	search, stop := context.WithCancel(ctx) // ends if the BMC is silent
	defer stop()
	ipmi := startIPMI(search, t, op)
	defer ipmi.cancel()
	r := newRedfish(t, op)
	if limit := t.Redfish.Silence; limit > 0 {
		defer time.AfterFunc(limit, func() {
			if !ipmi.heard.Load() && !r.answered.Load() {
				stop()
			}
		}).Stop()
	}
	if ipmi.wait(start.Add(leads[last])); ipmi.decides(last) {
		return ipmi.connection, ipmi.err
	}
	err := r.findBeside(search, ipmi)
	found := err == nil
	if ipmi.decides(last) {
		r.close()
		return ipmi.connection, ipmi.err
	}
	if err == nil {
		if err = r.login(ctx); err == nil {
			ipmi.abandon()
			return connection{r, Redfish, r.accepted}, nil
		}
	}
	r.close()
	if found && last != IPMI { // an answer to the second packet can still arrive
		if ipmi.wait(start.Add(longLead)); !ipmi.heard.Load() {
			ipmi.cancel()
		}
	}
	switch <-ipmi.done; {
	case ipmi.err == nil:
		return ipmi.connection, nil
	case ipmi.heard.Load() && (last != Redfish || !found):
		return connection{}, ipmi.err
	case found, errors.Is(err, ErrSlow), errors.Is(err, errTLS) && last != IPMI:
		return connection{}, err
	case ctx.Err() == nil && search.Err() != nil:
		return connection{}, fmt.Errorf("%w: no answer from %s within %s: check the cable and the address", ErrNoAnswer, t.Addr.Addr(), t.Redfish.Silence)
	case last == Redfish || !errors.Is(err, ErrNoAnswer) && !errors.Is(err, ErrNoRedfish):
		return connection{}, err
	}
	return connection{}, ipmi.err
}

// findBeside is find, which ends early if the login over IPMI succeeds.
func (r *redfish) findBeside(ctx context.Context, ipmi *ipmiAttempt) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	go func() { // ends with the function
		select {
		case <-ipmi.done:
			if ipmi.decides(r.target.Redfish.Last) {
				cancel()
			}
		case <-ctx.Done():
		}
	}()
	return r.find(ctx)
}

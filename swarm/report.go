package swarm

import (
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"net/url"
	"slices"
	"strconv"
	"time"

	"github.com/clustervision/luna/internal/sleep"
)

// errNoPredecessor is the result of a report to a head that cannot help the node.
var errNoPredecessor = errors.New("the head has no usable predecessor")

// reportLoop reports the progress to a head, and receives the predecessors for the relay, until the artifact is complete.
// After a failure it continues with the next head.
func (d *Download) reportLoop() {
	for head, failures := 0, 0; d.isIncomplete(); {
		d.mu.Lock()
		trackers := d.heads
		d.mu.Unlock()
		var err error
		pause := reportInterval
		if len(trackers) > 0 {
			pause, err = d.reportTo(trackers[head%len(trackers)])
		}
		if errors.Is(err, context.DeadlineExceeded) && head == 0 && d.relay.isNew() {
			// Kernels fill the link of the head, and one lost SYN takes the whole timeout. Another head would send a second
			// copy into the rack.
			d.relay.slowDown()
			d.relay.wait()
			pause, err = d.reportTo(trackers[0])
		}
		if err == nil {
			failures = 0
			d.waitForReport(pause)
			continue
		}
		head, failures = head+1, failures+1
		if errors.Is(err, context.DeadlineExceeded) { // the node has waited already
			d.relay.slowDown()
			continue
		}
		if failures < len(trackers) {
			continue
		}
		_ = sleep.For(d.ctx, minInterval) // no head can assign a predecessor at the moment
	}
}

// waitForReport returns after a pause, or when the head needs a report.
func (d *Download) waitForReport(pause time.Duration) {
	select {
	case <-time.After(pause):
	case <-d.relay.news:
	case <-d.ctx.Done():
	}
}

// reportTo sends a report to a head, and returns the pause until the next report. The error is nil if the head has returned a
// usable predecessor, or asks the node to wait.
func (d *Download) reportTo(tracker string) (time.Duration, error) {
	ctx, cancel := context.WithTimeout(d.ctx, d.relay.intervals(reportTimeout))
	defer cancel()
	from, failed, ahead := d.relay.report()
	_, position := d.content.available()
	r, err := d.announce(ctx, tracker, url.Values{ // a head of release 2.2.0 calls a node only with "calls"
		"numwant": {"0"}, "calls": {"1"}, "position": {strconv.Itoa(position)},
		"oldest": {strconv.Itoa(d.content.oldest())}, "ahead": {strconv.Itoa(ahead)},
		"from": {from.String()}, "failed": {failed.String()}, "link": {strconv.Itoa(d.swarm.linkTo(tracker))},
	})
	if err != nil {
		d.setError(fmt.Errorf("report to %s: %w", tracker, err))
		return 0, err
	}
	pause := min(max(time.Duration(r.Pause)*time.Millisecond, reportInterval), quietIntervals*maxReportInterval)
	if r.Wait > 0 {
		d.relay.wait()
		if len(r.Predecessors) == 0 {
			return pause, nil
		}
	}
	var predecessors []netip.AddrPort
	for _, p := range r.Predecessors {
		if addr, err := netip.ParseAddrPort(p); err == nil {
			predecessors = append(predecessors, addr)
		}
	}
	if len(predecessors) == 0 || !d.relay.set(predecessors, time.Duration(r.RelayInterval)*time.Millisecond) {
		return 0, errNoPredecessor
	}
	return pause, nil
}

// call asks a node for a report, because the node has a new predecessor. call does not wait. After an error, the node learns of the
// change with its next regular report.
func (s *Swarm) call(node netip.AddrPort, infoHash string) {
	hash, err := hex.DecodeString(infoHash)
	d := s.find(infoHash)
	if err != nil || d == nil || !d.begin() {
		return
	}
	go func() {
		defer d.wg.Done()
		dialer := net.Dialer{Timeout: announceTimeout}
		c, err := dialer.DialContext(d.ctx, "tcp", node.String())
		if err != nil {
			return
		}
		defer c.Close()
		_, _ = c.Write(slices.Concat([]byte(callGreeting), hash, make([]byte, 4)))
	}()
}

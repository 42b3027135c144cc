package swarm

import (
	"context"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

const (
	// reportInterval is the shortest interval of the relay: the unit of its timeouts and of the pauses between reports. A head with
	// many nodes, or with nodes that report late, sets a longer interval, up to maxReportInterval.
	reportInterval    = 200 * time.Millisecond
	maxReportInterval = 3 * time.Second
	// predecessorPause is how long a node does not use a predecessor after a failure.
	predecessorPause = 2 * time.Second
)

// The timeouts of the relay are numbers of intervals. So the timeouts grow with the load.
const (
	// dialTimeout is short: the node must reach the head, the last predecessor in the list, before the first predecessor is
	// usable again.
	dialTimeout = 1.5
	// frameTimeout is the time without data and heartbeats after which the successor uses a different predecessor.
	frameTimeout = 2
	// reportTimeout is short, because a failed head does not answer and the next head can take over.
	reportTimeout = 5
	// A download uses BitTorrent after silentTimeout without a predecessor that answers, or after stuckTimeout in which the
	// predecessor makes no progress. In a chain without data, only the first node has to find another source.
	silentTimeout = 7.5
	stuckTimeout  = 50
)

// relay is the state of a download by relay.
type relay struct {
	changed chan struct{} // receives a value after a change of predecessors
	news    chan struct{} // receives a value if the head needs a report at once
	sent    atomic.Int64  // bytes sent to successors

	mu           sync.Mutex
	predecessors []netip.AddrPort             // from the head, the best first
	retry        map[netip.AddrPort]time.Time // failed predecessors are not used before
	from         netip.AddrPort               // the current predecessor, if any
	ahead        int                          // pieces of the current predecessor, or 0
	change       context.CancelFunc           // ends the connection to the current predecessor
	successors   []*successor                 // replaced at each change, so the slice may be read without the lock
	interval     time.Duration                // from the head
	backoff      time.Duration                // a longer interval after timeouts of this node
	received     int64                        // bytes from predecessors
	heard        time.Time                    // of the last frame or call of wait, or of the start
	progressed   time.Time                    // like heard, without heartbeats that show no progress
}

func newRelay() *relay {
	return &relay{
		changed: make(chan struct{}, 1), news: make(chan struct{}, 1), retry: map[netip.AddrPort]time.Time{},
		change: func() {}, interval: reportInterval, heard: time.Now(), progressed: time.Now(),
	}
}

// signal sends a value to a channel with a buffer, unless a value is waiting.
func signal(c chan struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}

// intervals returns the duration of n intervals.
func (r *relay) intervals(n float64) time.Duration {
	r.mu.Lock()
	defer r.mu.Unlock()
	return time.Duration(n * float64(max(r.interval, r.backoff)))
}

// slowDown extends all timeouts of this node after a timeout. A predecessor or head that seems to be dead may only be overloaded.
func (r *relay) slowDown() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.backoff = min(2*max(r.backoff, reportInterval), maxReportInterval/2)
}

// isNew reports whether no head has assigned a predecessor yet.
func (r *relay) isNew() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return len(r.predecessors) == 0
}

// addSuccessor records a successor, and returns a function that removes the successor.
func (r *relay) addSuccessor(s *successor) (remove func()) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.successors = append(slices.Clone(r.successors), s)
	return func() {
		r.mu.Lock()
		defer r.mu.Unlock()
		r.successors = slices.DeleteFunc(slices.Clone(r.successors), func(other *successor) bool { return other == s })
	}
}

// forward sends new data to the successors.
func (r *relay) forward() {
	r.mu.Lock()
	successors := r.successors
	r.mu.Unlock()
	for _, s := range successors {
		s.forward()
	}
}

// needsPieces reports whether a successor waits for verified pieces.
func (r *relay) needsPieces() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.ContainsFunc(r.successors, func(s *successor) bool { return !s.isStream })
}

// pauses reports whether a predecessor is not used at the moment, because of a failure. The caller holds mu.
func (r *relay) pauses(p netip.AddrPort) bool { return !time.Now().After(r.retry[p]) }

// usable returns the best predecessor that does not pause, or the zero value. The caller holds mu.
func (r *relay) usable() netip.AddrPort {
	for _, p := range r.predecessors {
		if !r.pauses(p) {
			return p
		}
	}
	return netip.AddrPort{}
}

// fail records that a predecessor has failed, and is not used for a time.
func (r *relay) fail(p netip.AddrPort, pause time.Duration) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.retry[p] = time.Now().Add(pause)
}

// set records the predecessors from the head, and ends the connection to the current predecessor if a better one is
// usable. It reports whether a predecessor is usable.
func (r *relay) set(predecessors []netip.AddrPort, interval time.Duration) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.predecessors, r.interval = predecessors, min(max(interval, reportInterval), maxReportInterval)
	best := r.usable()
	if r.from.IsValid() && best.IsValid() && best != r.from {
		r.change()
	}
	signal(r.changed)
	return best.IsValid()
}

// report returns the state of the download for the head. A predecessor that no head has assigned is left out, so the head
// assigns a new one.
func (r *relay) report() (from, failed netip.AddrPort, ahead int) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if slices.Contains(r.predecessors, r.from) {
		from = r.from
	}
	if len(r.predecessors) > 0 && r.usable() != r.predecessors[0] {
		failed = r.predecessors[0]
	}
	return from, failed, r.ahead
}

// wait postpones the use of BitTorrent and HTTP, because the head knows why no data arrives.
func (r *relay) wait() { r.progress(0) }

// progress records bytes from the predecessor, and resets the timeouts.
func (r *relay) progress(bytes int) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.heard = time.Now()
	r.progressed, r.received = r.heard, r.received+int64(bytes)
}

// heartbeat records the header of a frame. ahead is the number of pieces that the predecessor has.
func (r *relay) heartbeat(ahead int) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.heard = time.Now()
	if ahead > r.ahead && r.ahead > 0 {
		r.progressed = r.heard
	}
	r.ahead = max(r.ahead, ahead)
}

// isStalled reports whether the download needs other sources than the relay.
func (r *relay) isStalled() bool {
	silent, stuck := r.intervals(silentTimeout), r.intervals(stuckTimeout)
	r.mu.Lock()
	defer r.mu.Unlock()
	return time.Since(r.heard) > silent || time.Since(r.progressed) > stuck
}

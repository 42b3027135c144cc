package installer

import (
	"context"
	"crypto/rand"
	"log/slog"
	"sync"
	"time"

	"github.com/clustervision/luna/internal/sleep"
	"github.com/clustervision/luna/plan"
)

// reporter sends reports to the heads in order. The installation does not wait for the heads. A new report replaces a queued
// report of the same stage. While no head answers, only the newest report is kept, because the heads need the current state.
type reporter struct {
	send  func(context.Context, plan.Report) error
	log   *slog.Logger
	pause time.Duration // after no head has answered

	name string // identifies this run of the installer

	mu      sync.Mutex
	last    plan.Report   // the newest report
	queue   []plan.Report // the first report may be in transmission
	changed chan struct{} // closed and replaced when queue changes
}

func newReporter(send func(context.Context, plan.Report) error, log *slog.Logger) *reporter {
	return &reporter{send: send, log: log, pause: time.Second, name: rand.Text(), changed: make(chan struct{})}
}

// add queues a report.
func (r *reporter) add(rep plan.Report) {
	r.mu.Lock()
	defer r.mu.Unlock()
	rep.Run, rep.Number = r.name, r.last.Number+1
	r.last = rep
	// The first report may be in transmission. A failure is not replaced by the next attempt.
	if n := len(r.queue); n > 1 && r.queue[n-1].Stage == rep.Stage && !r.queue[n-1].Failed {
		r.queue[n-1] = rep
	} else {
		r.queue = append(r.queue, rep)
	}
	r.notify()
}

// repeat queues the newest report again if the queue is empty.
func (r *reporter) repeat() {
	r.mu.Lock()
	defer r.mu.Unlock()
	if len(r.queue) == 0 && r.last.Number > 0 {
		r.queue = append(r.queue, r.last)
		r.notify()
	}
}

func (r *reporter) notify() {
	close(r.changed)
	r.changed = make(chan struct{})
}

// run sends reports until ctx ends.
func (r *reporter) run(ctx context.Context) {
	failed := false // the last transmission failed: only the first failure is logged
	for {
		rep, changed, ok := r.next()
		if !ok {
			select {
			case <-changed:
				continue
			case <-ctx.Done():
				return
			}
		}
		err := r.send(ctx, rep)
		if ctx.Err() != nil {
			return
		}
		if err != nil && !failed {
			r.log.Warn("no head accepts the report", "stage", rep.Stage, "err", err)
		}
		failed = err != nil
		r.sent(err == nil)
		if err != nil && sleep.For(ctx, r.pause) != nil {
			return
		}
	}
}

// next returns the next report, or a channel that is closed when the queue changes.
func (r *reporter) next() (plan.Report, <-chan struct{}, bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if len(r.queue) == 0 {
		return plan.Report{}, r.changed, false
	}
	return r.queue[0], nil, true
}

// sent removes the first report from the queue if a head has accepted the report, or if the queue has a newer report.
func (r *reporter) sent(delivered bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if delivered || len(r.queue) > 1 {
		r.queue = r.queue[1:]
		r.notify()
	}
}

// flush waits until the queue is empty or ctx ends.
func (r *reporter) flush(ctx context.Context) {
	for {
		r.mu.Lock()
		empty, changed := len(r.queue) == 0, r.changed
		r.mu.Unlock()
		if empty {
			return
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return
		}
	}
}

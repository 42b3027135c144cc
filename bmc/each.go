package bmc

import (
	"cmp"
	"context"
	"iter"
	"sync"
	"sync/atomic"
	"time"
)

// DefaultParallel is the default of [Options].Parallel.
const DefaultParallel = 128

// Options are the limits of [Each]. Zero values stand for the defaults.
type Options struct {
	// Parallel is the number of concurrent operations.
	Parallel int
	// Timeout limits the time of each operation. Default: [DefaultTimeout].
	Timeout time.Duration
}

// Outcome is the result of [Do] for one target.
type Outcome struct {
	Result
	Err error
}

// Each executes an operation on many machines concurrently. It yields the index and the outcome of every target
// exactly once, in the order in which the operations finish. When ctx ends, the remaining targets are yielded with an
// error. If the caller leaves the loop, the remaining operations are cancelled.
func Each(ctx context.Context, targets []Target, op Op, o Options) iter.Seq2[int, Outcome] {
	parallel := min(cmp.Or(o.Parallel, DefaultParallel), len(targets))
	timeout := cmp.Or(o.Timeout, DefaultTimeout)
	if op == ListPorts || op == ReadLog { // reads many resources, and a BMC can need a second for each
		timeout = cmp.Or(o.Timeout, 3*DefaultTimeout)
	}
	type result struct {
		index int
		Outcome
	}
	return func(yield func(int, Outcome) bool) {
		ctx, cancel := context.WithCancel(ctx)
		var (
			workers sync.WaitGroup
			next    atomic.Int64
			results = make(chan result, len(targets)) // buffered, so that workers never block
		)
		for range parallel {
			workers.Go(func() {
				for i := int(next.Add(1)) - 1; i < len(targets); i = int(next.Add(1)) - 1 {
					r := result{index: i}
					limited, done := context.WithTimeout(ctx, timeout)
					r.Result, r.Err = Do(limited, targets[i], op)
					done()
					results <- r
				}
			})
		}
		defer workers.Wait()
		defer cancel()
		for range targets {
			if r := <-results; !yield(r.index, r.Outcome) {
				return
			}
		}
	}
}

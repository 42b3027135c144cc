package mesh

import (
	"context"
	"log/slog"
	"sync"
	"time"

	"golang.org/x/time/rate"
)

const (
	// storeRetry is the time between two attempts to store values.
	storeRetry = time.Second
	// stopTimeout bounds the last attempt while the head stops.
	stopTimeout = 2 * time.Second
	// After storeBurst commands, a batch stores one command per second. Without the limit, a storm of 500 nodes would cause
	// several commands for each node.
	storeBurst = 5
	// Urgent is the delay for a value whose sender waits until the value is stored.
	Urgent = 100 * time.Millisecond
)

// Batch collects values of nodes and stores them in the inventory. A thousand nodes that boot together
// then need only a few commands.
type Batch[T any] struct {
	name  string // for the log
	merge func(older, newer T) T
	wake  chan struct{}

	mu     sync.Mutex
	values map[string]T // by node
	due    time.Time    // time to store the values; zero if there are none
	limit  *rate.Limiter
}

// NewBatch returns an empty batch. Merge combines two values of the same node.
func NewBatch[T any](name string, merge func(older, newer T) T) *Batch[T] {
	return &Batch[T]{name: name, merge: merge, wake: make(chan struct{}, 1), values: map[string]T{}, limit: rate.NewLimiter(1, storeBurst)}
}

// Add adds the value of a node, and never blocks. All values are stored together after the shortest delay, or after one second if
// many values are urgent.
func (b *Batch[T]) Add(node string, value T, delay time.Duration) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if older, ok := b.values[node]; ok {
		value = b.merge(older, value)
	}
	b.values[node] = value
	missing := time.Duration((1 - b.limit.Tokens()) * float64(time.Second)) // until the limit permits a command
	if due := time.Now().Add(max(delay, missing)); b.due.IsZero() || due.Before(b.due) {
		b.due = due
		select {
		case b.wake <- struct{}{}:
		default: // Run has not handled the last signal yet
		}
	}
}

// Run stores the values until ctx ends, and repeats a failed attempt every second. At the end, Run stores the remaining values
// immediately.
func (b *Batch[T]) Run(ctx context.Context, log *slog.Logger, store func(context.Context, map[string]T) error) error {
	failed := false
	for Wait(ctx, b.wake, b.delay()) {
		values := b.take(false)
		if len(values) == 0 {
			continue
		}
		err := store(ctx, values)
		if err != nil {
			if !failed && ctx.Err() == nil {
				log.Warn("values of nodes not stored yet", "values", b.name, "nodes", len(values), "err", err)
			}
			b.restore(values)
		}
		failed = err != nil
	}
	if values := b.take(true); len(values) > 0 {
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), stopTimeout)
		defer cancel()
		if err := store(ctx, values); err != nil {
			log.Warn("values of nodes lost", "values", b.name, "nodes", len(values), "err", err)
		}
	}
	return nil
}

// delay returns the time until the values must be stored.
func (b *Batch[T]) delay() time.Duration {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.due.IsZero() {
		return time.Hour // Add ends the wait
	}
	return time.Until(b.due)
}

// take returns and removes the values, if they are due or the head stops.
func (b *Batch[T]) take(stopping bool) map[string]T {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.due.IsZero() || !stopping && time.Now().Before(b.due) {
		return nil
	}
	b.limit.Reserve()
	values := b.values
	b.values, b.due = map[string]T{}, time.Time{}
	return values
}

// restore adds the values of a failed attempt to the newer values.
func (b *Batch[T]) restore(values map[string]T) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for node, newer := range b.values {
		if older, ok := values[node]; ok {
			newer = b.merge(older, newer)
		}
		values[node] = newer
	}
	b.values, b.due = values, time.Now().Add(storeRetry)
}

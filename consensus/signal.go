package consensus

import (
	"context"
	"fmt"
	"sync"
	"time"
)

// signal wakes any number of waiting goroutines. Woken goroutines read the current state. Several
// changes in a short time may cause a single wake-up.
type signal struct {
	mu sync.Mutex
	ch chan struct{}
}

// wait returns a channel that the next fire closes. Call wait before reading the state, or a
// change in between is missed.
func (s *signal) wait() <-chan struct{} {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.ch == nil {
		s.ch = make(chan struct{})
	}
	return s.ch
}

func (s *signal) fire() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.ch != nil {
		close(s.ch)
		s.ch = nil
	}
}

// watermark is an index and never decreases. Goroutines can wait until the index reaches a value.
type watermark struct {
	mu      sync.Mutex
	index   uint64
	waiters map[chan struct{}]uint64
}

func (w *watermark) get() uint64 {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.index
}

func (w *watermark) raise(index uint64) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if index <= w.index {
		return
	}
	w.index = index
	for ch, wanted := range w.waiters {
		if wanted <= index {
			close(ch)
			delete(w.waiters, ch)
		}
	}
}

func (w *watermark) wait(ctx context.Context, index uint64, closed <-chan struct{}) error {
	w.mu.Lock()
	if index <= w.index {
		w.mu.Unlock()
		return nil
	}
	ch := make(chan struct{})
	if w.waiters == nil {
		w.waiters = make(map[chan struct{}]uint64)
	}
	w.waiters[ch] = index
	w.mu.Unlock()

	defer func() {
		w.mu.Lock()
		delete(w.waiters, ch)
		w.mu.Unlock()
	}()
	select {
	case <-ch:
		return nil
	case <-closed:
		return ErrClosed
	case <-ctx.Done():
		return fmt.Errorf("this head has applied entry %d and waits for entry %d: %w", w.get(), index, context.Cause(ctx))
	}
}

// calls counts running calls without cancellation. drain waits for the end of the calls.
type calls struct {
	mu      sync.Mutex
	closing bool
	wg      sync.WaitGroup
}

// begin reports whether a new call may start. The caller must then call end.
func (c *calls) begin() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.closing {
		return false
	}
	c.wg.Add(1)
	return true
}

func (c *calls) end() { c.wg.Done() }

// drain refuses new calls and waits for running calls, up to a timeout.
func (c *calls) drain(timeout time.Duration) {
	c.mu.Lock()
	c.closing = true
	c.mu.Unlock()
	done := make(chan struct{})
	go func() { // ends with the last call
		c.wg.Wait()
		close(done)
	}()
	select {
	case <-done:
	case <-time.After(timeout):
	}
}

package cli

import (
	"context"
	"errors"
	"testing"
)

// TestInterruptWhileBlocked verifies that an interrupt ends a command that ignores the context, for
// example while reading a large file.
func TestInterruptWhileBlocked(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	stay := make(chan struct{})
	defer close(stay)
	err := orInterrupted(ctx, func() bool { return false }, func() error { <-stay; return nil })
	if !errors.Is(err, context.Canceled) {
		t.Errorf("got %v, want an interruption", err)
	}
}

// Package sleep has a pause that a context can end.
package sleep

import (
	"context"
	"time"
)

// For waits for a duration. If ctx ends first, For returns its error.
func For(ctx context.Context, d time.Duration) error {
	select {
	case <-time.After(d):
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

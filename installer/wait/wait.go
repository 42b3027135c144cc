// Package wait pauses and polls until a context ends.
package wait

import (
	"context"
	"time"
)

// For calls ready at each interval until ready returns true. After the timeout For returns false.
func For(ctx context.Context, timeout, interval time.Duration, ready func() (bool, error)) (bool, error) {
	for deadline := time.Now().Add(timeout); ; {
		if ok, err := ready(); ok || err != nil {
			return ok, err
		}
		if time.Now().After(deadline) {
			return false, nil
		}
		if err := Sleep(ctx, interval); err != nil {
			return false, err
		}
	}
}

// Sleep waits for d. If ctx ends before, Sleep returns the cause.
func Sleep(ctx context.Context, d time.Duration) error {
	timer := time.NewTimer(d)
	defer timer.Stop()
	select {
	case <-timer.C:
		return nil
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

// Package wait polls until a condition holds.
package wait

import (
	"context"
	"time"

	"github.com/clustervision/luna/internal/sleep"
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
		if sleep.For(ctx, interval) != nil {
			return false, context.Cause(ctx)
		}
	}
}

package mesh

import (
	"context"
	"errors"
	"log/slog"
	"maps"
	"testing"
	"testing/synctest"
	"time"
)

// TestBatch: values are stored together, a failed attempt is repeated with newer values, and the end of Run stores the remaining
// values.
func TestBatch(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithCancel(t.Context())
		b := NewBatch("test", func(older, newer string) string { return older + newer })
		var attempts []map[string]string
		go func() {
			_ = b.Run(ctx, slog.New(slog.DiscardHandler), func(ctx context.Context, values map[string]string) error {
				if ctx.Err() != nil {
					t.Error("the context of an attempt has ended")
				}
				attempts = append(attempts, maps.Clone(values))
				if len(attempts) == 1 {
					b.Add("node001", "c", Urgent)
					return errors.New("no leader")
				}
				return nil
			})
		}()
		b.Add("node001", "a", time.Second)
		b.Add("node001", "b", time.Second)
		b.Add("node002", "x", time.Second)
		time.Sleep(5 * time.Second) // of the test's clock
		b.Add("node003", "y", time.Minute)
		synctest.Wait()
		cancel()
		synctest.Wait()
		want := []map[string]string{{"node001": "ab", "node002": "x"}, {"node001": "abc", "node002": "x"}, {"node003": "y"}}
		for i, values := range want {
			if i >= len(attempts) || !maps.Equal(attempts[i], values) {
				t.Errorf("attempt %d: %v, want %v", i+1, attempts, values)
			}
		}
	})
}

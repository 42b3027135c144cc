package consensus

import (
	"log/slog"
	"testing"
	"testing/synctest"
	"time"
)

// TestSlowWrite verifies that the timeout of a write grows with its size.
func TestSlowWrite(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := newDisk("raft.db", slog.New(slog.DiscardHandler))
		defer d.close()
		for size, fails := range map[int]bool{1000: true, 24 << 20: false} {
			_ = d.write(size, func() error {
				time.Sleep(10 * time.Second)
				if err := d.DiskError(); (err != nil) != fails {
					t.Errorf("after 10 s for %d bytes: %v", size, err)
				}
				return nil
			})
		}
	})
}

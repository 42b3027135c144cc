package upgrade

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/internal/soak"
	"github.com/clustervision/luna/test/lab/labtest"
	"github.com/clustervision/luna/test/site"
)

const (
	// changeCount is the number of changes needed to remove old entries from the Raft log of the
	// heads. The number exceeds the sum of the snapshot threshold and trailingLogs in package
	// consensus.
	changeCount = 20_000
	// snapshotTimeout limits the wait for a snapshot. Raft checks the snapshot threshold every two
	// to four minutes.
	snapshotTimeout = 6 * time.Minute
)

// TestSnapshotBetweenReleases verifies that heads of both releases can read the snapshot of a
// leader of the opposite release. A leader sends a snapshot to a head after a long absence.
func TestSnapshotBetweenReleases(t *testing.T) {
	soak.Only(t, "takes ten minutes, because heads write snapshots every two to four minutes")
	ctx := labtest.Context(t, 40*time.Minute)
	m := newMesh(ctx, t)
	h1, h2, h3 := m.Heads[0], m.Heads[1], m.Heads[2]

	must(t, h1.Agent.Stop(syscall.SIGTERM, 20*time.Second))
	m.flood(ctx, t, h2, h3)
	h1.Bin = ""
	must(t, h1.Start(ctx))
	must(t, m.Settle(ctx))
	m.write(ctx, t)
	checkReceivedSnapshot(t, h1)

	m.upgrade(ctx, t, h2) // h2 has a local snapshot written by the old release
	m.waitForLeader(ctx, t, false)
	h4 := m.add(ctx, t) // a new head needs a snapshot from the leader
	h4.Bin = m.old
	must(t, h4.Start(ctx))
	must(t, m.join(ctx, t, h4, h3))
	must(t, m.Settle(ctx))
	m.write(ctx, t)
	checkReceivedSnapshot(t, h4)
	m.testMixedReleases(ctx, t)

	m.upgrade(ctx, t, h3)
	m.upgrade(ctx, t, h4)
	waitForNewFormat(ctx, t, m.Heads...)
	m.write(ctx, t)
	m.waitForDHCP(ctx, t)
}

// snapshots returns the snapshot directory of a head.
func snapshots(h *site.Head) string { return filepath.Join(h.Dir(), "raft", "snapshots") }

// flood makes changeCount changes and waits until the given heads have written snapshots.
func (m *mesh) flood(ctx context.Context, t *testing.T, heads ...*site.Head) {
	t.Helper()
	began := time.Now()
	work, ctx := errgroup.WithContext(ctx)
	for i := range 64 {
		h := heads[i%len(heads)]
		c := socket(h)
		work.Go(func() error {
			for j := range changeCount / 64 {
				if _, err := c.Change(ctx, "node", fmt.Sprintf("node%03d", 1+i%10), map[string]any{"service": j%2 == 0}, api.Edit{}); err != nil {
					return fmt.Errorf("change %d through %s: %w", j, h.Name, err)
				}
			}
			return nil
		})
	}
	must(t, work.Wait())
	t.Logf("%d changes in %.1f s", changeCount, time.Since(began).Seconds())
	must(t, site.Until(t.Context(), snapshotTimeout, "the heads have written snapshots", func() error {
		for _, h := range heads {
			if err := checkSnapshot(h); err != nil {
				return err
			}
		}
		return nil
	}))
}

// checkSnapshot returns an error if the head has no snapshot.
func checkSnapshot(h *site.Head) error {
	names, err := os.ReadDir(snapshots(h))
	if err != nil {
		return err
	}
	for _, n := range names {
		if n.IsDir() && !strings.HasSuffix(n.Name(), ".tmp") {
			return nil
		}
	}
	return errors.New(h.Name + " has no snapshot")
}

// checkReceivedSnapshot verifies that the head received a snapshot from the leader. The head has
// not run long enough to write a snapshot.
func checkReceivedSnapshot(t *testing.T, h *site.Head) {
	t.Helper()
	if err := checkSnapshot(h); err != nil {
		t.Errorf("%v: the leader sent log entries instead of a snapshot, so the test is not valid", err)
	}
}

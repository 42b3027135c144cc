package images

import (
	"context"
	"log/slog"
	"slices"
	"time"

	"golang.org/x/time/rate"

	"github.com/clustervision/luna/agent/mesh"
	"github.com/clustervision/luna/image/artifact"
)

const (
	// scrubInterval is the time between two verifications of an artifact.
	scrubInterval = 24 * time.Hour
	// scrubRate is the reading speed in bytes per second: a tenth of a hard disk, or 1.7 TB a day.
	scrubRate = 20 << 20
	// scrubRetry is the time until the next attempt after an error without proof of damage.
	scrubRetry = 10 * time.Minute
)

// scrubber verifies every artifact of a store after the start of the agent, and then once a day. A power
// cut damages files, and the agent starts after each power cut.
type scrubber struct {
	store    *artifact.Store
	busy     func() bool                      // while true, reading waits
	damaged  func(sha256 string, cause error) // called for each damaged artifact
	log      *slog.Logger
	limit    *rate.Limiter        // in bytes
	tick     time.Duration        // between checks of the store, and of busy
	verified map[string]time.Time // by SHA-256: the last verification, or the first sight of a new artifact
}

// newScrubber returns a scrubber for the present artifacts.
func newScrubber(store *artifact.Store, log *slog.Logger) *scrubber {
	s := &scrubber{
		store: store, log: log, busy: func() bool { return false }, damaged: func(string, error) {},
		limit: rate.NewLimiter(scrubRate, scrubRate), tick: time.Second, verified: map[string]time.Time{},
	}
	for _, sum := range s.list() {
		s.verified[sum] = time.Time{}
	}
	return s
}

func (s *scrubber) list() []string {
	sums, err := s.store.List()
	if err != nil {
		s.log.Warn("cannot list the artifacts", "err", err)
	}
	return sums
}

// Run verifies artifacts until ctx ends.
func (s *scrubber) Run(ctx context.Context) error {
	for ok := true; ok; ok = mesh.Sleep(ctx, s.tick) {
		sum := s.due(time.Now())
		if sum == "" {
			continue
		}
		err := s.store.Scrub(ctx, sum, s.pace)
		switch {
		case ctx.Err() != nil:
		case err == nil:
			s.verified[sum] = time.Now()
			s.log.Debug("artifact verified", "file", sum)
		case artifact.IsDamage(err):
			delete(s.verified, sum) // the next file with the same name is a new download
			s.damaged(sum, err)
		default:
			s.verified[sum] = time.Now().Add(scrubRetry - scrubInterval)
			s.log.Warn("cannot verify an artifact now", "file", sum, "err", err)
		}
	}
	return nil
}

// due returns the artifact with the oldest verification, or "" if every verification is recent. A new
// artifact was verified while it was written.
func (s *scrubber) due(now time.Time) string {
	sums, oldest := s.list(), ""
	for _, sum := range sums {
		if !s.store.Has(sum) {
			continue // a damaged file on a read-only disk
		}
		at, known := s.verified[sum]
		if !known {
			s.verified[sum] = now
			continue
		}
		// After the clock was set back, the age is negative.
		if age := now.Sub(at); age >= 0 && age < scrubInterval {
			continue
		}
		if oldest == "" || at.Before(s.verified[oldest]) {
			oldest = sum
		}
	}
	for sum := range s.verified {
		if !slices.Contains(sums, sum) {
			delete(s.verified, sum)
		}
	}
	return oldest
}

// pace waits while the disk is busy, and limits the reading speed.
func (s *scrubber) pace(ctx context.Context, bytes int) error {
	for s.busy() {
		if !mesh.Sleep(ctx, s.tick) {
			return ctx.Err()
		}
	}
	return s.limit.WaitN(ctx, bytes)
}

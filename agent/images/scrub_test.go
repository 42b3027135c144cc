package images

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"golang.org/x/time/rate"

	"github.com/clustervision/luna/image/artifact"
)

// runningScrubber is a fast scrubber, and records the damage and the log lines.
type runningScrubber struct {
	*scrubber
	stop func()

	mu     sync.Mutex
	errors map[string]error
	log    bytes.Buffer
}

func (r *runningScrubber) Write(b []byte) (int, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.log.Write(b)
}

// waitVerified waits until the log reports an intact artifact.
func (r *runningScrubber) waitVerified(t *testing.T, sum string) {
	t.Helper()
	wait(t, "verification of "+sum, func() bool {
		r.mu.Lock()
		defer r.mu.Unlock()
		return strings.Contains(r.log.String(), sum)
	})
}

// waitDamaged waits until an artifact is reported as damaged.
func (r *runningScrubber) waitDamaged(t *testing.T, sum string) {
	t.Helper()
	wait(t, "damage of "+sum, func() bool {
		r.mu.Lock()
		defer r.mu.Unlock()
		return r.errors[sum] != nil
	})
}

func startScrubber(t *testing.T, store *artifact.Store, busy func() bool) *runningScrubber {
	t.Helper()
	r := &runningScrubber{errors: map[string]error{}}
	r.scrubber = newScrubber(store, slog.New(slog.NewTextHandler(r, &slog.HandlerOptions{Level: slog.LevelDebug})))
	r.tick, r.limit = time.Millisecond, rate.NewLimiter(rate.Inf, 1<<20)
	if busy != nil {
		r.busy = busy
	}
	r.scrubber.damaged = func(sum string, err error) {
		_, _ = store.SetAside(sum)
		r.mu.Lock()
		defer r.mu.Unlock()
		r.errors[sum] = err
	}
	ctx, cancel := context.WithCancel(t.Context())
	done := make(chan error, 1)
	go func() { done <- r.Run(ctx) }()
	r.stop = func() {
		cancel()
		if err := <-done; err != nil {
			t.Error(err)
		}
	}
	return r
}

// newStore returns a store with n artifacts of a few megabytes.
func newStore(t *testing.T, n int) (s *artifact.Store, sums []string) {
	t.Helper()
	s, err := artifact.Open(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	for i := range n {
		f, err := s.Create()
		if err == nil {
			_, err = f.Write(bytes.Repeat([]byte(fmt.Sprintf("artifact %d", i)), 300_000))
		}
		if err != nil {
			t.Fatal(err)
		}
		sum, err := s.Commit(t.Context(), f)
		if err != nil {
			t.Fatal(err)
		}
		sums = append(sums, sum)
	}
	return s, sums
}

// corrupt changes a byte of a file in place.
func corrupt(t *testing.T, path string) {
	t.Helper()
	f, err := os.OpenFile(path, os.O_RDWR, 0)
	if err == nil {
		_, err = f.WriteAt([]byte{0}, 1<<20+1)
		err = errors.Join(err, f.Close())
	}
	if err != nil {
		t.Fatal(err)
	}
}

func wait(t *testing.T, event string, happened func() bool) {
	t.Helper()
	for deadline := time.Now().Add(20 * time.Second); !happened(); {
		if time.Now().After(deadline) {
			t.Fatalf("not within 20 s: %s", event)
		}
		time.Sleep(time.Millisecond)
	}
}

func TestScrub(t *testing.T) {
	store, sums := newStore(t, 3)
	corrupt(t, store.Path(sums[1]))
	s := startScrubber(t, store, nil)
	s.waitDamaged(t, sums[1])
	s.waitVerified(t, sums[0])
	s.waitVerified(t, sums[2])
	s.stop()
	if !errors.Is(s.errors[sums[1]], artifact.ErrMismatch) || len(s.errors) != 1 || store.Has(sums[1]) {
		t.Errorf("damaged: %v", s.errors)
	}
}

func TestScrubWaitsWhileTheDiskIsBusy(t *testing.T) {
	store, sums := newStore(t, 1)
	corrupt(t, store.Path(sums[0]))
	var busy atomic.Bool
	busy.Store(true)
	asked := make(chan struct{}, 1000)
	s := startScrubber(t, store, func() bool {
		select {
		case asked <- struct{}{}:
		default:
		}
		return busy.Load()
	})
	for range 20 {
		<-asked
	}
	s.mu.Lock()
	if len(s.errors) != 0 {
		t.Error("the scrubber has read from a busy disk")
	}
	s.mu.Unlock()
	busy.Store(false)
	s.waitDamaged(t, sums[0])
	s.stop()
}

func TestScrubDue(t *testing.T) {
	store, sums := newStore(t, 4)
	now := time.Now()
	s := newScrubber(store, slog.New(slog.DiscardHandler))
	for name, tt := range map[string]struct {
		ages []time.Duration // since the last verification; missing for a new artifact
		want string
	}{
		"recent verifications":      {[]time.Duration{time.Hour, 2 * time.Hour, 23 * time.Hour, 0}, ""},
		"two old verifications":     {[]time.Duration{time.Hour, 25 * time.Hour, 26 * time.Hour, 0}, sums[2]},
		"new artifacts":             {nil, ""},
		"a clock that was set back": {[]time.Duration{time.Hour, -time.Hour, 0, 0}, sums[1]},
		"retry after an error":      {[]time.Duration{scrubInterval - scrubRetry, 0, 0, 0}, ""},
	} {
		t.Run(name, func(t *testing.T) {
			s.verified = map[string]time.Time{"deleted": now}
			for i, age := range tt.ages {
				s.verified[sums[i]] = now.Add(-age)
			}
			if got := s.due(now); got != tt.want {
				t.Errorf("got %s, want %s", got, tt.want)
			}
			if _, ok := s.verified["deleted"]; ok || len(s.verified) != len(sums) {
				t.Errorf("verified: %v", s.verified)
			}
		})
	}
}

func TestScrubRate(t *testing.T) {
	store, _ := newStore(t, 0)
	s := newScrubber(store, slog.New(slog.DiscardHandler))
	if s.limit.Limit() != scrubRate || s.limit.Burst() > scrubRate {
		t.Errorf("rate %v, burst %d", s.limit.Limit(), s.limit.Burst())
	}
	if err := s.pace(t.Context(), 1<<20); err != nil {
		t.Error(err)
	}
}

package boot

import (
	"context"
	"errors"
	"io"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

// TestQueueState verifies when nodes wait for their kernel, and when images wait for kernels.
func TestQueueState(t *testing.T) {
	for name, tt := range map[string]struct {
		rates   []float64
		size    int64
		after   time.Duration
		waiting int
		busy    bool
	}{
		"a single node":            {machines(1, gigabit), 500e6, 3 * time.Second, 0, false},
		"two nodes":                {machines(2, gigabit), 500e6, 3 * time.Second, 0, true},
		"after the downloads":      {machines(2, gigabit), 21e6, 400 * time.Millisecond, 0, false},
		"slow nodes":               {machines(5, slowRate), 21e6, time.Second, 0, false},
		"dead nodes":               {machines(5, deadRate), 21e6, time.Second, 0, false},
		"only slow nodes are left": {machines(5, gigabit, slowRate, deadRate), 21e6, 3 * time.Second, 0, false},
		"more nodes than slots":    {machines(300, gigabit), 4e6, 5 * time.Second, 300 - maxDownloads, true},
		"slow nodes in all slots":  {machines(300, slowRate/50), 1e6, 3 * time.Second, 0, false},
		"endless downloads":        {machines(2, gigabit/5), 4e9, busyTime, 0, false},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := storm{t: t, queue: new(Queue), head: link{rate: gigabit}}
				s.start(machines(6, gigabit), 21e6) // an earlier boot shows the rate of the link
				<-time.After(time.Hour)
				s.start(tt.rates, tt.size)
				<-time.After(tt.after)
				if got := len(s.queue.Waiting()); got != tt.waiting {
					t.Errorf("%d nodes wait, want %d", got, tt.waiting)
				}
				if got := s.queue.Busy(); got != tt.busy {
					t.Errorf("busy: %v, want %v", got, tt.busy)
				}
				s.Wait()
				if len(s.queue.slots)+len(s.queue.nodes) > 0 {
					t.Error("the queue is not empty after the downloads")
				}
			})
		})
	}
}

// TestFullQueue sends a request while all slots are taken by nodes that download again and again.
func TestFullQueue(t *testing.T) {
	const file = "the content of a kernel, with more bytes than seconds of waiting"
	for name, tt := range map[string]struct {
		node    int
		timeout time.Duration
		waits   bool
		body    string
		err     error
	}{
		"a further node":             {999, 6 * time.Second, true, file, nil},
		"a node that gives up":       {999, 2500 * time.Millisecond, true, file[:2], context.DeadlineExceeded},
		"a second request of a node": {0, time.Minute, false, file, nil},
		"no node":                    {2000, time.Minute, false, file, nil},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := storm{t: t, queue: new(Queue), head: link{rate: gigabit}}
				defer s.Wait()
				s.start(machines(maxDownloads, gigabit), 2e6, 2e6, 2e6) // 4 s for each file
				ctx, cancel := context.WithTimeout(t.Context(), tt.timeout)
				defer cancel()
				began := time.Now()
				got := httptest.NewRecorder()
				w := s.queue.Response(got, stormRequest(tt.node).WithContext(ctx), stormInventory())
				n, err := io.Copy(w, struct{ io.Reader }{strings.NewReader(file)})
				if !errors.Is(err, tt.err) || got.Body.String() != tt.body || int(n) != len(tt.body) {
					t.Errorf("got %d bytes, %q, %v", n, got.Body, err)
				}
				if waited := time.Since(began); waited > 0 != tt.waits {
					t.Errorf("the request has waited for %s", waited)
				}
			})
		})
	}
}

func TestNextBlock(t *testing.T) {
	for name, tt := range map[string]struct {
		position int64
		elapsed  time.Duration
		want     int64
	}{
		"only the buffer is filled": {bufferedSize, 0, blockSize},
		"10 Mbit/s":                 {bufferedSize + gigabit/100, time.Second, blockSize},
		"1 Gbit/s":                  {bufferedSize + gigabit, time.Second, gigabit / 20},
		"a burst":                   {bufferedSize + blockSize, 0, 10 * blockSize},
	} {
		if got := nextBlock(tt.position, tt.elapsed); got != tt.want {
			t.Errorf("%s: got %d, want %d", name, got, tt.want)
		}
	}
}

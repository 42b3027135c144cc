package boot

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/clustervision/luna/inventory"
)

const (
	kernelSize = 8 << 20
	initrdSize = 47 << 20
	gigabit    = 125e6 // bytes per second
)

// link transmits the blocks of all writers in turn, so each writer gets an equal share of the rate.
type link struct {
	busy chan struct{}
	rate float64
}

func (l *link) send(n int) {
	l.busy <- struct{}{}
	<-time.After(time.Duration(float64(n) / l.rate * float64(time.Second)))
	<-l.busy
}

// machine is the response to a machine in a simulated network.
type machine struct {
	http.ResponseWriter
	head *link
	rate float64 // of the own link; 0: the machine is off
	last time.Time
	gap  time.Duration // longest time without progress
}

func (m *machine) Write(p []byte) (int, error) {
	start := time.Now()
	m.gap = max(m.gap, start.Sub(m.last))
	if m.rate == 0 {
		<-time.After(30 * time.Second) // the kernel closes the connection
		return 0, io.ErrClosedPipe
	}
	m.head.send(len(p))
	<-time.After(time.Duration(float64(len(p))/m.rate*float64(time.Second)) - time.Since(start))
	m.last = time.Now()
	return len(p), nil
}

// storm boots machines at the same time, and returns the mean time and the longest time of the machines with the
// fastest link. rates has the link rates of the machines. Without a queue, the head serves all machines at once.
func storm(t *testing.T, queue *Queue, head float64, rates []float64) (mean, last time.Duration) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		l := &link{make(chan struct{}, 1), head}
		var (
			all   sync.WaitGroup
			mu    sync.Mutex
			times []time.Duration
		)
		for i, rate := range rates {
			all.Go(func() {
				// The last machine arrives first. Some other orders exceed the limits of the test: see DESIGN.md.
				<-time.After(time.Duration((i+1)%len(rates)) * time.Microsecond)
				start := time.Now()
				m := &machine{ResponseWriter: httptest.NewRecorder(), head: l, rate: rate, last: start}
				r := httptest.NewRequest(http.MethodGet, "/", nil)
				r.RemoteAddr = fmt.Sprintf("10.30.%d.%d:1024", i%4, i)
				for _, size := range []int64{kernelSize, initrdSize} {
					var w io.Writer = struct{ io.Writer }{m}
					if queue != nil {
						w = queue.Response(m, r, inventory.Empty())
					}
					if _, err := io.Copy(w, io.LimitReader(zeros{}, size)); err != nil {
						return
					}
					<-time.After(5 * time.Millisecond) // the next request
				}
				mu.Lock()
				defer mu.Unlock()
				if rate == slices.Max(rates) {
					times = append(times, time.Since(start))
				}
				if m.gap > 4*time.Second {
					t.Errorf("machine %d made no progress for %s: iPXE cancels the download after 8 s", i, m.gap)
				}
			})
		}
		all.Wait()
		for _, d := range times {
			mean += d / time.Duration(len(times))
			last = max(last, d)
		}
	})
	return mean, last
}

type zeros struct{}

func (zeros) Read(p []byte) (int, error) { return len(p), nil }

// TestBootStorm compares downloads through the Queue with downloads without a limit.
func TestBootStorm(t *testing.T) {
	same := func(n int) []float64 { return slices.Repeat([]float64{gigabit}, n) }
	for name, tt := range map[string]struct {
		head               float64
		rates              []float64
		maxMean, maxLatest float64 // relative to the head without a queue
	}{
		"equal links":           {gigabit, same(36), 0.57, 1.02},
		"12 machines":           {gigabit, same(12), 0.65, 1.02},
		"a head with 15 Gbit/s": {15 * gigabit, same(64), 0.9, 1.1},
		"slow and dead machines": {
			gigabit, append(slices.Repeat([]float64{0, gigabit / 50}, 5), same(36)...), 0.65, 1.05,
		},
		"a single machine": {gigabit, same(1), 1, 1},
	} {
		t.Run(name, func(t *testing.T) {
			allMean, allLast := storm(t, nil, tt.head, tt.rates)
			mean, last := storm(t, new(Queue), tt.head, tt.rates)
			t.Logf("without a queue: mean %.1f s, last %.1f s; with the queue: mean %.1f s, last %.1f s", allMean.Seconds(), allLast.Seconds(), mean.Seconds(), last.Seconds())
			if ratio := float64(mean) / float64(allMean); ratio > tt.maxMean {
				t.Errorf("the mean time is %.2f of the time without a queue, want at most %.2f", ratio, tt.maxMean)
			}
			if ratio := float64(last) / float64(allLast); ratio > tt.maxLatest {
				t.Errorf("the time of the last machine is %.2f of the time without a queue, want at most %.2f", ratio, tt.maxLatest)
			}
		})
	}
}

// TestQueueOrder verifies that nodes are admitted before unknown machines, and that racks take turns.
func TestQueueOrder(t *testing.T) {
	var queue Queue
	var clients, order []*client
	names := []string{}
	enter := func(c *client) {
		if c.running && !slices.Contains(order, c) {
			order, names = append(order, c), append(names, c.node)
		}
	}
	for i, c := range []client{{node: "a1", rack: "a"}, {node: "a2", rack: "a"}, {rack: "c"}, {node: "a3", rack: "a"}, {node: "a4", rack: "a"}, {node: "b1", rack: "b"}, {node: "b2", rack: "b"}} {
		clients = append(clients, queue.enter(netip.AddrFrom4([4]byte{10, 30, 0, byte(i)}), c))
		enter(clients[i])
	}
	if waiting := queue.Waiting(); len(waiting) != 4 || !queue.Busy() {
		t.Errorf("waiting nodes: %v, busy: %v", waiting, queue.Busy())
	}
	queue.start = queue.start.Add(-busyTime)
	if queue.Busy() {
		t.Error("the queue is still busy after the longest time")
	}
	for i := 0; i < len(order); i++ {
		queue.leave(order[i])
		for _, c := range clients {
			enter(c)
		}
	}
	if want := []string{"a1", "a2", "b1", "a3", "b2", "a4", ""}; !slices.Equal(names, want) {
		t.Errorf("admitted %q, want %q", names, want)
	}
	if queue.Busy() {
		t.Error("the queue is busy without downloads")
	}
}

// TestEndlessDownloads verifies that machines that download again and again do not block a waiting machine.
func TestEndlessDownloads(t *testing.T) {
	var queue Queue
	download := func(i byte) *client {
		return queue.enter(netip.AddrFrom4([4]byte{10, 30, 0, i}), client{node: "n", rack: "r"})
	}
	endless := []*client{download(0), download(1)}
	waiting := download(2)
	for range maxRequests {
		for i, c := range endless {
			next := download(byte(i)) // before the end of the last download
			queue.leave(c)
			endless[i] = next
		}
	}
	if !waiting.running {
		t.Error("the machine still waits")
	}
}

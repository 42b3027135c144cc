package boot

import (
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/clustervision/luna/internal/soak"
	"github.com/clustervision/luna/inventory"
)

// Rates of links in bytes per second.
const (
	gigabit  = 125e6
	slowRate = gigabit / 50
	deadRate = 0
)

// link transmits the blocks of all writers in turn, so each writer gets an equal share of the rate.
type link struct {
	rate float64
	mu   sync.Mutex
	free time.Time // end of the last block
}

// reserve returns the time until the link has sent n more bytes.
func (l *link) reserve(n int64) time.Duration {
	l.mu.Lock()
	defer l.mu.Unlock()
	delay := max(0, time.Until(l.free)) + transferTime(n, l.rate)
	l.free = time.Now().Add(delay)
	return delay
}

func transferTime(n int64, rate float64) time.Duration {
	return time.Duration(float64(n) / rate * float64(time.Second))
}

// machine is the response to a machine in a simulated network.
type machine struct {
	http.ResponseWriter
	head *link
	rate float64 // of the own link
	last time.Time
	gap  time.Duration // longest time without progress
}

// ReadFrom takes the time of a body, without copying data.
func (m *machine) ReadFrom(body io.Reader) (int64, error) {
	if m.rate == deadRate {
		<-time.After(30 * time.Second) // the kernel closes the connection
		return 0, io.ErrClosedPipe
	}
	size := body.(*io.LimitedReader).N
	for rest := size; rest > 0; rest -= blockSize {
		n := min(rest, blockSize)
		time.Sleep(max(m.head.reserve(n), transferTime(n, m.rate)))
		m.gap = max(m.gap, time.Since(m.last))
		m.last = time.Now()
	}
	return size, nil
}

func stormAddress(node int) netip.Addr {
	return netip.AddrFrom4([4]byte{10, 30, byte(10 + node/256), byte(node)})
}

func stormMAC(node int) inventory.MAC {
	return inventory.MAC(fmt.Sprintf("52:54:00:01:%02x:%02x", node/256, node%256))
}

func stormRequest(node int) *http.Request {
	return &http.Request{RemoteAddr: stormAddress(node).String() + ":1024"}
}

// stormInventory returns the fixture with the further nodes n0 to n999.
var stormInventory = sync.OnceValue(func() *inventory.Inventory {
	inv := fixture()
	first, _ := inv.Node("node001")
	tx := inv.Begin()
	for i := range 1000 {
		id := inventory.ID(1000 + i)
		tx.Put(&inventory.Node{ID: id, Name: fmt.Sprint("n", i), Group: first.Group, MAC: stormMAC(i)})
		tx.Put(&inventory.Owner{Addr: stormAddress(i), Type: inventory.OwnerNode, ID: id})
	}
	return tx.Commit(2)
})

// storm is a head with simulated machines, inside of synctest.Test.
type storm struct {
	sync.WaitGroup
	t     *testing.T
	queue *Queue // nil: the head serves all machines at once
	head  link
	ends  []*time.Time // of the machines
}

// start starts a machine for each rate, in this order. Each machine downloads files with the sizes.
func (s *storm) start(rates []float64, sizes ...int64) {
	for _, rate := range rates {
		r := stormRequest(len(s.ends))
		m := &machine{ResponseWriter: httptest.NewRecorder(), head: &s.head, rate: rate, last: time.Now()}
		s.ends = append(s.ends, &m.last)
		s.Go(func() { s.download(m, r, sizes) })
		<-time.After(time.Microsecond)
	}
}

func (s *storm) download(m *machine, r *http.Request, sizes []int64) {
	for _, size := range sizes {
		var w io.Writer = m
		if s.queue != nil {
			w = s.queue.Response(m, r, stormInventory())
		}
		if _, err := io.Copy(w, io.LimitReader(nil, size)); err != nil {
			return
		}
		<-time.After(5 * time.Millisecond) // the next request
	}
	if m.gap > 4*time.Second {
		s.t.Errorf("%s made no progress for %s: iPXE cancels the download after 8 s", r.RemoteAddr, m.gap)
	}
}

// lastFast returns the time until all machines with the fastest link have downloaded the files.
func lastFast(t *testing.T, queue *Queue, head float64, rates []float64, sizes []int64) (last time.Duration) {
	synctest.Test(t, func(t *testing.T) {
		began := time.Now()
		s := storm{t: t, queue: queue, head: link{rate: head}}
		s.start(rates, sizes...)
		s.Wait()
		fastest := slices.Max(rates)
		for i, end := range s.ends {
			if rates[i] == fastest {
				last = max(last, end.Sub(began))
			}
		}
	})
	return last
}

func machines(n int, rates ...float64) []float64 { return slices.Repeat(rates, n) }

// TestBootStorm compares downloads through the Queue with downloads without a limit. In the first order, the slow and
// dead machines arrive first. The other orders are random.
func TestBootStorm(t *testing.T) {
	complete := []int64{8 << 20, 47 << 20}
	small := []int64{12e6, 9e6}
	orders := soak.Rounds(5, 100)
	for name, tt := range map[string]struct {
		head   float64
		rates  []float64
		sizes  []int64
		orders int
		limit  float64 // for the last fast machine, relative to the head without a queue
	}{
		"a single machine":       {gigabit, machines(1, gigabit), complete, 1, 1},
		"equal links":            {gigabit, machines(36, gigabit), complete, 1, 1},
		"1,000 machines":         {gigabit, machines(1000, gigabit), small, 1, 1.02},
		"a head with 15 Gbit/s":  {15 * gigabit, machines(400, gigabit), small, 1, 1.02},
		"slow and dead machines": {gigabit, append(machines(5, deadRate, slowRate), machines(36, gigabit)...), small, orders, 1.05},
		"dead machines in all slots": {
			gigabit, append(machines(300, deadRate), machines(100, gigabit)...), small, 3, 1.1,
		},
		"400 machines with a tenth of the sizes and rates": {
			gigabit / 10, append(machines(40, deadRate, slowRate/10), machines(320, gigabit/10)...), []int64{12e5, 9e5}, orders, 1.1,
		},
	} {
		t.Run(name, func(t *testing.T) {
			random := rand.New(rand.NewPCG(1, 1))
			worst := 0.0
			for range tt.orders {
				without := lastFast(t, nil, tt.head, tt.rates, tt.sizes)
				with := lastFast(t, new(Queue), tt.head, tt.rates, tt.sizes)
				worst = max(worst, float64(with)/float64(without))
				random.Shuffle(len(tt.rates), func(i, j int) { tt.rates[i], tt.rates[j] = tt.rates[j], tt.rates[i] })
			}
			t.Logf("in the worst order, the last fast machine needs %.2f of the time without a queue", worst)
			if worst > tt.limit {
				t.Errorf("want at most %.2f", tt.limit)
			}
		})
	}
}

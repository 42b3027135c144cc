package boot

import (
	"cmp"
	"context"
	"errors"
	"io"
	"math"
	"net/http"
	"net/netip"
	"sync"
	"time"

	"github.com/clustervision/luna/inventory"
)

// Queue limits how many machines download kernels and initrds from the local head at the same time.
//
// Without a limit, hundreds of machines share the link of the head, and all of them finish at the end. With the limit,
// the first machines finish early, the last machine finishes at the same time as before, and the mean time is almost
// halved.
//
// The limit adapts to the link: the Queue doubles the limit as long as this increases the total rate. A machine
// that receives far less than the fastest machine does not count, so a slow or dead machine rarely delays others.
//
// The zero value is an empty queue.
type Queue struct {
	mu      sync.Mutex
	clients map[netip.Addr]*client // the machines since the last time without requests
	open    int                    // number of open requests
	racks   map[string]int         // when each rack had its last admission, as a value of events
	events  int                    // number of arrivals and first admissions
	limit   int
	start   time.Time // end of the last time without requests

	// The present measurement.
	began time.Time
	sent  int64
	best  float64 // the highest total rate of the last measurements, in bytes per second
	trial bool    // the limit was doubled after the last measurement
}

const (
	// firstLimit is the limit before the first measurement. A single download has pauses between its requests.
	firstLimit = 2
	// A measurement ends when the machines have received measuredSize each, or after measuredTime.
	measuredSize = 2 << 20
	measuredTime = 2 * time.Second
	// keepAlive is the interval in which a waiting machine receives a byte. iPXE cancels a download after 8 s without
	// progress: see boot.ipxe.
	keepAlive = time.Second
	// blockSize is the number of bytes between two checks of the queue.
	blockSize = 64 << 10
	// busyTime is the time after the start of a storm in which images wait for kernels. A machine with endless downloads must not
	// stop the images.
	busyTime = 2 * time.Minute
	// maxRequests is the number of requests of a machine before the machine must wait again: the kernel, the initrd, and a
	// repetition of both. So machines with endless downloads cannot block the queue.
	maxRequests = 4
)

// client is a machine with downloads. All machines behind a router with address translation are the same client.
type client struct {
	node     string        // empty for a machine that is no node
	rack     string        // machines in the same rack share a link to the heads
	arrival  int           // as a value of Queue.events
	since    time.Time     // time of the arrival, and later of the last admission
	requests int           // number of all requests
	open     int           // number of open requests
	turn     int           // first admission, as a value of Queue.events; 0: never admitted. The order stays the same after a pause
	admitted chan struct{} // closed while the machine may download
	running  bool          // admitted is closed
	slow     bool          // did not use its share of the link in the last measurement
	sent     int64         // bytes in the present measurement, and half of the value of the previous measurement
}

// Waiting returns the waiting nodes and their waiting times.
func (q *Queue) Waiting() map[string]time.Duration {
	q.mu.Lock()
	defer q.mu.Unlock()
	waiting := map[string]time.Duration{}
	for _, c := range q.clients {
		if c.node != "" && c.open > 0 && !c.running {
			waiting[c.node] = time.Since(c.since)
		}
	}
	return waiting
}

// Busy reports whether several nodes wait, or download at a usual rate. A single node does not need the whole link. After busyTime
// without a pause, the result is false.
func (q *Queue) Busy() bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	downloads := 0
	for _, c := range q.clients {
		if c.node != "" && c.open > 0 && !c.slow {
			downloads++
		}
	}
	return downloads > 1 && time.Since(q.start) < busyTime
}

// Response returns a response whose body waits in the queue. The header and bytes from Write do not wait.
func (q *Queue) Response(w http.ResponseWriter, r *http.Request, inv *inventory.Inventory) http.ResponseWriter {
	from := remote(r)
	// The switch port of a node is often unknown. Then the neighbours in the address range are the rack.
	network, _ := from.Prefix(max(0, from.BitLen()-8))
	c := client{rack: network.String()}
	if owner, ok := inv.Owner(from); ok && owner.Type == inventory.OwnerNode {
		if n, ok := inv.NodeByID(owner.ID); ok {
			c.node = n.Name
			if s, ok := inv.SwitchByID(n.Switch); ok {
				c.rack = s.Name
			}
		}
	}
	return &queuedResponse{w, q, r.Context(), from, c}
}

// queuedResponse is a response from Queue.Response.
type queuedResponse struct {
	http.ResponseWriter
	queue *Queue
	ctx   context.Context
	from  netip.Addr
	first client // for a new machine
}

// ReadFrom waits for the admission of the client, and sends the body. io.Copy calls ReadFrom.
func (r *queuedResponse) ReadFrom(body io.Reader) (sent int64, err error) {
	c := r.queue.enter(r.from, r.first)
	defer r.queue.leave(c)
	rest, ok := body.(*io.LimitedReader) // package net uses sendfile only for a file in a single LimitedReader
	if !ok {
		rest = &io.LimitedReader{R: body, N: math.MaxInt64}
	}
	for admitted := r.queue.add(c, 0); rest.N > 0; {
		size := int64(blockSize)
		select {
		case <-admitted:
		case <-time.After(keepAlive):
			size = 1
		case <-r.ctx.Done():
			return sent, r.ctx.Err()
		}
		n, err := io.CopyN(r.ResponseWriter, rest.R, min(size, rest.N))
		sent += n
		rest.N -= n
		if errors.Is(err, io.EOF) {
			return sent, nil
		}
		if size == 1 {
			_ = http.NewResponseController(r.ResponseWriter).Flush() // the next write returns the error too
		}
		if err != nil {
			return sent, err
		}
		admitted = r.queue.add(c, n)
	}
	return sent, nil
}

// enter adds a request of a machine.
func (q *Queue) enter(from netip.Addr, first client) *client {
	q.mu.Lock()
	defer q.mu.Unlock()
	if len(q.clients) == 0 {
		q.clients, q.racks = map[netip.Addr]*client{}, map[string]int{}
		q.limit, q.best, q.trial, q.start = firstLimit, 0, false, time.Now()
		q.measure()
	}
	c, ok := q.clients[from]
	if ok && c.turn > 0 && c.requests >= maxRequests {
		c.resume() // the open requests
		ok = false
	}
	if !ok {
		q.events++
		c = &first
		c.arrival, c.since, c.admitted = q.events, time.Now(), make(chan struct{})
		q.clients[from] = c
	}
	c.requests++
	c.open++
	q.open++
	q.admit()
	return c
}

// leave removes a request of a machine.
func (q *Queue) leave(c *client) {
	q.mu.Lock()
	defer q.mu.Unlock()
	c.open--
	q.open--
	if q.open == 0 {
		clear(q.clients)
	}
	q.admit()
}

// admit admits waiting machines up to the limit. Above the limit, admit pauses the machine with the last admission.
func (q *Queue) admit() {
	for {
		downloads := 0
		var next, last *client
		for _, c := range q.clients {
			switch {
			case c.open == 0 || c.running && c.slow:
			case !c.running:
				if next == nil || q.before(c, next) {
					next = c
				}
			default:
				downloads++
				if last == nil || c.turn > last.turn {
					last = c
				}
			}
		}
		switch {
		case downloads > q.limit:
			last.running, last.admitted = false, make(chan struct{})
		case next == nil || downloads == q.limit:
			return
		default:
			if next.turn == 0 {
				q.events++
				next.turn, q.racks[next.rack] = q.events, q.events
			}
			next.resume()
		}
	}
}

// resume lets the machine download.
func (c *client) resume() {
	if !c.running {
		c.running, c.since = true, time.Now()
		close(c.admitted)
	}
}

// before reports whether a waiting machine is admitted before another machine: paused machines come first, then nodes,
// then the rack with the longest time since its last admission, then the machine that has waited longest.
func (q *Queue) before(a, b *client) bool {
	if a.turn > 0 || b.turn > 0 {
		return b.turn == 0 || a.turn > 0 && a.turn < b.turn
	}
	if known := a.node != ""; known != (b.node != "") {
		return known
	}
	return cmp.Or(cmp.Compare(q.racks[a.rack], q.racks[b.rack]), cmp.Compare(a.arrival, b.arrival)) < 0
}

// add counts sent bytes. The returned channel is closed if the machine may receive more.
func (q *Queue) add(c *client, n int64) (admitted <-chan struct{}) {
	q.mu.Lock()
	defer q.mu.Unlock()
	c.sent += n
	q.sent += n
	if elapsed := time.Since(q.began); q.sent >= int64(q.limit)*measuredSize || elapsed >= measuredTime {
		q.adapt(elapsed)
		q.measure()
		q.admit()
	}
	return c.admitted
}

// adapt uses a measurement to adapt the limit and to find the slow machines.
func (q *Queue) adapt(elapsed time.Duration) {
	fastest, waiting := int64(0), false
	for _, c := range q.clients {
		fastest = max(fastest, c.sent)
		waiting = waiting || c.open > 0 && !c.running
	}
	rate := float64(q.sent) / elapsed.Seconds()
	switch {
	case waiting && rate > 1.25*q.best:
		q.limit, q.trial = 2*q.limit, true
	case q.trial:
		q.limit, q.trial = q.limit/2, false
	}
	var slowest *client
	for _, c := range q.clients {
		if c.open > 0 && c.running && time.Since(c.since) > elapsed/2 {
			c.slow = 8*c.sent <= fastest
			if !c.slow && (slowest == nil || c.sent < slowest.sent) {
				slowest = c
			}
		}
	}
	if slowest != nil && rate < q.best/2 { // all machines are slow
		slowest.slow = true
	}
	q.best = max(rate, 0.9*q.best) // other traffic may need a part of the link
}

// measure starts a measurement.
func (q *Queue) measure() {
	q.began, q.sent = time.Now(), 0
	for _, c := range q.clients {
		c.sent /= 2
	}
}

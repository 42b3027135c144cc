package boot

import (
	"context"
	"errors"
	"io"
	"math"
	"net/http"
	"sync"
	"time"

	"github.com/clustervision/luna/inventory"
)

// Queue limits how many nodes download kernels and initrds from the local head at the same time.
//
// If a thousand connections share a switch port with a small buffer, some of them lose so many packets that iPXE cancels
// the download. So a node waits while maxDownloads other nodes download and fill the link. If these nodes are too slow
// to fill the link, they no longer count, and the next nodes start.
//
// The zero value is an empty queue.
type Queue struct {
	mu    sync.Mutex
	nodes map[string]time.Time // nodes with an open request, and since when they wait; zero: the node downloads
	slots chan struct{}        // has an element for each download within the limit
	fresh time.Time            // creation of slots
	start time.Time            // end of the last time without requests
	load  linkLoad
}

const (
	// maxDownloads is few enough for a switch port with a buffer of 512 kB, and enough to fill 25 Gb/s with 100 Mbit/s each.
	maxDownloads = 256
	// keepAlive is the interval in which a waiting node receives a byte. iPXE cancels a download after 8 s without
	// progress: see boot.ipxe.
	keepAlive = time.Second
	// blockSize is the smallest number of bytes between two updates of the load.
	blockSize = 64 << 10
	// blockTime is the time between two updates of the load by a fast download. Small blocks would double its CPU time.
	blockTime = 50 * time.Millisecond
	// busyTime is the time after the start of a storm in which images wait for kernels. A machine with endless downloads must not
	// stop the images.
	busyTime = 2 * time.Minute
)

// Waiting returns the waiting nodes and their waiting times.
func (q *Queue) Waiting() map[string]time.Duration {
	q.mu.Lock()
	defer q.mu.Unlock()
	waiting := map[string]time.Duration{}
	for node, since := range q.nodes {
		if !since.IsZero() {
			waiting[node] = time.Since(since)
		}
	}
	return waiting
}

// Busy reports whether the downloads of several nodes fill the link. After busyTime without a pause, the result is false.
func (q *Queue) Busy() bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	return len(q.nodes) > 1 && q.load.isHigh() && time.Since(q.start) < busyTime
}

// Response returns a response whose body waits in the queue. The header and bytes from Write do not wait. A request from
// an address of no node neither waits nor counts.
func (q *Queue) Response(w http.ResponseWriter, r *http.Request, inv *inventory.Inventory) http.ResponseWriter {
	owner, ok := inv.Owner(remote(r))
	if !ok || owner.Type != inventory.OwnerNode {
		return w
	}
	n, ok := inv.NodeByID(owner.ID)
	if !ok {
		return w
	}
	return &queuedResponse{w, q, r.Context(), n.Name}
}

// enter adds the request of a node. The result is false if the node has an open request: a node takes only one slot.
func (q *Queue) enter(node string) bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	if _, isOpen := q.nodes[node]; isOpen {
		return false
	}
	if len(q.nodes) == 0 {
		q.nodes = map[string]time.Time{}
		q.renewSlots()
		q.start = time.Now()
	}
	q.nodes[node] = time.Now()
	return true
}

// renewSlots makes all slots free. Running downloads return their slots to the old channel.
func (q *Queue) renewSlots() {
	q.slots = make(chan struct{}, maxDownloads)
	q.fresh = time.Now()
}

// currentSlots returns the slots for the next download. They are new if slow or dead nodes had all slots.
func (q *Queue) currentSlots() chan struct{} {
	q.mu.Lock()
	defer q.mu.Unlock()
	if len(q.slots) == maxDownloads && time.Since(q.fresh) >= keepAlive && !q.load.isHigh() {
		q.renewSlots()
	}
	return q.slots
}

// admit records that a node no longer waits.
func (q *Queue) admit(node string) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.nodes[node] = time.Time{}
}

// leave removes the request of a node.
func (q *Queue) leave(node string) {
	q.mu.Lock()
	defer q.mu.Unlock()
	delete(q.nodes, node)
}

// queuedResponse is a response from Queue.Response.
type queuedResponse struct {
	http.ResponseWriter
	queue *Queue
	ctx   context.Context
	node  string
}

// ReadFrom waits for the admission of the node, and sends the body. io.Copy calls ReadFrom.
func (r *queuedResponse) ReadFrom(body io.Reader) (int64, error) {
	if !r.queue.enter(r.node) {
		return io.Copy(r.ResponseWriter, body)
	}
	defer r.queue.leave(r.node)
	rest, ok := body.(*io.LimitedReader) // package net uses sendfile only for a file in a single LimitedReader
	if !ok {
		rest = &io.LimitedReader{R: body, N: math.MaxInt64}
	}
	size := rest.N
	slots, err := r.wait(rest)
	if slots != nil {
		defer func() { <-slots }()
	}
	r.queue.admit(r.node)
	began := time.Now()
	for err == nil && rest.N > 0 {
		var n int64
		n, err = r.send(rest, nextBlock(size-rest.N, time.Since(began)))
		r.queue.load.add(n, size-rest.N)
	}
	if errors.Is(err, io.EOF) {
		err = nil
	}
	return size - rest.N, err
}

// nextBlock returns the size of the next block of a download that has reached the position in the elapsed time.
func nextBlock(position int64, elapsed time.Duration) int64 {
	const shortest = blockTime / 10 // a shorter time shows only a burst
	rate := float64(position-bufferedSize) / max(elapsed, shortest).Seconds()
	return max(blockSize, int64(rate*blockTime.Seconds()))
}

// wait sends single bytes until the node has a slot. It returns the channel of the slot, or nil if the download is over.
func (r *queuedResponse) wait(rest *io.LimitedReader) (chan struct{}, error) {
	for rest.N > 0 {
		slots := r.queue.currentSlots()
		select {
		case slots <- struct{}{}:
			return slots, nil
		case <-r.ctx.Done():
			return nil, r.ctx.Err()
		case <-time.After(keepAlive):
		}
		if _, err := r.send(rest, 1); err != nil {
			return nil, err
		}
		_ = http.NewResponseController(r.ResponseWriter).Flush() // the next write returns the error too
	}
	return nil, nil
}

// send sends up to size bytes of the body.
func (r *queuedResponse) send(rest *io.LimitedReader, size int64) (int64, error) {
	n, err := io.CopyN(r.ResponseWriter, rest.R, min(size, rest.N))
	rest.N -= n
	return n, err
}

package swarm

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"runtime"
	"sync"
	"sync/atomic"
	"time"
)

// maxCheckers limits the goroutines that verify pieces, because each goroutine has a piece in memory.
const maxCheckers = 8

// receiver writes the data from predecessors to the file. Other goroutines verify the complete pieces, so a node forwards data
// at the rate of its link, and uses several cores for the hashes.
type receiver struct {
	*Download
	arrived chan arrival
	pending sync.WaitGroup // pieces that have arrived and are not checked yet
	// damaged is set after a wrong piece, until the download has returned to this piece. isCareful stays set. The node then asks for
	// verified pieces only, because unverified data does not show which node of the chain is faulty.
	damaged, isCareful atomic.Bool
}

// arrival is a range of complete pieces in the file.
type arrival struct {
	first, end int
	from       netip.AddrPort // the predecessor, if the predecessor claims to have verified the pieces
}

// incoming is the piece that a connection receives at present. Its check uses the same buffer, and need not read the file.
type incoming struct {
	data   *[]byte
	stored int64 // bytes that were written from data to the file
}

// space returns the part of the buffer for a range of the artifact. The range is inside one piece.
func (in *incoming) space(c *content, offset, end int64) []byte {
	if in.data == nil {
		in.data = c.pieces.buffer(int(offset / c.desc.PieceLength))
	}
	start := offset % c.desc.PieceLength
	return (*in.data)[start : start+end-offset]
}

// store writes size bytes from the buffer to an offset of the file. At the end of the piece, the cache gets the buffer.
func (in *incoming) store(c *content, m *mover, offset int64, size int) error {
	i := int(offset / c.desc.PieceLength)
	end := offset + int64(size)
	data := in.space(c, offset, end)
	written, err := c.unverified(i, size, func() error { return m.store(data, offset) })
	if err != nil {
		return err
	}
	if written {
		in.stored += int64(size)
	}
	if end < c.desc.offset(i)+c.desc.pieceSize(i) {
		return nil
	}
	if in.stored == c.desc.pieceSize(i) {
		c.pieces.offer(i, in.data)
	} else {
		c.pieces.buffers.Put(in.data)
	}
	*in = incoming{}
	return nil
}

// follow receives data from predecessors until the artifact is complete.
func (d *Download) follow() {
	r := &receiver{Download: d, arrived: make(chan arrival, d.desc.count())}
	defer close(r.arrived)
	for range min(runtime.GOMAXPROCS(0), maxCheckers) {
		d.wg.Go(r.checkLoop)
	}
	for d.isIncomplete() {
		if end, _ := d.content.available(); end == d.desc.Size || r.damaged.Load() {
			r.pending.Wait()
			if r.damaged.Swap(false) || d.content.left() > 0 {
				d.content.stream(0)
			}
			continue
		}
		if !r.next() {
			select {
			case <-d.relay.changed:
			case <-time.After(reportInterval):
			case <-d.ctx.Done():
			}
		}
	}
}

// checkLoop verifies the pieces that have arrived.
func (r *receiver) checkLoop() {
	for a := range r.arrived {
		for i := a.first; i < a.end && r.ctx.Err() == nil; i++ {
			if errors.Is(r.content.check(i), errWrongHash) {
				r.reject(i, a.from)
			}
		}
		r.pending.Done()
	}
}

// reject ends the connection after a wrong piece. A predecessor that has verified the piece pauses.
func (r *receiver) reject(piece int, from netip.AddrPort) {
	if from.IsValid() {
		r.swarm.log.Warn("predecessor delivers wrong data", "image", r.desc.Name, "addr", from, "piece", piece)
		r.setError(fmt.Errorf("receive from %s: %w", from, errWrongHash))
		r.relay.fail(from, wrongHashPause)
	}
	r.isCareful.Store(true)
	r.damaged.Store(true)
	r.relay.mu.Lock()
	defer r.relay.mu.Unlock()
	r.relay.change()
}

// next receives from the best predecessor until the connection ends. It returns false if no predecessor is usable.
func (r *receiver) next() bool {
	ctx, cancel := context.WithCancel(r.ctx)
	defer cancel()
	relay := r.relay
	relay.mu.Lock()
	from := relay.usable()
	if !from.IsValid() && len(relay.predecessors) > 0 {
		from = r.known.head(relay.pauses) // the next head needs some time to assign a predecessor
	}
	relay.from, relay.ahead, relay.change = from, 0, cancel
	hasFailed := len(relay.predecessors) > 0 && from != relay.predecessors[0]
	relay.mu.Unlock()
	if !from.IsValid() || r.damaged.Load() {
		return from.IsValid()
	}
	if hasFailed {
		signal(relay.news)
	}
	err := errNoStream
	if !r.isCareful.Load() {
		err = r.receive(ctx, from, true)
	}
	if errors.Is(err, errNoStream) {
		err = r.receive(ctx, from, false)
	}
	r.swarm.log.Debug("predecessor left", "image", r.desc.Name, "addr", from, "position", r.content.position(), "moved", ctx.Err() != nil, "err", err)
	if err != nil && ctx.Err() == nil {
		r.setError(fmt.Errorf("receive from %s: %w", from, err))
		pause := predecessorPause // a predecessor that has moved to the end of the chain may be needed again
		if op, ok := errors.AsType[*net.OpError](err); ok && (op.Timeout() || op.Op == "dial") {
			if op.Op != "dial" { // a firewall also causes timeouts of connections, and must not delay the use of HTTP
				relay.slowDown()
			}
			pause = max(pause, relay.intervals(5*dialTimeout))
		}
		relay.fail(from, pause)
	}
	return true
}

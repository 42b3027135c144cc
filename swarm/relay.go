package swarm

import (
	"context"
	"encoding/binary"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"net"
	"net/netip"
	"slices"
	"sync"
	"time"
)

// The relay protocol transfers an artifact from a predecessor to a successor over TCP. The successor sends relayGreeting,
// the info hash (20 bytes), and the index of the first piece that it needs (4 bytes). The predecessor answers with frames
// until the last piece. A frame is the index of a piece (4 bytes) and the piece. A heartbeat is only the index noPiece. All
// numbers are big-endian.
const (
	relayGreeting = "luna relay 1"
	noPiece       = 1<<32 - 1
	frameHeader   = 4

	// heartbeatInterval is the interval of frames while the predecessor waits for its own next piece.
	heartbeatInterval = 100 * time.Millisecond
	// frameTimeout is the time without data and heartbeats after which the successor uses a different predecessor.
	frameTimeout = 400 * time.Millisecond
	// relayDialTimeout is short: the node must reach the head, the last predecessor in the list, before the first
	// predecessor is usable again after predecessorPause.
	relayDialTimeout = 300 * time.Millisecond
	// relayBlock is the size in bytes of writes.
	relayBlock = 64 << 10
	// reportInterval is the interval of reports to the head.
	reportInterval = 200 * time.Millisecond
	// predecessorPause is how long a node does not use a predecessor after a failure.
	predecessorPause = 2 * time.Second
)

// relay is the state of a download by relay.
type relay struct {
	mu           sync.Mutex
	predecessors []netip.AddrPort             // from the head, the best first
	retry        map[netip.AddrPort]time.Time // failed predecessors are not used before
	from         netip.AddrPort               // the current predecessor, if any
	change       context.CancelFunc           // ends the connection to the current predecessor
	changed      chan struct{}                // receives a value after a change of predecessors
	received     int64                        // bytes of verified pieces
	last         time.Time                    // of the last verified piece or call of wait, or of the start
	sent         int64                        // bytes sent to successors
}

// pauses reports whether a predecessor is not used at the moment, because of a failure. The caller holds mu.
func (r *relay) pauses(p netip.AddrPort) bool { return !time.Now().After(r.retry[p]) }

// usable returns the best predecessor that does not pause, or the zero value. The caller holds mu.
func (r *relay) usable() netip.AddrPort {
	for _, p := range r.predecessors {
		if !r.pauses(p) {
			return p
		}
	}
	return netip.AddrPort{}
}

// set records the predecessors from the head, and ends the connection to the current predecessor if a better one is
// usable. It reports whether a predecessor is usable.
func (r *relay) set(predecessors []netip.AddrPort) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.predecessors = predecessors
	best := r.usable()
	if r.from.IsValid() && best.IsValid() && best != r.from {
		r.change()
	}
	select {
	case r.changed <- struct{}{}:
	default:
	}
	return best.IsValid()
}

// report returns the state of the download for the head. A predecessor that no head has assigned is left out, so the head
// assigns a new one.
func (r *relay) report() (from, failed netip.AddrPort) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if slices.Contains(r.predecessors, r.from) {
		from = r.from
	}
	if len(r.predecessors) > 0 && r.usable() != r.predecessors[0] {
		failed = r.predecessors[0]
	}
	return from, failed
}

// wait postpones the use of BitTorrent and HTTP, because a head has more urgent transfers.
func (r *relay) wait() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.last = time.Now()
}

// active returns the time of the last verified piece, or of the last request of a head to wait.
func (r *relay) active() time.Time {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.last
}

// isStalled reports whether no piece arrived for relayTimeout. The first piece may need more time, because it passes all
// predecessors of the chain.
func (r *relay) isStalled() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.received == 0 && r.from.IsValid() {
		return time.Since(r.last) > stallTimeout
	}
	return time.Since(r.last) > relayTimeout
}

// follow receives pieces from predecessors until the artifact is complete.
func (d *Download) follow() {
	r := &d.relay
	for d.isIncomplete() {
		ctx, cancel := context.WithCancel(d.ctx)
		r.mu.Lock()
		from := r.usable()
		if !from.IsValid() && len(r.predecessors) > 0 {
			from = d.known.head(r.pauses) // the next head needs some time to assign a predecessor
		}
		r.from, r.change = from, cancel
		r.mu.Unlock()
		if !from.IsValid() {
			cancel()
			select {
			case <-r.changed:
			case <-time.After(reportInterval):
			case <-d.ctx.Done():
				return
			}
			continue
		}
		err := d.receive(ctx, from)
		moved := ctx.Err() != nil
		cancel()
		d.swarm.log.Debug("predecessor left", "image", d.desc.Name, "addr", from, "position", d.content.position(), "moved", moved, "err", err)
		if err != nil && !moved {
			pause := predecessorPause
			if errors.Is(err, errWrongHash) {
				pause = wrongHashPause
				d.swarm.log.Warn("predecessor delivers wrong data", "image", d.desc.Name, "addr", from)
			}
			d.setError(fmt.Errorf("receive from %s: %w", from, err))
			r.mu.Lock()
			r.retry[from] = time.Now().Add(pause)
			r.mu.Unlock()
		}
	}
}

// receive stores the pieces from a predecessor until the artifact is complete, the predecessor fails, or ctx ends.
func (d *Download) receive(ctx context.Context, from netip.AddrPort) error {
	c, err := d.swarm.engine.listener.dialRelay(ctx, from)
	if err != nil {
		return err
	}
	defer c.Close()
	defer context.AfterFunc(ctx, func() { c.Close() })()
	hash, err := hex.DecodeString(d.desc.InfoHash)
	if err != nil {
		return err
	}
	request := append([]byte(relayGreeting), hash...)
	if _, err := c.Write(binary.BigEndian.AppendUint32(request, uint32(d.content.position()))); err != nil {
		return err
	}
	header, piece := make([]byte, frameHeader), make([]byte, d.desc.PieceLength)
	for d.content.left() > 0 {
		if err := receiveAll(c, header); err != nil {
			return err
		}
		index := binary.BigEndian.Uint32(header)
		if index == noPiece {
			continue
		}
		if index >= uint32(d.desc.count()) {
			return fmt.Errorf("the artifact has no piece %d", index)
		}
		if err := d.content.waitRoom(ctx, int(index)); err != nil {
			return err
		}
		data := piece[:d.desc.pieceSize(int(index))]
		if err := receiveAll(c, data); err != nil {
			return err
		}
		isKnown := d.content.has(int(index))
		if err := d.content.put(int(index), data); err != nil {
			return err
		}
		if isKnown { // a predecessor must not delay the use of BitTorrent with old pieces
			continue
		}
		d.relay.mu.Lock()
		d.relay.received += int64(len(data))
		d.relay.last = time.Now()
		d.relay.mu.Unlock()
	}
	return nil
}

// receiveAll reads len(b) bytes. It returns an error if no data arrives for frameTimeout.
func receiveAll(c net.Conn, b []byte) error {
	for len(b) > 0 {
		if err := c.SetReadDeadline(time.Now().Add(frameTimeout)); err != nil {
			return err
		}
		n, err := c.Read(b)
		if err != nil {
			return err
		}
		b = b[n:]
	}
	return nil
}

// serveRelay answers a successor. The first byte of the greeting has been read.
func (s *Swarm) serveRelay(c net.Conn) {
	defer c.Close()
	request := make([]byte, len(relayGreeting)-1+hashLen+4)
	if _, err := io.ReadFull(c, request); err != nil || string(request[:len(relayGreeting)-1]) != relayGreeting[1:] {
		return
	}
	request = request[len(relayGreeting)-1:]
	if d := s.find(hex.EncodeToString(request[:hashLen])); d != nil && d.begin() {
		defer d.wg.Done()
		defer context.AfterFunc(d.ctx, func() { c.Close() })()
		_ = d.send(c, int(binary.BigEndian.Uint32(request[hashLen:]))) // the successor handles the failure
	}
}

// send sends the pieces from first to the last piece.
func (d *Download) send(c net.Conn, first int) error {
	buf := make([]byte, frameHeader+min(d.desc.PieceLength, relayBlock))
	heartbeat := time.NewTimer(heartbeatInterval)
	defer heartbeat.Stop()
	for i := first; i < d.desc.count(); {
		available, deleted, changed := d.content.state(i)
		if deleted {
			return fmt.Errorf("piece %d is deleted", i)
		}
		if !available {
			select {
			case <-changed:
				continue
			case <-heartbeat.C:
			case <-d.ctx.Done():
				return d.ctx.Err()
			}
			binary.BigEndian.PutUint32(buf, noPiece)
			if err := write(c, buf[:frameHeader]); err != nil {
				return err
			}
			heartbeat.Reset(heartbeatInterval)
			continue
		}
		binary.BigEndian.PutUint32(buf, uint32(i))
		if err := d.sendPiece(c, i, buf); err != nil {
			return err
		}
		heartbeat.Reset(heartbeatInterval)
		i++
	}
	return nil
}

// sendPiece sends the header at the start of buf, and piece i.
func (d *Download) sendPiece(c net.Conn, i int, buf []byte) error {
	begin := frameHeader
	for sent, size := int64(0), d.desc.pieceSize(i); sent < size; begin = 0 {
		n := min(int64(len(buf)-begin), size-sent)
		if _, err := d.content.file.ReadAt(buf[begin:int64(begin)+n], d.desc.offset(i)+sent); err != nil {
			return err
		}
		if _, deleted, _ := d.content.state(i); deleted {
			return fmt.Errorf("piece %d was deleted", i)
		}
		if err := write(c, buf[:int64(begin)+n]); err != nil {
			return err
		}
		sent += n
	}
	d.swarm.relayed.Add(d.desc.pieceSize(i))
	d.relay.mu.Lock()
	defer d.relay.mu.Unlock()
	d.relay.sent += d.desc.pieceSize(i)
	return nil
}

// write writes a block. It returns an error if the successor accepts no data for idleTimeout.
func write(c net.Conn, b []byte) error {
	if err := c.SetWriteDeadline(time.Now().Add(idleTimeout)); err != nil {
		return err
	}
	_, err := c.Write(b)
	return err
}

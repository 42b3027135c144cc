package swarm

import (
	"context"
	"encoding/binary"
	"encoding/hex"
	"errors"
	"fmt"
	"net/netip"
	"os"
	"syscall"
	"time"
)

// checkSize is the number of bytes from which pieces are handed to another goroutine for their check.
const checkSize = 1 << 20

// errNoStream is the error of a predecessor that closes the connection instead of answering the stream protocol.
var errNoStream = errors.New("the predecessor refuses the stream protocol")

// predecessor is a connection to a node or head that sends the artifact.
type predecessor struct {
	*receiver
	conn      socket
	raw       syscall.RawConn
	mover     *mover
	piece     incoming
	offset    int64     // of the next byte
	unchecked arrival   // complete pieces that checkLoop does not know yet
	lagged    time.Time // when the node has asked for a report, because the predecessor is far ahead
	distance  int       // the smallest number of pieces that the predecessor was ahead since then
	lowWater  int       // present value of SO_RCVLOWAT
}

// receive stores the data from a predecessor until the artifact has arrived, the predecessor fails, or ctx ends.
func (r *receiver) receive(ctx context.Context, from netip.AddrPort, isStream bool) (err error) {
	p := &predecessor{receiver: r, mover: newMover(r.content.file)}
	if p.conn, err = r.swarm.engine.listener.dialRelay(ctx, from, r.relay.intervals(dialTimeout)); err != nil {
		return err
	}
	defer p.conn.Close()
	defer context.AfterFunc(ctx, func() { p.conn.Close() })()
	if p.raw, err = p.conn.SyscallConn(); err != nil {
		return err
	}
	hash, err := hex.DecodeString(r.desc.InfoHash)
	if err != nil {
		return err
	}
	offset, first := r.content.available()
	p.offset, p.unchecked = offset, arrival{first: first, end: first}
	defer p.handOver()
	request, header := binary.BigEndian.AppendUint64(append([]byte(streamGreeting), hash...), uint64(offset)), p.streamHeader
	if !isStream {
		p.offset, p.unchecked.from = r.desc.offset(first), from
		request, header = binary.BigEndian.AppendUint32(append([]byte(relayGreeting), hash...), uint32(first)), p.pieceHeader
	}
	if _, err := p.conn.Write(request); err != nil {
		return err
	}
	for frames := 0; p.offset < r.desc.Size && r.content.left() > 0; frames++ {
		size, err := header()
		if isStream && frames == 0 && err != nil && !os.IsTimeout(err) && ctx.Err() == nil {
			return errNoStream
		}
		if err == nil {
			err = p.store(ctx, p.offset+size)
		}
		if err != nil {
			return err
		}
		if size == 0 {
			p.handOver()
		}
	}
	return nil
}

// streamHeader reads the header of a frame of the stream protocol, and returns the size of the data.
func (p *predecessor) streamHeader() (int64, error) {
	header, err := p.readHeader(8)
	if err != nil {
		return 0, err
	}
	size, ahead := int64(binary.BigEndian.Uint32(header)), binary.BigEndian.Uint32(header[4:])
	if size > p.desc.Size-p.offset || ahead > uint32(p.desc.count()) {
		return 0, errors.New("the predecessor sends more data than the artifact has")
	}
	p.relay.heartbeat(int(ahead))
	// The head must know soon if the link of this node is slow.
	distance := max(int(ahead)-int(p.offset/p.desc.PieceLength), 0)
	p.distance = min(p.distance, distance)
	if distance > p.distance+minDistance(p.desc.count()) && time.Since(p.lagged) > heartbeatInterval {
		p.lagged, p.distance = time.Now(), distance
		signal(p.relay.news)
	}
	return size, nil
}

// pieceHeader is like streamHeader for the piece protocol.
func (p *predecessor) pieceHeader() (int64, error) {
	header, err := p.readHeader(4)
	if err != nil {
		return 0, err
	}
	p.relay.heartbeat(0)
	switch index, want := binary.BigEndian.Uint32(header), int(p.offset/p.desc.PieceLength); index {
	case noPiece:
		return 0, nil
	case uint32(want):
		return p.desc.pieceSize(want), nil
	default:
		return 0, fmt.Errorf("the predecessor sends piece %d instead of piece %d", index, want)
	}
}

func (p *predecessor) readHeader(size int) ([]byte, error) {
	for at := 0; at < size; {
		n, err := p.read(size-at, func(fd uintptr) (int, error) { return p.mover.receiveHeader(fd, at, size) })
		if err != nil {
			return nil, err
		}
		at += n
	}
	return p.mover.header[:size], nil
}

// store moves the data up to the offset end to the file, and forwards the data.
func (p *predecessor) store(ctx context.Context, end int64) error {
	c := p.content
	for p.offset < end {
		i := int(p.offset / p.desc.PieceLength)
		pieceEnd := p.desc.offset(i) + p.desc.pieceSize(i)
		if !c.hasRoom(i) {
			p.handOver()
			if err := c.waitRoom(ctx, i); err != nil {
				return err
			}
		}
		space := p.piece.space(c, p.offset, min(end, pieceEnd))
		n, err := p.read(0, func(fd uintptr) (int, error) { return p.mover.receive(fd, space) })
		if err != nil {
			return err
		}
		if err := p.piece.store(c, p.mover, p.offset, n); err != nil {
			return err
		}
		p.offset += int64(n)
		c.stream(p.offset)
		p.relay.forward()
		p.relay.progress(n)
		if p.offset == pieceEnd {
			p.unchecked.end = i + 1
			if pieceEnd-p.desc.offset(p.unchecked.first) >= checkSize || p.relay.needsPieces() {
				p.handOver()
			}
		}
	}
	return nil
}

// handOver starts the check of the complete pieces.
func (p *predecessor) handOver() {
	if p.unchecked.first < p.unchecked.end {
		p.pending.Add(1)
		p.arrived <- p.unchecked
		p.unchecked.first = p.unchecked.end
	}
}

// read repeats a system call until data has arrived. It returns an error if no data arrives for frameTimeout.
//
// In the first half of the timeout, the kernel wakes the node only after a whole block, and the given bytes of a header. The
// second half has its own deadline, so a pause of the local process cannot use up the whole timeout.
func (p *predecessor) read(header int, call func(fd uintptr) (int, error)) (n int, err error) {
	for _, lowWater := range []int{header + int(min(relayBlock-p.offset%relayBlock, p.desc.Size-p.offset)), 1} {
		if err := p.conn.SetReadDeadline(time.Now().Add(p.relay.intervals(frameTimeout) / 2)); err != nil {
			return 0, err
		}
		waitErr := p.raw.Read(func(fd uintptr) bool {
			if n, err = call(fd); !errors.Is(err, syscall.EAGAIN) {
				return true
			}
			if lowWater != p.lowWater {
				p.lowWater = lowWater
				_ = syscall.SetsockoptInt(int(fd), syscall.SOL_SOCKET, syscall.SO_RCVLOWAT, lowWater) // without it, the node wakes more often
			}
			return false
		})
		if waitErr != nil {
			err = waitErr
		}
		if !errors.Is(err, os.ErrDeadlineExceeded) {
			break
		}
	}
	return n, err
}

package swarm

import (
	"context"
	"encoding/binary"
	"encoding/hex"
	"errors"
	"io"
	"sync"
	"syscall"
	"time"
)

// The relay transfers an artifact from a predecessor to a successor over TCP. The successor sends a greeting, the info hash
// (20 bytes), and its position. The predecessor answers with frames until the end of the artifact. All numbers are big-endian.
//
// In the stream protocol, the position is an offset (8 bytes). A frame has the length of its data (4 bytes), the number of
// pieces that the predecessor has received (4 bytes), and the next bytes of the artifact. The predecessor may not have
// verified these bytes yet. A heartbeat is a frame without data.
//
// In the piece protocol, the position is the index of a piece (4 bytes). A frame is the index (4 bytes) and the verified
// piece. A heartbeat is only the index noPiece. A node uses this protocol after a wrong piece.
//
// A call of a head has the form of a request of the piece protocol, and gets no answer. See [Swarm.call].
const (
	relayGreeting  = "luna relay 1" // of the piece protocol
	streamGreeting = "luna relay 2"
	callGreeting   = "luna call  1"
	noPiece        = 1<<32 - 1

	// heartbeatInterval is the interval of frames while the predecessor waits for data.
	heartbeatInterval = 100 * time.Millisecond
	// relayBlock is the size in bytes from which a node forwards data. So each node delays its successors by one block.
	// A frame with a block fits into 20 packets: twice the initial window of TCP.
	relayBlock = 28 << 10
	// maxFrame is the largest size in bytes of the data in a frame of the stream protocol.
	maxFrame = 1 << 20
)

// serveRelay answers a successor. The first byte of the greeting has been read.
func (s *Swarm) serveRelay(c socket) {
	defer c.Close()
	request := make([]byte, len(relayGreeting)-1+hashLen+4)
	if _, err := io.ReadFull(c, request); err != nil {
		return
	}
	greeting, request := relayGreeting[:1]+string(request[:len(relayGreeting)-1]), request[len(relayGreeting)-1:]
	position := uint64(binary.BigEndian.Uint32(request[hashLen:]))
	if greeting == streamGreeting {
		var rest [4]byte
		if _, err := io.ReadFull(c, rest[:]); err != nil {
			return
		}
		position = position<<32 | uint64(binary.BigEndian.Uint32(rest[:]))
	} else if greeting != relayGreeting && greeting != callGreeting {
		return
	}
	d := s.find(hex.EncodeToString(request[:hashLen]))
	if d == nil || !d.begin() {
		return
	}
	defer d.wg.Done()
	if greeting == callGreeting {
		signal(d.relay.news)
		return
	}
	if greeting == relayGreeting {
		position *= uint64(d.desc.PieceLength)
	}
	raw, err := c.SyscallConn()
	if err != nil || position >= uint64(d.desc.Size) {
		return
	}
	ctx, cancel := context.WithCancel(d.ctx)
	defer cancel()
	defer context.AfterFunc(ctx, func() { c.Close() })()
	to := &successor{
		Download: d, mover: newMover(d.content.file), raw: raw, isStream: greeting == streamGreeting,
		wake: make(chan struct{}, 1), heartbeat: time.NewTimer(0), offset: int64(position), end: int64(position),
	}
	defer to.heartbeat.Stop()
	defer d.relay.addSuccessor(to)()
	to.run(ctx)
}

// successor is a connection to a node that receives the artifact. The kernel closes the connection if the node accepts no
// data for a long time: see package netguard.
type successor struct {
	*Download
	mover     *mover
	raw       syscall.RawConn
	isStream  bool
	wake      chan struct{} // receives a value if run has work
	heartbeat *time.Timer

	sending               sync.Mutex
	offset, end           int64 // of the rest of the present frame
	headerSent, headerEnd int
	isDue                 bool // the next frame may be a heartbeat
}

// run sends frames until the end of the artifact or an error. The node handles the error.
func (s *successor) run(ctx context.Context) {
	for isDue := false; ; {
		changed := s.content.changes()
		var err error
		if s.raw.Write(func(fd uintptr) bool {
			s.sending.Lock()
			defer s.sending.Unlock()
			s.isDue, isDue = s.isDue || isDue, false
			err = s.flush(fd)
			return !errors.Is(err, syscall.EAGAIN)
		}) != nil || err != nil {
			return
		}
		select {
		case <-changed:
		case <-s.wake:
		case <-s.heartbeat.C:
			isDue = true
		case <-ctx.Done():
			return
		}
	}
}

// forward sends new data. A short frame is sent in the goroutine of the caller, because waking a thread takes longer.
func (s *successor) forward() {
	if !s.isStream {
		return // the successor needs verified pieces
	}
	var err error = syscall.EAGAIN
	if end, _ := s.content.available(); s.sending.TryLock() {
		if end-s.offset <= 4*relayBlock {
			_ = s.raw.Control(func(fd uintptr) { err = s.flush(fd) })
		}
		s.sending.Unlock()
	}
	if err != nil {
		signal(s.wake)
	}
}

// flush sends frames while data is available, or else a heartbeat if one is due. flush returns EAGAIN if the socket is full,
// and [io.EOF] after the last frame.
func (s *successor) flush(socket uintptr) (err error) {
	for err == nil {
		var n int
		switch {
		case s.offset == s.desc.Size:
			return io.EOF
		case s.offset < s.desc.offset(s.content.oldest()):
			return errors.New("the data is deleted")
		case s.headerSent < s.headerEnd:
			n, err = s.mover.sendHeader(socket, s.headerSent, s.headerEnd, s.offset < s.end)
			s.headerSent += n
		case s.offset < s.end:
			n, err = s.mover.send(socket, s.offset, s.end-s.offset)
			s.offset += int64(n)
			s.swarm.relayed.Add(int64(n))
			s.relay.sent.Add(int64(n))
		case !s.beginFrame():
			return nil
		}
	}
	return err
}

// beginFrame prepares the next frame. The result is false if no data is available and no heartbeat is due.
func (s *successor) beginFrame() bool {
	header := s.mover.header[:0]
	if s.isStream {
		end, pieces := s.content.available()
		if end = min(end, s.offset+maxFrame); end < s.desc.Size {
			end -= end % relayBlock
		}
		s.end = max(end, s.offset)
		header = binary.BigEndian.AppendUint32(binary.BigEndian.AppendUint32(header, uint32(s.end-s.offset)), uint32(pieces))
	} else if i := int(s.offset / s.desc.PieceLength); s.content.has(i) {
		s.end = s.offset + s.desc.pieceSize(i)
		header = binary.BigEndian.AppendUint32(header, uint32(i))
	} else {
		header = binary.BigEndian.AppendUint32(header, noPiece)
	}
	if s.end == s.offset && !s.isDue {
		return false
	}
	s.headerSent, s.headerEnd, s.isDue = 0, len(header), false
	s.heartbeat.Reset(heartbeatInterval)
	return true
}

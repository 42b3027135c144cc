package netguard

import (
	"errors"
	"io"
	"math"
	"time"

	"golang.org/x/sys/unix"

	"github.com/clustervision/luna/internal/sockopt"
)

// The kernel accepts only a limited amount of data before it can send the data. So a server can measure the rate of a connection,
// and thousands of downloads do not need gigabytes of buffers. A fast download gets a higher limit, because the frequent
// wake-ups would double the CPU time of the server.
const (
	// minUnsent is the limit of a new or slow connection.
	minUnsent = 256 << 10
	// unsentTime is the time in which a fast connection sends its limit.
	unsentTime = 100 * time.Millisecond
	// sharedUnsent is divided among the open connections, because fast clients can stop reading.
	sharedUnsent = 128 << 20
	// kernelTick is the longest step of the clock that measures the busy time of a connection.
	kernelTick = 10 * time.Millisecond
)

// unsentLimit returns the limit for one of the open connections, whose client has confirmed a number of bytes in the busy time.
func unsentLimit(confirmed uint64, busy time.Duration, open int) int {
	rate := float64(confirmed) / max(busy, kernelTick).Seconds()
	share := sharedUnsent / float64(max(open, 1))
	return max(minUnsent, int(min(rate*unsentTime.Seconds(), share)))
}

// fileSender sends files on a connection, and adapts the limit for unsent data.
type fileSender struct {
	conn  *Conn
	limit int
	sent  int64 // since the last adaptation
}

func (s *fileSender) send(body io.Reader) (total int64, err error) {
	rest, ok := body.(*io.LimitedReader) // package net uses sendfile only for a file in a single LimitedReader
	if !ok {
		rest = &io.LimitedReader{R: body, N: math.MaxInt64}
	}
	for err == nil && rest.N > 0 {
		interval := 2 * int64(s.limit) // half of it must pass the link
		var n int64
		n, err = io.CopyN(s.conn, rest.R, min(rest.N, interval-s.sent))
		rest.N -= n
		total += n
		s.sent += n
		if s.sent == interval {
			s.adapt()
		}
	}
	if errors.Is(err, io.EOF) {
		err = nil
	}
	return total, err
}

// adapt sets the limit for the rate of the connection. After an error, the old limit stays.
func (s *fileSender) adapt() {
	s.sent = 0
	info, err := s.conn.tcpInfo()
	if err != nil {
		return
	}
	s.limit = unsentLimit(info.Bytes_acked, time.Duration(info.Busy_time)*time.Microsecond, s.conn.listener.countOpen())
	_ = sockopt.Control(s.conn, func(fd int) error { return unix.SetsockoptInt(fd, unix.IPPROTO_TCP, unix.TCP_NOTSENT_LOWAT, s.limit) })
}

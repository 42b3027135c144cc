package oci

import (
	"bufio"
	"bytes"
	"compress/bzip2"
	"context"
	"errors"
	"fmt"
	"io"

	"github.com/klauspost/compress/gzip"
	"github.com/klauspost/compress/zstd"
	"github.com/ulikunitz/xz"
)

// Decompress returns the content of data, and the program for its compression, or "". The first bytes decide, because names and
// media types are often wrong.
func Decompress(r io.Reader) (plain io.ReadCloser, compressor string, err error) {
	in := bufio.NewReaderSize(r, 256<<10)
	start, err := in.Peek(10)
	if err != nil && !errors.Is(err, io.EOF) {
		return nil, "", err
	}
	has := func(at int, magic string) bool { return len(start) > at && bytes.HasPrefix(start[at:], []byte(magic)) }
	switch {
	case has(0, "\x1f\x8b"):
		compressor = "gzip"
		plain, err = gzip.NewReader(in)
	case has(0, "\x28\xb5\x2f\xfd"), has(1, "\x2a\x4d\x18"): // a frame, or a skippable frame
		compressor = "zstd"
		var d *zstd.Decoder
		if d, err = zstd.NewReader(in, zstd.WithDecoderConcurrency(1)); err == nil {
			plain = d.IOReadCloser()
		}
	case has(0, "\xfd7zXZ\x00"):
		compressor = "xz"
		var d *xz.Reader
		d, err = xz.NewReader(in)
		plain = io.NopCloser(d)
	case has(0, "BZh") && has(4, "1AY&SY"):
		compressor = "bzip2"
		plain = io.NopCloser(bzip2.NewReader(in))
	default:
		return io.NopCloser(in), "", nil
	}
	if err != nil {
		return nil, compressor, fmt.Errorf("decompress: %w", err)
	}
	return plain, compressor, nil
}

// reader is a reader that ends with its context.
type reader struct {
	ctx context.Context
	r   io.Reader
}

func (r reader) Read(b []byte) (int, error) {
	if err := context.Cause(r.ctx); err != nil {
		return 0, err
	}
	return r.r.Read(b)
}

// The read-ahead is chunks × chunkSize bytes.
const (
	chunks    = 16
	chunkSize = 256 << 10
)

// readAhead reads in a separate goroutine, so that decompression and file creation run in parallel.
type readAhead struct {
	full, free chan []byte
	stop       chan struct{}
	err        error  // valid after full is closed
	chunk      []byte // that is being read
	rest       []byte // of chunk
}

func newReadAhead(r io.Reader) *readAhead {
	a := &readAhead{full: make(chan []byte, chunks), free: make(chan []byte, chunks), stop: make(chan struct{})}
	for range chunks {
		a.free <- make([]byte, chunkSize)
	}
	go func() {
		defer close(a.full)
		for a.err == nil {
			select {
			case b := <-a.free:
				n := 0
				for n < len(b) && a.err == nil { // io.ReadFull would hide whether the data is truncated
					var more int
					more, a.err = r.Read(b[n:])
					n += more
				}
				a.full <- b[:n]
			case <-a.stop:
				a.err = io.ErrClosedPipe
			}
		}
	}()
	return a
}

func (a *readAhead) Read(b []byte) (int, error) {
	for len(a.rest) == 0 {
		if a.chunk != nil {
			a.free <- a.chunk[:chunkSize]
		}
		var ok bool
		if a.chunk, ok = <-a.full; !ok {
			return 0, a.err
		}
		a.rest = a.chunk
	}
	n := copy(b, a.rest)
	a.rest = a.rest[n:]
	return n, nil
}

// close returns when the goroutine has ended.
func (a *readAhead) close() {
	close(a.stop)
	for range a.full { // the chunks are not needed
	}
}

package artifact

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"sync"

	"github.com/klauspost/compress/zstd"
)

// Format of an artifact. The zstd format (RFC 8878, section 3.1.2) allows skippable frames between the frames
// with data. As the tool pzstd does, Pack writes a skippable frame with the length of the next frame before
// each frame.
const (
	chunkSize    = 4 << 20    // maximum bytes of tar in one frame; a decoder refuses more
	maxFrame     = 5 << 20    // an incompressible chunk grows by a few bytes per 128 KiB block
	lengthMagic  = 0x184D2A50 // skippable frame before each zstd frame: its length, 4 bytes
	offsetMagic  = 0x184D2A51 // skippable frame before the trailer: see ending
	trailerMagic = 0x184D2A5E // empty skippable frame at the end
)

// trailer is the last frame of an artifact. An artifact without the trailer is truncated.
var trailer = binary.LittleEndian.AppendUint32(binary.LittleEndian.AppendUint32(nil, trailerMagic), 0)

// ending returns the end of an artifact whose frames have this size. The frame before the trailer has the size, because
// a tar without one group of files would be valid. Like each frame, it follows a length frame. The decoder skips it.
func ending(size int64) []byte {
	var b []byte
	for _, n := range []uint32{lengthMagic, 4, 16, offsetMagic, 8} {
		b = binary.LittleEndian.AppendUint32(b, n)
	}
	return append(binary.LittleEndian.AppendUint64(b, uint64(size)), trailer...)
}

var errTruncated = errors.New("the artifact is truncated: fetch it again")

func corrupt(what string) error {
	return fmt.Errorf("the artifact is corrupt (%s): fetch it again", what)
}

// chunks is a pool of buffers for chunks of the tar or for frames.
type chunks struct{ pool sync.Pool }

// All packs and unpacks share their buffers, because the kernel and the runtime must clear the memory of a new one.
var tarBuffers, frameBuffers = newChunks(chunkSize), newChunks(0)

// newChunks returns a pool whose new buffers have this capacity.
func newChunks(capacity int) *chunks {
	return &chunks{sync.Pool{New: func() any { return new(make([]byte, 0, capacity)) }}}
}

func (c *chunks) get() []byte  { return (*c.pool.Get().(*[]byte))[:0] }
func (c *chunks) put(b []byte) { c.pool.Put(&b) }

// chunker splits the tar into chunks with frameCutter.
type chunker struct {
	emit  func([]byte) error
	chunk []byte
}

func (c *chunker) Write(p []byte) (int, error) {
	written := 0
	for len(p) > 0 {
		if c.chunk == nil {
			c.chunk = tarBuffers.get()
		}
		n := min(len(p), chunkSize-len(c.chunk))
		c.chunk = append(c.chunk, p[:n]...)
		p = p[n:]
		written += n
		if len(c.chunk) == chunkSize {
			n := frameCutter.first(c.chunk)
			first := c.chunk[:n]
			c.chunk = append(tarBuffers.get(), c.chunk[n:]...)
			if err := c.emit(first); err != nil {
				return written, err
			}
		}
	}
	return written, nil
}

// flush emits the remaining bytes as one chunk.
func (c *chunker) flush() error {
	if len(c.chunk) == 0 {
		return nil
	}
	chunk := c.chunk
	c.chunk = nil
	return c.emit(chunk)
}

// compressor returns a function that compresses a chunk of the tar to a frame of the artifact. The function overwrites buf.
func compressor() (func(chunk, buf []byte) []byte, error) {
	enc, err := zstd.NewWriter(nil,
		zstd.WithEncoderLevel(zstd.SpeedDefault), // level 3 of the tool zstd
		zstd.WithEncoderConcurrency(maxWorkers()),
		zstd.WithLowerEncoderMem(true),
		zstd.WithEncoderCRC(true))
	if err != nil {
		return nil, fmt.Errorf("start the compressor: %w", err)
	}
	return func(chunk, buf []byte) []byte {
		out := enc.EncodeAll(chunk, append(buf[:0], make([]byte, 12)...))
		binary.LittleEndian.PutUint32(out, lengthMagic)
		binary.LittleEndian.PutUint32(out[4:], 4)
		binary.LittleEndian.PutUint32(out[8:], uint32(len(out)-12))
		return out
	}, nil
}

// decompressor returns a function that decompresses a zstd frame to a chunk of the tar.
func decompressor() (work func([]byte) ([]byte, error), stop func(), err error) {
	dec, err := zstd.NewReader(nil,
		zstd.WithDecoderConcurrency(maxWorkers()),
		zstd.WithDecoderMaxMemory(chunkSize))
	if err != nil {
		return nil, nil, fmt.Errorf("start the decompressor: %w", err)
	}
	return func(frame []byte) ([]byte, error) {
		out, err := dec.DecodeAll(frame, tarBuffers.get())
		if err != nil {
			return nil, corrupt(err.Error())
		}
		return out, nil
	}, dec.Close, nil
}

// readFrames reads an artifact and emits its zstd frames. A missing trailer and data after the trailer are
// errors.
func readFrames(r io.Reader, emit func([]byte) error) error {
	var head [12]byte
	for offset := int64(0); ; {
		if err := readFull(r, head[:8]); err != nil {
			return err
		}
		magic, size := binary.LittleEndian.Uint32(head[:]), binary.LittleEndian.Uint32(head[4:])
		if magic == trailerMagic && (size == 0 || size == 8) { // release e94f7f4 has put the size of the tar here
			if err := readFull(r, head[:size]); err != nil {
				return err
			}
			switch _, err := io.ReadFull(r, head[:1]); err {
			case io.EOF:
				return nil
			case nil:
				return corrupt("data after the trailer")
			default:
				return fmt.Errorf("read the artifact: %w", err)
			}
		}
		if magic != lengthMagic || size != 4 {
			return corrupt(fmt.Sprintf("a frame starts with %08x", magic))
		}
		if err := readFull(r, head[8:]); err != nil {
			return err
		}
		length := binary.LittleEndian.Uint32(head[8:])
		if length > maxFrame {
			return corrupt(fmt.Sprintf("a frame of %d bytes", length))
		}
		frame := make([]byte, length)
		if err := readFull(r, frame); err != nil {
			return err
		}
		if length == 16 && binary.LittleEndian.Uint32(frame) == offsetMagic && int64(binary.LittleEndian.Uint64(frame[8:])) != offset {
			return corrupt("a frame is missing or repeated")
		}
		offset += int64(len(head) + len(frame))
		if err := emit(frame); err != nil {
			return err
		}
	}
}

func readFull(r io.Reader, b []byte) error {
	_, err := io.ReadFull(r, b)
	if errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) {
		return errTruncated
	}
	if err != nil {
		return fmt.Errorf("read the artifact: %w", err)
	}
	return nil
}

// chunkReader is a stream of the chunks returned by next.
type chunkReader struct {
	next  func() ([]byte, error)
	chunk []byte
	at    int
}

func (c *chunkReader) Read(p []byte) (int, error) {
	for c.at == len(c.chunk) {
		if c.chunk != nil {
			tarBuffers.put(c.chunk)
			c.chunk = nil
		}
		chunk, err := c.next()
		if err != nil {
			return 0, err
		}
		c.chunk, c.at = chunk, 0
	}
	n := copy(p, c.chunk[c.at:])
	c.at += n
	return n, nil
}

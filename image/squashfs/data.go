package squashfs

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"runtime"
	"sync"

	"github.com/klauspost/compress/zlib"
	"github.com/klauspost/compress/zstd"

	"github.com/clustervision/luna/image/artifact"
)

// A larger block compresses better, but the kernel decompresses a whole block to read one page.
const (
	blockLog  = 17
	blockSize = 1 << blockLog
)

// compressor compresses blocks. It is safe for concurrent use.
type compressor struct {
	id       uint16 // in the superblock
	method   string // has all settings, so that a cache has no blocks of other settings
	compress func([]byte) []byte
}

func newCompressor(withZstd bool) (compressor, error) {
	const idZlib, idZstd = 1, 6
	if withZstd {
		// The kernel has memory for a window of one block. The hash of the artifact replaces the checksums.
		const level, window, withCRC = zstd.SpeedBetterCompression, blockSize, false
		z, err := zstd.NewWriter(nil, zstd.WithEncoderLevel(level), zstd.WithWindowSize(window), zstd.WithEncoderCRC(withCRC))
		method := fmt.Sprintln("zstd", level, window, withCRC)
		return compressor{idZstd, method, func(b []byte) []byte { return z.EncodeAll(b, make([]byte, 0, len(b))) }}, err
	}
	writers := sync.Pool{New: func() any { return zlib.NewWriter(nil) }}
	return compressor{idZlib, "zlib with its default level", func(b []byte) []byte {
		var out bytes.Buffer
		z := writers.Get().(*zlib.Writer)
		defer writers.Put(z)
		z.Reset(&out)
		_, _ = z.Write(b) // a buffer has no errors
		_ = z.Close()
		return out.Bytes()
	}}, nil
}

// pack returns the stored form of a block, which is the block itself if it is incompressible.
func (z compressor) pack(b []byte) []byte {
	if packed := z.compress(b); len(packed) < len(b) {
		return packed
	}
	return b
}

// storedLength returns the length of the stored form of a block. An incompressible block has the bit raw in its length.
func storedLength(plain, stored []byte, raw uint32) uint32 {
	if len(stored) < len(plain) {
		return uint32(len(stored))
	}
	return uint32(len(stored)) | raw
}

// output appends to a file, and keeps the first error.
type output struct {
	w   io.WriterAt
	at  int64
	err error
}

// write returns the position of the data.
func (o *output) write(b []byte) (start uint64) {
	if o.err == nil {
		_, o.err = o.w.WriteAt(b, o.at)
	}
	o.at += int64(len(b))
	return uint64(o.at) - uint64(len(b))
}

// content is the place of the data of a regular file. A file that is smaller than a block shares a fragment with its neighbours.
type content struct {
	size, start      uint64
	lengths          []uint32 // of the blocks
	fragment, offset uint32
}

// fragment is an entry in the table of fragments.
type fragment struct {
	Start     uint64
	Length, _ uint32
}

// block is a part of a file, or a fragment.
type block struct {
	file   *content // nil for a fragment
	plain  []byte
	stored artifact.Block
	packed sync.WaitGroup
}

// dataWriter compresses blocks on all CPUs, and writes the blocks in their order. The places of the data are valid after close.
type dataWriter struct {
	ctx       context.Context //nolint:containedctx // the writer lives for one call of Convert
	out       *output
	z         compressor
	cache     *artifact.Blocks
	queue     []*block // not written yet
	small     []byte   // the next fragment
	count     uint32   // of the fragments before small
	fragments []fragment
}

func newDataWriter(ctx context.Context, out *output, z compressor, cache *artifact.Blocks) *dataWriter {
	cache.Skip(out.at)
	return &dataWriter{ctx: ctx, out: out, z: z, cache: cache}
}

// add writes the content of a file.
func (d *dataWriter) add(file *content, r io.Reader, size int64) error {
	file.size, file.fragment = uint64(size), none
	for left := size; left > 0; left -= blockSize {
		data := make([]byte, min(left, blockSize))
		if _, err := io.ReadFull(r, data); err != nil {
			return fmt.Errorf("read the artifact: %w", err)
		}
		if size >= blockSize {
			d.enqueue(&block{file: file, plain: data})
		} else {
			if len(d.small)+len(data) > blockSize {
				d.endFragment()
			}
			file.fragment, file.offset = d.count, uint32(len(d.small))
			d.small = append(d.small, data...)
		}
		if err := d.err(); err != nil {
			return err
		}
	}
	return nil
}

func (d *dataWriter) endFragment() {
	if len(d.small) > 0 {
		d.enqueue(&block{plain: d.small})
		d.small, d.count = make([]byte, 0, blockSize), d.count+1
	}
}

func (d *dataWriter) enqueue(b *block) {
	b.packed.Go(func() { b.stored = d.cache.Encode(b.plain, d.z.method, d.z.pack) })
	d.queue = append(d.queue, b)
	d.drain(4 * runtime.GOMAXPROCS(0))
}

// drain writes blocks until the queue has the given length.
func (d *dataWriter) drain(length int) {
	for ; len(d.queue) > length; d.queue = d.queue[1:] {
		b := d.queue[0]
		b.packed.Wait()
		d.write(b)
	}
}

// write writes a packed block, and records its place.
func (d *dataWriter) write(b *block) {
	const raw = 1 << 24
	start := d.out.write(b.stored.Data)
	length := storedLength(b.plain, b.stored.Data, raw)
	d.cache.Append(b.stored)
	if b.file == nil {
		d.fragments = append(d.fragments, fragment{Start: start, Length: length})
		return
	}
	if len(b.file.lengths) == 0 {
		b.file.start = start
	}
	b.file.lengths = append(b.file.lengths, length)
}

func (d *dataWriter) err() error {
	if d.out.err != nil {
		return d.out.err
	}
	return context.Cause(d.ctx)
}

func (d *dataWriter) close() error {
	d.endFragment()
	d.drain(0)
	return d.err()
}

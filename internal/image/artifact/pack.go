package artifact

import (
	"archive/tar"
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"hash"
	"io"
	"runtime"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"
	"golang.org/x/sys/unix"
)

const (
	// smallFile is the maximum size of a file that is kept in memory. Small files are read and written in parallel.
	// Almost all files of an operating system are small, and take most of the time.
	smallFile = 256 << 10
	// readAhead is the maximum number of files that are open or in memory before they are written: 16 MiB.
	readAhead = 64
	// progressInterval is the minimum time between two progress reports.
	progressInterval = 100 * time.Millisecond
)

// Summary is the result of Pack and Unpack.
type Summary struct {
	Files    int64  // number of files of all types; each hard link counts
	Unpacked int64  // bytes of file content without holes; further hard links do not count
	Packed   int64  // bytes of the artifact
	SHA256   string // of the artifact, 64 lower-case hex digits
	// LostXattrs is the number of extended attributes that the file system of the destination does not support.
	LostXattrs int64
}

// Progress receives the completed and the total number of bytes, at most ten times a second. A Progress must
// return quickly.
type Progress func(done, total int64)

// Pack writes the tree as an artifact to w. progress may be nil. If Pack fails, the data in w is useless: Unpack refuses
// the data because the trailer is missing.
func Pack(ctx context.Context, tree string, w io.Writer, progress Progress) (Summary, error) {
	p := &packer{progress: meter{report: progress}}
	err := p.pack(ctx, tree, w)
	if errors.Is(err, unix.ENOSPC) {
		err = fmt.Errorf("the artifact of %d MiB of files does not fit: %w", p.progress.total>>20+1, err)
	}
	if err != nil {
		return Summary{}, fmt.Errorf("pack %s: %w", tree, err)
	}
	return p.sum, nil
}

type packer struct {
	progress meter
	sum      Summary
}

// pack runs a pipeline. Several goroutines read files, one goroutine writes the tar, several goroutines
// compress the chunks of the tar, and one goroutine writes the artifact.
func (p *packer) pack(ctx context.Context, tree string, w io.Writer) error {
	root, err := openRoot(tree)
	if err != nil {
		return err
	}
	defer root.close()
	entries, err := root.scan(ctx)
	if err != nil {
		return err
	}
	for i := range entries {
		p.progress.total += entries[i].dataSize()
	}

	g, ctx := errgroup.WithContext(ctx)
	buffers := newChunks()
	compress, err := compressor(buffers)
	if err != nil {
		return err
	}
	emitEntries := func(emit func(*entry) error) error {
		for i := range entries {
			if err := emit(&entries[i]); err != nil {
				return err
			}
		}
		return nil
	}
	nextFile := ordered(ctx, g, max(4, maxWorkers()), readAhead, emitEntries, root.read)
	emitChunks := func(emit func([]byte) error) error {
		chunker := &chunker{chunks: buffers, emit: emit}
		if err := p.writeTar(nextFile, chunker); err != nil {
			return err
		}
		return chunker.flush()
	}
	nextFrame := ordered(ctx, g, maxWorkers(), 2*maxWorkers(), emitChunks, compress)
	g.Go(func() error { return p.writeFrames(w, nextFrame) })
	if err := g.Wait(); err != nil {
		return err
	}
	p.progress.finish()
	return nil
}

// countingHash is a SHA-256 that counts the bytes.
type countingHash struct {
	hash.Hash
	n int64
}

func (h *countingHash) Write(b []byte) (int, error) {
	h.n += int64(len(b))
	return h.Hash.Write(b)
}

func (h *countingHash) hex() string { return hex.EncodeToString(h.Sum(nil)) }

// writeFrames writes the frames that next returns, and the trailer.
func (p *packer) writeFrames(w io.Writer, next func() ([]byte, error)) error {
	h := &countingHash{Hash: sha256.New()}
	out := io.MultiWriter(w, h)
	for {
		frame, err := next()
		last := errors.Is(err, io.EOF)
		if last {
			frame = trailer
		} else if err != nil {
			return err
		}
		if _, err := out.Write(frame); err != nil {
			return fmt.Errorf("write the artifact: %w", err)
		}
		if last {
			p.sum.SHA256, p.sum.Packed = h.hex(), h.n
			return nil
		}
	}
}

// writeTar writes the files returned by next, and the end of the tar. Only one goroutine runs writeTar, so
// root.read does as much work as possible before.
func (p *packer) writeTar(next func() (*file, error), w io.Writer) error {
	tw := tar.NewWriter(w)
	buf := make([]byte, smallFile)
	for {
		f, err := next()
		if errors.Is(err, io.EOF) {
			return tw.Close()
		}
		if err != nil {
			return err
		}
		if f.hdr != nil {
			err = p.writeFile(tw, w, f, buf)
		}
		if cerr := f.close(); err == nil {
			err = cerr
		}
		if err != nil {
			return f.entry.explain(err)
		}
	}
}

// writeFile writes the header and the content of a file to tw, which writes to w. The content of a sparse file is written
// directly to w.
func (p *packer) writeFile(tw *tar.Writer, w io.Writer, f *file, buf []byte) error {
	out, content, size := io.Writer(tw), io.Reader(bytes.NewReader(f.data)), f.hdr.Size
	var err error
	switch {
	case f.sparse != nil:
		out, content = w, f.sparse.reader(f.fd)
		size, err = writeSparseHeader(tw, w, f.hdr, f.sparse)
	case f.fd != nil:
		content = f.fd
		fallthrough
	default:
		err = tw.WriteHeader(f.hdr)
	}
	if err != nil {
		return err
	}
	n, err := io.CopyBuffer(io.MultiWriter(out, &p.progress), io.LimitReader(content, size), buf)
	p.sum.Files++
	p.sum.Unpacked += n
	switch {
	case err != nil:
		return err
	case n < size:
		return errChanged
	case f.sparse != nil:
		_, err = w.Write(make([]byte, padding(size)))
	}
	return err
}

// meter reports progress. It is an io.Writer that counts bytes, and safe for concurrent use.
type meter struct {
	report Progress
	total  int64

	mu   sync.Mutex
	done int64
	last time.Time // of the last report
}

func (m *meter) Write(b []byte) (int, error) {
	m.add(int64(len(b)))
	return len(b), nil
}

func (m *meter) add(n int64) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.done = min(m.done+n, m.total) // a compressed file has more bytes than its blocks on disk
	if m.report != nil && time.Since(m.last) >= progressInterval {
		m.last = time.Now()
		m.report(m.done, m.total)
	}
}

func (m *meter) finish() {
	if m.report != nil {
		m.report(m.total, m.total)
	}
}

func maxWorkers() int { return runtime.GOMAXPROCS(0) }

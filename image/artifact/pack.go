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
	"slices"
	"sync"
	"time"

	"github.com/zeebo/blake3"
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
	p := &packer{progress: meter{report: progress}, earlier: &earlier{}}
	return p.run(ctx, tree, w)
}

// packer packs one tree once.
type packer struct {
	progress meter
	earlier  *earlier
	examine  func(*root, []entry) // runs beside the pack; may be nil
	root     *root
	groups   []group
	sum      Summary
}

func (p *packer) run(ctx context.Context, tree string, w io.Writer) (Summary, error) {
	err := p.pack(ctx, tree, w)
	if errors.Is(err, unix.ENOSPC) {
		err = fmt.Errorf("the artifact of %d MiB of files does not fit: %w", p.progress.total>>20+1, err)
	}
	if err != nil {
		return Summary{}, fmt.Errorf("archive %s: %w", tree, err)
	}
	return p.sum, nil
}

// frame is a frame on its way through the pipeline.
type frame struct {
	frameRecord
	group *group
	data  []byte // first the chunk of the tar, or nil in a reused group; then the frame
}

// pack runs a pipeline. Several goroutines read files, one goroutine writes the tar, several goroutines
// compress the chunks of the tar or copy earlier frames, and one goroutine writes the artifact.
func (p *packer) pack(ctx context.Context, tree string, w io.Writer) (err error) {
	if p.root, err = openRoot(tree); err != nil {
		return err
	}
	defer p.root.close()
	entries, err := p.root.scan(ctx)
	if err != nil {
		return err
	}
	var examination sync.WaitGroup
	defer examination.Wait()
	if p.examine != nil {
		all := slices.Clone(entries) // plan removes the sockets
		examination.Go(func() { p.examine(p.root, all) })
	}
	p.plan(entries)
	compress, err := compressor()
	if err != nil {
		return err
	}
	g, ctx := errgroup.WithContext(ctx)
	nextFile := ordered(ctx, g, max(4, maxWorkers()), readAhead, p.emitEntries, p.root.read)
	nextFrame := ordered(ctx, g, maxWorkers(), 4*maxWorkers(),
		func(emit func(frame) error) error { return p.writeTar(nextFile, emit) },
		func(f frame) (frame, error) { return p.encode(f, compress) })
	g.Go(func() error { return p.writeFrames(w, nextFrame) })
	if err := g.Wait(); err != nil {
		return err
	}
	p.progress.finish()
	return nil
}

// plan finds the groups whose files are unchanged since an earlier artifact.
func (p *packer) plan(entries []entry) {
	p.groups = append(layOut(entries), group{}) // the last group has the end of the tar
	trusted, now := p.root.hasChangeTimes(), time.Now()
	for i := range p.groups {
		g := &p.groups[i]
		settled := trusted && len(g.entries) > 0
		for j := range g.entries {
			p.progress.total += g.entries[j].dataSize()
			settled = settled && g.entries[j].settled(now)
		}
		if settled {
			g.State = g.state()
			_, g.reused = p.earlier.groups[g.State]
		}
	}
}

// emitEntries emits the entries that must be read.
func (p *packer) emitEntries(emit func(*entry) error) error {
	for i := range p.groups {
		g := &p.groups[i]
		for j := 0; j < len(g.entries) && !g.reused; j++ {
			if err := emit(&g.entries[j]); err != nil {
				return err
			}
		}
	}
	return nil
}

// encode copies the frame from an earlier artifact, or compresses the chunk.
func (p *packer) encode(f frame, compress func(chunk, buf []byte) []byte) (_ frame, err error) {
	chunk, buf := f.data, frameBuffers.get()
	if chunk != nil {
		defer tarBuffers.put(chunk)
		f.Chunk = blake3.Sum256(chunk)
	}
	if stored, ok := p.earlier.frames[f.Chunk]; ok {
		f.frameRecord = stored.frameRecord
		if f.data, err = stored.read(buf); err == nil || chunk == nil {
			return f, err
		}
	}
	f.data = compress(chunk, buf)
	f.Length, f.Check = int64(len(f.data)), checksum(f.data)
	return f, nil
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
func (p *packer) writeFrames(w io.Writer, next func() (frame, error)) error {
	h := &countingHash{Hash: sha256.New()}
	out := io.MultiWriter(h, w)
	for {
		f, err := next()
		last := errors.Is(err, io.EOF)
		if last {
			f.data = ending(h.n)
		} else if err != nil {
			return err
		}
		if _, err := out.Write(f.data); err != nil {
			return fmt.Errorf("write the artifact: %w", err)
		}
		if last {
			p.sum.SHA256, p.sum.Packed = h.hex(), h.n
			return nil
		}
		f.group.frames = append(f.group.frames, f.frameRecord)
		frameBuffers.put(f.data)
	}
}

// writeTar emits the frames of all groups. next returns the files of the groups that are not reused. Only one goroutine
// runs writeTar, so root.read does as much work as possible before.
func (p *packer) writeTar(next func() (*file, error), emit func(frame) error) error {
	var g *group
	w := &chunker{emit: func(chunk []byte) error { return emit(frame{group: g, data: chunk}) }}
	buf := make([]byte, smallFile)
	for i := range p.groups {
		var err error
		if g = &p.groups[i]; g.reused {
			err = p.reuseGroup(g, emit)
		} else {
			err = p.writeGroup(g, next, w, buf)
		}
		if err != nil {
			return err
		}
		p.sum.Files += int64(len(g.entries))
		p.sum.Unpacked += g.Unpacked
	}
	return nil
}

// reuseGroup emits the earlier frames of a group. A change since the scan is an error, as for a file that is read.
func (p *packer) reuseGroup(g *group, emit func(frame) error) error {
	if err := p.root.verify(g.entries); err != nil {
		return err
	}
	old := p.earlier.groups[g.State]
	for _, f := range old.frames {
		if err := emit(frame{frameRecord: f, group: g}); err != nil {
			return err
		}
	}
	g.Unpacked = old.Unpacked
	p.progress.add(g.Unpacked)
	return nil
}

// writeGroup writes the files of a group. For a group without entries, writeGroup writes the end of the tar.
func (p *packer) writeGroup(g *group, next func() (*file, error), w *chunker, buf []byte) error {
	tw := tar.NewWriter(w)
	for range g.entries {
		f, err := next()
		if err != nil {
			return err
		}
		n, err := p.writeFile(tw, w, f, buf)
		if cerr := f.close(); err == nil {
			err = cerr
		}
		if err != nil {
			return f.entry.explain(err)
		}
		g.Unpacked += n
	}
	end := tw.Flush
	if len(g.entries) == 0 {
		end = tw.Close
	}
	if err := end(); err != nil {
		return err
	}
	return w.flush()
}

// writeFile writes the header and the content of a file to tw, which writes to w, and returns the size of the content. The
// content of a sparse file is written directly to w.
func (p *packer) writeFile(tw *tar.Writer, w *chunker, f *file, buf []byte) (n int64, err error) {
	out, content, size := io.Writer(tw), io.Reader(bytes.NewReader(f.data)), f.hdr.Size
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
	if err == nil && f.entry.isLarge() {
		err = w.flush() // a new name or time changes only the frame of the header
	}
	if err != nil {
		return 0, err
	}
	n, err = io.CopyBuffer(io.MultiWriter(out, &p.progress), io.LimitReader(content, size), buf)
	switch {
	case err != nil:
	case n < size:
		err = errChanged
	case f.sparse != nil:
		_, err = w.Write(make([]byte, padding(size)))
	}
	return n, err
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

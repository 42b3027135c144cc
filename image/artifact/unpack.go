package artifact

import (
	"archive/tar"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"hash"
	"io"
	"slices"
	"strings"
	"sync/atomic"

	"golang.org/x/sync/errgroup"
	"golang.org/x/sys/unix"
)

// UnpackOptions are options of [Unpack].
type UnpackOptions struct {
	// Unprivileged leaves out owners, device nodes and security.* attributes, because only root can set them.
	Unprivileged bool
}

// Unpack restores the artifact from r below the directory dest, while r is read. dest should be empty except for mount
// points. Existing files with the same path are replaced. The caller should compare Summary.SHA256 with the expected
// hash.
//
// Unpack returns an error if the artifact is truncated or corrupt, or if a path leads out of dest. Files that were
// unpacked before stay. Unpack does not write the data to disk with fsync. If r is an [io.Closer], Unpack closes r after an
// error and when ctx ends, to end a blocked Read.
func Unpack(ctx context.Context, r io.Reader, dest string, opts UnpackOptions) (Summary, error) {
	return (&unpacker{opts: opts, hash: sha256.New()}).unpackTo(ctx, r, dest)
}

// UnpackVerified is like [Unpack] for a reader that verifies its data itself. Summary.SHA256 is empty.
func UnpackVerified(ctx context.Context, r io.Reader, dest string, opts UnpackOptions) (Summary, error) {
	return (&unpacker{opts: opts}).unpackTo(ctx, r, dest)
}

func (u *unpacker) unpackTo(ctx context.Context, r io.Reader, dest string) (Summary, error) {
	fd, err := unix.Open(dest, unix.O_RDONLY|unix.O_DIRECTORY|unix.O_CLOEXEC, 0)
	if err != nil {
		return Summary{}, fmt.Errorf("unpack to %s: %w", dest, err)
	}
	defer unix.Close(fd)
	u.root = fd
	sum, err := u.unpack(ctx, r)
	if err != nil && ctx.Err() != nil {
		err = context.Cause(ctx) // not the error of the closed reader
	}
	if errors.Is(err, unix.ENOSPC) {
		err = fmt.Errorf("%w after %d bytes", err, u.written.Load())
	}
	if err != nil {
		return Summary{}, fmt.Errorf("unpack to %s: %w", dest, err)
	}
	return sum, nil
}

type unpacker struct {
	root  int // file descriptor of the destination
	opts  UnpackOptions
	hash  hash.Hash     // of the artifact, or nil
	dirs  []*tar.Header // get their attributes at the end
	links []*tar.Header // are created at the end, when their targets exist

	written, lost atomic.Int64
	files, packed int64
}

// Write records bytes of the artifact.
func (u *unpacker) Write(b []byte) (int, error) {
	u.packed += int64(len(b))
	if u.hash != nil {
		u.hash.Write(b)
	}
	return len(b), nil
}

// unpack runs a pipeline. One goroutine reads frames, several goroutines decompress frames, one goroutine reads
// the tar and writes large files, and several goroutines write small files.
func (u *unpacker) unpack(ctx context.Context, r io.Reader) (Summary, error) {
	g, ctx := errgroup.WithContext(ctx)
	decompress, stop, err := decompressor()
	if err != nil {
		return Summary{}, err
	}
	defer stop()
	var complete atomic.Bool
	emitFrames := func(emit func([]byte) error) error {
		err := readFrames(io.TeeReader(r, u), emit)
		complete.Store(true)
		return err
	}
	defer context.AfterFunc(ctx, func() {
		if c, ok := r.(io.Closer); ok && !complete.Load() {
			_ = c.Close()
		}
	})()
	next := ordered(ctx, g, maxWorkers(), 2*maxWorkers(), emitFrames, decompress)

	small := make(chan smallEntry, 64)
	for range min(max(2, maxWorkers()), 8) {
		g.Go(func() error { return u.writeSmall(small) })
	}
	g.Go(func() error {
		defer close(small)
		stream := &chunkReader{next: next}
		if err := u.readTar(ctx, stream, small); err != nil {
			return err
		}
		_, err := io.Copy(io.Discard, stream) // returns the error of a missing trailer
		return err
	})
	if err := g.Wait(); err != nil {
		return Summary{}, err
	}
	if err := u.finish(); err != nil {
		return Summary{}, err
	}
	sum := Summary{Files: u.files, Unpacked: u.written.Load(), LostXattrs: u.lost.Load(), Packed: u.packed}
	if u.hash != nil {
		sum.SHA256 = hex.EncodeToString(u.hash.Sum(nil))
	}
	return sum, nil
}

// smallEntry is a small file with its content.
type smallEntry struct {
	hdr  *tar.Header
	data []byte
}

func (u *unpacker) writeSmall(small <-chan smallEntry) error {
	at := newPlace(u.root)
	defer at.close()
	for e := range small {
		if err := u.create(at, e.hdr, func(fd int) error { return u.writeAt(fd, e.data, 0) }); err != nil {
			return err
		}
	}
	return nil
}

// readTar creates the files of the tar. Small files are sent to small. Hard links are created by finish.
func (u *unpacker) readTar(ctx context.Context, stream io.Reader, small chan<- smallEntry) error {
	tr := newTarReader(stream)
	at := newPlace(u.root)
	defer at.close()
	buf := make([]byte, smallFile)
	for {
		hdr, sparse, err := tr.next()
		if errors.Is(err, io.EOF) {
			return nil
		} else if err != nil {
			return tarError(err)
		}
		u.files++
		switch {
		case hdr.Typeflag == tar.TypeDir:
			u.dirs = append(u.dirs, hdr)
			err = at.mkdir(hdr.Name)
		case hdr.Typeflag == tar.TypeLink:
			u.links = append(u.links, hdr)
		case sparse != nil:
			err = u.create(at, hdr, func(fd int) error { return u.copySparse(fd, sparse, tr, buf) })
		case hdr.Typeflag == tar.TypeReg && hdr.Size <= smallFile:
			e := smallEntry{hdr: hdr, data: make([]byte, hdr.Size)}
			if _, err := io.ReadFull(tr, e.data); err != nil {
				return tarError(err)
			}
			select {
			case small <- e:
			case <-ctx.Done():
				return context.Cause(ctx)
			}
		default:
			err = u.create(at, hdr, func(fd int) error { return copyData(extent{0, hdr.Size}, tr, buf, fd, u.writeAt) })
		}
		if err != nil {
			return err
		}
	}
}

// tarError returns an error for a corrupt artifact if the tar is wrong. Errors of the stream are returned unchanged.
func tarError(err error) error {
	if strings.HasPrefix(err.Error(), "archive/tar: ") || errors.Is(err, io.ErrUnexpectedEOF) || errors.Is(err, io.EOF) {
		return corrupt(err.Error())
	}
	return err
}

// copyData reads the data of an extent from r and writes it to fd with write.
func copyData(e extent, r io.Reader, buf []byte, fd int, write func(fd int, b []byte, off int64) error) error {
	for end := e.off + e.length; e.off < end; {
		b := buf[:min(end-e.off, int64(len(buf)))]
		if _, err := io.ReadFull(r, b); err != nil {
			return tarError(err)
		}
		if err := write(fd, b, e.off); err != nil {
			return err
		}
		e.off += int64(len(b))
	}
	return nil
}

func (u *unpacker) writeAt(fd int, b []byte, off int64) error {
	for len(b) > 0 {
		n, err := unix.Pwrite(fd, b, off)
		if err != nil && !errors.Is(err, unix.EINTR) {
			return err
		}
		n = max(n, 0)
		b, off = b[n:], off+int64(n)
		u.written.Add(int64(n))
	}
	return nil
}

// finish creates the hard links, and then sets the attributes of the directories. Earlier, new files in a
// directory would change its time, inherit its default ACL, or need its write permission.
func (u *unpacker) finish() error {
	at := newPlace(u.root)
	defer at.close()
	for _, hdr := range u.links {
		if err := at.link(hdr.Linkname, hdr.Name); err != nil {
			return err
		}
	}
	for _, hdr := range slices.Backward(u.dirs) {

		dir, name, err := at.find(hdr.Name)
		if err == nil {
			err = u.setDir(dir, name, hdr)
		}
		if err != nil {
			return fmt.Errorf("%s: %w", hdr.Name, err)
		}
	}
	return nil
}

package artifact

import (
	"context"
	"errors"
	"fmt"
	"os"
	"sync/atomic"

	"golang.org/x/sync/errgroup"
	"golang.org/x/sys/unix"

	"github.com/clustervision/luna/internal/plural"
)

// copyChunk is the size in bytes of a read during a copy.
const copyChunk = 1 << 20

// Copy copies the tree from into the empty directory to, and writes the data to disk. The copy has the same content as an
// artifact of the tree. progress may be nil.
func Copy(ctx context.Context, from, to string, progress Progress) (err error) {
	c := &copier{progress: meter{report: progress}}
	if c.from, err = openRoot(from); err != nil {
		return err
	}
	defer c.from.close()
	entries, err := c.from.scan(ctx)
	if err != nil {
		return err
	}
	dir, err := os.Open(to)
	if err != nil {
		return err
	}
	defer dir.Close()
	c.to = &unpacker{root: int(dir.Fd())}
	if err = c.copyTree(ctx, entries); err == nil {
		err = unix.Syncfs(c.to.root)
	}
	switch {
	case errors.Is(err, unix.ENOSPC):
		return fmt.Errorf("%d MiB are needed: %w", c.progress.total>>20+1, err)
	case err != nil:
		return err
	}
	c.progress.finish()
	return nil
}

type copier struct {
	from     *root
	to       *unpacker
	progress meter
}

// copyTree creates the directories, then the other files in parallel, and then the hard links.
func (c *copier) copyTree(ctx context.Context, entries []entry) error {
	at := newPlace(c.to.root)
	defer at.close()
	var files []*entry
	for i := range entries {
		e := &entries[i]
		c.progress.total += e.dataSize()
		if !e.isDir() && e.first == "" {
			files = append(files, e)
			continue
		}
		f, err := c.from.open(e)
		switch {
		case err != nil:
			return e.explain(err)
		case f.hdr == nil:
		case e.isDir():
			c.to.dirs = append(c.to.dirs, f.hdr)
			if err := at.mkdir(f.hdr.Name); err != nil {
				return err
			}
		default:
			c.to.links = append(c.to.links, f.hdr)
		}
	}

	g, ctx := errgroup.WithContext(ctx)
	var next atomic.Int64
	for range min(max(2, maxWorkers()), 8) {
		g.Go(func() error {
			at, buf := newPlace(c.to.root), make([]byte, copyChunk)
			defer at.close()
			for i := next.Add(1) - 1; i < int64(len(files)); i = next.Add(1) - 1 {
				if err := c.copyFile(ctx, at, files[i], buf); err != nil {
					return err
				}
			}
			return nil
		})
	}
	if err := g.Wait(); err != nil {
		return err
	}
	if err := c.to.finish(); err != nil {
		return err
	}
	if n := c.to.lost.Load(); n > 0 {
		return fmt.Errorf("the file system of the target does not support %s of the image directory: choose another one", plural.Count(int(n), "extended attribute", "extended attributes"))
	}
	return nil
}

// copyFile copies a file of any type except directory and further hard link.
func (c *copier) copyFile(ctx context.Context, at *place, e *entry, buf []byte) error {
	f, err := c.from.open(e)
	if err != nil {
		return e.explain(err)
	}
	if f.hdr == nil { // a socket
		return nil
	}
	err = c.to.create(at, f.hdr, func(out int) error { return c.copyContent(ctx, f.fd, out, e, buf) })
	if cerr := f.close(); err == nil && cerr != nil {
		err = e.explain(cerr)
	}
	return err
}

// copyContent copies the content of a file, or shares its blocks on file systems with reflinks.
func (c *copier) copyContent(ctx context.Context, in *os.File, out int, e *entry, buf []byte) error {
	size := e.stat.Size
	if size == 0 || unix.IoctlFileClone(out, int(in.Fd())) == nil {
		c.progress.add(e.dataSize())
		return nil
	}
	data := []extent{{0, size}}
	if e.stat.Blocks*512 < size {
		sparse, err := findSparse(in, &e.stat)
		if err != nil {
			return err
		}
		if sparse != nil {
			data = sparse.data
			if err := unix.Ftruncate(out, size); err != nil {
				return err
			}
		}
	}
	for _, x := range data {
		for end := x.off + x.length; x.off < end; {
			if ctx.Err() != nil {
				return context.Cause(ctx)
			}
			n, err := in.ReadAt(buf[:min(int64(len(buf)), end-x.off)], x.off)
			if n == 0 {
				return errors.Join(errChanged, err)
			}
			if err := c.to.writeAt(out, buf[:n], x.off); err != nil {
				return err
			}
			x.off += int64(n)
			c.progress.add(int64(n))
		}
	}
	return nil
}

package artifact

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"golang.org/x/sys/unix"

	"github.com/clustervision/luna/internal/atomicfile"
)

const (
	// damagedPrefix is the prefix of damaged artifacts.
	damagedPrefix = "damaged-"
	// scrubChunk is the size in bytes of one read of Scrub.
	scrubChunk = 1 << 20
)

// Scrub reads an artifact from the disk and compares the content with its hash. [IsDamage] reports whether the error
// means that the artifact is damaged. Before each read Scrub calls pace with the number of bytes. pace may wait to limit
// the load, and may return an error to end the scrub.
//
// Scrub reads with O_DIRECT, because a copy in the page cache can be right although the disk is damaged. So Scrub also
// does not displace artifacts from the page cache that nodes are downloading. On a file system without O_DIRECT, Scrub
// reads normally and drops the pages.
func (s *Store) Scrub(ctx context.Context, sum string, pace func(ctx context.Context, bytes int) error) error {
	path := s.Path(sum)
	f, err := os.Open(path)
	if err != nil {
		return fmt.Errorf("scrub %s: %w", sum, err)
	}
	defer f.Close()
	got, err := hashDisk(ctx, f, pace)
	if err == nil && got != sum {
		err = fmt.Errorf("%w: the hash is %s", ErrMismatch, got)
	}
	if IsDamage(err) && !isAt(f, path) {
		return nil // the file was replaced or removed meanwhile
	}
	if err != nil {
		return fmt.Errorf("scrub %s: %w", path, err)
	}
	return nil
}

// IsDamage reports whether an error of Scrub means damage: the artifact is wrong, missing or not readable.
// Errors such as "too many open files" say nothing about the artifact.
func IsDamage(err error) bool {
	for _, damage := range []error{ErrMismatch, fs.ErrNotExist, unix.EIO, unix.EUCLEAN, unix.EBADMSG} {
		if errors.Is(err, damage) {
			return true
		}
	}
	return false
}

// isAt reports whether path is still the path of an open file.
func isAt(f *os.File, path string) bool {
	opened, err := f.Stat()
	if err != nil {
		return false
	}
	now, err := os.Stat(path)
	return err == nil && os.SameFile(opened, now)
}

// hashDisk returns the SHA-256 of a file and reads the file without the page cache.
func hashDisk(ctx context.Context, f *os.File, pace func(context.Context, int) error) (string, error) {
	// O_DIRECT requires a buffer that is aligned to a page.
	buf, err := unix.Mmap(-1, 0, scrubChunk, unix.PROT_READ|unix.PROT_WRITE, unix.MAP_ANON|unix.MAP_PRIVATE)
	if err != nil {
		return "", err
	}
	defer unix.Munmap(buf) //nolint:errcheck // cannot fail
	fd := f.Fd()
	_, err = unix.FcntlInt(fd, unix.F_SETFL, unix.O_DIRECT)
	direct := err == nil
	h := sha256.New()
	for off := int64(0); ; {
		if err := pace(ctx, len(buf)); err != nil {
			return "", err
		}
		// File.ReadAt would continue after a short read at an offset that O_DIRECT does not allow.
		n, err := unix.Pread(int(fd), buf, off)
		switch {
		case errors.Is(err, unix.EINTR):
		case errors.Is(err, unix.EINVAL) && direct: // the file system accepts the flag, but not the read
			if _, err := unix.FcntlInt(fd, unix.F_SETFL, 0); err != nil {
				return "", err
			}
			direct = false
		case err != nil:
			return "", err
		case n == 0:
			return hex.EncodeToString(h.Sum(nil)), nil
		default:
			h.Write(buf[:n])
			if !direct {
				_ = unix.Fadvise(int(fd), off, int64(n), unix.FADV_DONTNEED)
			}
			off += int64(n)
		}
	}
}

// SetAside removes a damaged artifact from the store and returns its new path. The file is kept until the artifact is
// committed again or RemoveAside is called, because it may be the only copy and most of its content may be right. Has
// returns false from now on, even if the file cannot be renamed, for example on a read-only disk. A missing artifact is
// not an error.
func (s *Store) SetAside(sum string) (path string, err error) {
	path = s.AsidePath(sum)
	if !isHash(sum) {
		return path, nil
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.damaged[sum] = true
	if err = os.Rename(s.Path(sum), path); errors.Is(err, fs.ErrNotExist) {
		return path, nil
	}
	if err = errors.Join(err, atomicfile.SyncDir(s.dir)); err != nil {
		return path, fmt.Errorf("set aside a damaged artifact: %w", err)
	}
	return path, nil
}

// AsidePath returns the path of an artifact after SetAside.
func (s *Store) AsidePath(sum string) string {
	return filepath.Join(s.dir, damagedPrefix+filepath.Base(s.Path(sum)))
}

// Aside returns the hashes of the damaged artifacts that are kept, in order.
func (s *Store) Aside() ([]string, error) { return s.list(damagedPrefix) }

// RemoveAside removes a damaged artifact kept by SetAside. Truncating the file first ends running uploads, so
// the receivers notice the damage.
func (s *Store) RemoveAside(sum string) error {
	path := s.AsidePath(sum)
	err := os.Truncate(path, 0)
	if err == nil {
		err = os.Remove(path)
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("remove a damaged artifact: %w", err)
	}
	return nil
}

// rename makes a complete file the artifact with this hash, and removes a damaged artifact with the same hash.
func (s *Store) rename(path, sum string) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if err := os.Rename(path, s.Path(sum)); err != nil {
		return err
	}
	delete(s.damaged, sum)
	_ = s.RemoveAside(sum) // the next call removes a file that is left
	return nil
}

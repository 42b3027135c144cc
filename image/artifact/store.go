package artifact

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"

	"golang.org/x/sys/unix"

	"github.com/clustervision/luna/internal/atomicfile"
)

const (
	// draftPrefix is the prefix of files that are not complete.
	draftPrefix = "draft-"
	// minFree is the free space in bytes to leave after fetching a file. On small file systems a twentieth of
	// the size is enough.
	minFree = 256 << 20
)

// ErrMismatch is wrapped by errors for a file whose content does not have the hash in its name.
var ErrMismatch = errors.New("the content does not match its hash")

// Store is a directory of artifacts. Each artifact is a file named by the SHA-256 of its content in hex. A file gets its
// name when it is complete and on disk, so a power failure never leaves an incomplete artifact. Only the owner can read
// the files, because they contain the shadow file of each image.
//
// A Store is safe for concurrent use. Only one process at a time may use a directory.
type Store struct {
	dir     string
	indexes indexes
	drafts  atomic.Int32 // open files of Create
	lists   partLists

	mu      sync.Mutex
	damaged map[string]bool // hashes of SetAside that were not committed again
}

// Open opens the store in dir. It creates a missing directory, and removes incomplete files of an earlier process.
func Open(dir string) (*Store, error) {
	err := os.MkdirAll(dir, 0o700)
	if err == nil {
		err = atomicfile.SyncDir(filepath.Dir(dir))
	}
	var drafts []string
	var abs string
	if err == nil {
		abs, err = filepath.Abs(dir)
	}
	if err == nil {
		drafts, err = fs.Glob(os.DirFS(dir), draftPrefix+"*")
	}
	for _, name := range drafts {
		err = errors.Join(err, os.Remove(filepath.Join(dir, name)))
	}
	if err != nil {
		return nil, fmt.Errorf("open the store: %w", err)
	}
	s := &Store{dir: dir, lists: partLists{lock: make(chan struct{}, 1)}, damaged: map[string]bool{}}
	s.indexes = indexes{abs + indexSuffix, s}
	return s, nil
}

// Create creates an empty file in the store. The caller must finish with Commit or Discard.
func (s *Store) Create() (*os.File, error) {
	f, err := os.CreateTemp(s.dir, draftPrefix+"*") // mode 0600
	if err != nil {
		return nil, fmt.Errorf("create an artifact: %w", err)
	}
	s.drafts.Add(1)
	return f, nil
}

// HasRoom returns an error if a new file of this size would fill the file system.
func (s *Store) HasRoom(size int64) error {
	var st unix.Statfs_t
	if err := unix.Statfs(s.dir, &st); err != nil {
		return &fs.PathError{Op: "statfs", Path: s.dir, Err: err}
	}
	leave := min(minFree, int64(st.Blocks)*st.Bsize/20)
	if free := int64(st.Bavail) * st.Bsize; free < size+leave {
		return fmt.Errorf("%d MiB are needed in %s and %d MiB must stay free, but only %d MiB are free: %w", size>>20, s.dir, leave>>20, free>>20, unix.ENOSPC)
	}
	return nil
}

// Writing reports whether a file of Create is open, because an artifact is packed or fetched.
func (s *Store) Writing() bool { return s.drafts.Load() > 0 }

// close closes a file of Create. It returns fs.ErrClosed if the file was closed before.
func (s *Store) close(draft *os.File) error {
	err := draft.Close()
	if !errors.Is(err, fs.ErrClosed) {
		s.drafts.Add(-1)
	}
	return err
}

// Discard closes and removes a file of Create. After Commit, Discard does nothing, so a caller can defer
// Discard.
func (s *Store) Discard(draft *os.File) error {
	err := s.close(draft)
	if errors.Is(err, fs.ErrClosed) {
		return nil
	}
	return errors.Join(err, os.Remove(draft.Name()))
}

// Commit closes a file of Create, makes it an artifact, and returns its hash. After an error the file is discarded.
func (s *Store) Commit(ctx context.Context, draft *os.File) (sum string, err error) {
	return s.commit(draft, func() (string, error) { return hashOf(ctx, io.NewSectionReader(draft, 0, 1<<62)) })
}

// commit is Commit with a function that returns the hash of the file.
func (s *Store) commit(draft *os.File, hash func() (string, error)) (sum string, err error) {
	defer func() {
		if err != nil {
			err = errors.Join(fmt.Errorf("commit an artifact: %w", s.explainFull(err)), s.Discard(draft))
		}
	}()
	if sum, err = hash(); err != nil {
		return "", err
	}
	if err := draft.Sync(); err != nil {
		return "", err
	}
	if err := s.rename(draft.Name(), sum); err != nil {
		return "", err
	}
	if err := errors.Join(s.close(draft), atomicfile.SyncDir(s.dir)); err != nil {
		return "", fmt.Errorf("%w: the artifact %s may be lost after a power failure", err, sum)
	}
	return sum, nil
}

// Pack packs the tree of the image called name into the store. Pack copies the frames of unchanged files from earlier
// artifacts, and gives the same artifact as the function [Pack]. After an error the store is unchanged.
func (s *Store) Pack(ctx context.Context, name, tree string, progress Progress) (Summary, error) {
	return s.repack(ctx, name, tree, progress, nil)
}

func (s *Store) repack(ctx context.Context, name, tree string, progress Progress, examine func(*root, []entry)) (Summary, error) {
	old := s.indexes.earlier(name)
	defer old.close()
	sum, err := s.pack(ctx, name, tree, &packer{progress: meter{report: progress}, earlier: old, examine: examine})
	if errors.Is(err, errStale) {
		old.groups = nil // with the content of the files, the packer can replace each damaged frame
		return s.pack(ctx, name, tree, &packer{progress: meter{report: progress}, earlier: old, examine: examine})
	}
	return sum, err
}

func (s *Store) pack(ctx context.Context, name, tree string, p *packer) (Summary, error) {
	draft, err := s.Create()
	if err != nil {
		return Summary{}, fmt.Errorf("archive %s: %w", name, err)
	}
	defer s.Discard(draft) //nolint:errcheck // does nothing after Commit; otherwise Pack returns the first error
	sum, err := p.run(ctx, tree, draft)
	if err != nil {
		return Summary{}, s.explainFull(err)
	}
	if _, err := s.commit(draft, func() (string, error) { return sum.SHA256, context.Cause(ctx) }); err != nil {
		return Summary{}, fmt.Errorf("archive %s: %w", name, err)
	}
	s.indexes.save(name, sum.SHA256, p.groups)
	return sum, nil
}

// explainFull adds the directory to the error of a full disk.
func (s *Store) explainFull(err error) error {
	if errors.Is(err, unix.ENOSPC) || errors.Is(err, unix.EDQUOT) {
		return fmt.Errorf("no space left in %s: %w", s.dir, err)
	}
	return err
}

// Path returns the path of an artifact, even if the artifact does not exist. For an invalid hash the path never
// exists.
func (s *Store) Path(sum string) string {
	if !isHash(sum) {
		return filepath.Join(s.dir, "not-a-hash")
	}
	return filepath.Join(s.dir, sum)
}

// Has reports whether the store has an artifact. Has does not read the file.
func (s *Store) Has(sum string) bool {
	s.mu.Lock()
	damaged := s.damaged[sum]
	s.mu.Unlock()
	info, err := os.Lstat(s.Path(sum))
	return !damaged && err == nil && info.Mode().IsRegular()
}

// List returns the hashes of all artifacts in order.
func (s *Store) List() ([]string, error) { return s.list("") }

// list returns the hashes in the names of files with this prefix.
func (s *Store) list(prefix string) ([]string, error) {
	entries, err := os.ReadDir(s.dir)
	if err != nil {
		return nil, fmt.Errorf("list the store: %w", err)
	}
	var all []string
	for _, e := range entries {
		if sum, ok := strings.CutPrefix(e.Name(), prefix); ok && isHash(sum) {
			all = append(all, sum)
		}
	}
	return all, nil
}

// Remove removes an artifact. A missing artifact is not an error.
func (s *Store) Remove(sum string) error {
	err := os.Remove(s.Path(sum))
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	s.indexes.prune()
	blockIndexes(s).prune()
	NotesOf(s).files.prune()
	if err = errors.Join(err, atomicfile.SyncDir(s.dir)); err != nil {
		return fmt.Errorf("remove an artifact: %w", err)
	}
	return nil
}

func hashOf(ctx context.Context, r io.Reader) (string, error) {
	h, buf := sha256.New(), make([]byte, 1<<20)
	for {
		if err := context.Cause(ctx); err != nil {
			return "", err
		}
		n, err := r.Read(buf)
		h.Write(buf[:n])
		if err == io.EOF {
			return hex.EncodeToString(h.Sum(nil)), nil
		} else if err != nil {
			return "", err
		}
	}
}

func isHash(s string) bool {
	return len(s) == 64 && strings.Trim(s, "0123456789abcdef") == ""
}

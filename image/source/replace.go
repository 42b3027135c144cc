package source

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"syscall"

	"github.com/moby/sys/mountinfo"
	"github.com/pkg/xattr"
	"golang.org/x/sys/unix"

	"github.com/clustervision/luna/image/sandbox"
	"github.com/clustervision/luna/internal/atomicfile"
)

// Replacement creates a tree, or replaces it, in one step. The new tree grows in a directory beside the tree that only root
// can enter. The next Replacement of the same tree removes what a killed process has left.
type Replacement struct {
	Tree    string   // without symbolic links
	Draft   string   // the new tree, empty at first
	Scratch string   // a directory for other files
	Origin  []string // the marks that Commit gives the new tree: see ReadOrigin

	lock *os.File
	old  string // the fingerprint of the tree at the start
}

// Replace locks a tree and creates the draft. The caller must call Close.
func Replace(ctx context.Context, tree, user string) (*Replacement, error) {
	// The setuid programs and the devices of an image must not be available to the users of the head.
	parent := filepath.Dir(tree)
	if err := errors.Join(os.MkdirAll(filepath.Dir(parent), 0o755), os.MkdirAll(parent, 0o700)); err != nil {
		return nil, err
	}
	real, err := filepath.EvalSymlinks(tree)
	if errors.Is(err, fs.ErrNotExist) {
		real, err = filepath.EvalSymlinks(filepath.Dir(tree))
		real = filepath.Join(real, filepath.Base(tree))
	}
	if err != nil {
		return nil, err
	}
	r := &Replacement{Tree: real}
	r.Scratch = r.beside("new")
	r.Draft = filepath.Join(r.Scratch, "tree")
	if r.lock, err = sandbox.LockTree(real, user); err != nil {
		return nil, err
	}
	if r.old, err = r.examine(ctx); err == nil {
		err = errors.Join(os.RemoveAll(r.Scratch), os.Mkdir(r.Scratch, 0o700), os.Mkdir(r.Draft, 0o700))
	}
	if err != nil {
		return nil, errors.Join(err, r.Close())
	}
	return r, nil
}

// beside returns the name of a hidden file beside the tree.
func (r *Replacement) beside(suffix string) string {
	return filepath.Join(filepath.Dir(r.Tree), "."+filepath.Base(r.Tree)+"."+suffix)
}

// examine returns the fingerprint of the tree, or "" for a missing or empty directory. It refuses a tree with mounts,
// because removing it would delete the files of the mounted file systems.
func (r *Replacement) examine(ctx context.Context) (string, error) {
	info, err := os.Lstat(r.Tree)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return "", nil
	case err != nil:
		return "", err
	case !info.IsDir():
		return "", fmt.Errorf("'%s' is not a directory: choose another path", r.Tree)
	}
	mounts, err := mountinfo.GetMounts(mountinfo.PrefixFilter(r.Tree))
	if err != nil {
		return "", err
	}
	if len(mounts) > 0 {
		return "", fmt.Errorf("a file system is mounted at '%s': unmount it, or choose another path", mounts[0].Mountpoint)
	}
	if entries, err := os.ReadDir(r.Tree); err != nil || len(entries) == 0 {
		return "", err
	}
	if _, err := os.Lstat(filepath.Join(r.Tree, "usr")); err != nil && slices.Contains(systemDirs, filepath.Dir(r.Tree)) {
		return "", fmt.Errorf("'%s' is a system directory of this head: choose a path below it", r.Tree)
	}
	return fingerprint(ctx, r.Tree)
}

// systemDirs contain the directories that are never replaced, such as /home, unless they have the tree of an operating system.
var systemDirs = []string{"/", "/usr", "/var"}

// fingerprint returns a hash that changes with any file of a tree. The kernel sets the ctime at each change of content or
// attributes. The times of directories do not count, because lchroot creates and removes mount points.
func fingerprint(ctx context.Context, tree string) (string, error) {
	h := sha256.New()
	err := filepath.WalkDir(tree, func(path string, d fs.DirEntry, err error) error {
		var info fs.FileInfo
		if err == nil {
			info, err = d.Info()
		}
		if err != nil {
			return err
		}
		st := info.Sys().(*syscall.Stat_t)
		fmt.Fprintf(h, "%q %o %d %d\n", path[len(tree):], st.Mode, st.Uid, st.Gid)
		if d.IsDir() {
			for _, acl := range []string{"system.posix_acl_access", "system.posix_acl_default"} {
				value, _ := xattr.LGet(path, acl) // most directories have none
				fmt.Fprintf(h, "%x\n", value)
			}
		} else {
			fmt.Fprintln(h, st.Size, st.Mtim, st.Ctim)
		}
		return context.Cause(ctx)
	})
	return fmt.Sprintf("%x\n", h.Sum(nil)), err
}

// Empty reports whether the tree is missing or has no files.
func (r *Replacement) Empty() bool { return r.old == "" }

// Untouched reports whether the tree is missing, empty, or unchanged since the last Replacement.
func (r *Replacement) Untouched() bool {
	recorded, _ := os.ReadFile(r.beside("state")) // missing for a tree of another origin
	return r.Empty() || r.old == string(recorded)
}

// Commit writes the draft to the disk, makes it the tree, and calls record. If record fails, the old tree returns. Commit
// fails if the old tree has changed since Replace.
func (r *Replacement) Commit(ctx context.Context, record func() error) error {
	state, err := fingerprint(ctx, r.Draft)
	if err == nil {
		err = unix.Syncfs(int(r.lock.Fd()))
	}
	if err != nil {
		return err
	}
	if now, err := r.examine(ctx); err != nil {
		return err
	} else if now != r.old {
		return fmt.Errorf("'%s' has changed meanwhile: stop the programs that write to the image directory, and try again", r.Tree)
	}
	// No tree may have the origin of the other tree, also after a power cut.
	origin := ReadOrigin(r.Tree)
	if err := WriteOrigin(r.Tree, nil); err != nil {
		return err
	}
	if err := exchange(r.Draft, r.Tree); err != nil {
		return errors.Join(err, WriteOrigin(r.Tree, origin))
	}
	err = atomicfile.SyncDir(filepath.Dir(r.Tree))
	if err == nil {
		err = WriteOrigin(r.Tree, r.Origin)
	}
	if err == nil {
		err = record()
	}
	if err != nil {
		return errors.Join(err, r.putBack(origin))
	}
	_ = os.WriteFile(r.beside("state"), []byte(state), 0o644) // without the file, the tree counts as changed
	return nil
}

// putBack restores the old tree with its origin.
func (r *Replacement) putBack(origin []string) error {
	if err := errors.Join(WriteOrigin(r.Tree, nil), exchange(r.Tree, r.Draft)); err != nil {
		return err
	}
	return WriteOrigin(r.Tree, origin)
}

// exchange swaps two directories. The second directory may be missing.
func exchange(a, b string) error {
	err := unix.Renameat2(unix.AT_FDCWD, a, unix.AT_FDCWD, b, unix.RENAME_EXCHANGE)
	if _, missing := os.Lstat(b); err != nil && missing != nil {
		return os.Rename(a, b)
	}
	if errors.Is(err, unix.EINVAL) || errors.Is(err, unix.ENOSYS) { // NFS and other shared file systems
		aside := a + ".exchange"
		if err = os.Rename(b, aside); err != nil {
			return err
		}
		if err = os.Rename(a, b); err != nil {
			return errors.Join(err, os.Rename(aside, b))
		}
		return os.Rename(aside, a)
	}
	if err != nil {
		return fmt.Errorf("exchange %s and %s: %w", a, b, err)
	}
	return nil
}

// Close removes the draft or, after Commit, the old tree. It releases the lock.
func (r *Replacement) Close() error { return errors.Join(os.RemoveAll(r.Scratch), r.lock.Close()) }

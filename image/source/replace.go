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

// Replacement creates an image directory, or replaces it, in one step. The new image directory grows in a directory beside the image directory that only root
// can enter. The next Replacement of the same image directory removes what a killed process has left.
type Replacement struct {
	ImageDir string   // without symbolic links
	Draft    string   // the new image directory, empty at first
	Scratch  string   // a directory for other files
	Origin   []string // the marks that Commit gives the new image directory: see ReadOrigin

	lock *os.File
	old  string // the fingerprint of the image directory at the start
}

// Replace locks an image directory and creates the draft. The caller must call Close.
func Replace(ctx context.Context, imageDir, user string) (*Replacement, error) {
	// The setuid programs and the devices of an image must not be available to the users of the head.
	parent := filepath.Dir(imageDir)
	if err := errors.Join(os.MkdirAll(filepath.Dir(parent), 0o755), os.MkdirAll(parent, 0o700)); err != nil {
		return nil, err
	}
	real, err := filepath.EvalSymlinks(imageDir)
	if errors.Is(err, fs.ErrNotExist) {
		real, err = filepath.EvalSymlinks(filepath.Dir(imageDir))
		real = filepath.Join(real, filepath.Base(imageDir))
	}
	if err != nil {
		return nil, err
	}
	r := &Replacement{ImageDir: real}
	r.Scratch = r.beside("new")
	r.Draft = filepath.Join(r.Scratch, "tree")
	if r.lock, err = sandbox.LockImageDir(real, user); err != nil {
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

// beside returns the name of a hidden file beside the image directory.
func (r *Replacement) beside(suffix string) string {
	return filepath.Join(filepath.Dir(r.ImageDir), "."+filepath.Base(r.ImageDir)+"."+suffix)
}

// examine returns the fingerprint of the image directory, or "" for a missing or empty directory. It refuses an image directory with mounts,
// because removing it would delete the files of the mounted file systems.
func (r *Replacement) examine(ctx context.Context) (string, error) {
	info, err := os.Lstat(r.ImageDir)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return "", nil
	case err != nil:
		return "", err
	case !info.IsDir():
		return "", fmt.Errorf("'%s' is not a directory: choose another path", r.ImageDir)
	}
	mounts, err := mountinfo.GetMounts(mountinfo.PrefixFilter(r.ImageDir))
	if err != nil {
		return "", err
	}
	if len(mounts) > 0 {
		return "", fmt.Errorf("a file system is mounted at '%s': unmount it, or choose another path", mounts[0].Mountpoint)
	}
	if entries, err := os.ReadDir(r.ImageDir); err != nil || len(entries) == 0 {
		return "", err
	}
	if _, err := os.Lstat(filepath.Join(r.ImageDir, "usr")); err != nil && slices.Contains(systemDirs, filepath.Dir(r.ImageDir)) {
		return "", fmt.Errorf("'%s' is a system directory of this head: choose a path below it", r.ImageDir)
	}
	return fingerprint(ctx, r.ImageDir)
}

// systemDirs contain the directories that are never replaced, such as /home, unless they have the image directory of an operating system.
var systemDirs = []string{"/", "/usr", "/var"}

// fingerprint returns a hash that changes with any file of an image directory. The kernel sets the ctime at each change of content or
// attributes. The times of directories do not count, because lchroot creates and removes mount points.
func fingerprint(ctx context.Context, imageDir string) (string, error) {
	h := sha256.New()
	err := filepath.WalkDir(imageDir, func(path string, d fs.DirEntry, err error) error {
		var info fs.FileInfo
		if err == nil {
			info, err = d.Info()
		}
		if err != nil {
			return err
		}
		st := info.Sys().(*syscall.Stat_t)
		fmt.Fprintf(h, "%q %o %d %d\n", path[len(imageDir):], st.Mode, st.Uid, st.Gid)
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

// Empty reports whether the image directory is missing or has no files.
func (r *Replacement) Empty() bool { return r.old == "" }

// Untouched reports whether the image directory is missing, empty, or unchanged since the last Replacement.
func (r *Replacement) Untouched() bool {
	recorded, _ := os.ReadFile(r.beside("state")) // missing for an image directory of another origin
	return r.Empty() || r.old == string(recorded)
}

// Commit writes the draft to the disk, makes it the image directory, and calls record. If record fails, the old image directory returns. Commit
// fails if the old image directory has changed since Replace.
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
		return fmt.Errorf("'%s' has changed meanwhile: stop the programs that write to the image directory, and try again", r.ImageDir)
	}
	// No image directory may have the origin of the other image directory, also after a power cut.
	origin := ReadOrigin(r.ImageDir)
	if err := WriteOrigin(r.ImageDir, nil); err != nil {
		return err
	}
	if err := exchange(r.Draft, r.ImageDir); err != nil {
		return errors.Join(err, WriteOrigin(r.ImageDir, origin))
	}
	err = atomicfile.SyncDir(filepath.Dir(r.ImageDir))
	if err == nil {
		err = WriteOrigin(r.ImageDir, r.Origin)
	}
	if err == nil {
		err = record()
	}
	if err != nil {
		return errors.Join(err, r.putBack(origin))
	}
	_ = os.WriteFile(r.beside("state"), []byte(state), 0o644) // without the file, the image directory counts as changed
	return nil
}

// putBack restores the old image directory with its origin.
func (r *Replacement) putBack(origin []string) error {
	if err := errors.Join(WriteOrigin(r.ImageDir, nil), exchange(r.ImageDir, r.Draft)); err != nil {
		return err
	}
	return WriteOrigin(r.ImageDir, origin)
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

// Close removes the draft or, after Commit, the old image directory. It releases the lock.
func (r *Replacement) Close() error { return errors.Join(os.RemoveAll(r.Scratch), r.lock.Close()) }

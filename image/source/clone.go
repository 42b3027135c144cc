package source

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"golang.org/x/sys/unix"

	"github.com/clustervision/luna/image/artifact"
	"github.com/clustervision/luna/image/sandbox"
	"github.com/clustervision/luna/internal/atomicfile"
)

// Clone copies the image directory from to the path to, which must not exist or be an empty directory. A clone has the same content as
// an artifact of the image directory: see package artifact. On XFS and Btrfs a clone shares the blocks of the image directory, and takes
// neither time nor space. progress may be nil.
//
// Clone copies to a hidden directory beside to, writes the data to disk and renames the directory. So to is complete or
// unchanged. A directory that a killed process has left is removed by the next Clone to the same path.
func Clone(ctx context.Context, from, to string, progress artifact.Progress) error {
	if err := clone(ctx, from, to, progress); err != nil {
		return fmt.Errorf("clone %s to %s: %w", from, to, err)
	}
	return nil
}

func clone(ctx context.Context, from, to string, progress artifact.Progress) error {
	to, err := cloneTarget(from, to)
	if err != nil {
		return err
	}
	lock, err := sandbox.LockImageDir(to, "")
	if err != nil {
		return err
	}
	defer lock.Close()
	if err := WriteOrigin(to, nil); err != nil { // of an earlier image directory at this path
		return err
	}
	draft := filepath.Join(filepath.Dir(to), "."+filepath.Base(to)+".cloning")
	if err := errors.Join(os.RemoveAll(draft), os.Mkdir(draft, 0o700)); err != nil {
		return err
	}
	if err = artifact.Copy(ctx, from, draft, progress); err == nil {
		err = unix.Rename(draft, to) // os.Rename does not replace an empty directory
	}
	if err != nil {
		return errors.Join(err, os.RemoveAll(draft))
	}
	return atomicfile.SyncDir(filepath.Dir(to))
}

// cloneTarget checks the target of a clone and returns its path without links.
func cloneTarget(from, to string) (string, error) {
	from, err := filepath.Abs(from)
	if err == nil {
		from, err = filepath.EvalSymlinks(from)
	}
	if err == nil {
		to, err = filepath.Abs(to)
	}
	if err != nil {
		return "", err
	}
	parent, err := filepath.EvalSymlinks(filepath.Dir(to))
	if err != nil {
		return "", fmt.Errorf("%w: create the directory first", err)
	}
	to = filepath.Join(parent, filepath.Base(to))
	if rel, err := filepath.Rel(from, to); err == nil && filepath.IsLocal(rel) {
		return "", errors.New("the target is inside the image directory: choose another path")
	}
	var st, above unix.Stat_t
	if err := unix.Lstat(to, &st); errors.Is(err, unix.ENOENT) {
		return to, nil
	}
	if err := unix.Stat(parent, &above); err != nil || above.Dev != st.Dev {
		return "", errors.New("the target is a mount point: choose a path below it")
	}
	files, err := os.ReadDir(to)
	if err != nil || len(files) > 0 || st.Mode&unix.S_IFMT != unix.S_IFDIR {
		return "", errors.New("the target exists and is not an empty directory: choose another path")
	}
	return to, nil
}

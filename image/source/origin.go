package source

import (
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/clustervision/luna/internal/atomicfile"
)

// maxOrigin limits the size of an origin file, in bytes. It suffices for more than 500,000 packs.
const maxOrigin = 16 << 20

// originPath returns the file that lists the versions from which a tree stems, with one mark on each line. The file is beside the
// tree. So no version contains it, heads with a shared tree share it, and it outlasts the data directory.
func originPath(tree string) string {
	resolved, err := filepath.EvalSymlinks(tree)
	if err != nil { // the tree does not exist yet
		resolved = filepath.Clean(tree)
	}
	return filepath.Join(filepath.Dir(resolved), "."+filepath.Base(resolved)+".origin")
}

// ReadOrigin returns the marks of a tree. A missing or unreadable file has no marks, which is the cautious answer.
func ReadOrigin(tree string) []string {
	f, err := os.OpenFile(originPath(tree), os.O_RDONLY|unix.O_NOFOLLOW|unix.O_NONBLOCK, 0)
	if err != nil {
		return nil
	}
	defer f.Close()
	text, err := io.ReadAll(io.LimitReader(f, maxOrigin))
	if err != nil {
		return nil
	}
	return strings.Fields(string(text))
}

// WriteOrigin replaces the marks of a tree. After an interruption, the tree has the old marks, the new marks or none.
func WriteOrigin(tree string, marks []string) error {
	path := originPath(tree)
	if err := os.Remove(path); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	if len(marks) == 0 {
		return atomicfile.SyncDir(filepath.Dir(path))
	}
	f := OpenOrigin(tree)
	defer f.Close()
	return f.Add(marks)
}

// OriginFile adds marks to a tree. It has no effect on a tree that another job has replaced since OpenOrigin.
type OriginFile struct {
	file *os.File
	err  error
}

// OpenOrigin opens or creates the origin file of a tree. Add reports a failure.
func OpenOrigin(tree string) OriginFile {
	f, err := os.OpenFile(originPath(tree), os.O_WRONLY|os.O_APPEND|os.O_CREATE|unix.O_NOFOLLOW|unix.O_NONBLOCK, 0o644)
	return OriginFile{f, err}
}

// Add writes marks to the disk.
func (o OriginFile) Add(marks []string) error {
	if len(marks) == 0 {
		return nil
	}
	if o.err != nil {
		return o.err
	}
	if _, err := o.file.WriteString(strings.Join(marks, "\n") + "\n"); err != nil {
		return err
	}
	return errors.Join(o.file.Sync(), atomicfile.SyncDir(filepath.Dir(o.file.Name())))
}

// Close closes the file.
func (o OriginFile) Close() {
	_ = o.file.Close() // Add has reported the errors
}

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

// maxOrigin limits the size of an origin file, in bytes. It suffices for more than 500,000 builds.
const maxOrigin = 16 << 20

// originPath returns the file that lists the versions from which an image directory stems, with one mark on each line. The file is beside the
// image directory. So no version contains it, heads with a shared image directory share it, and it outlasts the data directory.
func originPath(imageDir string) string {
	resolved, err := filepath.EvalSymlinks(imageDir)
	if err != nil { // the image directory does not exist yet
		resolved = filepath.Clean(imageDir)
	}
	return filepath.Join(filepath.Dir(resolved), "."+filepath.Base(resolved)+".origin")
}

// ReadOrigin returns the marks of an image directory. A missing or unreadable file has no marks, which is the cautious answer.
func ReadOrigin(imageDir string) []string {
	f, err := os.OpenFile(originPath(imageDir), os.O_RDONLY|unix.O_NOFOLLOW|unix.O_NONBLOCK, 0)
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

// WriteOrigin replaces the marks of an image directory. After an interruption, the image directory has the old marks, the new marks or none.
func WriteOrigin(imageDir string, marks []string) error {
	path := originPath(imageDir)
	if err := os.Remove(path); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	if len(marks) == 0 {
		return atomicfile.SyncDir(filepath.Dir(path))
	}
	f := OpenOrigin(imageDir)
	defer f.Close()
	return f.Add(marks)
}

// OriginFile adds marks to an image directory. It has no effect on an image directory that another job has replaced since OpenOrigin.
type OriginFile struct {
	file *os.File
	err  error
}

// OpenOrigin opens or creates the origin file of an image directory. Add reports a failure.
func OpenOrigin(imageDir string) OriginFile {
	f, err := os.OpenFile(originPath(imageDir), os.O_WRONLY|os.O_APPEND|os.O_CREATE|unix.O_NOFOLLOW|unix.O_NONBLOCK, 0o644)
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

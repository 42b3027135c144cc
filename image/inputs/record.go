package inputs

import (
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"path"
	"slices"
	"sync"

	"github.com/zeebo/blake3"
	"golang.org/x/sys/unix"

	"github.com/clustervision/luna/image/artifact"
)

// maxFile is the size of the largest file that is compared. A sparse file can have terabytes.
const maxFile = 1 << 30

// Record has the inputs of a finished build.
type Record struct {
	Files map[string]File     // by path
	Lists map[string][]string // the sorted names, by the path of the directory
	// Search is nil if every name of Lists counts.
	Search *Search
	// Doubt is the reason why the record is incomplete, or "".
	Doubt string
}

// File is what a build can learn about a name. The zero value is a missing file.
type File struct {
	Mode, UID, GID uint32
	Device         uint64
	Target         string // of a symbolic link
	// Only regular files have the other fields. The time of a directory changes with each new name.
	Size     int64
	Modified unix.Timespec
	Sum      [32]byte
}

// Change returns the reason why the build may now have another result, or "".
func (r Record) Change(imageDir string) string {
	if r.Doubt != "" {
		return r.Doubt
	}
	if err := checkMounts(imageDir); err != nil {
		return err.Error()
	}
	for _, name := range slices.Sorted(maps.Keys(r.Files)) { // a directory comes before its files
		if change := r.fileChange(imageDir, name); change != "" {
			return change
		}
	}
	for _, dir := range slices.Sorted(maps.Keys(r.Lists)) {
		if change := r.listChange(imageDir, dir); change != "" {
			return change
		}
	}
	return ""
}

func (r Record) fileChange(imageDir, name string) string {
	before := r.Files[name]
	now, _, err := readFile(imageDir, name)
	switch {
	case err != nil:
		return err.Error()
	case now == before:
		return ""
	case before == File{}:
		return name + " is new"
	case now == File{}:
		return name + " was removed"
	case name == libraryCache && r.findsSameLibraries(imageDir):
		return ""
	}
	return name + " has changed"
}

func (r Record) listChange(imageDir, dir string) string {
	before := r.Lists[dir]
	now, err := readNames(imageDir, dir)
	if err != nil {
		return err.Error()
	}
	for _, name := range slices.Concat(now, before) {
		_, existed := slices.BinarySearch(before, name)
		_, exists := slices.BinarySearch(now, name)
		switch {
		case existed == exists, r.Search.ignores(imageDir, dir, name):
		case exists:
			return path.Join(dir, name) + " is new"
		default:
			return path.Join(dir, name) + " was removed"
		}
	}
	return ""
}

// checkMounts fails for an image directory with mounts, because an isolated build sees the files that a mount hides.
func checkMounts(imageDir string) error {
	points, err := artifact.MountsBelow(imageDir)
	if len(points) > 0 {
		return fmt.Errorf("a file system is mounted at %s in the image directory", points[0])
	}
	return err
}

func isMissing(err error) bool {
	return errors.Is(err, unix.ENOENT) || errors.Is(err, unix.ENOTDIR) || errors.Is(err, unix.ENAMETOOLONG)
}

// readFile returns the present state of a name, and the change time of a regular file.
func readFile(imageDir, name string) (f File, changed unix.Timespec, err error) {
	var st unix.Stat_t
	err = unix.Lstat(imageDir+name, &st)
	if isMissing(err) {
		return File{}, changed, nil
	}
	f = File{Mode: st.Mode, UID: st.Uid, GID: st.Gid, Device: st.Rdev}
	switch st.Mode & unix.S_IFMT {
	case unix.S_IFLNK:
		f.Target, err = os.Readlink(imageDir + name)
	case unix.S_IFREG:
		changed = st.Ctim
		f.Size = st.Size
		f.Modified = st.Mtim
		f.Sum, err = hashFile(imageDir+name, st.Size)
	}
	if err != nil {
		return f, changed, fmt.Errorf("%s cannot be compared: %w", name, err)
	}
	return f, changed, nil
}

var buffers = sync.Pool{New: func() any { return new([128 << 10]byte) }}

func hashFile(file string, size int64) (sum [32]byte, err error) {
	if size > maxFile {
		return sum, fmt.Errorf("the file has more than %d MiB", maxFile>>20)
	}
	in, err := open(file, 0)
	if err != nil {
		return sum, err
	}
	defer in.Close()
	buffer := buffers.Get().(*[128 << 10]byte)
	defer buffers.Put(buffer)
	h := blake3.New()
	_, err = io.CopyBuffer(h, io.LimitReader(in, size), buffer[:])
	return [32]byte(h.Sum(nil)), err
}

// readNames returns the sorted names in a directory. A missing directory is empty.
func readNames(imageDir, dir string) ([]string, error) {
	in, err := open(imageDir+dir, unix.O_DIRECTORY)
	if isMissing(err) {
		return nil, nil
	} else if err != nil {
		return nil, err
	}
	defer in.Close()
	names, err := in.Readdirnames(-1)
	slices.Sort(names)
	return names, err
}

// open neither follows a link nor waits for a FIFO, which may just have replaced the file.
func open(file string, flags int) (*os.File, error) {
	return os.OpenFile(file, os.O_RDONLY|unix.O_NOFOLLOW|unix.O_NONBLOCK|flags, 0)
}

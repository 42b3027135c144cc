package artifact

import (
	"archive/tar"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path"
	"slices"
	"time"

	"golang.org/x/sys/unix"
)

// errChanged is returned if a file changes while its tree is read. The artifact or clone would be inconsistent.
var errChanged = errors.New("changed while the image directory was read: stop the programs that write to it and try again")

// root is the top directory of a tree that is read.
type root struct {
	fd     *os.File
	path   string // of fd in /proc/self/fd
	cloned bool   // fd is a clone of the tree's mount without other mounts
}

// openRoot opens a tree. As root on Linux 5.2 or newer, openRoot clones the tree's mount without the mounts
// below. So file systems mounted in the tree, such as /proc, are left out, and the directories under them are
// read.
func openRoot(tree string) (*root, error) {
	if err := unix.Stat(tree, new(unix.Stat_t)); err != nil {
		return nil, fmt.Errorf("open the image directory: %w", err)
	}
	fd, err := unix.OpenTree(unix.AT_FDCWD, tree, unix.OPEN_TREE_CLONE|unix.OPEN_TREE_CLOEXEC)
	cloned := err == nil
	if cloned {
		// Reading must not change access times. Linux before 5.12 does not support this.
		_ = unix.MountSetattr(fd, "", unix.AT_EMPTY_PATH, &unix.MountAttr{
			Attr_set: unix.MOUNT_ATTR_NOATIME | unix.MOUNT_ATTR_RDONLY, Attr_clr: unix.MOUNT_ATTR__ATIME,
		})
	} else if fd, err = unix.Open(tree, unix.O_PATH|unix.O_DIRECTORY|unix.O_CLOEXEC, 0); err != nil {
		return nil, fmt.Errorf("open the image directory: %w", err)
	}
	r := &root{fd: os.NewFile(uintptr(fd), tree), path: fmt.Sprintf("/proc/self/fd/%d", fd), cloned: cloned}
	var st unix.Stat_t
	if err := unix.Fstat(fd, &st); err != nil || st.Mode&unix.S_IFMT != unix.S_IFDIR {
		return nil, errors.Join(errors.New("open the image directory: the path is not a directory"), err, r.close())
	}
	return r, nil
}

func (r *root) close() error { return r.fd.Close() }

func (r *root) at(rel string) string { return r.path + "/" + rel }

// entry is a file of the tree, with its state at the time of the scan.
type entry struct {
	path  string // relative to the root; "" for the root
	stat  unix.Stat_t
	first string // for a further hard link: the first path of the same file
}

func (e *entry) isDir() bool  { return e.stat.Mode&unix.S_IFMT == unix.S_IFDIR }
func (e *entry) isFile() bool { return e.stat.Mode&unix.S_IFMT == unix.S_IFREG }

// explain adds the path of the entry to an error.
func (e *entry) explain(err error) error { return fmt.Errorf("/%s: %w", e.path, withoutPath(err)) }

// dataSize returns the size in bytes of the entry's data on disk. Holes and further hard links do not count.
func (e *entry) dataSize() int64 {
	if !e.isFile() || e.first != "" {
		return 0
	}
	return min(e.stat.Size, e.stat.Blocks*512)
}

// scan returns all files of the tree. A directory is directly followed by its content, in the order of the names ("a",
// "a/b", "a-b"). GNU tar needs this order to restore the times of directories.
func (r *root) scan(ctx context.Context) ([]entry, error) {
	entries := []entry{{}}
	if err := unix.Lstat(r.at("."), &entries[0].stat); err != nil {
		return nil, entries[0].explain(err)
	}
	var walk func(dir entry) error
	walk = func(dir entry) error {
		if err := context.Cause(ctx); err != nil {
			return err
		}
		content, err := r.list(&dir)
		if err != nil {
			return err
		}
		for i := range content {
			e := &content[i]
			if len(entries) == cap(entries) {
				entries = slices.Grow(entries, len(entries)) // append would grow in smaller steps, and copy more often
			}
			entries = append(entries, *e)
			// In a cloned mount a different device is a subvolume of the tree. Otherwise a different device is a
			// mount.
			if e.isDir() && (r.cloned || e.stat.Dev == entries[0].stat.Dev) {
				if err := walk(*e); err != nil {
					return err
				}
			}
		}
		return nil
	}
	if err := walk(entries[0]); err != nil {
		return nil, err
	}
	findLinks(entries)
	return entries, nil
}

// findLinks sets the field first of further hard links.
func findLinks(entries []entry) {
	type inode struct{ dev, ino uint64 }
	firsts := map[inode]string{}
	for i := range entries {
		e := &entries[i]
		if e.stat.Nlink < 2 || e.isDir() {
			continue
		}
		id := inode{uint64(e.stat.Dev), e.stat.Ino}
		if first, found := firsts[id]; found {
			e.first = first
		} else {
			firsts[id] = e.path
		}
	}
}

// list returns the content of a directory in the order of the names.
func (r *root) list(dir *entry) ([]entry, error) {
	fd, err := openForRead(r.at(dir.path), unix.O_DIRECTORY)
	if err != nil {
		return nil, dir.explain(vanished(err))
	}
	defer fd.Close()
	names, err := fd.Readdirnames(-1)
	if err != nil {
		return nil, dir.explain(err)
	}
	slices.Sort(names)
	content, at := make([]entry, len(names)), int(fd.Fd())
	for i, name := range names {
		e := &content[i]
		if e.path = name; dir.path != "" {
			e.path = dir.path + "/" + name
		}
		if err := unix.Fstatat(at, name, &e.stat, unix.AT_SYMLINK_NOFOLLOW); err != nil {
			return nil, e.explain(vanished(err))
		}
	}
	return content, nil
}

// verify returns errChanged if an entry has changed since the scan.
func (r *root) verify(entries []entry) error {
	var now unix.Stat_t
	for i := range entries {
		e := &entries[i]
		err := unix.Fstatat(int(r.fd.Fd()), cmp.Or(e.path, "."), &now, unix.AT_SYMLINK_NOFOLLOW)
		if err == nil && !sameInode(&now, &e.stat) {
			err = errChanged
		}
		if err != nil {
			return e.explain(vanished(err))
		}
	}
	return nil
}

// file is an entry that is ready to be written.
type file struct {
	entry  *entry
	hdr    *tar.Header // nil for a socket
	fd     *os.File    // the open file; nil for other types, and if data has the content
	data   []byte      // the content of a small file
	sparse *sparseMap  // nil for a file without holes
}

// close closes the file, and returns errChanged if the file has changed since the scan.
func (f *file) close() error {
	if f.fd == nil {
		return nil
	}
	fd := f.fd
	f.fd = nil
	defer fd.Close()
	var now unix.Stat_t
	if err := unix.Fstat(int(fd.Fd()), &now); err != nil {
		return err
	}
	if !sameInode(&now, &f.entry.stat) {
		return errChanged
	}
	return nil
}

// sameInode reports whether a file is unchanged between two calls of stat, as far as a tar contains its attributes.
func sameInode(a, b *unix.Stat_t) bool {
	return a.Dev == b.Dev && a.Ino == b.Ino && a.Mode == b.Mode && a.Size == b.Size &&
		a.Mtim == b.Mtim && a.Ctim == b.Ctim
}

// read opens an entry and reads its content if the file is small. Several goroutines call read in advance of the
// goroutine that writes the tar.
func (r *root) read(e *entry) (*file, error) {
	f, err := r.open(e)
	if err == nil && f.fd != nil {
		if err = f.load(); err != nil && f.fd != nil {
			f.fd.Close()
		}
	}
	if err != nil {
		return nil, e.explain(err)
	}
	return f, nil
}

// open opens a regular file, and creates the header of any entry. The caller must close the file.
func (r *root) open(e *entry) (*file, error) {
	f := &file{entry: e}
	var now unix.Stat_t
	var err error
	if e.isFile() && e.first == "" {
		if f.fd, err = openForRead(r.at(e.path), 0); err == nil {
			err = unix.Fstat(int(f.fd.Fd()), &now)
		}
	} else {
		err = unix.Lstat(r.at(e.path), &now)
	}
	if err == nil && !sameInode(&now, &e.stat) {
		err = errChanged
	}
	if err == nil {
		f.hdr, err = r.header(e)
	}
	if err != nil {
		if f.fd != nil {
			f.fd.Close()
		}
		return nil, vanished(err)
	}
	return f, nil
}

// load reads a small file, finds the holes of a sparse file, and starts the read-ahead of a large file.
func (f *file) load() (err error) {
	size := f.entry.stat.Size
	if f.entry.stat.Blocks*512 < size {
		if f.sparse, err = findSparse(f.fd, &f.entry.stat); err != nil || f.sparse != nil {
			return err
		}
	}
	if size > smallFile {
		_ = unix.Fadvise(int(f.fd.Fd()), 0, 8<<20, unix.FADV_WILLNEED) // only makes reading faster
		return nil
	}
	f.data = make([]byte, size)
	if _, err := io.ReadFull(f.fd, f.data); errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) {
		return errChanged
	} else if err != nil {
		return err
	}
	return f.close()
}

// header returns the tar header of an entry, or nil for a socket, which a tar cannot contain.
func (r *root) header(e *entry) (*tar.Header, error) {
	st := &e.stat
	hdr := &tar.Header{
		Name:    e.path,
		Mode:    int64(st.Mode & 0o7777),
		Uid:     int(st.Uid),
		Gid:     int(st.Gid),
		ModTime: time.Unix(st.Mtim.Sec, st.Mtim.Nsec),
		Format:  tar.FormatPAX, // keeps the nanoseconds of times
	}
	kind := st.Mode & unix.S_IFMT
	switch {
	case kind == unix.S_IFSOCK:
		return nil, nil
	case e.first != "":
		hdr.Typeflag, hdr.Linkname = tar.TypeLink, e.first
		return hdr, nil
	}
	var err error
	switch kind {
	case unix.S_IFREG:
		hdr.Typeflag, hdr.Size = tar.TypeReg, st.Size
	case unix.S_IFDIR:
		hdr.Typeflag, hdr.Name = tar.TypeDir, path.Join(".", e.path)+"/"
	case unix.S_IFLNK:
		hdr.Typeflag = tar.TypeSymlink
		hdr.Linkname, err = os.Readlink(r.at(e.path))
	case unix.S_IFCHR:
		hdr.Typeflag = tar.TypeChar
	case unix.S_IFBLK:
		hdr.Typeflag = tar.TypeBlock
	case unix.S_IFIFO:
		hdr.Typeflag = tar.TypeFifo
	default:
		err = fmt.Errorf("unknown file type %o", kind)
	}
	if err != nil {
		return nil, err
	}
	if kind == unix.S_IFCHR || kind == unix.S_IFBLK {
		hdr.Devmajor, hdr.Devminor = int64(unix.Major(uint64(st.Rdev))), int64(unix.Minor(uint64(st.Rdev)))
	}
	hdr.PAXRecords, err = xattrRecords(r.at(e.path))
	return hdr, err
}

// openForRead opens a file without following a link, and without changing its access time if the kernel allows this.
func openForRead(path string, flags int) (*os.File, error) {
	flags |= unix.O_RDONLY | unix.O_NOFOLLOW | unix.O_CLOEXEC | unix.O_NONBLOCK
	fd, err := unix.Open(path, flags|unix.O_NOATIME, 0)
	if errors.Is(err, unix.EPERM) { // neither root nor the owner
		fd, err = unix.Open(path, flags, 0)
	}
	if err != nil {
		return nil, err
	}
	return os.NewFile(uintptr(fd), path), nil
}

// vanished returns errChanged if err means a removed or replaced file.
func vanished(err error) error {
	if errors.Is(err, unix.ENOENT) || errors.Is(err, unix.ELOOP) || errors.Is(err, unix.ENOTDIR) {
		return fmt.Errorf("%w (%w)", errChanged, err)
	}
	return err
}

// withoutPath removes the path from an error of package os, because it is a path in /proc/self/fd.
func withoutPath(err error) error {
	if pathErr, ok := errors.AsType[*os.PathError](err); ok {
		return pathErr.Err
	}
	return err
}

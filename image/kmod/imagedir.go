package kmod

import (
	"fmt"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"strings"

	securejoin "github.com/cyphar/filepath-securejoin"
)

// Observer learns what is read from an image directory, before it is read. Paths start with a slash at the root of the image directory, and lead
// through no symbolic link.
type Observer interface {
	Lookup(name string) // also for a name that does not exist
	List(dir string)
}

// ImageDir is an image directory. This package reads files only through an ImageDir, so that the Observer misses nothing.
type ImageDir struct {
	Dir      string
	Observer Observer // may be nil
}

// ReadFile returns the content of a regular file. For other files, the error wraps [fs.ErrNotExist].
func (t ImageDir) ReadFile(name string) ([]byte, error) {
	resolved, err := t.resolve(name)
	if err != nil {
		return nil, err
	}
	file := filepath.Join(t.Dir, resolved)
	if info, err := os.Lstat(file); err != nil || !info.Mode().IsRegular() {
		return nil, fmt.Errorf("/%s of the image: %w", strings.TrimPrefix(name, "/"), fs.ErrNotExist)
	}
	return os.ReadFile(file)
}

// list returns the sorted names in a directory. A missing directory is empty.
func (t ImageDir) list(dir string) (names []string) {
	dir, err := t.resolve(dir)
	if err != nil {
		return nil
	}
	if t.Observer != nil {
		t.Observer.List(dir)
	}
	entries, _ := os.ReadDir(filepath.Join(t.Dir, dir))
	for _, e := range entries {
		names = append(names, e.Name())
	}
	return names
}

// lib returns the path of a directory in /lib. In an image directory without the link /lib, the directory may be in /usr/lib.
func (t ImageDir) lib(dir string) string {
	target, _ := t.resolve("lib")
	if target != "/usr/lib" && len(t.list("lib/"+dir)) == 0 {
		return "usr/lib/" + dir
	}
	return "lib/" + dir
}

// resolve follows the links in a path as a chroot does, and returns a path in the image directory.
func (t ImageDir) resolve(name string) (string, error) {
	return securejoin.SecureJoinVFS("/", name, links(t))
}

// links shows an image directory to securejoin.
type links ImageDir

func (l links) Lstat(name string) (os.FileInfo, error) {
	if l.Observer != nil {
		l.Observer.Lookup(path.Clean(name))
	}
	return os.Lstat(filepath.Join(l.Dir, name))
}

func (l links) Readlink(name string) (string, error) { return os.Readlink(filepath.Join(l.Dir, name)) }

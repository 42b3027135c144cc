// Package tree reads and changes the unpacked image, and runs its programs.
package tree

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"slices"

	"golang.org/x/sys/unix"
)

// Tree is the unpacked image. Paths are relative to the tree. Links cannot lead out of the tree.
type Tree struct {
	Root *os.Root
}

// Open opens the tree in a directory.
func Open(dir string) (Tree, error) {
	root, err := os.OpenRoot(dir)
	if err != nil {
		return Tree{}, fmt.Errorf("open the root file system: %w", err)
	}
	return Tree{root}, nil
}

// Close closes the tree.
func (t Tree) Close() error { return t.Root.Close() }

// Has reports whether any of the paths exists. A link at the end of a path is not followed.
func (t Tree) Has(paths ...string) bool {
	return slices.ContainsFunc(paths, func(p string) bool {
		_, err := t.Root.Lstat(p)
		return err == nil
	})
}

// Write creates or replaces a file. The new file has the SELinux label of the old file or, for a new file, of
// the directory. These labels remain on a disk if the installer does not label the system.
func (t Tree) Write(name, text string, mode fs.FileMode) error {
	dir := path.Dir(name)
	if err := t.Root.MkdirAll(dir, 0o755); err != nil {
		return fmt.Errorf("write /%s: %w", name, err)
	}
	label := t.label(name)
	if label == nil {
		label = t.label(dir)
	}
	temp := path.Join(dir, ".luna-install."+path.Base(name))
	err := t.create(temp, text, mode, label)
	if err == nil {
		err = t.Root.Rename(temp, name)
	}
	if err != nil {
		_ = t.Root.Remove(temp)
		return fmt.Errorf("write /%s: %w", name, err)
	}
	return nil
}

func (t Tree) create(name, text string, mode fs.FileMode, label []byte) error {
	_ = t.Root.Remove(name) // left by an interrupted attempt
	f, err := t.Root.OpenFile(name, os.O_CREATE|os.O_EXCL|os.O_WRONLY, mode)
	if err != nil {
		return err
	}
	defer f.Close()
	if _, err := f.WriteString(text); err != nil {
		return err
	}
	if err := f.Chmod(mode); err != nil { // independent of the umask
		return err
	}
	if label != nil {
		if err := unix.Fsetxattr(int(f.Fd()), selinux, label, 0); err != nil && !errors.Is(err, unix.ENOTSUP) {
			return fmt.Errorf("label it: %w", err)
		}
	}
	return f.Close()
}

const selinux = "security.selinux"

// label returns the SELinux label of a file or directory, or nil.
func (t Tree) label(name string) []byte {
	if st, err := t.Root.Lstat(name); err != nil || !st.Mode().IsRegular() && !st.IsDir() {
		return nil
	}
	f, err := t.Root.Open(name)
	if err != nil {
		return nil
	}
	defer f.Close()
	buf := make([]byte, 1024)
	n, err := unix.Fgetxattr(int(f.Fd()), selinux, buf)
	if err != nil {
		return nil
	}
	return buf[:n]
}

// RemoveOthers removes the files that match a pattern, except the files in keep.
func (t Tree) RemoveOthers(pattern string, keep []string) error {
	found, err := fs.Glob(t.Root.FS(), pattern)
	if err != nil {
		return fmt.Errorf("look for /%s: %w", pattern, err)
	}
	for _, name := range found {
		if slices.Contains(keep, name) {
			continue
		}
		if err := t.Root.Remove(name); err != nil {
			return fmt.Errorf("remove /%s: %w", name, err)
		}
	}
	return nil
}

// Replace writes a file and keeps its mode.
func (t Tree) Replace(name, text string) error {
	mode := fs.FileMode(0o644)
	if st, err := t.Root.Lstat(name); err == nil && st.Mode().IsRegular() {
		mode = st.Mode().Perm()
	}
	return t.Write(name, text, mode)
}

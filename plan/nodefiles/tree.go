package nodefiles

import (
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"io"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"strings"
	"syscall"

	"github.com/moby/sys/mountinfo"
	"github.com/pkg/xattr"

	"github.com/clustervision/luna/internal/bounded"
)

// Tree is the System of an unpacked image. No path leads out of the tree. No other program changes the tree at the same time.
type Tree struct{ Root *os.Root }

// label is the extended attribute with the label of SELinux.
const label = "security.selinux"

// Stat implements [System].
func (t Tree) Stat(paths []string) (map[string]Info, error) {
	found := map[string]Info{}
	for _, p := range paths {
		if info, err := t.Root.Lstat("." + p); err == nil {
			st := info.Sys().(*syscall.Stat_t)
			found[p] = InfoOf(st.Mode, st.Uid, st.Gid, st.Size)
		}
	}
	return found, nil
}

// Readlink implements [System].
func (t Tree) Readlink(p string) (string, error) { return t.Root.Readlink("." + p) }

// Read implements [System].
func (t Tree) Read(p string, limit int64) ([]byte, error) {
	f, err := t.Root.Open("." + p)
	if err != nil {
		return nil, reason(err)
	}
	defer f.Close()
	return bounded.ReadAll(f, limit)
}

// Sum implements [System].
func (t Tree) Sum(p string) (string, error) {
	f, err := t.Root.Open("." + p)
	if err != nil {
		return "", reason(err)
	}
	defer f.Close()
	h := sha256.New()
	_, err = io.Copy(h, f)
	return hex.EncodeToString(h.Sum(nil)), reason(err)
}

// Mounts implements [System].
func (t Tree) Mounts() (map[string]string, error) {
	dir, err := filepath.EvalSymlinks(t.Root.Name())
	if err != nil {
		return nil, err
	}
	mounts, err := mountinfo.GetMounts(mountinfo.PrefixFilter(dir))
	types := map[string]string{}
	for _, m := range mounts {
		types[path.Join("/", strings.TrimPrefix(m.Mountpoint, dir))] = MountType(m.FSType, m.Options)
	}
	return types, err
}

// Remove implements [System].
func (t Tree) Remove(p string) error { return reason(t.Root.Remove("." + p)) }

// List implements [System].
func (t Tree) List(p string) ([]string, error) {
	dir, err := t.Root.Open("." + p)
	if err != nil {
		return nil, reason(err)
	}
	defer dir.Close()
	return dir.Readdirnames(0)
}

// Own implements [System].
func (t Tree) Own(p string, info Info) error {
	if err := t.Root.Chown("."+p, int(info.UID), int(info.GID)); err != nil {
		return reason(err)
	}
	return reason(t.Root.Chmod("."+p, fs.FileMode(info.Mode)))
}

// Put implements [System]. The file gets the SELinux label of the old file or of the directory. These labels remain on a disk if
// the installer does not label the system.
func (t Tree) Put(p Put) error {
	temp := path.Join(path.Dir(p.Path), ".luna-new")
	_ = t.Remove(temp) // left by an interrupted attempt
	err := t.create(temp, p)
	if err == nil {
		err = t.Root.Rename("."+temp, "."+p.Path)
	}
	if err != nil {
		_ = t.Remove(temp)
	}
	return reason(err)
}

func (t Tree) create(temp string, p Put) (err error) {
	var content io.Reader = bytes.NewReader(p.Content)
	attributes := map[string][]byte{}
	if p.CopyOf != "" {
		found, _ := t.Stat([]string{p.CopyOf})
		p.Info = found[p.CopyOf]
		if p.Kind == Link {
			target, err := t.Readlink(p.CopyOf)
			if err != nil {
				return err
			}
			p.Content = []byte(target)
		} else {
			f, err := t.Root.Open("." + p.CopyOf)
			if err != nil {
				return err
			}
			defer f.Close()
			content = f
			attributes = t.attributes(p.CopyOf)
		}
	} else {
		for _, from := range []string{path.Dir(p.Path), p.Path} {
			if value := t.attributes(from)[label]; value != nil {
				attributes[label] = value
			}
		}
	}
	flags := os.O_CREATE | os.O_EXCL | os.O_WRONLY
	switch p.Kind {
	case Link:
		return errors.Join(t.Root.Symlink(string(p.Content), "."+temp), t.Root.Lchown("."+temp, int(p.UID), int(p.GID)))
	case Directory:
		flags = os.O_RDONLY
		err = t.Root.Mkdir("."+temp, 0o700)
	}
	if err != nil {
		return err
	}
	f, err := t.Root.OpenFile("."+temp, flags, 0o600)
	if err != nil {
		return err
	}
	defer f.Close()
	if p.Kind != Directory {
		if _, err := io.Copy(f, content); err != nil {
			return err
		}
	}
	// A change of the owner removes the setuid bit and the capabilities.
	if err := errors.Join(f.Chown(int(p.UID), int(p.GID)), syscall.Fchmod(int(f.Fd()), p.Mode)); err != nil {
		return err
	}
	for name, value := range attributes {
		if err := xattr.FSet(f, name, value); err != nil && !errors.Is(err, syscall.ENOTSUP) {
			return err
		}
	}
	return f.Close()
}

// attributes returns the extended attributes of a regular file or a directory.
func (t Tree) attributes(p string) map[string][]byte {
	all := map[string][]byte{}
	if info, err := t.Root.Lstat("." + p); err != nil || !info.Mode().IsRegular() && !info.IsDir() {
		return all
	}
	f, err := t.Root.Open("." + p)
	if err != nil {
		return all
	}
	defer f.Close()
	names, _ := xattr.FList(f)
	for _, name := range append(names, label) { // without a policy, the kernel may not list the label
		if value, err := xattr.FGet(f, name); err == nil {
			all[name] = value
		}
	}
	return all
}

// reason removes the operation and the temporary name from an error.
func reason(err error) error {
	if e, ok := errors.AsType[*fs.PathError](err); ok {
		return e.Err
	}
	if e, ok := errors.AsType[*os.LinkError](err); ok {
		return e.Err
	}
	return err
}

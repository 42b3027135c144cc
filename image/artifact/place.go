package artifact

import (
	"archive/tar"
	"errors"
	"fmt"
	"path"
	"strings"

	"golang.org/x/sys/unix"
)

// place opens directories below a root without following symbolic links, so that no archive can write outside of its
// destination. It keeps the last directory open, because most neighbors in a tar are in the same directory.
//
// [os.Root] has the same protection, but opens the whole path for each call, and has no device nodes and no extended
// attributes. The kernel of RHEL 8 has no openat2.
//
// A place must be used by one goroutine only.
type place struct {
	root int
	path string // of dir, relative to the root
	dir  int    // -1: not open
}

func newPlace(root int) *place { return &place{root: root, dir: -1} }

func (p *place) close() {
	if p.dir >= 0 && p.dir != p.root {
		unix.Close(p.dir)
	}
	p.dir = -1
}

// find opens the directory of a path. It returns a file descriptor, valid until the next call, and the last
// element of the path. For the root find returns the root and ".".
func (p *place) find(name string) (dir int, base string, err error) {
	clean := path.Clean(name)
	if name == "" || path.IsAbs(clean) || clean == ".." || strings.HasPrefix(clean, "../") || strings.ContainsRune(clean, 0) {
		return -1, "", fmt.Errorf("the path '%s' leads out of the image directory", name)
	}
	parent, base := path.Split(clean)
	parent = strings.TrimSuffix(parent, "/")
	if p.dir >= 0 && p.path == parent {
		return p.dir, base, nil
	}
	p.close()
	fd := p.root
	for part := range strings.SplitSeq(parent, "/") {
		if part == "" {
			continue
		}
		next, err := openDir(fd, part)
		if fd != p.root {
			unix.Close(fd)
		}
		if err != nil {
			return -1, "", fmt.Errorf("%s: open '%s': %w", name, part, err)
		}
		fd = next
	}
	p.dir, p.path = fd, parent
	return fd, base, nil
}

// openDir opens a directory without following a link.
func openDir(dir int, name string) (int, error) {
	// Without O_PATH, because old kernels do not support fchown and fsetxattr with O_PATH.
	fd, err := unix.Openat(dir, name, unix.O_RDONLY|unix.O_DIRECTORY|unix.O_NOFOLLOW|unix.O_CLOEXEC, 0)
	if errors.Is(err, unix.ENOTDIR) || errors.Is(err, unix.ELOOP) {
		err = errors.New("not a directory")
	}
	return fd, err
}

// mkdir creates a directory that only root can enter for now. An existing directory loses its ACLs, because new files
// would inherit them.
func (p *place) mkdir(name string) error {
	dir, base, err := p.find(name)
	if err != nil {
		return err
	}
	err = unix.Mkdirat(dir, base, 0o700)
	if errors.Is(err, unix.EEXIST) {
		err = removeACLs(dir, base)
	}
	if err != nil {
		return fmt.Errorf("%s: %w", name, err)
	}
	return nil
}

func removeACLs(dir int, base string) error {
	fd, err := openDir(dir, base)
	if err != nil {
		return err
	}
	defer unix.Close(fd)
	for _, acl := range []string{aclAccess, aclDefault} {
		err := unix.Fremovexattr(fd, acl)
		if err != nil && !errors.Is(err, unix.ENODATA) && !errors.Is(err, unix.ENOTSUP) {
			return fmt.Errorf("remove the ACL: %w", err)
		}
	}
	return nil
}

// replace calls create. If the file exists, replace removes the file and calls create again.
func replace(dir int, base string, create func() error) error {
	err := create()
	if errors.Is(err, unix.EEXIST) {
		if err := unix.Unlinkat(dir, base, 0); err != nil {
			return fmt.Errorf("replace the existing file: %w", err)
		}
		err = create()
	}
	return err
}

// link creates a hard link. If the old name is a symbolic link, the new name is a hard link to the symbolic link.
func (p *place) link(oldName, newName string) error {
	from := newPlace(p.root)
	defer from.close()
	oldDir, oldBase, err := from.find(oldName)
	if err != nil {
		return err
	}
	dir, base, err := p.find(newName)
	if err != nil {
		return err
	}
	if err = replace(dir, base, func() error { return unix.Linkat(oldDir, oldBase, dir, base, 0) }); err != nil {
		return fmt.Errorf("%s: link to %s: %w", newName, oldName, err)
	}
	return nil
}

// create creates a file of any type except directory and hard link, with all attributes. write writes the content of a
// regular file to its file descriptor.
func (u *unpacker) create(at *place, hdr *tar.Header, write func(fd int) error) error {
	dir, base, err := at.find(hdr.Name)
	if err != nil {
		return err
	}
	node := func(kind uint32, device uint64) error {
		err := replace(dir, base, func() error { return unix.Mknodat(dir, base, kind|0o600, int(device)) })
		if err == nil {
			err = u.setSpecial(dir, base, hdr)
		}
		return err
	}
	device := unix.Mkdev(uint32(hdr.Devmajor), uint32(hdr.Devminor))
	switch hdr.Typeflag {
	case tar.TypeReg:
		err = u.createFile(dir, base, hdr, write)
	case tar.TypeSymlink:
		if err = replace(dir, base, func() error { return unix.Symlinkat(hdr.Linkname, dir, base) }); err == nil {
			err = u.setSpecial(dir, base, hdr)
		}
	case tar.TypeFifo:
		err = node(unix.S_IFIFO, 0)
	case tar.TypeChar, tar.TypeBlock:
		if u.opts.Unprivileged {
			return nil
		}
		kind := uint32(unix.S_IFCHR)
		if hdr.Typeflag == tar.TypeBlock {
			kind = unix.S_IFBLK
		}
		err = node(kind, device)
	default:
		err = corrupt(fmt.Sprintf("an entry of type '%c'", hdr.Typeflag))
	}
	if err == nil {
		err = setTime(dir, base, hdr)
	}
	if err != nil {
		return fmt.Errorf("%s: %w", hdr.Name, err)
	}
	return nil
}

func (u *unpacker) createFile(dir int, base string, hdr *tar.Header, write func(fd int) error) error {
	fd := -1
	err := replace(dir, base, func() (err error) {
		fd, err = unix.Openat(dir, base, unix.O_WRONLY|unix.O_CREAT|unix.O_EXCL|unix.O_NOFOLLOW|unix.O_CLOEXEC, 0o600)
		return err
	})
	if err != nil {
		return err
	}
	if err = write(fd); err == nil {
		err = u.setOpen(fd, hdr)
	}
	if cerr := unix.Close(fd); err == nil {
		err = cerr
	}
	return err
}

// setOpen sets owner, mode and extended attributes of an open file. The order matters: a new owner clears the setuid bit
// and the capabilities, and a new mode changes the mask of the ACL.
func (u *unpacker) setOpen(fd int, hdr *tar.Header) error {
	if !u.opts.Unprivileged {
		if err := unix.Fchown(fd, hdr.Uid, hdr.Gid); err != nil && !isFAT(fd) {
			return fmt.Errorf("set the owner: %w", err)
		}
	}
	if err := unix.Fchmod(fd, uint32(hdr.Mode)&0o7777); err != nil && !isFAT(fd) {
		return fmt.Errorf("set the mode: %w", err)
	}
	return u.setXattrs(hdr, func(name string, value []byte) error { return unix.Fsetxattr(fd, name, value, 0) })
}

// setSpecial is setOpen for symbolic links, devices and FIFOs, because they cannot be opened.
func (u *unpacker) setSpecial(dir int, base string, hdr *tar.Header) error {
	if !u.opts.Unprivileged {
		if err := unix.Fchownat(dir, base, hdr.Uid, hdr.Gid, unix.AT_SYMLINK_NOFOLLOW); err != nil {
			return fmt.Errorf("set the owner: %w", err)
		}
	}
	if hdr.Typeflag != tar.TypeSymlink {
		if err := unix.Fchmodat(dir, base, uint32(hdr.Mode)&0o7777, 0); err != nil {
			return fmt.Errorf("set the mode: %w", err)
		}
	}
	path := fmt.Sprintf("/proc/self/fd/%d/%s", dir, base) // setxattrat exists only since Linux 6.13
	return u.setXattrs(hdr, func(name string, value []byte) error { return unix.Lsetxattr(path, name, value, 0) })
}

func (u *unpacker) setDir(dir int, base string, hdr *tar.Header) error {
	fd, err := openDir(dir, base)
	if err != nil {
		return err
	}
	defer unix.Close(fd)
	if err := u.setOpen(fd, hdr); err != nil {
		return err
	}
	return setTime(dir, base, hdr)
}

// setTime sets the modification time. It must be the last change of a file.
func setTime(dir int, base string, hdr *tar.Header) error {
	mtime := unix.Timespec{Sec: hdr.ModTime.Unix(), Nsec: int64(hdr.ModTime.Nanosecond())}
	times := []unix.Timespec{{Nsec: unix.UTIME_OMIT}, mtime}
	if err := unix.UtimesNanoAt(dir, base, times, unix.AT_SYMLINK_NOFOLLOW); err != nil {
		return fmt.Errorf("set the time: %w", err)
	}
	return nil
}

// isFAT reports whether a file is on a FAT file system, such as the EFI system partition. FAT has no owners and
// modes.
func isFAT(fd int) bool {
	var st unix.Statfs_t
	return unix.Fstatfs(fd, &st) == nil && st.Type == unix.MSDOS_SUPER_MAGIC
}

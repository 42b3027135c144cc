package artifact

import (
	"cmp"
	"context"
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"github.com/moby/sys/mountinfo"
	"golang.org/x/sys/unix"

	"github.com/clustervision/luna/internal/plural"
)

// Omissions is what Pack and Copy leave out of a tree. All paths start at the root of the tree.
type Omissions struct {
	Mounts     []string // mount points
	Sockets    []string
	Attributes []string // "NAME of PATH" for each extended attribute
	Flags      []string // immutable and append-only files
}

// IsVolatile reports whether each boot mounts a new file system on a path or above it.
func IsVolatile(path string) bool {
	top, _, _ := strings.Cut(strings.TrimPrefix(path, "/"), "/")
	return slices.Contains([]string{"proc", "sys", "dev", "run"}, top)
}

// storageXattrs begin the attributes in which a file system keeps its own data. Their loss changes nothing for a node.
var storageXattrs = []string{
	"system.", "btrfs.", "ceph.", "lustre.", "trusted.overlay.", "trusted.SGI_", "trusted.gfid", "trusted.glusterfs.",
	"trusted.link", "trusted.lma", "trusted.lmv", "trusted.lov", "trusted.som", "trusted.projid",
}

// FindOmissions examines each file, because a pack does not read the files that an earlier artifact has.
func FindOmissions(ctx context.Context, tree string) (o Omissions, err error) {
	r, err := openRoot(tree)
	if err != nil {
		return o, err
	}
	defer r.close()
	entries, err := r.scan(ctx)
	if err != nil {
		return o, err
	}
	return r.omissions(tree, entries)
}

func (r *root) omissions(tree string, entries []entry) (o Omissions, err error) {
	for i := range entries {
		if e := &entries[i]; !IsVolatile(e.path) {
			o.add(r, e, entries[0].stat.Dev == e.stat.Dev)
		}
	}
	if r.cloned {
		o.Mounts, err = MountsBelow(tree)
	}
	return o, err
}

// PackAndExamine is [Store.Pack] and [FindOmissions] with one scan of the tree. found gets the result of the latter.
func PackAndExamine(ctx context.Context, s *Store, name, tree string, progress Progress, found func(Omissions, error)) (Summary, error) {
	return s.repack(ctx, name, tree, progress, func(r *root, entries []entry) { found(r.omissions(tree, entries)) })
}

// add ignores errors, because the pack reports a file that it cannot read.
func (o *Omissions) add(r *root, e *entry, onRootDevice bool) {
	name := "/" + e.path
	if e.isDir() && !r.cloned && !onRootDevice { // as in scan
		o.Mounts = append(o.Mounts, name)
		return
	}
	if e.stat.Mode&unix.S_IFMT == unix.S_IFSOCK {
		o.Sockets = append(o.Sockets, name)
		return
	}
	var st unix.Statx_t
	_ = unix.Statx(int(r.fd.Fd()), cmp.Or(e.path, "."), unix.AT_SYMLINK_NOFOLLOW, 0, &st)
	if st.Attributes&(unix.STATX_ATTR_IMMUTABLE|unix.STATX_ATTR_APPEND) != 0 {
		o.Flags = append(o.Flags, name)
	}
	list, _ := readXattr(func(b []byte) (int, error) { return unix.Llistxattr(r.at(e.path), b) })
	for attribute := range strings.SplitSeq(string(list), "\x00") {
		ofStorage := slices.ContainsFunc(storageXattrs, func(prefix string) bool { return strings.HasPrefix(attribute, prefix) })
		if attribute != "" && !keepXattr(attribute) && !ofStorage {
			o.Attributes = append(o.Attributes, attribute+" of "+name)
		}
	}
}

// MountsBelow returns the mount points in a tree. Only the table of mounts shows a bind mount of the same file system.
func MountsBelow(tree string) (points []string, err error) {
	if tree, err = filepath.Abs(tree); err == nil {
		tree, err = filepath.EvalSymlinks(tree)
	}
	if err != nil {
		return nil, err
	}
	mounts, err := mountinfo.GetMounts(nil)
	if err != nil {
		return nil, fmt.Errorf("list the mounts: %w", err)
	}
	for _, m := range mounts {
		if rel, isBelow := strings.CutPrefix(m.Mountpoint, tree+"/"); isBelow && !IsVolatile(rel) {
			points = append(points, "/"+rel)
		}
	}
	return slices.Compact(slices.Sorted(slices.Values(points))), nil
}

// Warnings has a text for each kind of omission. result is the version or the copy.
func (o Omissions) Warnings(result string) (warnings []string) {
	for _, point := range o.Mounts {
		warnings = append(warnings, fmt.Sprintf("a file system is mounted at %s in the image directory, so %s lacks its content: "+
			"unmount it, and copy the files that nodes need into the image directory", point, result))
	}
	for _, kind := range []struct {
		format string
		items  []string
	}{
		{"%s lacks the sockets %s: their programs create them again, so you can delete them in the image directory", o.Sockets},
		{"%s lacks the extended attributes %s: set them in a postscript if nodes need them, and remove them in the image directory with setfattr -x", o.Attributes},
		{"%s lacks the flags immutable and append-only of %s: set them in a postscript if nodes need them, and remove them in the image directory with chattr -ia", o.Flags},
	} {
		if kind.items != nil {
			warnings = append(warnings, fmt.Sprintf(kind.format, result, plural.List(kind.items)))
		}
	}
	return warnings
}

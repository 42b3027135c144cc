package prepare

import (
	"fmt"
	"path/filepath"

	"github.com/moby/sys/mountinfo"

	"github.com/clustervision/luna/inventory"
)

// ImageDir refuses a directory as the image directory of an osimage if the directory contains or is part of the local head's
// own system, such as the keys of the head. Users with the right to change osimages can name any directory.
func (k *Preparer) ImageDir(osimage, imageDir string) error {
	real := resolve(imageDir)
	refuse := func(format string, args ...any) error {
		return inventory.Errorf(inventory.KindRefused, "osimage", osimage, format, args...)
	}
	mounts := readMounts()
	from := mounts.origin(real)
	if real == "/" || from == mounts.origin("/") {
		return refuse("'%s' is the root directory of this head: choose a directory that has only the image", imageDir)
	}
	for _, dir := range []string{k.dataDir, "/etc", "/boot", "/root/.ssh", "/dev", "/proc", "/run", "/sys"} {
		own := resolve(dir)
		switch ownFrom := mounts.origin(own); {
		case contains(real, own), from.contains(ownFrom):
			return refuse("'%s' contains %s of this head, which must not be in an image: choose a directory that has only the image", imageDir, dir)
		case contains(own, real), ownFrom.contains(from):
			return refuse("'%s' lies in %s of this head, which must not be in an image: choose a directory that has only the image", imageDir, dir)
		}
	}
	return nil
}

// resolve follows the links of a path as far as the path exists. It leaves those in /proc alone, whose text can be
// meant for another mount namespace.
func resolve(path string) string {
	if contains("/proc", path) {
		return filepath.Clean(path)
	}
	real, err := filepath.EvalSymlinks(path)
	if parent := filepath.Dir(path); err != nil && parent != path {
		return filepath.Join(resolve(parent), filepath.Base(path))
	}
	return real
}

// Contains reports whether a path is dir or lies in dir, after following symbolic links.
func Contains(dir, path string) bool { return contains(resolve(dir), resolve(path)) }

// contains reports whether a path is dir or lies in dir.
func contains(dir, path string) bool {
	rel, err := filepath.Rel(dir, path)
	return err == nil && filepath.IsLocal(rel)
}

// origin is the place of a directory in its file system. A bind mount has the origin of the visible directory.
type origin struct{ device, path string }

func (o origin) contains(other origin) bool {
	return o.device != "" && o.device == other.device && contains(o.path, other.path)
}

// mounts are the mounts of the process, in the order of mounting.
type mounts []*mountinfo.Info

// readMounts returns the mounts of the process. Without mountinfo, bind mounts are not recognized.
func readMounts() mounts {
	list, _ := mountinfo.GetMounts(nil)
	return list
}

// origin returns the origin of an absolute path without links.
func (list mounts) origin(path string) (o origin) {
	longest := -1
	for _, m := range list {
		if rel, err := filepath.Rel(m.Mountpoint, path); err == nil && filepath.IsLocal(rel) && len(m.Mountpoint) >= longest {
			longest, o = len(m.Mountpoint), origin{fmt.Sprint(m.Major, ":", m.Minor), filepath.Join(m.Root, rel)}
		}
	}
	return o
}

package source

import (
	"context"
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/moby/sys/mountinfo"

	"github.com/clustervision/luna/image/artifact"
)

// madeByPrograms are the types of mounts whose files come from the kernel, or from other files of the host.
var madeByPrograms = []string{"autofs", "devpts", "devtmpfs", "fuse.lxcfs", "nsfs", "overlay", "proc", "rpc_pipefs", "squashfs", "sysfs"}

// warnOfMounts names the file systems of the host that a grab passes over, although no setting excludes them.
func (spec *GrabSpec) warnOfMounts(ctx context.Context, warn func(string)) {
	rows, err := spec.ask(ctx, 1, []string{"content", "/proc/self/mountinfo"})
	var mounts []*mountinfo.Info
	if err == nil {
		mounts, err = mountinfo.GetMountsFromReader(strings.NewReader(strings.Join(slices.Concat(rows...), "")), nil)
	}
	if err != nil {
		warn(fmt.Sprintf("cannot list the mounts of %s (%v): check that grab_filesystems has all its file systems", spec.Host, err))
	}
	for _, m := range mounts {
		isExpected := artifact.IsVolatile(m.Mountpoint) || slices.Contains(madeByPrograms, m.FSType) || spec.excludes(m.Mountpoint)
		if !isExpected && spec.passesOver(m, mounts) {
			warn(fmt.Sprintf("%s has a separate file system (%s) at %s, so the image directory lacks its content: "+
				"add the path to grab_filesystems of the osimage, or to grab_exclude_list if nodes do not need it", spec.Host, m.FSType, m.Mountpoint))
		}
	}
}

// passesOver reports whether rsync stops at a mount. rsync follows a bind mount of the same device, but each subvolume of Btrfs
// counts as a device.
func (spec *GrabSpec) passesOver(m *mountinfo.Info, mounts []*mountinfo.Info) bool {
	isBelow := func(dir string) bool { return strings.HasPrefix(m.Mountpoint, strings.TrimSuffix(dir, "/")+"/") }
	if slices.Contains(spec.Filesystems, m.Mountpoint) || !slices.ContainsFunc(spec.Filesystems, isBelow) {
		return false
	}
	return m.FSType == "btrfs" || !slices.ContainsFunc(mounts, func(parent *mountinfo.Info) bool {
		return parent.ID == m.Parent && parent.Major == m.Major && parent.Minor == m.Minor
	})
}

// excludes reports whether a line of the exclude list has a directory, one of its parents, or the whole content of one of them.
func (spec *GrabSpec) excludes(dir string) bool {
	for _, line := range slices.Concat(strings.Split(spec.Exclude, "\n"), spec.Never) {
		pattern := strings.TrimRight(strings.TrimPrefix(line, "- "), "/*")
		for above := dir; path.IsAbs(above) && above != "/"; above = path.Dir(above) {
			if matches, _ := path.Match(pattern, above); matches { // a wrong pattern matches nothing
				return true
			}
		}
	}
	return false
}

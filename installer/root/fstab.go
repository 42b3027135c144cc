package root

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path"
	"slices"
	"strings"

	"github.com/moby/sys/mountinfo"

	"github.com/clustervision/luna/installer/tree"
	"github.com/clustervision/luna/internal/lists"
	"github.com/clustervision/luna/plan/bootfiles"
)

const fstabPath = "etc/fstab"

// fstabEntry is a line of /etc/fstab.
type fstabEntry struct {
	source, point, fstype, options string
	pass                           int
}

func (e fstabEntry) String() string {
	return strings.Join([]string{escape(e.source), escape(e.point), e.fstype, e.options, "0", fmt.Sprint(e.pass)}, " ") + "\n"
}

// escape escapes a field of fstab. bootfiles.Unescape is the inverse.
func escape(s string) string {
	return strings.NewReplacer(" ", `\040`, "\t", `\011`, "\n", `\012`, `\`, `\134`).Replace(s)
}

// WriteFstab writes the file systems that are mounted on the target into the fstab of the tree. It writes
// nothing if the root is in memory.
//
// WriteFstab runs before the postscript, because a boot loader reads the fstab, and again after the postscript,
// because the script may mount file systems or write its own fstab. File systems that the partscript has
// mounted stay in the list.
func (t *Target) WriteFstab() error {
	mounted, err := t.Mounts()
	if err != nil {
		return err
	}
	visible := map[string]int{} // if several file systems have the same mount point, only the last one is visible
	for i, m := range mounted {
		visible[m.Mountpoint] = i
	}
	if i, ok := visible[t.Path]; !ok || !onDevice(mounted[i]) {
		return nil
	}
	for i, m := range mounted {
		if e, ok := t.entry(m); ok && visible[m.Mountpoint] == i {
			t.persist(e)
		}
	}
	for _, s := range t.newSwap() {
		if e, ok := t.swapEntry(s); ok {
			t.persist(e)
		}
	}
	tr, err := tree.Open(t.Path)
	if err != nil {
		return err
	}
	defer tr.Close()
	old, err := tr.Root.ReadFile(fstabPath)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		old = nil // the file is a link out of the tree: replace the link
	}
	text := mergeFstab(string(old), t.persistent)
	if text == string(old) {
		return nil
	}
	return tr.Write(fstabPath, text, 0o644)
}

// persist adds an entry, unless the list has an entry for the same mount point.
func (t *Target) persist(e fstabEntry) {
	if !slices.ContainsFunc(t.persistent, func(have fstabEntry) bool {
		return have.point == e.point && (e.fstype != "swap" || have.source == e.source)
	}) {
		t.persistent = append(t.persistent, e)
	}
}

// mergeFstab replaces the lines of luna-install in text with the entries.
func mergeFstab(text string, entries []fstabEntry) string {
	lines := lists.Map(entries, fstabEntry.String)
	return bootfiles.WithMounted(text, lines)
}

// onDevice reports whether a file system is on a disk of the machine.
func onDevice(m *mountinfo.Info) bool { return strings.HasPrefix(m.Source, "/dev/") }

// entry returns the fstab entry of a mount. It returns false for bind mounts and for file systems without a
// disk.
func (t *Target) entry(m *mountinfo.Info) (fstabEntry, bool) {
	e := fstabEntry{source: m.Source, point: path.Clean("/" + strings.TrimPrefix(m.Mountpoint, t.Path)), fstype: m.FSType}
	var options []string
	for _, o := range strings.Split(m.Options, ",") {
		switch o {
		case "ro", "noatime", "nodiratime", "strictatime", "lazytime", "sync", "dirsync", "nosuid", "nodev", "noexec":
			options = append(options, o)
		}
	}
	super := strings.Split(bootfiles.Unescape(m.VFSOptions), ",")
	for _, o := range super {
		name, _, _ := strings.Cut(o, "=")
		switch name {
		case "subvol", "compress", "discard", "data", "usrquota", "grpquota", "prjquota", "uquota", "gquota", "pquota", "usrjquota", "grpjquota", "jqfmt":
			options = append(options, o)
		}
	}
	switch {
	case m.FSType == "nfs" || m.FSType == "nfs4":
		options = append(options, "_netdev")
	case !onDevice(m):
		return e, false
	case m.FSType == "btrfs":
		if !slices.Contains(super, "subvol="+m.Root) {
			return e, false // a bind mount of a directory
		}
	case m.Root != "/":
		return e, false
	}
	if m.FSType == "vfat" {
		options = append(options, "umask=0077") // the EFI system partition has the random seed of the boot loader
	}
	if onDevice(m) {
		e.source = deviceID(m.Source)
		if m.FSType != "xfs" && m.FSType != "btrfs" { // not checked at boot
			e.pass = 2
			if e.point == "/" {
				e.pass = 1
			}
		}
	}
	e.options = cmp.Or(strings.Join(options, ","), "defaults")
	return e, true
}

// swap is an active swap area: a partition or a file.
type swap struct{ source, kind string }

// activeSwap lists the active swap areas.
func activeSwap() []swap {
	text, _ := os.ReadFile("/proc/swaps") // missing in a kernel without swap
	var all []swap
	for line := range strings.Lines(string(text)) {
		if f := strings.Fields(line); len(f) > 1 && f[0] != "Filename" {
			all = append(all, swap{bootfiles.Unescape(f[0]), f[1]})
		}
	}
	return all
}

// newSwap returns the swap areas activated after the start of the installer.
func (t *Target) newSwap() []swap {
	return slices.DeleteFunc(activeSwap(), func(s swap) bool { return slices.Contains(t.swapBefore, s) })
}

// swapEntry returns the entry of a swap partition, or of a swap file in the tree.
func (t *Target) swapEntry(s swap) (fstabEntry, bool) {
	e := fstabEntry{source: s.source, point: "none", fstype: "swap", options: "sw"}
	inTree, isInTree := strings.CutPrefix(s.source, strings.TrimSuffix(t.Path, "/")+"/")
	switch {
	case s.kind == "partition" && !strings.HasPrefix(s.source, "/dev/zram"):
		e.source = deviceID(s.source)
	case s.kind == "file" && isInTree:
		e.source = "/" + inTree
	default:
		return e, false
	}
	return e, true
}

// deviceID returns UUID=... for a device, because the name of the device may change at the next boot. Without a
// UUID it returns the name. With -p blkid reads the device and not its cache.
func deviceID(device string) string {
	out, err := exec.Command("blkid", "-p", "-o", "value", "-s", "UUID", device).Output()
	if id := strings.TrimSpace(string(out)); err == nil && id != "" && !strings.ContainsAny(id, " \n") {
		return "UUID=" + id
	}
	return device
}

// swapOff deactivates the swap areas of a partscript, so that the next attempt can partition the disk.
func (t *Target) swapOff() (errs []error) {
	for _, s := range t.newSwap() {
		if out, err := exec.Command("swapoff", s.source).CombinedOutput(); err != nil {
			errs = append(errs, fmt.Errorf("swapoff %s: %w: %s", s.source, err, strings.TrimSpace(string(out))))
		}
	}
	return errs
}

// OwnFileSystems returns the mount points of the file systems that the installation has filled, as paths in the tree: the root,
// and file systems on disks that can store labels. It also reports whether the root is on a disk.
func (t *Target) OwnFileSystems() (points []string, onDisk bool, _ error) {
	mounted, err := t.Mounts()
	points = []string{"/"}
	for _, m := range mounted {
		point := path.Clean("/" + strings.TrimPrefix(m.Mountpoint, t.Path))
		takesLabels := onDevice(m) && m.FSType != "vfat" && !slices.Contains(strings.Split(m.Options, ","), "ro")
		if point == "/" {
			onDisk = onDevice(m)
		} else if takesLabels && !slices.Contains(points, point) && !slices.Contains(t.Preserved, point) {
			points = append(points, point)
		}
	}
	return points, onDisk, err
}

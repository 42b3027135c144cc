package installer

import (
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"golang.org/x/sys/unix"
)

const mib = 1 << 20

// target is the directory to install to, with the file systems mounted there.
type target struct {
	path   string
	spare  string // directory for the artifact if the target has too little space
	log    *slog.Logger
	memory func() (total, available int64, _ error) // bytes

	// simulated allows any directory, and forbids changes of the machine.
	simulated bool
	// before are the mounts in a simulated target at the start. In an initrd all mounts in the target belong to
	// the installer.
	before []mount
	// persistent are the fstab entries of this attempt.
	persistent []fstabEntry
	swapBefore []swap // active at the start of the installer
}

// mount is a line of /proc/self/mountinfo.
type mount struct {
	id     string
	dev    string // major:minor
	point  string
	root   string // the mounted directory of the file system
	fstype string
	source string

	options, super []string // of the mount, and of the file system
}

// same reports whether two lines describe the same mount. The options may differ.
func (m mount) same(o mount) bool { return m.id == o.id && m.dev == o.dev && m.point == o.point }

func newTarget(path, spare string, simulated bool, log *slog.Logger) (*target, error) {
	path, err := filepath.Abs(path)
	if err == nil && path == "/" {
		err = errors.New("the target is the root of the running system")
	}
	if err != nil {
		return nil, err
	}
	t := &target{path: path, spare: spare, simulated: simulated, log: log, memory: memory, swapBefore: activeSwap()}
	if simulated {
		t.before, err = t.mounts()
	}
	return t, err
}

// mounts returns the file systems mounted in the target, in the order of mounting.
func (t *target) mounts() ([]mount, error) {
	text, err := os.ReadFile("/proc/self/mountinfo")
	if err != nil {
		return nil, fmt.Errorf("list mounts: %w", err)
	}
	var found []mount
	for line := range strings.Lines(string(text)) {
		// proc(5): 36 35 98:0 /root /point options [optional fields] - type source options
		left, right, ok := strings.Cut(line, " - ")
		l, r := strings.Fields(left), strings.Fields(right)
		if !ok || len(l) < 6 || len(r) < 3 {
			continue
		}
		point := unescape(l[4])
		if point == t.path || strings.HasPrefix(point, strings.TrimSuffix(t.path, "/")+"/") {
			found = append(found, mount{
				id: l[0], dev: l[2], point: point, root: unescape(l[3]), fstype: r[0], source: unescape(r[1]),
				options: strings.Split(l[5], ","), super: strings.Split(unescape(r[2]), ","),
			})
		}
	}
	return found, nil
}

// unescape decodes the octal escapes of mountinfo and fstab.
func unescape(s string) string {
	for i := 0; i+3 < len(s); i++ {
		if s[i] == '\\' {
			if c, err := strconv.ParseUint(s[i+1:i+4], 8, 8); err == nil {
				s = s[:i] + string([]byte{byte(c)}) + s[i+4:]
			}
		}
	}
	return s
}

// forgetMounts deactivates the swap of the partscript, so that the next attempt can partition the disk.
func (t *target) forgetMounts() {
	t.persistent = nil
	if err := errors.Join(t.swapOff()...); err != nil {
		t.log.Error("cannot deactivate the swap of the last attempt", "err", err)
	}
}

// restore removes all mounts except those in want, and reports whether all mounts in want exist. A busy file
// system is detached.
func (t *target) restore(want []mount) (complete bool, err error) {
	now, err := t.mounts()
	if err != nil {
		return false, err
	}
	var errs []error
	for _, m := range slices.Backward(now) {
		if slices.ContainsFunc(want, m.same) {
			continue
		}
		err := unix.Unmount(m.point, unix.UMOUNT_NOFOLLOW)
		if errors.Is(err, unix.EBUSY) {
			t.log.Warn("detaching a busy mount", "mount", m.point)
			err = unix.Unmount(m.point, unix.MNT_DETACH|unix.UMOUNT_NOFOLLOW)
		}
		if err != nil {
			errs = append(errs, fmt.Errorf("unmount %s: %w", m.point, err))
		}
	}
	missing := slices.ContainsFunc(want, func(m mount) bool { return !slices.ContainsFunc(now, m.same) })
	return !missing, errors.Join(errs...)
}

// prepare returns a directory for the artifact. If the space is too small for the artifact and the tree, prepare returns the
// maximum size of the artifact's file in bytes. Otherwise window is 0.
func (t *target) prepare(artifact, tree int64) (workDir string, window int64, err error) {
	if workDir, err = t.reserve(artifact, tree); err == nil {
		return workDir, 0, nil
	}
	if window = max(artifact*15/100, 16*mib); window < artifact {
		reason := err
		if workDir, err = t.reserve(window, tree); err == nil {
			t.log.Info("deleting the artifact during the installation, because there is little space", "reason", reason)
			return workDir, window, nil
		}
	}
	return "", 0, err
}

// reserve checks that the target has enough space for the file of the artifact and for the tree, and returns a directory for
// the artifact. A tmpfs that is too small is enlarged if the machine has enough memory: by default a tmpfs has half of the
// memory.
func (t *target) reserve(artifact, tree int64) (workDir string, err error) {
	fstype, err := t.mounted()
	if err != nil {
		return "", err
	}
	free, err := room(t.path)
	if err != nil {
		return "", err
	}
	// Directories, inodes and partly filled blocks take space, too: 8 % for an operating system and 19 % for
	// source code in measurements.
	tree += tree/8 + 16*mib
	work := filepath.Join(t.path, workName)
	switch inMemory := fstype == "tmpfs" || fstype == "ramfs" || fstype == "rootfs"; {
	case inMemory:
		if err := t.enoughMemory(artifact + tree); err != nil {
			return "", err
		}
		// The size is only a limit, so a larger size takes no memory.
		if limit := artifact + tree + tree/4; fstype == "tmpfs" && free < limit {
			if err := t.grow(limit - free); err != nil {
				return "", err
			}
		}
	case free >= artifact+tree:
	case free >= tree && t.enoughMemory(artifact) == nil:
		t.log.Info("keeping the artifact in memory, because the disk is too small", "path", t.spare)
		work = t.spare
	default:
		return "", fmt.Errorf("%s has %d MiB free, but the tree and the artifact need %d MiB", t.path, free/mib, (artifact+tree)/mib)
	}
	// An earlier attempt may have left files.
	if err := os.RemoveAll(work); err != nil {
		return "", fmt.Errorf("prepare %s: %w", work, err)
	}
	if err := os.MkdirAll(work, 0o700); err != nil {
		return "", fmt.Errorf("prepare %s: %w", work, err)
	}
	return work, nil
}

// mounted returns the type of the file system that the partscript has mounted. For a simulated target the type
// may be "".
func (t *target) mounted() (fstype string, err error) {
	all, err := t.mounts()
	if err != nil {
		return "", err
	}
	for _, m := range slices.Backward(all) { // only the last mount is visible
		if m.point == t.path {
			return m.fstype, nil
		}
	}
	if t.simulated {
		return "", nil
	}
	return "", fmt.Errorf("nothing is mounted on %s: the partscript must mount the node's root there (diskless: mount -t tmpfs tmpfs %s)", t.path, t.path)
}

// ownMemory is the memory in bytes for unpacking and for the swarm. The measured maximum is 118 MiB, including
// memory that is in use before the check.
const ownMemory = 64 * mib

// enoughMemory returns an error if the kernel would run out of memory and kill processes.
func (t *target) enoughMemory(need int64) error {
	total, available, err := t.memory()
	if err != nil {
		return err
	}
	if need += ownMemory; available < need {
		return fmt.Errorf("the installation needs %d MiB of memory, but only %d of %d MiB are free", need/mib, available/mib, total/mib)
	}
	return nil
}

// grow enlarges a tmpfs. A remount must repeat the flags of the mount, because the kernel clears missing flags.
func (t *target) grow(more int64) error {
	var st unix.Statfs_t
	if err := unix.Statfs(t.path, &st); err != nil {
		return fmt.Errorf("statfs %s: %w", t.path, err)
	}
	flags := uintptr(st.Flags) & (unix.MS_NOSUID | unix.MS_NODEV | unix.MS_NOEXEC | unix.MS_NOATIME | unix.MS_NODIRATIME)
	size := int64(st.Blocks)*st.Bsize + more
	t.log.Info("enlarging the tmpfs", "mount", t.path, "mib", size/mib)
	if err := unix.Mount("", t.path, "", unix.MS_REMOUNT|flags, fmt.Sprintf("size=%d", size)); err != nil {
		return fmt.Errorf("%s: enlarge the tmpfs to %d MiB: %w", t.path, size/mib, err)
	}
	return nil
}

// settle writes all data to disk, and the journals to their final place. GRUB does not replay the journal of
// ext4 or XFS, so after a power failure it might not find new files. Freezing a file system empties its
// journal.
func (t *target) settle() error {
	if t.simulated {
		return nil
	}
	unix.Sync()
	mounted, err := t.mounts()
	if err != nil {
		return err
	}
	var errs []error
	done := map[string]bool{}
	for _, m := range mounted {
		if done[m.dev] || !strings.HasPrefix(m.source, "/dev/") {
			continue
		}
		done[m.dev] = true
		if err := flush(m.point); err != nil {
			errs = append(errs, fmt.Errorf("sync %s: %w", m.point, err))
		}
	}
	return errors.Join(errs...)
}

// ioctls of linux/fs.h: _IOWR('X', 119, int) and _IOWR('X', 120, int).
const (
	fiFreeze = 0xc0045877
	fiThaw   = 0xc0045878
)

// flush writes a file system to disk, freezes it and thaws it. File systems without a journal, such as FAT, do
// not support freezing. Only syncfs (Linux 5.8) reports earlier write errors.
func flush(point string) error {
	dir, err := os.Open(point)
	if err != nil {
		return err
	}
	defer dir.Close()
	if err := unix.Syncfs(int(dir.Fd())); err != nil {
		return fmt.Errorf("the disk has lost data, see dmesg: %w", err)
	}
	err = unix.IoctlSetInt(int(dir.Fd()), fiFreeze, 0)
	if errors.Is(err, unix.EOPNOTSUPP) || errors.Is(err, unix.ENOTTY) {
		return nil
	}
	if err != nil {
		return fmt.Errorf("freeze: %w", err)
	}
	if err := unix.IoctlSetInt(int(dir.Fd()), fiThaw, 0); err != nil {
		return fmt.Errorf("thaw: %w", err)
	}
	return nil
}

// room returns the free space in bytes of the file system with this path.
func room(path string) (int64, error) {
	var st unix.Statfs_t
	if err := unix.Statfs(path, &st); err != nil {
		return 0, &fs.PathError{Op: "statfs", Path: path, Err: err}
	}
	return int64(st.Bavail) * st.Bsize, nil
}

// memory returns the total memory, and the available memory without swapping, in bytes.
func memory() (total, available int64, err error) {
	text, err := os.ReadFile("/proc/meminfo")
	if err != nil {
		return 0, 0, err
	}
	for line := range strings.Lines(string(text)) {
		var name string
		var kib int64
		switch _, _ = fmt.Sscan(line, &name, &kib); name {
		case "MemTotal:":
			total = kib << 10
		case "MemAvailable:":
			available = kib << 10
		}
	}
	if available == 0 {
		return 0, 0, errors.New("/proc/meminfo has no MemAvailable")
	}
	return total, available, nil
}

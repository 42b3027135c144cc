package root

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/clustervision/luna/internal/released"
)

// Prepare returns a directory for the artifact. If the space is too small for the artifact and the tree, Prepare returns the
// maximum size of the artifact's file in bytes. Otherwise window is 0.
func (t *Target) Prepare(artifact, tree int64) (workDir string, window int64, err error) {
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
func (t *Target) reserve(artifact, tree int64) (workDir string, err error) {
	fstype, err := t.mounted()
	if err != nil {
		return "", err
	}
	free, err := room(t.Path)
	if err != nil {
		return "", err
	}
	// Directories, inodes and partly filled blocks take space, too: 8 % for an operating system and 19 % for
	// source code in measurements.
	tree += tree/8 + 16*mib
	work := filepath.Join(t.Path, WorkName)
	switch inMemory := fstype == "tmpfs" || fstype == "ramfs" || fstype == "rootfs"; {
	case inMemory:
		if err := t.enoughMemory(artifact + tree); err != nil {
			return "", err
		}
		// The size is only a limit, so a larger size takes no memory.
		limit := max(artifact+tree+tree/4, t.limitForLargePages(artifact, tree))
		if fstype == "tmpfs" && free < limit {
			if err := t.grow(limit - free); err != nil {
				return "", err
			}
		}
	case free >= artifact+tree:
	case free >= tree && t.enoughMemory(artifact) == nil:
		t.log.Info("keeping the artifact in memory, because the disk is too small", "path", t.spare)
		work = t.spare
	default:
		return "", fmt.Errorf("%s %s and the artifact need %d MiB", t.Path, released.NoSpace.With(free/mib), (artifact+tree)/mib)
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

// limitForLargePages returns the size of a tmpfs for pages of more than 4 KiB, or 0. Each file takes whole pages: with 64 KiB, Debian
// trees need 2.0 to 2.7 times their size. A tree of large files needs much less, and the plan does not have the number of files. So
// the estimate refuses no installation. The size ends at the free memory, where a write fails before the kernel kills the installer.
func (t *Target) limitForLargePages(artifact, tree int64) int64 {
	const smallPage = 4096
	_, available, err := t.memory()
	if t.pageSize <= smallPage || err != nil {
		return 0
	}
	padding := tree / 8 * (t.pageSize / smallPage)
	estimate := artifact + tree + padding
	usable := available - ownMemory
	if estimate > usable {
		t.log.Warn("the image may not fit, because the kernel has large pages: root=compressed needs less memory",
			"page_kib", t.pageSize>>10, "estimate_mib", estimate/mib, "free_mib", usable/mib)
	}
	return min(estimate, usable)
}

// ownMemory is the memory in bytes for unpacking and for the swarm. The measured maximum is 118 MiB, including
// memory that is in use before the check. Pieces that wait for their verification add up to 16 MiB.
const ownMemory = 80 * mib

// enoughMemory returns an error if the kernel would run out of memory and kill processes.
func (t *Target) enoughMemory(need int64) error {
	total, available, err := t.memory()
	if err != nil {
		return err
	}
	if need += ownMemory; available < need {
		return fmt.Errorf("the installation %s of %d MiB are free", released.NoMemory.With(need/mib, available/mib), total/mib)
	}
	return nil
}

// grow enlarges a tmpfs. A remount must repeat the flags of the mount, because the kernel clears missing flags.
func (t *Target) grow(more int64) error {
	var st unix.Statfs_t
	if err := unix.Statfs(t.Path, &st); err != nil {
		return fmt.Errorf("statfs %s: %w", t.Path, err)
	}
	flags := uintptr(st.Flags) & (unix.MS_NOSUID | unix.MS_NODEV | unix.MS_NOEXEC | unix.MS_NOATIME | unix.MS_NODIRATIME)
	size := int64(st.Blocks)*st.Bsize + more
	t.log.Info("enlarging the tmpfs", "mount", t.Path, "mib", size/mib)
	if err := unix.Mount("", t.Path, "", unix.MS_REMOUNT|flags, fmt.Sprintf("size=%d", size)); err != nil {
		return fmt.Errorf("%s: enlarge the tmpfs to %d MiB: %w", t.Path, size/mib, err)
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

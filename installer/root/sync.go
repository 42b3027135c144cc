package root

import (
	"errors"
	"fmt"
	"os"

	"golang.org/x/sys/unix"

	"github.com/clustervision/luna/internal/released"
)

// Settle writes all data to disk, and the journals to their final place. GRUB does not replay the journal of
// ext4 or XFS, so after a power failure it might not find new files. Freezing a file system empties its
// journal.
func (t *Target) Settle() error {
	unix.Sync()
	mounted, err := t.Mounts()
	if err != nil {
		return err
	}
	var errs []error
	done := map[[2]int]bool{}
	for _, m := range mounted {
		device := [2]int{m.Major, m.Minor}
		if done[device] || !onDevice(m) {
			continue
		}
		done[device] = true
		if err := flush(m.Mountpoint); err != nil {
			errs = append(errs, fmt.Errorf("sync %s: %w", m.Mountpoint, err))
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
		return fmt.Errorf(released.LostData+", see dmesg: %w", err)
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

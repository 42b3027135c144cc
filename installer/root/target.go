// Package root manages the file systems that a node installs to: mounts, space, the fstab, and the root in a tmpfs.
package root

import (
	"errors"
	"fmt"
	"log/slog"
	"path/filepath"
	"slices"

	"github.com/moby/sys/mountinfo"
	"golang.org/x/sys/unix"

	"github.com/clustervision/luna/internal/released"
)

const mib = 1 << 20

// WorkName is the directory in the target for the artifact.
const WorkName = ".luna-install"

// Target is the directory to install to, with the file systems mounted there.
type Target struct {
	Path string
	// Preserved are the mount points of file systems with earlier data, as paths in the tree.
	Preserved []string
	spare     string // directory for the artifact if the target has too little space
	log       *slog.Logger
	memory    func() (total, available int64, _ error) // bytes
	pageSize  int64                                    // bytes

	// persistent are the fstab entries of this attempt.
	persistent []fstabEntry
	swapBefore []swap // active at the start of the installer
}

// isAmong reports whether a list has the mount. The options may differ.
func isAmong(all []*mountinfo.Info, m *mountinfo.Info) bool {
	return slices.ContainsFunc(all, func(o *mountinfo.Info) bool {
		return m.ID == o.ID && m.Major == o.Major && m.Minor == o.Minor && m.Mountpoint == o.Mountpoint
	})
}

// New returns the target in a directory. spare is a directory for the artifact if the target has too little space.
func New(path, spare string, log *slog.Logger) (*Target, error) {
	path, err := filepath.Abs(path)
	if err == nil && path == "/" {
		err = errors.New("the target is the root of the running system")
	}
	if err != nil {
		return nil, err
	}
	return &Target{Path: path, spare: spare, log: log, memory: memory, pageSize: int64(unix.Getpagesize()), swapBefore: activeSwap()}, nil
}

// Mounts returns the file systems mounted in the target, in the order of mounting.
func (t *Target) Mounts() ([]*mountinfo.Info, error) {
	all, err := mountinfo.GetMounts(mountinfo.PrefixFilter(t.Path))
	if err != nil {
		return nil, fmt.Errorf("list mounts: %w", err)
	}
	return all, nil
}

// ForgetMounts deactivates the swap of the partscript, so that the next attempt can partition the disk.
func (t *Target) ForgetMounts() {
	t.persistent = nil
	if err := errors.Join(t.swapOff()...); err != nil {
		t.log.Error("cannot deactivate the swap of the last attempt", "err", err)
	}
}

// Restore removes all mounts except those in want, and reports whether all mounts in want exist. A busy file
// system is detached.
func (t *Target) Restore(want []*mountinfo.Info) (complete bool, err error) {
	now, err := t.Mounts()
	if err != nil {
		return false, err
	}
	var errs []error
	for _, m := range slices.Backward(now) {
		if isAmong(want, m) {
			continue
		}
		err := unix.Unmount(m.Mountpoint, unix.UMOUNT_NOFOLLOW)
		if errors.Is(err, unix.EBUSY) {
			t.log.Warn("detaching a busy mount", "mount", m.Mountpoint)
			err = unix.Unmount(m.Mountpoint, unix.MNT_DETACH|unix.UMOUNT_NOFOLLOW)
		}
		if err != nil {
			errs = append(errs, fmt.Errorf("unmount %s: %w", m.Mountpoint, err))
		}
	}
	missing := slices.ContainsFunc(want, func(m *mountinfo.Info) bool { return !isAmong(now, m) })
	return !missing, errors.Join(errs...)
}

// mounted returns the type of the file system on the target, or "".
func (t *Target) mounted() (fstype string, err error) {
	all, err := t.Mounts()
	if err != nil {
		return "", err
	}
	for _, m := range slices.Backward(all) { // only the last mount is visible
		if m.Mountpoint == t.Path {
			return m.FSType, nil
		}
	}
	return "", nil
}

// CheckMounted returns an error if no file system is mounted on the target.
func (t *Target) CheckMounted() error {
	fstype, err := t.mounted()
	if err == nil && fstype == "" {
		err = fmt.Errorf("%s the partscript must mount the node's root there (for a node without a disk, set root=tmpfs in the group)", released.NothingMounted.With(t.Path))
	}
	return err
}

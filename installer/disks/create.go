package disks

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strconv"
	"unsafe"

	"golang.org/x/sys/unix"

	"github.com/clustervision/luna/internal/lists"
	"github.com/clustervision/luna/plan"
)

// Create writes the partitions, the arrays and the file systems of a layout.
func (m Machine) Create(ctx context.Context, l *Layout) error {
	if err := l.Release(ctx); err != nil {
		return err
	}
	defer settle(ctx)
	files := map[*target]*os.File{}
	for _, t := range l.disks {
		f, err := t.open()
		if err != nil {
			return fmt.Errorf("open %s: %w", t.device(), err)
		}
		defer f.Close()
		files[t] = f
	}
	for _, t := range l.disks {
		m.Log.Info("partitioning a disk", "disk", t.Disk.String())
		t.active = t.boots && !m.UEFI
		if err := t.partition(files[t]); err != nil {
			return fmt.Errorf("partition %s: %w", t.device(), err)
		}
	}
	for _, v := range l.volumes {
		m.Log.Info("preparing a file system", "volume", v.key, "format", v.format, "preserved", v.preserved)
		if err := l.createVolume(ctx, v); err != nil {
			return fmt.Errorf("prepare %s: %w", v.key, err)
		}
	}
	for _, t := range l.disks {
		if t.boots && m.UEFI {
			if _, err := run(ctx, plan.ToolFAT, "-F", "32", "-n", "EFI", t.partitionDevice(t.numberOf(keyEFI))); err != nil {
				return err
			}
		}
	}
	return nil
}

func (t *target) numberOf(key string) int {
	return t.table.partitions[slices.IndexFunc(t.table.partitions, func(p Partition) bool { return p.ID.hasKey(key) })].Number
}

// open opens a disk that nothing uses. With the lock, udev does not read the partitions again while the tools use them.
func (t *target) open() (*os.File, error) {
	probe, err := os.OpenFile(t.device(), os.O_RDONLY|unix.O_EXCL, 0)
	if err != nil {
		return nil, err
	}
	probe.Close()
	f, err := os.OpenFile(t.device(), os.O_RDWR, 0)
	if err != nil {
		return nil, err
	}
	if err := unix.Flock(int(f.Fd()), unix.LOCK_EX); err != nil {
		return nil, errors.Join(err, f.Close())
	}
	return f, nil
}

// partition writes the table, and gives the partitions to the kernel.
func (t *target) partition(f *os.File) error {
	return t.replacePartitions(f, t.table, t.write)
}

// replacePartitions removes the partitions from the kernel, calls between, and gives the partitions of a table to the kernel.
func (t *target) replacePartitions(f *os.File, next table, between func(medium) error) error {
	numbers, _ := filepath.Glob(filepath.Join("/sys/block", t.Name, "*/partition")) // the pattern is valid
	for _, file := range numbers {
		number, _ := strconv.Atoi(attribute(file))
		if err := blkpg(f, unix.BLKPG_DEL_PARTITION, Partition{Number: number}); err != nil {
			return fmt.Errorf("remove partition %d from the kernel: %w", number, err)
		}
	}
	if err := between(f); err != nil {
		return err
	}
	for _, p := range next.partitions {
		if err := blkpg(f, unix.BLKPG_ADD_PARTITION, p); err != nil {
			return fmt.Errorf("add partition %d to the kernel: %w", p.Number, err)
		}
	}
	return nil
}

// write erases old signatures at both ends of the new partitions, and then writes the table. So each signature in a partition of
// the table is from Luna or from a person.
func (t *target) write(m medium) error {
	zeros := make([]byte, mib)
	for _, p := range t.table.partitions {
		if p.Content != (Signature{}) { // preserved
			continue
		}
		for _, at := range []int64{p.Start, p.Start + p.Size - mib} {
			if _, err := m.WriteAt(zeros, at); err != nil {
				return err
			}
		}
	}
	if err := m.Sync(); err != nil {
		return err
	}
	return writeTable(m, t.Disk, t.table)
}

func blkpg(f *os.File, op int32, p Partition) error {
	part := unix.BlkpgPartition{Start: p.Start, Length: p.Size, Pno: int32(p.Number)}
	arg := unix.BlkpgIoctlArg{Op: op, Datalen: int32(unsafe.Sizeof(part)), Data: (*byte)(unsafe.Pointer(&part))} //nolint:gosec // G103: the layout of the kernel
	_, _, errno := unix.Syscall(unix.SYS_IOCTL, f.Fd(), unix.BLKPG, uintptr(unsafe.Pointer(&arg)))               //nolint:gosec // G103: an ioctl
	runtime.KeepAlive(&part)
	if errno != 0 {
		return errno
	}
	return nil
}

// createVolume creates or finds the array and the file system of a volume.
func (l *Layout) createVolume(ctx context.Context, v *volume) (err error) {
	devices := lists.Map(v.members, member.device)
	if v.RAID != "" {
		if err := l.startArray(ctx, v); err != nil {
			return err
		}
		devices = []string{v.device}
	}
	v.device = devices[0]
	if v.preserved {
		s, err := blkid(ctx, v.device, 0, 0)
		if v.uuids = []string{s.UUID}; err == nil && s.Type != v.FileSystem {
			err = fmt.Errorf("%s has no file system %s: repair it in the service shell, or erase it with luna node reinstall --erase-kept=%s", v.device, v.FileSystem, v.key)
		}
		return err
	}
	for _, device := range devices { // swap without RAID has several devices
		id := newID(l.owner, v.key).String()
		v.uuids = append(v.uuids, id)
		command := map[string][]string{
			"ext4":    {"mkfs.ext4", "-q", "-F", "-U", id},
			"xfs":     {"mkfs.xfs", "-q", "-f", "-m", "uuid=" + id},
			plan.Swap: {"mkswap", "-f", "-U", id},
		}[v.FileSystem]
		if _, err := run(ctx, command[0], append(command[1:], device)...); err != nil {
			return err
		}
	}
	return nil
}

// Commit marks the file systems as complete. From now on, a later installation preserves the file systems with keep. The file
// systems must have their content from the image on the disk. Commit erases the boot code of the disks.
func (l *Layout) Commit() error {
	l.markComplete()
	for _, t := range l.disks {
		f, err := os.OpenFile(t.device(), os.O_RDWR, 0)
		if err == nil {
			err = errors.Join(writeTable(f, t.Disk, t.table), f.Close())
		}
		if err != nil {
			return fmt.Errorf("write the partition table of %s: %w", t.device(), err)
		}
	}
	return nil
}

// Finish records the installation and its request on the disks. From now on, only a later request replaces the installation.
func (l *Layout) Finish(ctx context.Context) error {
	defer settle(ctx)
	for _, t := range l.finishOrder() {
		f, err := os.OpenFile(t.device(), os.O_RDWR, 0)
		if err == nil {
			err = errors.Join(t.setID(f, l.finishedID()), f.Close())
		}
		if err != nil {
			return fmt.Errorf("record the installation on %s: %w", t.device(), err)
		}
	}
	return nil
}

// finishOrder returns the disks of the root first. After a power cut between two disks, the next boot finds the root, and continues.
func (l *Layout) finishOrder() (all []*target) {
	for _, boots := range []bool{true, false} {
		for _, t := range l.disks {
			if t.boots == boots {
				all = append(all, t)
			}
		}
	}
	return all
}

func (l *Layout) finishedID() guid {
	return record{request: l.Request, system: l.hasRoot}.tableID(l.owner)
}

// setID changes only the ID of the table, because a postscript may have changed the partitions.
func (t *target) setID(m medium, id guid) error {
	now, ok := readTable(m, t.Disk, t.Sector)
	if !ok {
		return errors.New("the partition table is damaged")
	}
	if recordOf(now.id) == recordOf(id) {
		return nil
	}
	now.id = id
	return amendTable(m, t.Disk, now)
}

func (l *Layout) markComplete() {
	for _, v := range l.volumes {
		for _, m := range v.members {
			m.partition().Name = label{map[bool]string{true: stateKeep, false: stateMade}[v.Preserve], v.format, v.key}.String()
		}
	}
}

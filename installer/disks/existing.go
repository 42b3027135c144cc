package disks

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path"

	"golang.org/x/sys/unix"
)

// This file opens the file systems that exist on the disks.

// TryPreserved mounts each preserved file system once, before the installation erases anything. workDir is a directory for a temporary
// mount point. A file system that cannot be mounted gives a *Refusal.
func (l *Layout) TryPreserved(ctx context.Context, workDir string) error {
	if l.Found || l.Preserved() == nil {
		return nil
	}
	root := path.Join(workDir, "kept")
	r := &Refusal{permissions: l.needs}
	err := l.withPartitions(ctx, func(*target, medium) error { return nil }, func() error {
		for _, v := range l.volumes {
			if !v.preserved {
				continue
			}
			if err := v.open(ctx, root); err != nil {
				r.addLoss([]string{v.key}, nil, "the kept %s cannot be mounted: correct its options, or repair it in the shell on the console: %v", v.key, err)
				continue
			}
			v.mounted = false
			if err := unix.Unmount(path.Join(root, v.Mount), 0); err != nil {
				return fmt.Errorf("unmount %s: %w", v.key, err)
			}
		}
		return nil
	})
	if err = errors.Join(err, l.Release(ctx)); err == nil && r.Reasons != nil {
		return r
	}
	return err
}

// MountFound gives the disks of a finished installation the marks of the node, and mounts the system.
func (l *Layout) MountFound(ctx context.Context, root string) error {
	mark := func(t *target, m medium) error { return amendTable(m, t.Disk, t.table) }
	return l.withPartitions(ctx, mark, func() error {
		for _, v := range l.byMount() {
			if err := v.open(ctx, root); err != nil {
				return fmt.Errorf("open %s: %w", v.key, err)
			}
		}
		return nil
	})
}

// withPartitions prepares each disk with own partitions, and calls use while udev leaves these disks alone. The kernel gets the
// partitions again, because it does not read the backup of a damaged table.
func (l *Layout) withPartitions(ctx context.Context, prepare func(*target, medium) error, use func() error) error {
	if err := l.Release(ctx); err != nil {
		return err
	}
	defer settle(ctx)
	files := map[*target]*os.File{}
	for _, t := range l.disks {
		if t.Partitions == nil {
			continue
		}
		f, err := t.open()
		if err != nil {
			return fmt.Errorf("open %s: %w", t.device(), err)
		}
		defer f.Close()
		files[t] = f
	}
	for t, f := range files {
		if err := t.replacePartitions(f, t.present, func(m medium) error { return prepare(t, m) }); err != nil {
			return fmt.Errorf("%s: %w", t.device(), err)
		}
	}
	return use()
}

// open mounts a preserved volume from its existing members.
func (v *volume) open(ctx context.Context, root string) error {
	v.device = v.devices()[0]
	if v.RAID != "" {
		if err := v.assemble(ctx); err != nil {
			return err
		}
	}
	s, err := blkid(ctx, v.device, 0, 0)
	if err != nil {
		return err
	}
	v.uuids = []string{s.UUID}
	v.FileSystem = cmp.Or(v.FileSystem, s.Type)
	return v.mount(ctx, root, "")
}

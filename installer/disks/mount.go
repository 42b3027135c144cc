package disks

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"slices"
	"strconv"
	"strings"

	securejoin "github.com/cyphar/filepath-securejoin"
	"golang.org/x/sys/unix"

	"github.com/clustervision/luna/plan"
	"github.com/clustervision/luna/plan/bootfiles"
)

// byMount returns the file systems, each after the file system that has its mount point.
func (l *Layout) byMount() []*volume {
	all := slices.DeleteFunc(slices.Clone(l.volumes), func(v *volume) bool { return v.Mount == "" })
	slices.SortFunc(all, func(a, b *volume) int { return cmp.Compare(a.Mount, b.Mount) })
	return all
}

// MountNew mounts the file systems that the image is unpacked to. The image must not change a preserved file system.
func (l *Layout) MountNew(ctx context.Context, root string) error {
	for _, v := range l.byMount() {
		if !slices.ContainsFunc(l.volumes, func(p *volume) bool { return p.preserved && strings.HasPrefix(v.Mount+"/", p.Mount+"/") }) {
			if err := v.mount(ctx, root, ""); err != nil {
				return err
			}
		}
	}
	return nil
}

// MountRest mounts the remaining file systems after the image is in place. A new file system gets the files that it hides.
// workDir is a directory for a temporary mount point.
func (l *Layout) MountRest(ctx context.Context, root, workDir string) error {
	for _, v := range l.byMount() {
		if !v.mounted {
			if err := v.mount(ctx, root, workDir); err != nil {
				return err
			}
		}
		if mode, err := strconv.ParseUint(v.Mode, 8, 32); err == nil && !v.preserved {
			point, err := securejoin.SecureJoin(root, v.Mount)
			if err = errors.Join(err, unix.Chmod(point, uint32(mode))); err != nil {
				return fmt.Errorf("set the mode of %s: %w", v.Mount, err)
			}
		}
	}
	return nil
}

// mount mounts a volume. With a workDir, a new file system first gets the content of the mount point.
func (v *volume) mount(ctx context.Context, root, workDir string) error {
	point, err := securejoin.SecureJoin(root, v.Mount)
	if err = errors.Join(err, os.MkdirAll(point, 0o755)); err != nil {
		return err
	}
	if workDir != "" && !v.preserved {
		if err := Fill(ctx, v.device, v.FileSystem, point, workDir, "-a"); err != nil {
			return err
		}
	}
	_, err = run(ctx, "mount", "-t", v.FileSystem, "-o", cmp.Or(v.Options, "defaults"), v.device, point)
	v.mounted = err == nil
	return err
}

// Fill copies the content of a directory to the file system on a device. option is an option of cp.
func Fill(ctx context.Context, device, fileSystem, from, workDir, option string) error {
	point := path.Join(workDir, "fill")
	if err := os.MkdirAll(point, 0o700); err != nil {
		return err
	}
	if err := unix.Mount(device, point, fileSystem, 0, ""); err != nil {
		return fmt.Errorf("mount %s: %w", device, err)
	}
	_, err := run(ctx, "cp", option, from+"/.", point)
	return errors.Join(err, unix.Unmount(point, 0))
}

// Preserved returns the mount points of the file systems that the installation has not created.
func (l *Layout) Preserved() (points []string) {
	for _, v := range l.volumes {
		if v.preserved {
			points = append(points, v.Mount)
		}
	}
	return points
}

// Boot describes the disks of the root for the boot loader.
type Boot struct {
	Disks              []BootDisk
	RootUUID, BootUUID string   // of the file systems with / and with /boot
	BootDir            string   // the directory /boot in its file system: "/boot" or ""
	Arrays             []string // UUIDs of the arrays that the initrd must assemble
	Modules            []string // kernel modules that the initrd needs
}

// BootDisk is a disk with the partitions of the boot loader.
type BootDisk struct {
	Device, EFIDevice string
	EFINumber         int
}

// Boot returns the values for the boot loader.
func (l *Layout) Boot() (b Boot) {
	for _, t := range l.disks {
		if t.boots {
			b.Disks = append(b.Disks, BootDisk{t.device(), t.partitionDevice(t.numberOf(keyEFI)), t.numberOf(keyEFI)})
		}
	}
	for _, v := range l.byMount() {
		switch v.Mount {
		case "/boot":
			b.BootUUID, b.BootDir = v.uuids[0], ""
		case "/":
			b.RootUUID, b.BootUUID, b.BootDir = v.uuids[0], v.uuids[0], "/boot"
			fallthrough
		case "/usr":
			b.Modules = append(b.Modules, v.FileSystem)
		}
	}
	// The initrd starts all mirrors on the disks of the root. So after the loss of a disk, the boot waits only once.
	for _, v := range l.volumes {
		if v.Mount != "/" && v.Mount != "/usr" && (v.RAID != plan.RAID1 || !v.members[0].disk.boots) {
			continue
		}
		if v.RAID != "" {
			b.Arrays, b.Modules = append(b.Arrays, v.array), append(b.Modules, v.RAID)
		}
		for _, m := range v.members {
			b.Modules = append(b.Modules, m.disk.Drivers...)
		}
	}
	b.Modules = slices.Compact(slices.Sorted(slices.Values(b.Modules)))
	return b
}

// Configure writes the file systems into the fstab of the tree, and the arrays into its mdadm.conf. efi is the device of the mounted EFI
// system partition, or "".
func (l *Layout) Configure(ctx context.Context, root, efi string) error {
	var mounts, arrays []string
	for _, v := range slices.Concat(l.byMount(), slices.DeleteFunc(slices.Clone(l.volumes), func(v *volume) bool { return v.Mount != "" })) {
		if mounts = append(mounts, v.fstab()...); v.RAID != "" {
			arrays = append(arrays, fmt.Sprintf("ARRAY /dev/md/%s metadata=1.2 UUID=%s", v.arrayName(), v.array))
		}
	}
	if efi != "" {
		s, err := blkid(ctx, efi, 0, 0)
		if err != nil {
			return err
		}
		mounts = append(mounts, "UUID="+s.UUID+" /boot/efi vfat umask=0077,nofail 0 0") // the system starts without this disk
	}
	err := addLines(root, bootfiles.Fstab, mounts)
	if err != nil || arrays == nil {
		return err
	}
	conf := "/etc/mdadm.conf"
	if _, err := os.Lstat(root + "/etc/mdadm"); err == nil { // Debian
		conf = "/etc/mdadm/mdadm.conf"
	}
	return addLines(root, conf, arrays)
}

// fstab returns the lines of a volume. The loss of a disk must not stop the boot because of swap or of scratch on a RAID 0.
func (v *volume) fstab() (lines []string) {
	options, pass := cmp.Or(v.Options, "defaults"), 0
	if v.Mount == "" || v.RAID == plan.RAID0 && !slices.Contains([]string{"/", "/boot", "/usr", "/var"}, v.Mount) {
		options += ",nofail"
	}
	if v.FileSystem == "ext4" {
		pass = map[bool]int{true: 1, false: 2}[v.Mount == "/"]
	}
	for _, id := range v.uuids {
		lines = append(lines, fmt.Sprintf("UUID=%s %s %s %s 0 %d", id, cmp.Or(v.Mount, "none"), v.FileSystem, options, pass))
	}
	return lines
}

// addLines puts lines at the beginning of a file in the tree.
func addLines(root, name string, lines []string) error {
	file, err := securejoin.SecureJoin(root, name)
	if err != nil {
		return err
	}
	old, err := os.ReadFile(file)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return os.WriteFile(file, []byte(bootfiles.WithDeclared(name, string(old), lines)), 0o644)
}

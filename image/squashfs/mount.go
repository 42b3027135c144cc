package squashfs

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"time"

	"golang.org/x/sys/unix"
)

// Modules are the kernel modules that [Mount] needs.
var Modules = []string{"loop", "squashfs", "overlay"}

// overlayOptions make an overlay behave like one file system:
//
//	redirect_dir  directories of the image can be renamed
//	index         hard links stay linked after a change
//	xino          all files have the same device number, which find -xdev, rsync -x and setfiles compare
//	metacopy      a new owner, mode or SELinux label does not copy the data of a file
const overlayOptions = "redirect_dir=on,index=on,xino=on,metacopy=on"

// Mount mounts a file from [Convert] on target, under a writable overlay. layers is an empty directory on the file system
// for the changes. The overlay stays usable if the caller removes the file, and detaches the file system of layers. The
// memory and the loop device become free when target is unmounted.
func Mount(file, layers, target string) error {
	f, err := os.Open(file)
	if err != nil {
		return err
	}
	defer f.Close()
	supplements, err := readSupplements(f)
	if err != nil {
		return err
	}
	lower, upper, work := filepath.Join(layers, "lower"), filepath.Join(layers, "upper"), filepath.Join(layers, "work")
	if err := errors.Join(os.Mkdir(lower, 0o755), os.Mkdir(upper, 0o755), os.Mkdir(work, 0o755)); err != nil {
		return err
	}
	loop, err := attach(f)
	if err != nil {
		return fmt.Errorf("set up a loop device: %w", err)
	}
	defer loop.Close()
	if err := mountParallel(unix.Mount, loop.Name(), lower); err != nil {
		return fmt.Errorf("mount the squashfs: %w", err)
	}
	defer unix.Unmount(lower, unix.MNT_DETACH) //nolint:errcheck // the mount exists; the overlay has its own reference
	if err := copyAttributes(lower, upper); err != nil {
		return err
	}
	options := fmt.Sprintf("lowerdir=%s,upperdir=%s,workdir=%s,%s", lower, upper, work, overlayOptions)
	if err := unix.Mount("overlay", target, "overlay", 0, options); err != nil {
		return fmt.Errorf("mount an overlay with the options %s: %w", overlayOptions, err)
	}
	for _, s := range supplements {
		if err := s.apply(lower+string(s.Path), target+string(s.Path)); err != nil {
			return errors.Join(fmt.Errorf("complete %s: %w", s.Path, err), unix.Unmount(target, unix.MNT_DETACH))
		}
	}
	return nil
}

// mountParallel mounts a squashfs with one decompressor for each CPU. The kernels of Ubuntu and SUSE default to a single one. A kernel
// without this choice refuses the option.
func mountParallel(mount func(device, target, fstype string, flags uintptr, options string) error, device, target string) error {
	err := mount(device, target, "squashfs", unix.MS_RDONLY, "threads=percpu")
	if errors.Is(err, unix.EINVAL) {
		return mount(device, target, "squashfs", unix.MS_RDONLY, "")
	}
	return err
}

// attach returns a read-only loop device for a file. The device becomes free when it is closed and not mounted.
func attach(f *os.File) (*os.File, error) {
	control, err := os.Open("/dev/loop-control")
	if err != nil {
		return nil, err
	}
	defer control.Close()
	for tries := 1; ; tries++ {
		number, err := unix.IoctlRetInt(int(control.Fd()), unix.LOOP_CTL_GET_FREE)
		if err != nil {
			return nil, err
		}
		loop, err := os.Open(fmt.Sprint("/dev/loop", number))
		if err != nil {
			return nil, err
		}
		// LOOP_CONFIGURE would do both steps, but needs Linux 5.8.
		if err = unix.IoctlSetInt(int(loop.Fd()), unix.LOOP_SET_FD, int(f.Fd())); err == nil {
			if err = unix.IoctlLoopSetStatus64(int(loop.Fd()), &unix.LoopInfo64{Flags: unix.LO_FLAGS_AUTOCLEAR}); err == nil {
				return loop, nil
			}
			_ = unix.IoctlSetInt(int(loop.Fd()), unix.LOOP_CLR_FD, 0) // the first error counts
		}
		loop.Close()
		// Another program can take the device first.
		if tries == 10 || !errors.Is(err, unix.EBUSY) && !errors.Is(err, unix.EAGAIN) {
			return nil, err
		}
	}
}

// copyAttributes copies the owner, the mode and the time of a directory. The root of an overlay is always the upper directory.
func copyAttributes(from, to string) error {
	var st unix.Stat_t
	if err := unix.Stat(from, &st); err != nil {
		return fmt.Errorf("read the root of the squashfs: %w", err)
	}
	return errors.Join(os.Chown(to, int(st.Uid), int(st.Gid)), unix.Chmod(to, st.Mode&0o7777), os.Chtimes(to, time.Time{}, time.Unix(st.Mtim.Unix())))
}

// apply completes a file in the overlay. stored is the same file in the squashfs.
func (s supplement) apply(stored, file string) error {
	info, err := os.Lstat(stored)
	if err == nil && s.Size > 0 {
		err = s.expand(stored, file)
	}
	if err == nil { // also copies the inode to the upper layer: only there an overlay accepts an ACL
		err = os.Chtimes(file, time.Time{}, info.ModTime())
	}
	if err != nil {
		return err
	}
	for name, value := range s.Xattrs {
		if err := unix.Lsetxattr(file, name, value, 0); err != nil {
			return fmt.Errorf("set the extended attribute %s: %w", name, err)
		}
	}
	return nil
}

// expand writes the data of a sparse file to their offsets.
func (s supplement) expand(stored, file string) error {
	from, err := os.Open(stored)
	if err != nil {
		return err
	}
	defer from.Close()
	to, err := os.OpenFile(file, os.O_WRONLY|os.O_TRUNC, 0)
	if err != nil {
		return err
	}
	defer to.Close()
	for _, e := range s.Extents {
		if _, err := io.CopyN(io.NewOffsetWriter(to, e[0]), from, e[1]); err != nil {
			return err
		}
	}
	return to.Truncate(s.Size)
}

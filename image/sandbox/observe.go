package sandbox

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log"
	"os"
	"path"
	"strconv"
	"syscall"
	"time"

	"github.com/hanwen/go-fuse/v2/fs"
	"github.com/hanwen/go-fuse/v2/fuse"
	"golang.org/x/sys/unix"
)

// Observer learns what an isolated command reads from its image directory, before the command does. Paths start with a slash at the root
// of the image directory, and lead through no symbolic link.
type Observer interface {
	Lookup(name string) // also for a name that does not exist
	List(dir string)
}

// ErrNotObserved means that a command with an [Observer] has not started. It may start without one.
var ErrNotObserved = errors.New("FUSE has failed")

// observedDir is a directory of a FUSE file system that has the directories of the image directory, but no files. It is a layer of the overlay
// above the image directory, so the kernel asks it for each name first. The kernel caches the answers, and reads the files from the image directory
// itself. So the command runs at nearly its full speed, and may be any program, also an emulated one.
type observedDir struct {
	fs.Inode
	imageDir, name string
	observer       Observer
}

var (
	_ fs.NodeLookuper  = (*observedDir)(nil)
	_ fs.NodeReaddirer = (*observedDir)(nil)
	_ fs.NodeGetattrer = (*observedDir)(nil)
)

func (d *observedDir) Lookup(ctx context.Context, name string, out *fuse.EntryOut) (*fs.Inode, syscall.Errno) {
	child := &observedDir{imageDir: d.imageDir, name: path.Join(d.name, name), observer: d.observer}
	d.observer.Lookup(child.name)
	if errno := child.stat(&out.Attr); errno != 0 {
		return nil, errno
	}
	return d.NewInode(ctx, child, fs.StableAttr{Mode: unix.S_IFDIR}), 0
}

func (d *observedDir) Readdir(context.Context) (fs.DirStream, syscall.Errno) {
	d.observer.List(d.name)
	return fs.NewListDirStream(nil), 0
}

func (d *observedDir) Getattr(_ context.Context, _ fs.FileHandle, out *fuse.AttrOut) syscall.Errno {
	return d.stat(&out.Attr)
}

// stat copies the attributes from the image directory, because the command sees those of the highest layer.
func (d *observedDir) stat(out *fuse.Attr) syscall.Errno {
	var st syscall.Stat_t
	if syscall.Lstat(d.imageDir+d.name, &st) != nil || st.Mode&unix.S_IFMT != unix.S_IFDIR {
		return unix.ENOENT // the kernel continues with the image directory
	}
	out.FromStat(&st)
	return 0
}

// observe serves the layer of observedDir, and returns a mount that is attached nowhere. The server ends when the file is
// closed and the command has ended. So nothing stays mounted on this machine, also after kill -9.
func observe(imageDir string, observer Observer) (*os.File, error) {
	device, err := unix.Open("/dev/fuse", unix.O_RDWR|unix.O_CLOEXEC, 0)
	if err != nil {
		return nil, fmt.Errorf("open /dev/fuse: %w", err)
	}
	mount, err := mountFUSE(device)
	if err != nil {
		return nil, errors.Join(fmt.Errorf("mount a FUSE file system: %w", err), unix.Close(device))
	}
	forever := 365 * 24 * time.Hour
	options := &fs.Options{EntryTimeout: &forever, AttrTimeout: &forever, NegativeTimeout: &forever, NullPermissions: true}
	options.MountOptions = fuse.MountOptions{
		DisableXAttrs: true, DisableReadDirPlus: true, DisabledCapabilities: fuse.CAP_PASSTHROUGH,
		Logger: log.New(io.Discard, "", 0), // has only messages about killed commands
	}
	root := &observedDir{imageDir: imageDir, name: "/", observer: observer}
	server, err := fuse.NewServer(fs.NewNodeFS(root, options), "/dev/fd/"+strconv.Itoa(device), &options.MountOptions) // closes device
	if err != nil {
		return nil, errors.Join(fmt.Errorf("serve a FUSE file system: %w", err), mount.Close())
	}
	go server.Serve()
	return mount, nil
}

// mountFUSE needs Linux 5.2.
func mountFUSE(device int) (*os.File, error) {
	config, err := unix.Fsopen("fuse", unix.FSOPEN_CLOEXEC)
	if err != nil {
		return nil, err
	}
	defer unix.Close(config)
	err = errors.Join(
		unix.FsconfigSetString(config, "fd", strconv.Itoa(device)),
		unix.FsconfigSetString(config, "rootmode", "40000"),
		unix.FsconfigSetString(config, "user_id", strconv.Itoa(os.Geteuid())),
		unix.FsconfigSetString(config, "group_id", strconv.Itoa(os.Getegid())),
		unix.FsconfigSetFlag(config, "default_permissions"), // saves a request for each access(2)
		unix.FsconfigCreate(config),
	)
	if err != nil {
		return nil, err
	}
	mount, err := unix.Fsmount(config, unix.FSMOUNT_CLOEXEC, unix.MOUNT_ATTR_RDONLY)
	if err != nil {
		return nil, err
	}
	return os.NewFile(uintptr(mount), "fuse"), nil
}

// attachObserver mounts the result of observe on a new directory, in the second stage.
func attachObserver(dir string) error {
	const mount = messagePipe + 1
	defer unix.Close(mount)
	if err := os.Mkdir(dir, 0o755); err != nil {
		return err
	}
	if err := unix.MoveMount(mount, "", unix.AT_FDCWD, dir, unix.MOVE_MOUNT_F_EMPTY_PATH); err != nil {
		return fmt.Errorf("mount a FUSE file system on %s: %w", dir, err)
	}
	return nil
}

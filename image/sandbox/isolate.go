package sandbox

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"syscall"

	"golang.org/x/sys/unix"
)

// BuildPath is the PATH of build commands. Commands of an administrator in /usr/local are not used.
const BuildPath = "/usr/sbin:/usr/bin:/sbin:/bin"

// Isolated runs a command of an image isolated from this machine, because the head does not trust the
// author of an image.
//
// The command has its own PID, mount, network, IPC and UTS namespaces. The root is an overlay over the image directory,
// and no further file system of this machine is mounted. The command runs as root, because dracut needs root,
// but only with buildCapabilities, and cannot gain more. Only the device files in /dev work.
type Isolated struct {
	ImageDir string   // the lower directory of the overlay
	Work     string   // gets the directories upper, with everything that the command writes, work and merged
	Empty    []string // directories of the image directory that are empty and read-only for the command
	Env      []string // further environment variables
	// Observer, if not nil, learns what the command reads. The image directory must have no mounts.
	Observer Observer `json:"-"`
	// Stderr, if not nil, gets the messages of the command, which are otherwise a part of its output.
	Stderr io.Writer `json:"-"`
}

// isolatedJob is the input of the second stage.
type isolatedJob struct {
	Isolated
	Observed bool
}

// buildCapabilities are the capabilities that dracut needs to set owners and modes, to create device files, and to run
// ldconfig in a chroot. CAP_DAC_READ_SEARCH is missing, because with it open_by_handle_at(2) opens files outside of the
// root.
var buildCapabilities = []uintptr{
	unix.CAP_CHOWN, unix.CAP_DAC_OVERRIDE, unix.CAP_FOWNER, unix.CAP_FSETID, unix.CAP_MKNOD, unix.CAP_SETFCAP, unix.CAP_SYS_CHROOT,
}

// Run runs a command and waits for the end. command has an absolute path in the image directory and arguments. The output
// goes to out. When ctx or this process ends, the kernel kills all processes of the command and removes the
// mounts.
func (c Isolated) Run(ctx context.Context, out io.Writer, command ...string) error {
	cmd := exec.CommandContext(ctx, "/proc/self/exe")
	cmd.Env = append([]string{"PATH=" + BuildPath, "HOME=/root", "LC_ALL=C", "TERM=dumb"}, slices.Concat(emulatorEnv(c.ImageDir), c.Env)...)
	cmd.Stdout, cmd.Stderr = out, out
	if c.Stderr != nil {
		cmd.Stderr = c.Stderr
	}
	cmd.SysProcAttr = &syscall.SysProcAttr{
		Cloneflags: unix.CLONE_NEWNS | unix.CLONE_NEWPID | unix.CLONE_NEWNET | unix.CLONE_NEWIPC | unix.CLONE_NEWUTS,
		Setpgid:    true,
	}
	job := isolatedJob{Isolated: c, Observed: c.Observer != nil}
	if job.Observed {
		layer, err := observe(c.ImageDir, c.Observer)
		if err != nil {
			return fmt.Errorf("%w: %w", ErrNotObserved, err)
		}
		defer layer.Close()
		cmd.ExtraFiles = []*os.File{layer}
	}
	failure, err := runStage(cmd, isolatedStage, job, command, func(string) {})
	switch {
	case ctx.Err() != nil:
		return context.Cause(ctx)
	case failure.Error != "" && job.Observed:
		return fmt.Errorf("%w: %s", ErrNotObserved, failure.Error)
	case failure.Error != "":
		return errors.New(failure.Error)
	case err != nil:
		return fmt.Errorf("run %s: %w", command[0], err)
	}
	return nil
}

// runIsolated is the second stage of [Isolated]. runIsolated prepares the namespaces and executes the
// command. It returns only after an error.
func runIsolated(job []byte, command []string, _ func(string)) (exitCode int, err error) {
	var c isolatedJob
	if err := json.Unmarshal(job, &c); err != nil {
		return exitFailed, err
	}
	runtime.LockOSThread() // capabilities belong to a thread, and the command inherits the capabilities of this thread
	if err := withholdFiles(); err != nil {
		return exitFailed, err
	}
	if err := c.mount(); err != nil {
		return exitFailed, err
	}
	if err := enterRoot(filepath.Join(c.Work, "merged")); err != nil {
		return exitFailed, err
	}
	if err := dropCapabilities(); err != nil {
		return exitFailed, err
	}
	unix.Umask(0o022)
	return exitFailed, fmt.Errorf("run %s: %w", command[0], withAdvice(syscall.Exec(command[0], command, os.Environ())))
}

// withholdFiles gives the command only stdin, stdout and stderr. The agent can have inherited other open files from the program that
// has started it, and an open directory would lead out of the image directory. close_range(2) would need Linux 5.11.
func withholdFiles() error {
	open, err := os.ReadDir("/proc/self/fd")
	if err != nil {
		return err
	}
	for _, file := range open {
		if fd, _ := strconv.Atoi(file.Name()); fd > unix.Stderr {
			unix.CloseOnExec(fd)
		}
	}
	return nil
}

// enterRoot makes a mounted directory the root and detaches the mounts of this machine. The working directory is empty, so
// that an unquoted pattern in a script matches nothing.
func enterRoot(dir string) error {
	if err := unix.Chdir(dir); err != nil {
		return fmt.Errorf("enter %s: %w", dir, err)
	}
	if err := unix.PivotRoot(".", "."); err != nil { // mounts the old root over the new root
		return fmt.Errorf("make %s the root: %w", dir, err)
	}
	if err := unix.Unmount(".", unix.MNT_DETACH); err != nil {
		return fmt.Errorf("detach the root of this machine: %w", err)
	}
	return unix.Chdir("/run")
}

// dropCapabilities drops the capabilities of this thread and its future children, except buildCapabilities.
func dropCapabilities() error {
	for c := range uintptr(64) {
		if slices.Contains(buildCapabilities, c) {
			continue
		}
		if err := unix.Prctl(unix.PR_CAPBSET_DROP, c, 0, 0, 0); errors.Is(err, unix.EINVAL) {
			break // the kernel has no more capabilities
		} else if err != nil {
			return fmt.Errorf("drop capability %d: %w", c, err)
		}
	}
	if err := unix.Prctl(unix.PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0); err != nil {
		return fmt.Errorf("forbid new privileges: %w", err)
	}
	return nil
}

// mount mounts the overlay on the directory merged, and in it the file systems that programs expect: read-only /proc and
// /sys, /dev with a few devices, and an empty /run.
func (c isolatedJob) mount() error {
	if err := privateMounts(); err != nil {
		return err
	}
	merged, upper := filepath.Join(c.Work, "merged"), filepath.Join(c.Work, "upper")
	// The upper directory has these directories, so a link in the image directory cannot redirect a mount.
	for _, dir := range slices.Concat([]string{"proc", "sys", "dev", "run"}, c.Empty) {
		if err := os.MkdirAll(filepath.Join(upper, dir), 0o755); err != nil {
			return err
		}
	}
	if err := c.mountOverlay(upper, merged); err != nil {
		return err
	}
	const safe = unix.MS_NOSUID | unix.MS_NODEV | unix.MS_NOEXEC
	type fs struct {
		kind, dir string
		flags     uintptr
	}
	mounts := []fs{
		{"proc", "proc", safe | unix.MS_RDONLY}, // /proc/sys would change this machine
		{"sysfs", "sys", safe | unix.MS_RDONLY},
		{"tmpfs", "dev", unix.MS_NOSUID},
		{"tmpfs", "run", unix.MS_NOSUID | unix.MS_NODEV},
	}
	for _, dir := range c.Empty {
		mounts = append(mounts, fs{"tmpfs", dir, unix.MS_RDONLY})
	}
	for _, m := range mounts {
		if err := unix.Mount(m.kind, filepath.Join(merged, m.dir), m.kind, m.flags, ""); err != nil {
			return fmt.Errorf("mount %s in the overlay: %w", m.dir, err)
		}
	}
	return makeDevices(filepath.Join(merged, "dev"))
}

func (c isolatedJob) mountOverlay(upper, merged string) error {
	lower := []string{c.ImageDir}
	if c.Observed {
		layer := filepath.Join(c.Work, "observer")
		if err := attachObserver(layer); err != nil {
			return err
		}
		lower = []string{layer, c.ImageDir}
	}
	// The options of an overlay have paths of descriptors, because they do not allow ':' and ',' in paths.
	var fds []string
	for _, dir := range append([]string{upper, filepath.Join(c.Work, "work")}, lower...) {
		if err := os.MkdirAll(dir, 0o755); err != nil {
			return err
		}
		fd, err := unix.Open(dir, unix.O_PATH|unix.O_DIRECTORY|unix.O_CLOEXEC, 0)
		if err != nil {
			return fmt.Errorf("open %s: %w", dir, err)
		}
		defer unix.Close(fd)
		fds = append(fds, "/proc/self/fd/"+strconv.Itoa(fd))
	}
	if err := os.Mkdir(merged, 0o755); err != nil {
		return err
	}
	options := fmt.Sprintf("upperdir=%s,workdir=%s,lowerdir=%s", fds[0], fds[1], strings.Join(fds[2:], ":"))
	if err := unix.Mount("overlay", merged, "overlay", unix.MS_NODEV, options); err != nil {
		return fmt.Errorf("mount an overlay over the image directory, with changes in %s (which must not be on an overlay or network file system): %w", c.Work, err)
	}
	return nil
}

// makeDevices creates the devices for a build. Then it makes the directory read-only, so a build cannot add
// devices such as disks.
func makeDevices(dev string) error {
	for name, minor := range map[string]uint32{"null": 3, "zero": 5, "full": 7, "random": 8, "urandom": 9} {
		path := filepath.Join(dev, name)
		if err := errors.Join(unix.Mknod(path, unix.S_IFCHR, int(unix.Mkdev(1, minor))), os.Chmod(path, 0o666)); err != nil {
			return fmt.Errorf("create the device %s: %w", name, err)
		}
	}
	for name, target := range map[string]string{"fd": "", "stdin": "/0", "stdout": "/1", "stderr": "/2"} {
		if err := os.Symlink("/proc/self/fd"+target, filepath.Join(dev, name)); err != nil {
			return err
		}
	}
	if err := unix.Mount("", dev, "", unix.MS_REMOUNT|unix.MS_NOSUID|unix.MS_RDONLY, ""); err != nil {
		return fmt.Errorf("make %s read-only: %w", dev, err)
	}
	return nil
}

package smallinitrd

import (
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"time"

	"golang.org/x/sys/unix"

	"github.com/clustervision/luna/plan/kernopts"
)

const (
	newRoot = "/sysroot"
	// maxInstallers is the number of installers that may crash until the machine restarts. After the restart, the heads send
	// the complete initrd.
	maxInstallers = 3
	// retryPause is the pause after an installer that crashed.
	retryPause = 10 * time.Second
)

// systemMounts are the file systems that an operating system takes over from its initrd.
var systemMounts = []struct {
	path, fstype, options string
	flags                 uintptr
}{
	{"/proc", "proc", "", unix.MS_NOSUID | unix.MS_NODEV | unix.MS_NOEXEC},
	{"/sys", "sysfs", "", unix.MS_NOSUID | unix.MS_NODEV | unix.MS_NOEXEC},
	{"/dev", "devtmpfs", "mode=0755", unix.MS_NOSUID},
	{"/run", "tmpfs", "mode=0755", unix.MS_NOSUID | unix.MS_NODEV},
}

// Run is the main function of process 1 in the small initrd. It starts the installer, with arguments that select the small
// initrd. When the installer has mounted a root file system at /sysroot, Run starts the system there. Run does not return.
func Run(arguments ...string) {
	for _, m := range systemMounts {
		if err := errors.Join(os.MkdirAll(m.path, 0o755), unix.Mount(m.fstype, m.path, m.fstype, m.flags, m.options)); err != nil {
			report(fmt.Errorf("mount %s: %w", m.path, err))
		}
	}
	cmdline, err := os.ReadFile("/proc/cmdline")
	report(err)
	go loadDrivers()
	for range maxInstallers {
		if err = install(arguments, string(cmdline)); err == nil {
			err = fmt.Errorf("cannot start the system in %s: %w", newRoot, start(string(cmdline)))
			break // the files of the small initrd are removed
		}
		report(fmt.Errorf("luna-install has ended: %w", err))
		time.Sleep(retryPause)
	}
	report(fmt.Errorf("the machine restarts in %s: %w", retryPause, err))
	time.Sleep(retryPause)
	report(unix.Reboot(unix.LINUX_REBOOT_CMD_RESTART))
	select {} // the kernel stops if process 1 ends
}

// report prints an error on the console.
func report(err error) {
	if err != nil {
		fmt.Fprintln(os.Stderr, "luna:", err)
	}
}

// loadDrivers loads the drivers of all devices. It continues until the operating system starts, because some devices
// appear late.
func loadDrivers() {
	const first, last = 10 * time.Millisecond, time.Second
	d, err := newDrivers()
	report(err)
	for pause := first; err == nil; {
		found, err := d.detect()
		report(err)
		if found {
			pause = first
			continue
		}
		time.Sleep(pause)
		pause = min(2*pause, last)
	}
}

// install runs luna-install. The kernel parameter luna.ctty= can name a second terminal for the output.
func install(arguments []string, cmdline string) error {
	cmd := exec.Command(installerPath, arguments...)
	cmd.Env = append(os.Environ(), "PATH=/usr/sbin:/usr/bin:/sbin:/bin", "NEWROOT="+newRoot)
	cmd.Stdin, cmd.Stdout = os.Stdin, os.Stdout
	if name := kernopts.Value(cmdline, "luna.ctty"); name != "" {
		if terminal, err := os.OpenFile("/dev/"+filepath.Base(name), os.O_WRONLY|unix.O_NOCTTY, 0); err == nil {
			defer terminal.Close()
			cmd.Stdout = io.MultiWriter(console{os.Stdout}, console{terminal})
		}
	}
	cmd.Stderr = cmd.Stdout
	return cmd.Run()
}

// console ignores write errors, because a serial port can exist without hardware.
type console struct{ io.Writer }

func (c console) Write(b []byte) (int, error) {
	_, _ = c.Writer.Write(b)
	return len(b), nil
}

// start makes newRoot the root file system and starts its init, as switch_root(8) does. It returns only after an error.
func start(cmdline string) error {
	for _, m := range systemMounts {
		_ = os.MkdirAll(newRoot+m.path, 0o755) // after an error, the mount fails too
		if err := unix.Mount(m.path, newRoot+m.path, "", unix.MS_MOVE, ""); err != nil {
			return fmt.Errorf("move %s: %w", m.path, err)
		}
	}
	programs := []string{kernopts.Value(cmdline, "init"), "/sbin/init"}
	if _, err := os.Lstat(newRoot + "/etc/initrd-release"); err == nil {
		programs = []string{"/init"} // the complete initrd
	}
	if err := os.Chdir(newRoot); err != nil {
		return err
	}
	removeFiles("/")
	if err := unix.Mount(".", "/", "", unix.MS_MOVE, ""); err != nil {
		return fmt.Errorf("move %s: %w", newRoot, err)
	}
	if err := errors.Join(unix.Chroot("."), os.Chdir("/")); err != nil {
		return err
	}
	var err error
	for _, program := range programs {
		if program != "" {
			err = errors.Join(err, fmt.Errorf("%s: %w", program, unix.Exec(program, append([]string{program}, os.Args[1:]...), os.Environ())))
		}
	}
	return err
}

// removeFiles removes the files of the small initrd below a directory, because they would use memory as long as the system runs.
// Other file systems stay unchanged.
func removeFiles(dir string) {
	entries, err := os.ReadDir(dir)
	report(err)
	for _, e := range entries {
		path := filepath.Join(dir, e.Name())
		if e.IsDir() {
			if mounted, err := mountedOn(path); mounted || err != nil {
				continue
			}
			removeFiles(path)
		}
		if err := os.Remove(path); !errors.Is(err, unix.ENOTEMPTY) {
			report(err)
		}
	}
}

// mountedOn reports whether a directory is a mount point.
func mountedOn(dir string) (bool, error) {
	var own, parent unix.Stat_t
	err := errors.Join(unix.Lstat(dir, &own), unix.Lstat(filepath.Dir(dir), &parent))
	return own.Dev != parent.Dev, err
}

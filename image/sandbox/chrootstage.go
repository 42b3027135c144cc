package sandbox

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"syscall"

	securejoin "github.com/cyphar/filepath-securejoin"
	"golang.org/x/sys/unix"
)

// runChroot is the second stage of [Chroot]. It is process 1 of the PID namespace and keeps the root of this machine:
// programs recognize a chroot by the different root of process 1, and then do not start or stop services.
func runChroot(text []byte, args []string, warn func(string)) (exitCode int, err error) {
	var job chrootJob
	if err := json.Unmarshal(text, &job); err != nil {
		return exitFailed, err
	}
	if err := job.mount(warn); err != nil {
		return exitFailed, err
	}
	// The system call filter applies to this thread and to the programs started by this thread. The remaining
	// threads answer the filtered calls, and must not have the filter.
	runtime.LockOSThread()
	if job.KernelVersion != "" {
		if err := fakeUname(job.KernelVersion, warn); err != nil {
			warn(fmt.Sprintf("uname -r returns the running kernel and not %s: %v", job.KernelVersion, err))
		}
	}
	signals := notifySignals()
	child, err := os.StartProcess(job.Path, args, &os.ProcAttr{
		Dir: "/", Files: []*os.File{os.Stdin, os.Stdout, os.Stderr}, Sys: &syscall.SysProcAttr{Chroot: job.ImageDir},
	})
	switch {
	case errors.Is(err, unix.ENOENT):
		return exitMissing, fmt.Errorf("the image has no command '%s', or not the interpreter of this script", job.Path)
	case err != nil:
		return exitNotRun, fmt.Errorf("'%s' cannot be run on this machine: %w", job.Path, withAdvice(errors.Unwrap(err)))
	}
	go func() {
		for s := range signals {
			if s == syscall.SIGTERM || s == syscall.SIGHUP {
				_ = child.Signal(s) // fails if the command has ended
			}
		}
	}()
	return reap(child.Pid)
}

// reap waits for the child and returns its exit status. Meanwhile reap collects orphaned processes, the duty of
// process 1.
func reap(child int) (exitCode int, err error) {
	for {
		var status unix.WaitStatus
		pid, err := unix.Wait4(-1, &status, 0, nil)
		switch {
		case errors.Is(err, unix.EINTR):
		case err != nil:
			return exitFailed, fmt.Errorf("wait for the command: %w", err)
		case pid != child:
		case status.Signaled():
			return 128 + int(status.Signal()), nil
		default:
			return status.ExitStatus(), nil
		}
	}
}

// mount mounts the file systems expected by programs, in this mount namespace only. A failed mount is a
// warning.
func (job *chrootJob) mount(warn func(string)) error {
	if err := privateMounts(); err != nil {
		return err
	}
	const safe = unix.MS_NOSUID | unix.MS_NODEV | unix.MS_NOEXEC
	// fakeUname needs the processes of this PID namespace in /proc.
	if err := unix.Mount("proc", "/proc", "proc", safe, ""); err != nil {
		warn(fmt.Sprintf("cannot mount /proc: %v", err))
	}
	for _, m := range []struct {
		from, dir, kind string
		flags           uintptr
		options         string
	}{
		{"/proc", "proc", "", unix.MS_BIND, ""},
		{"sysfs", "sys", "sysfs", safe | unix.MS_RDONLY, ""},
		{"/dev", "dev", "", unix.MS_BIND | unix.MS_REC, ""}, // with the /dev/pts of the terminal
		{"tmpfs", "run", "tmpfs", unix.MS_NOSUID | unix.MS_NODEV, "mode=755"},
	} {
		dir, err := securejoin.SecureJoin(job.ImageDir, m.dir)
		if err == nil {
			err = unix.Mount(m.from, dir, m.kind, m.flags, m.options)
		}
		if err == nil && m.dir == "run" { // /var/lock is a link to /run/lock
			err = errors.Join(os.Mkdir(filepath.Join(dir, "lock"), 0o755), os.Chmod(filepath.Join(dir, "lock"), 0o777|os.ModeSticky))
		}
		if err != nil {
			warn(fmt.Sprintf("cannot mount /%s in the image: %v", m.dir, err))
		}
	}
	if err := job.mountResolv(); err != nil {
		warn(fmt.Sprintf("cannot mount /etc/resolv.conf in the image, DNS may not work: %v", err))
	}
	return nil
}

// privateMounts keeps mounts of this namespace out of the namespace of the machine.
func privateMounts() error {
	if err := unix.Mount("", "/", "", unix.MS_REC|unix.MS_PRIVATE, ""); err != nil {
		return fmt.Errorf("make the mount namespace private: %w", err)
	}
	return nil
}

// mountResolv makes this machine's resolv.conf available in the image directory, read-only.
func (job *chrootJob) mountResolv() error {
	const host = "/etc/resolv.conf"
	if job.Resolv == "" {
		return nil
	}
	if job.resolvInRun() { // the new tmpfs has no such file
		text, err := os.ReadFile(host)
		if err == nil {
			err = os.MkdirAll(filepath.Dir(job.Resolv), 0o755)
		}
		if err == nil {
			err = os.WriteFile(job.Resolv, text, 0o644)
		}
		return err
	}
	if err := unix.Mount(host, job.Resolv, "", unix.MS_BIND, ""); err != nil {
		return err
	}
	return unix.Mount("", job.Resolv, "", unix.MS_REMOUNT|unix.MS_BIND|unix.MS_RDONLY, "")
}

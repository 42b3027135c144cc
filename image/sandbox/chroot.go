package sandbox

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"os/signal"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	securejoin "github.com/cyphar/filepath-securejoin"
	"golang.org/x/sys/unix"
)

// Exit statuses of Chroot if the command did not run. env and chroot of coreutils use the same.
const (
	exitFailed  = 125 // Chroot failed
	exitNotRun  = 126 // the command exists but cannot be run
	exitMissing = 127 // the command does not exist
)

// chrootPath is the PATH of commands in an image directory.
const chrootPath = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"

// ChrootSpec describes a command for [Chroot].
type ChrootSpec struct {
	ImageDir string // the image directory
	Name     string // the name of the image in the prompt
	// KernelVersion is the output of uname -r in the image directory. Default: the version of the running kernel.
	KernelVersion string
	// Command is a command with its arguments. Default: a shell, bash if possible.
	Command []string
	// Stdin, Stdout and Stderr are passed to the command. An [os.File], such as a terminal, is passed directly.
	Stdin          io.Reader
	Stdout, Stderr io.Writer
	// User is shown to users who cannot enter the image directory at the same time. Default: root.
	User string
	// Warn, if not nil, receives warnings about missing features.
	Warn func(message string)
}

// chrootJob is the input of the second stage.
type chrootJob struct {
	ImageDir, KernelVersion string
	Path                    string // of the command, in the image directory
	Resolv                  string // the file to hide with this machine's resolv.conf; "": no file
}

// Chroot runs a command with an image directory as its root and returns the exit status: 128+N after signal N. Chroot needs root
// privileges. Only one Chroot at a time can run in an image directory. A second one returns a [LockedError].
//
// The command sees the /dev and the /etc/resolv.conf of this machine, its own /proc and /run, and a read-only /sys.
// These are mounted in a mount namespace. The command also has its own PID namespace. When the command ends, the kernel
// removes the mounts and kills all remaining processes. So Chroot leaves no trace in the image directory.
//
// uname(2) returns KernelVersion as the kernel release. Before Linux 5.0, and for 32-bit programs, it returns the
// release of the running kernel.
//
// SIGINT and SIGQUIT of the terminal reach only the command, so they must not end ctx. After SIGTERM or SIGHUP, or at
// the end of ctx, the command gets SIGTERM, and SIGKILL after five seconds.
//
// The main function of the program must call [ChrootChild] first. If err is not nil, exitCode is 127 for a missing
// command, 126 for a command that cannot be run, and otherwise 125.
func Chroot(ctx context.Context, spec ChrootSpec) (exitCode int, err error) {
	if spec.Warn == nil {
		spec.Warn = func(string) {}
	}
	exitCode, err = spec.chroot(ctx)
	if err != nil {
		err = fmt.Errorf("chroot into %s: %w", spec.ImageDir, err)
	}
	return exitCode, err
}

func (spec ChrootSpec) chroot(ctx context.Context) (exitCode int, err error) {
	imageDir, err := filepath.Abs(spec.ImageDir)
	if err == nil {
		imageDir, err = filepath.EvalSymlinks(imageDir)
	}
	if err != nil {
		return exitFailed, err
	}
	if os.Geteuid() != 0 {
		return exitFailed, errors.New("root privileges are required: use sudo")
	}
	shell := cmp.Or(CommandIn(imageDir, chrootPath, "bash"), CommandIn(imageDir, chrootPath, "sh"))
	args := spec.Command
	if len(args) == 0 {
		args = []string{path.Base(cmp.Or(shell, "sh"))}
	}
	job := chrootJob{ImageDir: imageDir, KernelVersion: spec.KernelVersion, Path: args[0]}
	if !strings.Contains(args[0], "/") {
		if job.Path = CommandIn(imageDir, chrootPath, args[0]); job.Path == "" {
			return exitMissing, fmt.Errorf("the image has no command '%s': install its package in the image", args[0])
		}
	}
	lock, err := LockImageDir(imageDir, spec.User)
	if err != nil {
		return exitFailed, err
	}
	defer lock.Close()
	cleanUp, err := job.prepareResolv(spec.Warn)
	if err != nil {
		return exitFailed, err
	}
	defer func() { err = errors.Join(err, cleanUp()) }()

	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	defer handleSignals(cancel)()
	defer keepForeground(spec.Stdin)()
	cmd := exec.CommandContext(ctx, "/proc/self/exe")
	cmd.Env = spec.environment(shell)
	cmd.Stdin, cmd.Stdout, cmd.Stderr = spec.Stdin, spec.Stdout, spec.Stderr
	cmd.SysProcAttr = &syscall.SysProcAttr{Cloneflags: unix.CLONE_NEWNS | unix.CLONE_NEWPID}
	cmd.Cancel = func() error { return cmd.Process.Signal(syscall.SIGTERM) }
	failure, err := runStage(cmd, chrootStage, job, args, spec.Warn)
	switch {
	case ctx.Err() != nil:
		return exitFailed, context.Cause(ctx)
	case failure.Error != "":
		return failure.Code, errors.New(failure.Error)
	case cmd.ProcessState != nil && cmd.ProcessState.Exited():
		return cmd.ProcessState.ExitCode(), nil
	default:
		return exitFailed, err
	}
}

// environment returns the environment of the command. The variables for terminal, language, time zone and
// proxies are taken from this process, because they are valid in every system.
func (spec ChrootSpec) environment(shell string) []string {
	env := slices.DeleteFunc(os.Environ(), func(v string) bool {
		key, _, _ := strings.Cut(v, "=")
		proxy := strings.HasSuffix(strings.ToLower(key), "_proxy")
		return !proxy && !strings.HasPrefix(key, "LC_") && !slices.Contains([]string{"TERM", "COLORTERM", "LANG", "LANGUAGE", "TZ"}, key)
	})
	prompt := `chroot [\u@` + cmp.Or(spec.Name, "image") + ` \W]\$ `
	return append(env,
		"PATH="+chrootPath, "HOME=/root", "SHELL="+shell, "USER=root", "LOGNAME=root",
		"FAKE_KERN="+spec.KernelVersion, // as in Luna 1.2
		"PS1="+prompt,
		// Debian's bash.bashrc sets PS1. bash runs PROMPT_COMMAND later.
		"PROMPT_COMMAND=PS1='"+prompt+"'; unset PROMPT_COMMAND")
}

// prepareResolv sets job.Resolv. The second stage mounts this machine's resolv.conf over the file, because
// package managers need DNS. If the image directory has no resolv.conf, prepareResolv creates an empty file. cleanUp
// removes the empty file and restores the modification time of its directory, so the artifact of the image directory does
// not change.
func (job *chrootJob) prepareResolv(warn func(string)) (cleanUp func() error, err error) {
	cleanUp = func() error { return nil }
	if _, err := os.Stat("/etc/resolv.conf"); err != nil {
		return cleanUp, nil //nolint:nilerr // this machine has no DNS servers
	}
	file, err := securejoin.SecureJoin(job.ImageDir, "etc/resolv.conf")
	if err != nil {
		return nil, err
	}
	job.Resolv = file
	// With systemd-resolved the file is a link into /run, where the second stage mounts a tmpfs.
	if _, err := os.Lstat(file); err == nil || job.resolvInRun() {
		return cleanUp, nil
	}
	dir, err := os.OpenRoot(filepath.Dir(file))
	if errors.Is(err, os.ErrNotExist) {
		warn("the image has no directory for /etc/resolv.conf: DNS may not work")
		job.Resolv = ""
		return cleanUp, nil
	}
	if err != nil {
		return nil, err
	}
	before, err := dir.Stat(".")
	if err == nil {
		err = dir.WriteFile(filepath.Base(file), nil, 0o644)
	}
	created, serr := dir.Stat(".")
	if err = errors.Join(err, serr); err != nil {
		return nil, errors.Join(fmt.Errorf("create a temporary %s: %w", file, err), dir.Close())
	}
	return func() error {
		now, err := dir.Stat(".")
		err = errors.Join(err, dir.Remove(filepath.Base(file)))
		if err == nil && now.ModTime().Equal(created.ModTime()) { // the command did not change the directory
			err = dir.Chtimes(".", time.Time{}, before.ModTime())
		}
		return errors.Join(err, dir.Close())
	}, nil
}

func (job *chrootJob) resolvInRun() bool {
	return strings.HasPrefix(job.Resolv, filepath.Join(job.ImageDir, "run")+"/")
}

// handleSignals ignores the signals of the terminal until stop is called, because the command gets the same
// signals. SIGTERM and SIGHUP call cancel, so the command ends first.
func handleSignals(cancel context.CancelCauseFunc) (stop func()) {
	signals := notifySignals()
	done := make(chan struct{})
	go func() {
		defer close(done)
		for s := range signals {
			if s == syscall.SIGTERM || s == syscall.SIGHUP {
				cancel(fmt.Errorf("ended by the signal '%s'", s))
			}
		}
	}()
	return func() { signal.Stop(signals); close(signals); <-done }
}

// notifySignals returns a channel for SIGINT, SIGQUIT, SIGTERM and SIGHUP. Signals ignored since the start of
// the process, for example because of nohup, stay ignored.
func notifySignals() chan os.Signal {
	signals := make(chan os.Signal, 8)
	for _, s := range []os.Signal{syscall.SIGINT, syscall.SIGQUIT, syscall.SIGTERM, syscall.SIGHUP} {
		if !signal.Ignored(s) {
			signal.Notify(signals, s)
		}
	}
	return signals
}

// keepForeground returns a function that makes the group of this process the foreground process group of the
// terminal again. A shell with job control changes the foreground group, and cannot restore a group outside of
// its PID namespace.
func keepForeground(stdin io.Reader) (restore func()) {
	terminal, ok := stdin.(*os.File)
	if !ok {
		return func() {}
	}
	group, fd := unix.Getpgrp(), int(terminal.Fd())
	if now, err := unix.IoctlGetInt(fd, unix.TIOCGPGRP); err != nil || now != group {
		return func() {}
	}
	return func() {
		// By default the kernel stops a background process that changes the foreground group.
		signal.Ignore(syscall.SIGTTOU)
		defer signal.Reset(syscall.SIGTTOU)
		_ = unix.IoctlSetPointerInt(fd, unix.TIOCSPGRP, group) // fails if the terminal was closed
	}
}

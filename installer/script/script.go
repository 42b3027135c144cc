// Package script runs the scripts of a group and the shell on the console, and records their output and failed commands.
package script

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/clustervision/luna/installer/tree"
	"github.com/clustervision/luna/internal/released"
	"github.com/clustervision/luna/plan/problem"
)

const (
	keptLines  = 20  // number of output lines in the report of a failure
	keptLength = 300 // maximum length of a line in bytes
	// OutputTimeout is how long output is read after the end of a script. Background processes of the script
	// may keep the output open forever.
	OutputTimeout = 2 * time.Second
)

// Runner runs the scripts of a group.
type Runner struct {
	Dir     string    // directory for the files of a running script
	Tree    string    // the unpacked tree for scripts that use chroot; "": not unpacked
	Env     []string  // NAME=value, in addition to the environment of this process
	Console io.Writer // receives the output
}

// scriptPath is the PATH of scripts in Luna 1.2.
const scriptPath = "PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"

// Result is the result of a script, also after an error.
type Result struct {
	Tail     []string          // the last lines of the output
	Problems []problem.Problem // the failed commands
}

// Run runs a script. name is the name for messages.
func (s Runner) Run(ctx context.Context, name, text string) (Result, error) {
	tail, failed, err := s.run(ctx, name, text)
	return Result{Tail: tail, Problems: problems(name, failed)}, err
}

// run runs a script as Luna 1.2 does: the exit status is the status of the last command, unless the script uses
// "set -e". An empty script succeeds. run always returns the last lines of the output and the failed commands.
func (s Runner) run(ctx context.Context, name, text string) (tail []string, failed []failure, err error) {
	if strings.TrimSpace(text) == "" {
		return nil, nil, nil
	}
	// The script is a file, so that bash prints the file name and the line of errors. The script may contain
	// secrets.
	file := filepath.Join(s.Dir, name)
	if err := s.write(file, strings.ReplaceAll(text, "\r\n", "\n")); err != nil {
		return nil, nil, fmt.Errorf("%s: %w", name, err)
	}
	defer s.clean(file)

	last := &LastLines{}
	cmd := exec.CommandContext(ctx, shell(), file)
	cmd.Dir = "/"
	cmd.Env = append(append(os.Environ(), scriptPath,
		"LUNA_SCRIPT="+file, "BASH_ENV="+s.recorder(),
		"LVM_SUPPRESS_FD_WARNINGS=1", // the file with the failed commands stays open
	), s.Env...)
	cmd.Stdout = io.MultiWriter(s.Console, last)
	cmd.Stderr = cmd.Stdout // with the same writer the lines stay in order
	cmd.WaitDelay = OutputTimeout
	// After an interruption the whole process group is killed.
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) }
	err = cmd.Run()
	failed = readFailures(file)
	switch {
	case ctx.Err() != nil:
		err = fmt.Errorf("%s: %w", name, context.Cause(ctx))
	case errors.Is(err, exec.ErrWaitDelay): // the script succeeded and left a background process
		err = nil
	case err != nil:
		err = fmt.Errorf("%s%w", released.ScriptFailed.With(name), err)
	}
	return last.Lines(), failed, err
}

// recorder returns the path of failures.bash. The path in the unpacked tree is the same.
func (s Runner) recorder() string { return filepath.Join(s.Dir, "failures.bash") }

// write writes the script, and failures.bash to this system and into the tree.
func (s Runner) write(file, text string) error {
	if err := os.MkdirAll(s.Dir, 0o700); err != nil {
		return err
	}
	if err := os.WriteFile(s.recorder(), []byte(failuresBash), 0o644); err != nil {
		return err
	}
	if s.Tree != "" {
		if t, err := tree.Open(s.Tree); err == nil {
			// An error only means that commands in a chroot are not recorded.
			_ = t.Write(strings.TrimPrefix(s.recorder(), "/"), failuresBash, 0o644)
			t.Close()
		}
	}
	return os.WriteFile(file, []byte(text), 0o700)
}

// clean removes the files of write and the list of failed commands.
func (s Runner) clean(file string) {
	for _, f := range []string{file, file + ".failed", s.recorder(), s.Dir} { // the directory is removed only if it is empty
		_ = os.Remove(f)
	}
	if s.Tree == "" {
		return
	}
	if t, err := tree.Open(s.Tree); err == nil {
		_ = t.Root.Remove(strings.TrimPrefix(s.recorder(), "/"))
		_ = t.Root.Remove(strings.TrimPrefix(s.Dir, "/"))
		t.Close()
	}
}

// shell returns the path of bash, or of sh if the initrd has no bash.
func shell() string {
	for _, path := range []string{"/bin/bash", "/usr/bin/bash"} {
		if _, err := os.Stat(path); err == nil {
			return path
		}
	}
	return "/bin/sh"
}

// Shell runs an interactive shell on the console.
func Shell(ctx context.Context, console string, env []string) error {
	tty, err := os.OpenFile(console, os.O_RDWR|syscall.O_NOCTTY, 0)
	if err != nil {
		return fmt.Errorf("service shell: %w", err)
	}
	defer tty.Close()
	cmd := exec.CommandContext(ctx, shell(), "-i")
	if path.Base(cmd.Path) == "bash" {
		cmd.Args = append(cmd.Args[:1], "--norc", "-i") // bashrc would change the prompt
	}
	cmd.Dir = "/"
	cmd.Env = append(append(os.Environ(), scriptPath, `PS1=(service) \h:\w\$ `, "TERM=linux"), env...)
	cmd.Stdin, cmd.Stdout, cmd.Stderr = tty, tty, tty
	// Job control and Ctrl-C need a session with the console as its terminal.
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true, Setctty: true, Ctty: 0}
	var exit *exec.ExitError
	if err := cmd.Run(); err != nil && !errors.As(err, &exit) { // the exit status has no meaning
		return fmt.Errorf("service shell on %s: %w", console, err)
	}
	return ctx.Err()
}

// LastLines is a writer that keeps the last lines. A carriage return also ends a line, because mkfs and dd use
// it for their progress.
type LastLines struct {
	mu   sync.Mutex
	kept []string
	open []byte // the current line
}

func (l *LastLines) Write(p []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, c := range p {
		switch {
		case c == '\n' || c == '\r':
			l.end()
		case len(l.open) < keptLength:
			l.open = append(l.open, c)
		}
	}
	return len(p), nil
}

func (l *LastLines) end() {
	if len(l.open) == 0 {
		return
	}
	l.kept = append(l.kept, strings.ToValidUTF8(string(l.open), "?"))
	l.kept = l.kept[max(0, len(l.kept)-keptLines):]
	l.open = l.open[:0]
}

// Lines returns the last lines.
func (l *LastLines) Lines() []string {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.end()
	return l.kept
}

package lab

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"time"
)

// Process is a program on a host.
type Process struct {
	cmd       *exec.Cmd
	name      string
	namespace string
	log       string
	done      chan struct{}
	err       error // result of cmd.Wait, valid after done is closed
}

// Start runs a program on the host. The output is appended to the file HOST-NAME.log in the directory of the lab.
// Start does not wait for the program: a server needs [Host.Serve].
func (h *Host) Start(processName string, argv ...string) (*Process, error) {
	// The process runs until the lab is closed, so the context of a caller is not used.
	return h.StartCommand(processName, h.Command(context.Background(), argv...))
}

// StartCommand is like Start, for a command from [Host.Command] with a changed environment, directory or stdin. The
// output must not be set.
func (h *Host) StartCommand(processName string, cmd *exec.Cmd) (*Process, error) {
	if err := Delay(cmd); err != nil {
		return nil, err
	}
	return h.startNow(processName, cmd)
}

// startNow is StartCommand without [Delay].
func (h *Host) startNow(processName string, cmd *exec.Cmd) (*Process, error) {
	path := filepath.Join(h.lab.dir, h.name+"-"+processName+".log")
	log, err := os.OpenFile(path, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	if err != nil {
		return nil, fmt.Errorf("lab: start %s on %s: %w", processName, h.name, err)
	}
	defer log.Close() // the process has a copy
	cmd.Stdout, cmd.Stderr = log, log
	return h.lab.start(h.name+"-"+processName, h.namespace, path, cmd)
}

// start starts a command and stores the process for Close. The lock guarantees that no process starts after Close.
func (l *Lab) start(processName, namespace, log string, cmd *exec.Cmd) (*Process, error) {
	p := &Process{cmd: cmd, name: processName, namespace: namespace, log: log, done: make(chan struct{})}
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.closed {
		return nil, errClosed
	}
	if err := cmd.Start(); err != nil {
		return nil, fmt.Errorf("lab: start %s: %w", processName, err)
	}
	l.processes = append(l.processes, p)
	go func() {
		p.err = cmd.Wait()
		close(p.done)
	}()
	return p, nil
}

// Pid returns the process ID, which is also the ID of the process group.
func (p *Process) Pid() int { return p.cmd.Process.Pid }

// Log returns the path of the output file.
func (p *Process) Log() string { return p.log }

// Done returns a channel that is closed when the process has ended.
func (p *Process) Done() <-chan struct{} { return p.done }

// Running reports whether the process runs.
func (p *Process) Running() bool {
	select {
	case <-p.done:
		return false
	default:
		return true
	}
}

// Wait waits until the process ends. The error is nil for exit code 0. Otherwise the error contains the last lines of
// the log and wraps an [exec.ExitError] or the error of the context.
func (p *Process) Wait(ctx context.Context) error {
	select {
	case <-p.done:
	case <-ctx.Done():
		return fmt.Errorf("lab: %s has not ended: %w", p.name, ctx.Err())
	}
	if p.err == nil {
		return nil
	}
	return fmt.Errorf("lab: %s: %w; its last lines:\n%s", p.name, p.err, tail(p.log, 5))
}

// Kill9 kills the process group with SIGKILL and waits until the process has ended.
func (p *Process) Kill9() {
	p.signal(syscall.SIGKILL)
	<-p.done
}

// Stop sends a signal to the process and waits until the process has ended. After the timeout, Stop kills the process
// group and returns an error. The exit code is ignored, see Wait.
func (p *Process) Stop(signal syscall.Signal, timeout time.Duration) error {
	if !p.Running() {
		return nil
	}
	if err := p.cmd.Process.Signal(signal); err != nil && !errors.Is(err, os.ErrProcessDone) {
		return fmt.Errorf("lab: stop %s: %w", p.name, err)
	}
	select {
	case <-p.done:
		return nil
	case <-time.After(timeout):
		p.Kill9()
		return fmt.Errorf("lab: %s ignored %s for %s and was killed; its last lines:\n%s", p.name, signal, timeout, tail(p.log, 5))
	}
}

// Pause suspends the process group (SIGSTOP), as if the machine hangs with open connections.
func (p *Process) Pause() { p.signal(syscall.SIGSTOP) }

// Continue resumes a paused process group.
func (p *Process) Continue() { p.signal(syscall.SIGCONT) }

// signal sends a signal to the process group. After the process has ended, the system can reuse the process ID, so
// signal does nothing. Close kills the remaining processes of the group.
func (p *Process) signal(signal syscall.Signal) {
	if p.Running() {
		_ = syscall.Kill(-p.Pid(), signal) // the process may end at the same time
	}
}

// tail returns the last lines of a file, for error messages.
func tail(path string, lines int) string {
	text, err := os.ReadFile(path)
	if err != nil {
		return err.Error()
	}
	all := strings.Split(strings.TrimRight(string(text), "\n"), "\n")
	return strings.Join(all[max(0, len(all)-lines):], "\n")
}

package boottest

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"github.com/clustervision/luna/agent/mesh"
	"github.com/clustervision/luna/image/qemu"
)

// maxConsole limits the output of a machine, in bytes.
const maxConsole = 16 * mib

// errOff is the end of a machine that its system has switched off.
var errOff = errors.New("the system has switched the machine off")

// startMachine starts QEMU. It calls stop if the machine ends, or endangers the head.
func (j *job) startMachine(ctx context.Context, log io.Writer, stop context.CancelCauseFunc) (*qemu.Console, error) {
	m := j.Hardware.Machine
	for i, size := range j.Hardware.Sizes {
		fd, err := unix.Open(j.DataDir, unix.O_TMPFILE|unix.O_RDWR, 0o600) // QEMU inherits the file, which has no name
		if err == nil {
			err = unix.Ftruncate(fd, size)
		}
		if err != nil {
			return nil, &os.PathError{Op: "create a disk in", Path: j.DataDir, Err: err}
		}
		m.Disks[i].File = fmt.Sprint("/proc/self/fd/", fd)
	}
	args, err := m.Command()
	if err != nil {
		return nil, err
	}
	var stderr bytes.Buffer
	console := qemu.NewConsole(log)
	cmd := exec.CommandContext(ctx, args[0], args[1:]...)
	cmd.Stdout, cmd.Stderr = console, &stderr
	if err := cmd.Start(); err != nil {
		return nil, err
	}
	go func() {
		err := cmd.Wait()
		if err != nil || strings.Contains(stderr.String(), "terminating on signal") {
			stop(fmt.Errorf("QEMU has ended (%s): %s", cmd.ProcessState, stderr.String()))
		}
		stop(errOff)
	}()
	go func() {
		for size := 0; mesh.Sleep(ctx, 200*time.Millisecond); {
			if size += len(console.From(size)); size > maxConsole {
				stop(fmt.Errorf("the machine has printed more than %d MiB: see the console log", maxConsole/mib))
			}
			if err := checkSpace(j.DataDir, 0); err != nil {
				stop(err)
			}
		}
	}()
	return console, nil
}

package sandbox

import (
	"errors"
	"fmt"

	"golang.org/x/sys/unix"
)

// EmulatorAdvice says how a machine can run the programs of another architecture.
const EmulatorAdvice = "install qemu-user-static on this machine"

// withAdvice adds the remedy to the error of a program that the kernel cannot execute.
func withAdvice(err error) error {
	if errors.Is(err, unix.ENOEXEC) {
		return fmt.Errorf("%w (for a tree of another architecture, %s)", err, EmulatorAdvice)
	}
	return err
}

package sandbox

import (
	"debug/elf"
	"errors"
	"fmt"

	"golang.org/x/sys/unix"
)

// EmulatorAdvice says how a machine can run the programs of another architecture.
const EmulatorAdvice = "install qemu-user-static on this machine"

// emulatorEnv returns the environment for the emulator of an arm64 image directory. The default processor of QEMU has pointer authentication,
// which makes the programs of new distributions several times slower.
func emulatorEnv(imageDir string) []string {
	shell, ok := FileIn(imageDir, "bin/sh")
	if !ok {
		return nil
	}
	f, err := elf.Open(shell)
	if err != nil {
		return nil
	}
	defer f.Close()
	if f.Machine != elf.EM_AARCH64 {
		return nil
	}
	return []string{"QEMU_CPU=cortex-a72"}
}

// withAdvice adds the remedy to the error of a program that the kernel cannot execute.
func withAdvice(err error) error {
	if errors.Is(err, unix.ENOEXEC) {
		return fmt.Errorf("%w (for an image of another architecture, %s)", err, EmulatorAdvice)
	}
	return err
}

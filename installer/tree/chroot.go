package tree

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"syscall"

	"golang.org/x/sys/unix"
)

// WithSystemMounts calls run while the file systems of the kernel are also mounted in a tree.
func WithSystemMounts(dir string, run func() error) error {
	for _, system := range []string{"/dev", "/proc", "/sys"} {
		point := dir + system
		if err := errors.Join(os.MkdirAll(point, 0o755), unix.Mount(system, point, "", unix.MS_BIND, "")); err != nil {
			return fmt.Errorf("mount %s: %w", point, err)
		}
		defer unix.Unmount(point, unix.MNT_DETACH) //nolint:errcheck // the mount exists
	}
	return run()
}

// Command returns a command that runs in the system with the given root directory. For "", the command runs in this system.
func Command(ctx context.Context, root, program string, args ...string) *exec.Cmd {
	if root == "" {
		return exec.CommandContext(ctx, program, args...)
	}
	for _, dir := range []string{"/usr/sbin/", "/usr/bin/", "/sbin/", "/bin/"} {
		if _, err := os.Lstat(root + dir + program); err == nil {
			program = dir + program
			break
		}
	}
	cmd := exec.CommandContext(ctx, program, args...) // fails if the program was not found
	cmd.SysProcAttr = &syscall.SysProcAttr{Chroot: root}
	cmd.Dir = "/"
	return cmd
}

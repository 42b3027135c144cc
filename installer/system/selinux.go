package system

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"strings"

	securejoin "github.com/cyphar/filepath-securejoin"
	"golang.org/x/sys/unix"

	"github.com/clustervision/luna/installer/tree"
	"github.com/clustervision/luna/plan/kernopts"
)

// When the first policy is loaded, the kernel gives all files of a tmpfs the same label. So labels in the image do not help a
// node without a disk. The installer loads the policy of the image without enforcing it, and labels the tree by this policy.
// Then init loads the policy again, which keeps the labels, and enforces it.

// SELinux has the settings of a tree.
type SELinux struct {
	dir    string
	policy string // the name of the policy; "": SELinux is disabled
	// Enforcing reports whether the system must enforce the policy.
	Enforcing bool
}

// ReadSELinux returns the settings of the tree in dir, for a boot with the kernel options: see selinux_config(5).
func ReadSELinux(dir, kernelOptions string) SELinux {
	values := map[string]string{}
	if file, err := securejoin.SecureJoin(dir, "etc/selinux/config"); err == nil {
		text, _ := os.ReadFile(file) // most trees have no such file
		for line := range strings.Lines(string(text)) {
			if name, value, _ := strings.Cut(strings.TrimSpace(line), "="); values[name] == "" {
				values[name] = strings.TrimSpace(value)
			}
		}
	}
	mode := strings.ToLower(values["SELINUX"])
	s := SELinux{dir: dir, Enforcing: strings.HasPrefix(mode, "enforcing")}
	if kernopts.Value(kernelOptions, "selinux") == "0" || !s.Enforcing && !strings.HasPrefix(mode, "permissive") {
		return SELinux{}
	}
	if option := kernopts.Value(kernelOptions, "enforcing"); option != "" {
		s.Enforcing = option != "0"
	}
	s.policy = cmp.Or(values["SELINUXTYPE"], "targeted")
	return s
}

// Enabled reports whether the system uses SELinux, if its kernel does.
func (s SELinux) Enabled() bool { return s.policy != "" }

// KernelHasSELinux reports whether SELinux is active in the running kernel.
func KernelHasSELinux() bool {
	text, _ := os.ReadFile("/proc/filesystems")
	return strings.Contains(string(text), "\tselinuxfs\n")
}

// Label labels the file systems at the given paths of the tree. With load, Label first loads the policy into the kernel.
func (s SELinux) Label(ctx context.Context, load bool, paths []string) error {
	run := func(program string, args ...string) error {
		if out, err := tree.Command(ctx, s.dir, program, args...).CombinedOutput(); err != nil {
			return fmt.Errorf("%s: %s", program, lastLine(out, err))
		}
		return nil
	}
	err := tree.WithSystemMounts(s.dir, func() error {
		if load {
			point := s.dir + "/sys/fs/selinux"
			if err := unix.Mount("selinuxfs", point, "selinuxfs", 0, ""); err != nil {
				return fmt.Errorf("mount %s: %w", point, err)
			}
			defer unix.Unmount(point, unix.MNT_DETACH) //nolint:errcheck // the mount exists
			// With the kernel option enforcing=1, the policy would stop the installer.
			if err := os.WriteFile(point+"/enforce", []byte("0"), 0); err != nil {
				return err
			}
			if err := run("load_policy"); err != nil {
				return err
			}
		}
		return run("setfiles", append([]string{"-F", "/etc/selinux/" + s.policy + "/contexts/files/file_contexts"}, paths...)...)
	})
	if err != nil {
		return fmt.Errorf("cannot label the system for SELinux: %w: the image needs policycoreutils and the policy '%s'", err, s.policy)
	}
	// With this file, the system would label itself again and restart. A node without a disk would do so forever.
	if err := os.Remove(s.dir + "/.autorelabel"); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}

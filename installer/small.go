package installer

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"github.com/clustervision/luna/boot"
	"github.com/clustervision/luna/image"
	"github.com/clustervision/luna/inventory"
)

// The small initrd has no shell, no tools and no drivers except the driver of the boot interface. It can install a node
// without disks if the group has the default scripts, because builtinScript does the work of these scripts. For all other
// nodes, and after a failure, the small initrd starts the complete initrd, and the installation begins again.

// mountTmpfs matches a partscript that only mounts a tmpfs. The submatches are the options and the source.
var mountTmpfs = regexp.MustCompile(`^mount -t tmpfs (?:-o (` + tmpfsOption + `(?:,` + tmpfsOption + `)*) )?(\w+) /sysroot$`)

// tmpfsOption matches an option that mount(8) passes to the kernel as text.
const tmpfsOption = `(?:size|mode|mpol|nr_inodes)=[\w%:-]+`

// builtinScript returns a function with the effect of a script, or nil if the script needs a shell.
func builtinScript(text, target string) func() error {
	text = strings.TrimSpace(text)
	if text == "" {
		return func() error { return nil }
	}
	if text == inventory.DefaultPostScript {
		return func() error {
			t, err := openTree(target)
			if err != nil {
				return err
			}
			defer t.close()
			f, err := t.root.OpenFile("etc/fstab", os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o644)
			if err != nil {
				return err
			}
			_, err = f.WriteString(inventory.DefaultFstab)
			return errors.Join(err, f.Close())
		}
	}
	if m := mountTmpfs.FindStringSubmatch(text); m != nil {
		return func() error { return unix.Mount(m[2], target, "tmpfs", 0, m[1]) }
	}
	return nil
}

// needsTools reports whether the installation needs the tools or the drivers of the complete initrd.
func needsTools(p boot.Plan) bool {
	return slices.ContainsFunc([]string{p.PreScript, p.PartScript, p.PostScript}, func(text string) bool {
		return builtinScript(text, "") == nil
	})
}

// initrdTimeout limits the download of the complete initrd. The next attempt gets a new plan with the current heads.
const initrdTimeout = 10 * time.Minute

// mountInitrd downloads the complete initrd and unpacks it to the target.
func mountInitrd(ctx context.Context, in *Installer) (err error) {
	if in.plan.Initrd == nil {
		return fmt.Errorf("%w: the plan has no initrd with the tools that the scripts need", errRestart)
	}
	in.log.Info("downloading the complete initrd", "mib", in.plan.Initrd.Size/mib)
	in.rewind(0)
	ctx, cancel := context.WithTimeout(ctx, initrdTimeout)
	defer cancel()
	if err := unix.Mount("initrd", in.target.path, "tmpfs", 0, "mode=0755,size=90%"); err != nil {
		return fmt.Errorf("mount a tmpfs for the initrd: %w", err)
	}
	defer func() {
		if err != nil {
			err = errors.Join(err, unix.Unmount(in.target.path, unix.MNT_DETACH))
		}
	}()
	workDir := filepath.Join(in.workDir, "initrd")
	if err := os.MkdirAll(workDir, 0o700); err != nil {
		return err
	}
	d, err := deliver(ctx, *in.plan.Initrd, workDir, 0, in.heads, in.log)
	if err != nil {
		return err
	}
	defer d.close()
	body := d.Reader()
	defer body.Close()
	if err := image.UnpackInitrd(body, in.target.path); err != nil {
		return fmt.Errorf("unpack the initrd: %w", err)
	}
	if err := d.Wait(ctx); err != nil {
		return err
	}
	if err := os.WriteFile(filepath.Join(in.target.path, in.cfg.TokenFile), []byte(in.cfg.Boot.Token), 0o600); err != nil {
		return err
	}
	if err := adoptName(ctx, in); err != nil {
		in.log.Warn("the interface keeps its name", "err", err)
	}
	d.close() // while the network works
	if err := in.network.down(); err != nil {
		in.log.Warn("cannot remove the addresses of the installation", "err", err)
	}
	in.log.Info("starting the complete initrd")
	return nil
}

// adoptName sets the name of the boot interface to the name in the system at the target. The kernel has named the interface
// eth0. Linux before 6.2 cannot rename an active interface, so the udev of the system could not change the name later.
// network.down renames the interface.
func adoptName(ctx context.Context, in *Installer) error {
	var out []byte
	err := withSystemMounts(in.target.path, func() (err error) {
		out, err = commandIn(ctx, in.target.path, "udevadm", "test", "--action=add", "/sys/class/net/"+in.nic.name).Output()
		return err
	})
	if err != nil {
		return fmt.Errorf("get the name of the interface %s from udev: %w", in.nic.name, err)
	}
	for line := range strings.Lines(string(out)) {
		if name, ok := strings.CutPrefix(strings.TrimSpace(line), "ID_NET_NAME="); ok && name != "" {
			in.log.Info("the operating system renames the interface", "interface", in.nic.name, "name", name)
			in.nic.name = name
		}
	}
	in.network.newName = in.nic.name
	return nil
}

// bmcSetupInTree returns a function that configures the BMC with the programs and the drivers of the unpacked image.
func bmcSetupInTree(tree string, log *slog.Logger) func(context.Context, boot.PlanBMC) (login bool, _ error) {
	setup := newBMCSetup(log)
	setup.root = tree
	return func(ctx context.Context, p boot.PlanBMC) (login bool, err error) {
		err = withSystemMounts(tree, func() (err error) {
			login, err = setup.run(ctx, p)
			return err
		})
		return login, err
	}
}

// withSystemMounts calls run while the file systems of the kernel are also mounted in a tree.
func withSystemMounts(tree string, run func() error) error {
	for _, dir := range []string{"/dev", "/proc", "/sys"} {
		point := tree + dir
		if err := errors.Join(os.MkdirAll(point, 0o755), unix.Mount(dir, point, "", unix.MS_BIND, "")); err != nil {
			return fmt.Errorf("mount %s: %w", point, err)
		}
		defer unix.Unmount(point, unix.MNT_DETACH) //nolint:errcheck // the mount exists
	}
	return run()
}

// commandIn returns a command that runs in the system with the given root directory. For "", the command runs in this system.
func commandIn(ctx context.Context, root, program string, args ...string) *exec.Cmd {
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

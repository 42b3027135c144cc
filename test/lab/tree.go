package lab

import (
	"bufio"
	"context"
	"crypto/sha256"
	_ "embed" // mkimage.sh
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"time"
)

//go:embed mkimage.sh
var mkimage string

//go:embed mkdisk.sh
var mkdisk string

//go:embed mkhead.sh
var mkhead string

const (
	treeCache = "/var/cache/luna-lab"
	treeTime  = 30 * time.Minute // limit for a build over a slow connection, or in an emulator
)

// DebianTree returns the root directory of a small Debian 12 image with systemd, systemd-networkd, the cloud kernel,
// dracut, and root without a password. After the boot, the system prints on the console
//
//	OS-READY hostname=NAME addr=ADDRESS/LENGTH[,ADDRESS/LENGTH...]
//
// The first call runs mkimage.sh, which downloads packages from a Debian mirror and takes about a minute. Later calls
// use the cache in /var/cache/luna-lab or in the directory LUNA_LAB_CACHE, until the script changes. The tree is
// shared: copy the tree (cp -a) before a change. The progress is written to log.
func DebianTree(ctx context.Context, log *slog.Logger) (root string, err error) {
	return cachedTree(ctx, "debian12", mkimage, log)
}

// DiskTree returns the root directory of the image of [DebianTree] with packages for a disk: GRUB for BIOS and UEFI, an
// initrd that mounts the disk, and the programs of partscripts. The tree contains SSH host keys and a machine-id, like
// an image that was made by hand.
func DiskTree(ctx context.Context, log *slog.Logger) (root string, err error) {
	const packages = "grub-pc-bin,grub-efi-amd64-bin,grub2-common,efibootmgr,parted,dosfstools,openssh-server"
	return cachedTree(ctx, "disk12", "LUNA_LAB_PACKAGES="+packages+"\n"+mkimage+mkdisk, log)
}

// KexecTree returns the root directory of the image of [DebianTree] with sshd and kexec, for luna node redeploy.
func KexecTree(ctx context.Context, log *slog.Logger) (root string, err error) {
	const setting = `echo LOAD_KEXEC=false >"$tree"/etc/default/kexec` // see docs/reference/rollouts.md
	return cachedTree(ctx, "kexec12", "LUNA_LAB_PACKAGES=openssh-server,kexec-tools\n"+mkimage+setting, log)
}

// HeadTree returns the root directory of a Debian 13 server for [Host.Boot], without Luna: systemd, dbus, sshd, python3
// for Ansible, and the packages that the packages of Luna depend on, because a lab has no access to Debian mirrors. The
// SSH key of root is [Container.SSHKey]. The script mkhead.sh builds the tree, with the same cache as [DebianTree].
func HeadTree(ctx context.Context, log *slog.Logger) (root string, err error) {
	return cachedTree(ctx, "head13", mkhead, log)
}

// cachedTree returns the tree that the script creates, from the cache if possible.
func cachedTree(ctx context.Context, treeName, script string, log *slog.Logger) (root string, err error) {
	cache := os.Getenv("LUNA_LAB_CACHE")
	if cache == "" {
		cache = treeCache
	}
	if cache, err = filepath.Abs(cache); err != nil {
		return "", fmt.Errorf("lab: debian tree: %w", err)
	}
	// apt's unprivileged user needs access
	if err := os.MkdirAll(cache, 0o755); err != nil {
		return "", fmt.Errorf("lab: debian tree: %w", err)
	}
	sum := sha256.Sum256([]byte(script))
	root = filepath.Join(cache, treeName+"-"+hex.EncodeToString(sum[:6]))
	// A tree in the cache is complete, because the build renames the directory at the end. So the lock is not
	// necessary.
	if _, err := os.Stat(root); err == nil {
		return root, nil
	}
	unlock, err := lockTree(ctx, root, log)
	if err != nil {
		return "", err
	}
	defer unlock()
	if _, err := os.Stat(root); err == nil {
		return root, nil
	}
	if err := Check(); err != nil {
		return "", err
	}
	ctx, cancel := context.WithTimeout(ctx, treeTime)
	defer cancel()
	building := root + ".building"
	if err := removeTree(building); err != nil { // from an interrupted build
		return "", err
	}
	start := time.Now()
	log.Info("building the Debian tree, once for all later runs", "path", root)
	if err := buildTree(ctx, script, building, log); err != nil {
		return "", errors.Join(err, removeTree(building))
	}
	if err := os.Rename(building, root); err != nil {
		return "", fmt.Errorf("lab: debian tree: %w", err)
	}
	log.Info("built the Debian tree", "took", time.Since(start).Round(time.Second))
	return root, nil
}

// lockTree locks a tree of the cache, so only one process builds the tree.
func lockTree(ctx context.Context, root string, log *slog.Logger) (unlock func(), err error) {
	f, err := os.OpenFile(filepath.Join(filepath.Dir(root), "lock-"+filepath.Base(root)), os.O_CREATE|os.O_RDWR, 0o600)
	if err != nil {
		return nil, fmt.Errorf("lab: debian tree: %w", err)
	}
	logged := false
	for {
		err := syscall.Flock(int(f.Fd()), syscall.LOCK_EX|syscall.LOCK_NB)
		if err == nil {
			return func() { f.Close() }, nil
		}
		if !logged {
			log.Info("waiting for another process that builds the Debian tree", "lock", f.Name())
			logged = true
		}
		select {
		case <-ctx.Done():
			f.Close()
			return nil, fmt.Errorf("lab: debian tree: lock %s: %w", f.Name(), ctx.Err())
		case <-time.After(200 * time.Millisecond):
		}
	}
}

// buildTree runs the script. The steps are logged, and the error contains the last lines.
func buildTree(ctx context.Context, script, root string, log *slog.Logger) error {
	cmd := exec.CommandContext(ctx, "sh", "-c", script, "mktree", root)
	// The mount namespace removes the mounts of the build, also after a kill. So removeTree cannot delete files through
	// a mount.
	cmd.SysProcAttr = &syscall.SysProcAttr{
		Setpgid: true, Pdeathsig: syscall.SIGKILL, Unshareflags: syscall.CLONE_NEWNS,
	}
	cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) }
	cmd.WaitDelay = 5 * time.Second
	output, err := cmd.StderrPipe()
	if err != nil {
		return fmt.Errorf("lab: debian tree: %w", err)
	}
	if err := cmd.Start(); err != nil {
		return fmt.Errorf("lab: debian tree: %w", err)
	}
	last := logSteps(output, log)
	if err := cmd.Wait(); err != nil {
		if ctx.Err() != nil {
			err = ctx.Err()
		}
		return fmt.Errorf("lab: debian tree: %w; its last lines:\n%s", err, strings.Join(last, "\n"))
	}
	return nil
}

// logSteps logs the lines about steps, and returns the last lines of the output.
func logSteps(output io.Reader, log *slog.Logger) (last []string) {
	scanner := bufio.NewScanner(output)
	for scanner.Scan() {
		line := strings.TrimSpace(scanner.Text())
		if line == "" {
			continue
		}
		last = append(last[max(0, len(last)-14):], line)
		for _, prefix := range []string{"I: ", "mkimage: ", "mkhead: "} { // prefixes of mmdebstrap and of the scripts
			if step, ok := strings.CutPrefix(line, prefix); ok {
				log.Info("building the Debian tree", "step", step)
			}
		}
	}
	return last
}

// removeTree removes an incomplete tree.
func removeTree(root string) error {
	mounts, err := os.ReadFile("/proc/self/mountinfo")
	if err != nil {
		return fmt.Errorf("lab: debian tree: %w", err)
	}
	// Removing files through a mounted /dev would damage the machine.
	if strings.Contains(string(mounts), " "+root+"/") {
		return fmt.Errorf("lab: debian tree: something is mounted below %s: unmount and remove it", root)
	}
	if err := os.RemoveAll(root); err != nil {
		return fmt.Errorf("lab: debian tree: %w", err)
	}
	return nil
}

// ScriptTree returns the tree that a shell script creates in the directory $1, from the cache if possible.
func ScriptTree(ctx context.Context, treeName, script string, log *slog.Logger) (root string, err error) {
	return cachedTree(ctx, treeName, script, log)
}

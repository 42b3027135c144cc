package lab

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// Container is a host with its own files, processes and systemd, like a real server. The cards and addresses of the
// [Host] exist when the container boots. [Host.Command] and [Host.Start] run programs of the machine outside in the
// network of the host. [Container.Command] and [Container.Run] run programs of the container.
//
// The root directory is an overlay on a read-only tree, for example from [HeadTree]. Changes are kept after Stop, Kill9
// and Start. The container has the capabilities that systemd-nspawn(1) gives: mounts, overlays, raw sockets, low ports.
// It can also create network devices.
//
// The directory /var/lib/luna is a bind mount, because `luna osimage pack` mounts an overlay there and an overlay
// cannot be the upper directory of an overlay. So the directory exists before packages are installed, and packages
// cannot remove the directory.
type Container struct {
	*Host
	tree   string
	shares []string
	nspawn *Process
	leader int // process ID of systemd, as seen from outside
}

const (
	bootTime = 2 * time.Minute // a busy machine needs about 30 s
	haltTime = time.Minute
)

// dataDir is the directory of the container outside of the overlay.
const dataDir = "/var/lib/luna"

// Boot starts a container on the host, and waits until systemd has started the services. The host name is the name of
// the host. Each directory in shares is mounted read-only at the same path.
//
// Boot takes at least 2 s. Several hosts can boot at the same time.
func (h *Host) Boot(ctx context.Context, tree string, shares ...string) (*Container, error) {
	c := &Container{Host: h, tree: tree, shares: shares}
	id, err := os.ReadFile("/proc/sys/kernel/random/uuid")
	if err != nil {
		return nil, fmt.Errorf("lab: boot %s: %w", h.name, err)
	}
	for path, text := range map[string]string{
		"etc/hostname":   h.name + "\n",
		"etc/hosts":      "127.0.0.1 localhost\n127.0.1.1 " + h.name + "\n",
		"etc/machine-id": strings.ReplaceAll(string(id), "-", ""),
	} {
		path = filepath.Join(c.disk("changes"), path)
		if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
			return nil, fmt.Errorf("lab: boot %s: %w", h.name, err)
		}
		if err := os.WriteFile(path, []byte(text), 0o644); err != nil {
			return nil, fmt.Errorf("lab: boot %s: %w", h.name, err)
		}
	}
	for _, dir := range []string{"work", "root", "own"} {
		if err := os.MkdirAll(c.disk(dir), 0o755); err != nil {
			return nil, fmt.Errorf("lab: boot %s: %w", h.name, err)
		}
	}
	return c, c.Start(ctx)
}

// disk returns the path of a directory of the container, as seen from outside.
func (c *Container) disk(dir string) string {
	return filepath.Join(c.lab.dir, c.name+".disk", dir)
}

// launch starts systemd-nspawn on an overlay. The mount namespace removes the overlay when the container ends. The
// control groups are separate, because otherwise the systemd processes of two containers would share a control group if
// the machine outside does not run systemd.
const launch = `
name=$1 tree=$2 disk=$3; shift 3
for groups in /sys/fs/cgroup /sys/fs/cgroup/unified /sys/fs/cgroup/systemd; do
	[ -e "$groups"/cgroup.procs ] || continue
	mkdir -p "$groups/$name"
	echo $$ >"$groups/$name"/cgroup.procs
done
mount -t overlay -o "lowerdir=$tree,upperdir=$disk/changes,workdir=$disk/work" luna-lab "$disk"/root
exec systemd-nspawn "$@"
`

// Start boots a stopped or killed container again, and waits like Boot.
func (c *Container) Start(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, bootTime)
	defer cancel()
	argv := []string{
		"unshare", "--mount", "sh", "-euc", launch, "sh", c.namespace, c.tree, c.disk(""),
		"--boot", "--directory=" + c.disk("root"), "--machine=" + c.namespace, "--hostname=" + c.name,
		"--network-namespace-path=" + filepath.Join(namespaces, c.namespace),
		"--register=no", "--keep-unit", "--settings=no", "--quiet", "--kill-signal=SIGRTMIN+3",
		"--resolv-conf=off", "--timezone=off", "--link-journal=no", "--console=read-only",
		"--capability=CAP_NET_ADMIN", "--bind=" + c.disk("own") + ":" + dataDir,
	}
	for _, dir := range c.shares {
		argv = append(argv, "--bind-ro="+dir)
	}
	var err error
	if c.nspawn, err = c.Host.Start("container", argv...); err != nil {
		return err
	}
	if err := c.booted(ctx); err != nil {
		return fmt.Errorf("lab: boot %s: %w; its last lines:\n%s", c.name, err, tail(c.nspawn.log, 10))
	}
	return nil
}

// booted waits until systemd has started the services.
func (c *Container) booted(ctx context.Context) error {
	for {
		leader, state := c.findLeader(), ""
		if leader != 0 {
			c.leader = leader
			out, _ := c.Command(ctx, "systemctl", "is-system-running", "--wait").CombinedOutput() // the exit code is ignored, the output has the state
			state = strings.TrimSpace(string(out))
		}
		switch state {
		case "running":
			return nil
		case "degraded", "maintenance":
			failed, err := c.Run(ctx, "systemctl", "--failed", "--no-legend", "--plain")
			return errors.Join(fmt.Errorf("systemd is %s: failed: %s", state, failed), err)
		}
		select {
		case <-c.nspawn.done:
			return errors.New("it ended")
		case <-ctx.Done():
			return fmt.Errorf("not running (%s): %w", state, ctx.Err())
		case <-time.After(100 * time.Millisecond):
		}
	}
}

// findLeader returns the process ID of systemd, a child of systemd-nspawn, or 0.
func (c *Container) findLeader() int {
	pid := strconv.Itoa(c.nspawn.Pid())
	children, err := os.ReadFile(filepath.Join("/proc", pid, "task", pid, "children"))
	if err != nil {
		return 0
	}
	for child := range strings.FieldsSeq(string(children)) {
		program, err := os.Readlink(filepath.Join("/proc", child, "exe"))
		if leader, bad := strconv.Atoi(child); err == nil && bad == nil && filepath.Base(program) == "systemd" {
			return leader
		}
	}
	return 0
}

// Running reports whether the container runs.
func (c *Container) Running() bool { return c.nspawn != nil && c.nspawn.Running() }

// Command returns a command that runs a program in the container, as root with a clean environment. When the context
// ends, the process group is killed.
func (c *Container) Command(ctx context.Context, argv ...string) *exec.Cmd {
	args := append([]string{
		"--target", strconv.Itoa(c.leader), "--mount", "--uts", "--ipc", "--net", "--pid", "--cgroup", "--root", "--wd", "--",
		"env", "-i", "HOME=/root", "USER=root", "LANG=C.UTF-8", "DEBIAN_FRONTEND=noninteractive",
		"PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin",
	}, argv...)
	cmd := exec.CommandContext(ctx, "nsenter", args...)
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true, Pdeathsig: syscall.SIGKILL}
	cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) }
	cmd.WaitDelay = 5 * time.Second
	return cmd
}

// Run runs a program in the container and returns the trimmed output. If the program fails, the error is an
// [exec.ExitError] with the text from stderr.
func (c *Container) Run(ctx context.Context, argv ...string) (string, error) {
	var out, output bytes.Buffer
	cmd := c.Command(ctx, argv...)
	cmd.Stdout, cmd.Stderr = &out, &output
	err := cmd.Run()
	if err != nil {
		err = fmt.Errorf("lab: %s: %s: %w: %s", c.name, strings.Join(argv, " "), err, strings.TrimSpace(output.String()))
	}
	return strings.TrimSpace(out.String()), err
}

// Write writes a file in the container.
func (c *Container) Write(ctx context.Context, path, text string, mode os.FileMode) error {
	return c.fill(ctx, strings.NewReader(text), path, mode)
}

// Copy copies a file from the machine outside to the container.
func (c *Container) Copy(ctx context.Context, from, to string) error {
	f, err := os.Open(from)
	if err != nil {
		return fmt.Errorf("lab: copy to %s: %w", c.name, err)
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil {
		return fmt.Errorf("lab: copy to %s: %w", c.name, err)
	}
	return c.fill(ctx, f, to, info.Mode().Perm())
}

func (c *Container) fill(ctx context.Context, from io.Reader, to string, mode os.FileMode) error {
	cmd := c.Command(ctx, "install", "-D", "-m", strconv.FormatUint(uint64(mode), 8), "/dev/stdin", to)
	cmd.Stdin = from
	if output, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("lab: write %s on %s: %w: %s", to, c.name, err, output)
	}
	return nil
}

// SSHKey returns the path of the private key for root in every container of the lab.
func (c *Container) SSHKey() string { return filepath.Join(c.tree, "root/.ssh/id_ed25519") }

// SSH returns a command that runs in the container over SSH, from a different host. The parameter to is the address of
// the container.
func (c *Container) SSH(ctx context.Context, from *Host, to string, argv ...string) *exec.Cmd {
	return from.Command(ctx, append([]string{
		"ssh", "-i", c.SSHKey(), "-F", "none", "-o", "BatchMode=yes", "-o", "ConnectTimeout=10",
		"-o", "StrictHostKeyChecking=no", "-o", "UserKnownHostsFile=/dev/null", "-o", "LogLevel=ERROR", "root@" + to, "--",
	}, argv...)...)
}

// Stop shuts the container down and waits until the container has ended.
func (c *Container) Stop(ctx context.Context) error {
	if !c.Running() {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, haltTime)
	defer cancel()
	const halt = syscall.Signal(34 + 3) // SIGRTMIN+3 of glibc: see systemd(1)
	if err := unix.Kill(c.leader, halt); err != nil {
		return fmt.Errorf("lab: stop %s: %w", c.name, err)
	}
	select {
	case <-c.nspawn.done:
		return nil
	case <-ctx.Done():
		return fmt.Errorf("lab: stop %s: %w; its last lines:\n%s", c.name, ctx.Err(), tail(c.nspawn.log, 10))
	}
}

// Kill9 kills the processes in the container and waits until all have ended, like a power failure. The files are kept.
func (c *Container) Kill9() {
	c.nspawn.Kill9()
	if c.leader == 0 {
		return
	}
	_ = unix.Kill(c.leader, unix.SIGKILL) // the process may have ended
	// The process with ID 1 ends after every process in the container. The process can stay as a zombie.
	for end := time.Now().Add(closeTime); time.Now().Before(end); time.Sleep(5 * time.Millisecond) {
		stat, err := os.ReadFile(filepath.Join("/proc", strconv.Itoa(c.leader), "stat"))
		_, state, _ := strings.Cut(string(stat), ") ")
		if err != nil || strings.HasPrefix(state, "Z") {
			return
		}
	}
}

package host

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/clustervision/luna/installer/network"
	"github.com/clustervision/luna/installer/root"
	"github.com/clustervision/luna/installer/system"
	"github.com/clustervision/luna/plan"
	"github.com/clustervision/luna/plan/problem"
)

// WorkDir is the directory for the files of the installer in an initrd. It is not below the target, because the partscript
// mounts a file system there.
const WorkDir = "/run/luna"

// machine is the common part of both initrds.
type machine struct {
	Config
	target  *root.Target
	network *network.Network
	booted  network.Interface
}

func newMachine(cfg Config) (*machine, error) {
	target, err := root.New(cfg.Root, WorkDir, cfg.Log)
	return &machine{Config: cfg, target: target, network: network.New(cfg.Network, cfg.Log)}, err
}

func (m *machine) Target() *root.Target            { return m.target }
func (m *machine) Interface() network.Interface    { return m.booted }
func (m *machine) Cards() []network.Card           { return m.network.Cards() }
func (m *machine) HasCard(mac string) bool         { return network.HasCard(mac) }
func (m *machine) PreferNextCard()                 { m.network.PreferNextCard() }
func (m *machine) MountTmpfs(options string) error { return m.target.MountTmpfs(options) }
func (m *machine) CheckRoot() error                { return m.target.CheckMounted() }
func (m *machine) ReleaseRoot()                    { m.target.ForgetMounts() }
func (m *machine) Sync() error                     { return m.target.Settle() }

func (m *machine) Kernel() string {
	var uts unix.Utsname
	_ = unix.Uname(&uts) // cannot fail
	return unix.ByteSliceToString(uts.Release[:])
}

func (m *machine) Begin() error {
	_, err := m.target.Restore(nil)
	return err
}

func (m *machine) Connect(ctx context.Context) (err error) {
	if m.booted, err = m.network.Up(ctx); err != nil {
		return fmt.Errorf("network: %w", err)
	}
	return nil
}

func (m *machine) ConnectAlso(ctx context.Context, i plan.Interface) error {
	return m.network.Add(ctx, i.Name, i.Addresses, i.MTU)
}

func (m *machine) SetHostname(name string) {
	if err := unix.Sethostname([]byte(name)); err != nil {
		m.Log.Warn("cannot set the hostname", "hostname", name, "err", err)
	}
}

// LoadModules ignores the exit status of modprobe, which differs between the initrds for a module that is built in or missing.
func (m *machine) LoadModules(ctx context.Context, names []string) error {
	for _, name := range names {
		if hasModule(name) {
			continue
		}
		if out, _ := exec.CommandContext(ctx, "modprobe", name).CombinedOutput(); !hasModule(name) {
			return fmt.Errorf("the initrd cannot load the kernel module %s: %s", name, cmp.Or(strings.TrimSpace(string(out)), "the module is missing or disabled"))
		}
	}
	return nil
}

// hasModule reports whether the kernel has the file system or the driver of block devices with this name.
func hasModule(name string) bool {
	filesystems, _ := os.ReadFile("/proc/filesystems") // both files always exist
	devices, _ := os.ReadFile("/proc/devices")
	return slices.Contains(strings.Fields(string(filesystems)+string(devices)), name)
}

func (m *machine) Finish(ctx context.Context, p plan.Plan) (problems []problem.Problem, err error) {
	if err = m.target.WriteFstab(); err == nil && p.RootType == plan.RootTmpfs {
		err = m.target.WriteMemoryFstab()
	}
	if err != nil {
		return nil, err
	}
	return m.label(ctx)
}

// label labels the system for SELinux. A failure stops the installation only if the system would be unusable.
func (m *machine) label(ctx context.Context) (problems []problem.Problem, _ error) {
	selinux, active := system.ReadSELinux(m.target.Path, m.KernelOptions), system.KernelHasSELinux()
	if !selinux.Enabled() {
		return nil, nil
	}
	if selinux.Enforcing && !active {
		const text = "the image enforces SELinux, but the kernel runs without SELinux: add the kernel option security=selinux to the osimage"
		problems = append(problems, problem.New(problem.SELinux, problem.InKernel, text))
	}
	paths, onDisk, err := m.target.OwnFileSystems()
	if err != nil || !active && !onDisk { // a boot from the disk can have other kernel options
		return problems, err
	}
	m.Log.Info("labelling the system for SELinux")
	if err = selinux.Label(ctx, active, paths); err != nil && (!active || !selinux.Enforcing) {
		return append(problems, problem.New(problem.SELinux, problem.InLabels, err.Error())), nil
	}
	return problems, err
}

func (m *machine) CheckStart(ctx context.Context, programs ...string) error {
	return system.CheckStart(ctx, m.target.Path, programs...)
}

func (m *machine) Leave() {
	if err := system.HandOverNetwork(m.target.Path, m.network, m.booted); err != nil {
		m.Log.Warn("cannot remove the addresses of the installation", "err", err)
	}
}

func (m *machine) Restart() error {
	unix.Sync()
	return unix.Reboot(unix.LINUX_REBOOT_CMD_RESTART)
}

package disks

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"os/exec"
	"slices"
	"strings"
	"time"

	"github.com/clustervision/luna/internal/lists"
	"github.com/clustervision/luna/internal/sleep"
	"github.com/clustervision/luna/plan"
)

const (
	// lateTime is the longest wait for a disk. Controllers report their disks one by one, and disks may have to spin up.
	lateTime = time.Minute
	// quietTime is the time without a new disk after which the list of disks counts as complete.
	quietTime = 3 * time.Second
)

// Machine is the machine whose disks are prepared.
type Machine struct {
	List        func() ([]Disk, error)
	UEFI        bool
	Late, Quiet time.Duration // see lateTime and quietTime
	Log         *slog.Logger
}

// Local returns the machine that runs the installer.
func Local(log *slog.Logger) Machine {
	_, err := os.Stat("/sys/firmware/efi")
	return Machine{List: func() ([]Disk, error) { return List("/") }, UEFI: err == nil, Late: lateTime, Quiet: quietTime, Log: log}
}

// Check waits for the disks and returns their layout. Check does not write to a disk. An error of the type *Refusal lists the disks.
func (m Machine) Check(ctx context.Context, p plan.Disks, rootSize int64) (*Layout, error) {
	if missing := m.missingTools(ctx, p); missing != nil {
		return nil, &Refusal{Reasons: []string{"the osimage lacks " + strings.Join(missing, ", and ")}, final: true}
	}
	var layout *Layout
	var result error
	var names []string
	for start, changed := time.Now(), (time.Time{}); ; {
		settle(ctx)
		disks, err := m.List()
		if err != nil {
			return nil, err
		}
		if now := namesOf(disks); changed.IsZero() || !slices.Equal(now, names) {
			names, changed = now, time.Now()
			layout, result = Plan(p, inspectAll(ctx, p, disks), rootSize)
			m.Log.Info("found the disks", "disks", strings.Join(names, " "))
			continue // the inspection takes time
		}
		refusal := &Refusal{}
		isIncomplete := errors.As(result, &refusal) && refusal.missing || result == nil && layout.lacksDisk
		if !isIncomplete && time.Since(changed) >= m.Quiet || time.Since(start) >= m.Late {
			return layout, result
		}
		if sleep.For(ctx, min(m.Quiet/3, time.Second)) != nil {
			return nil, context.Cause(ctx)
		}
	}
}

// HasSystem reports whether the disks have a finished installation of any node, which no request replaces.
func (m Machine) HasSystem(ctx context.Context, p plan.Disks) bool {
	p.Adopt = true
	if !p.Guarded {
		m.Late = m.Quiet // the missing disks may need the prescript
	}
	l, err := m.Check(ctx, p, 0)
	if r, ok := errors.AsType[*Refusal](err); ok {
		return r.request
	}
	return err == nil && l.Found
}

func namesOf(disks []Disk) []string {
	return lists.Map(disks, func(d Disk) string { return d.Name })
}

// inspectAll reads the local disks and the disks that a set matches. A read from a passive path of a SAN could hang.
func inspectAll(ctx context.Context, p plan.Disks, disks []Disk) []Disk {
	for i, d := range disks {
		if mismatch(plan.DiskMatch{}, d) == "" || matchesAny(p.Sets, d) {
			disks[i] = inspectDevice(ctx, d, p.Owner)
		}
	}
	return disks
}

// missingTools returns the programs, boot loaders and kernel modules that the installation would miss.
func (m Machine) missingTools(ctx context.Context, p plan.Disks) (missing []string) {
	programs, modules := plan.DiskPrograms(p.Sets), []string{}
	lacks := func(tool string) { missing = append(missing, fmt.Sprintf("%s (%s)", tool, plan.DiskPackages[tool])) }
	if slices.ContainsFunc(p.Sets, plan.DiskSet.HasRoot) {
		loader := plan.ToolGRUBBIOS
		if m.UEFI {
			loader, programs, modules = plan.ToolGRUBUEFI, append(programs, plan.ToolFAT), append(modules, "vfat")
		}
		if p.Tools != nil && !slices.Contains(p.Tools, loader) {
			lacks(loader)
		}
	}
	for _, program := range programs {
		if _, err := exec.LookPath(program); err != nil {
			lacks(program)
		}
	}
	for _, s := range p.Sets {
		for _, v := range s.Volumes {
			modules = append(modules, v.FileSystem, v.RAID)
		}
	}
	for _, module := range slices.Compact(slices.Sorted(slices.Values(modules))) {
		if module != "" && module != plan.Swap && !loadModule(ctx, module) {
			missing = append(missing, "the kernel module "+module)
		}
	}
	return missing
}

// loadModule reports whether the kernel has a file system or a level of RAID, after an attempt to load its module.
func loadModule(ctx context.Context, name string) bool {
	_ = exec.CommandContext(ctx, "modprobe", name).Run() // the kernel may have the module built in
	filesystems, _ := os.ReadFile("/proc/filesystems")
	levels, _ := os.ReadFile("/proc/mdstat") // missing without md
	return slices.Contains(strings.Fields(string(filesystems)), name) || strings.Contains(string(levels), "["+name+"]")
}

// settle waits until udev has handled all devices. The result is ignored: udev may be absent, or a device may hang.
func settle(ctx context.Context) { _ = exec.CommandContext(ctx, "udevadm", "settle").Run() }

// run runs a tool. mdadm creates its devices itself, because the initrd has no udev rules for RAID.
func run(ctx context.Context, program string, args ...string) (string, error) {
	cmd := exec.CommandContext(ctx, program, args...)
	cmd.Env = append(os.Environ(), "MDADM_NO_UDEV=1", "LC_ALL=C")
	out, err := cmd.CombinedOutput()
	if err != nil {
		return "", fmt.Errorf("%s %s: %w: %s", program, strings.Join(args, " "), err, printable(out))
	}
	return string(out), nil
}

package boottest

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"regexp"
	"runtime"
	"slices"
	"strings"

	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/boot/method"
	"github.com/clustervision/luna/image/qemu"
	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/plan"
)

const (
	mib = 1 << 20
	gib = 1 << 30
	// maxDisks is the number of disks for which the PCI bus of the machine has slots.
	maxDisks = 12
	// scriptDisk is the size of a disk that a script names.
	scriptDisk = 1024 * gib
)

// hardware is the virtual machine for a group.
type hardware struct {
	qemu.Machine
	Sizes []int64 // of Disks

	layout  string // the field disks for this machine, or ""
	written int64  // bytes that the installation writes to all disks
}

var mentionsUEFI = regexp.MustCompile(`(?i)\b(u?efi|esp)\b|efibootmgr`)

func hardwareFor(g inventory.Group, v inventory.ImageVersion, o api.TestOptions) (hardware, error) {
	h := hardware{Name: ownName, Arch: cmp.Or(v.Arch, runtime.GOARCH), Tap: "test0", Variables: "variables"}
	root := method.Root(g.GroupSettings)
	work := method.Work(&g).Scripts()
	scripts := work.Pre + "\n" + work.Part + "\n" + work.Post
	installsUEFI := root == plan.RootDisk && slices.Contains(v.DiskTools, plan.ToolGRUBUEFI) || root == plan.RootScript && mentionsUEFI.MatchString(scripts)
	card := cardOf(g)
	h.OnlyIPv6 = card.Network4 == 0 && card.Network6 != 0
	needsUEFI := h.Arch == qemu.ARM64 || g.Chain() != "" || installsUEFI || h.OnlyIPv6
	h.UEFI = o.Firmware != api.FirmwareBIOS && (o.Firmware != "" || needsUEFI)
	h.SecureBoot = h.UEFI && g.Chain() != "" && o.Firmware != api.FirmwareInsecure

	imageDir := v.UnpackedSize + v.UnpackedSize/4
	h.addScriptDisks(scripts)
	scriptWritesRoot := root == plan.RootScript && !strings.Contains(work.Part, "tmpfs")
	if root == plan.RootScript && h.Disks == nil { // the script may search its disk
		h.addScriptDisks("/dev/sda")
	}
	sets, _ := method.DiskSets(g.GroupSettings)
	h.addDiskLayout(sets, imageDir+v.Root.Size)
	memory := gib + 4*v.Initrd.Size
	switch {
	case method.IsCompressed(&g, &v):
		memory += v.CompressedRoot.Size
	case scriptWritesRoot:
		h.written = int64(len(h.Disks)) * (imageDir + v.Root.Size)
	case root != plan.RootDisk:
		memory += imageDir + v.Root.Size
	}
	h.MemoryMiB = cmp.Or(o.MemoryMiB, int((memory/mib+255)/256*256))
	switch {
	case h.Arch != qemu.AMD64 && h.Arch != qemu.ARM64:
		return h, fmt.Errorf("the test has no machine for the architecture %s", h.Arch)
	case h.Arch == qemu.ARM64 && !h.UEFI:
		return h, errors.New("an arm64 machine has no BIOS: choose the firmware uefi")
	case len(h.Disks) > maxDisks:
		return h, fmt.Errorf("group '%s' needs %d disks, and the machine has at most %d: test another group", g.Name, len(h.Disks), maxDisks)
	}
	return h, nil
}

var diskName = regexp.MustCompile(`/dev/(?:(sd|vd)([a-z])|nvme(\d)n1)`)

// addScriptDisks adds the disks that scripts name. Linux names the disks of a bus in their order.
func (h *hardware) addScriptDisks(scripts string) {
	count := map[string]int{}
	for _, name := range diskName.FindAllStringSubmatch(scripts, -1) {
		bus := map[string]string{"sd": qemu.SCSI, "vd": qemu.Virtio, "": qemu.NVMe}[name[1]]
		index := strings.Index("abcdefghijklmnopqrstuvwxyz", name[2]) + strings.Index("0123456789", name[3])
		for ; count[bus] <= index; count[bus]++ {
			h.Disks = append(h.Disks, qemu.Disk{Bus: bus, Serial: fmt.Sprint(bus, count[bus])})
			h.Sizes = append(h.Sizes, scriptDisk)
		}
	}
}

// addDiskLayout adds one or two disks for each set, and a layout that selects these disks. No partition is much larger than
// the image, because the first copy of a large RAID would take hours.
func (h *hardware) addDiskLayout(sets []plan.DiskSet, image int64) {
	for i, set := range sets {
		count := max(1, min(set.Count, 2))
		size := int64(gib)
		partitions := ""
		for _, v := range set.Volumes {
			if v.RAID != "" {
				count = 2
			}
			v.Size = min(cmp.Or(v.Size, scriptDisk), image+2*gib)
			size += v.Size
			partitions += "    - " + volumeText(v) + "\n"
		}
		h.layout += fmt.Sprintf("- match: {serial: 'set%d-*'}\n  count: %d\n  partitions:\n%s", i, count, partitions)
		for n := range count {
			h.Disks = append(h.Disks, qemu.Disk{Bus: qemu.Virtio, Serial: fmt.Sprintf("set%d-%d", i, n)})
			h.Sizes = append(h.Sizes, size/mib*mib)
			if set.HasRoot() {
				h.written += image
			}
		}
	}
}

func volumeText(v plan.Volume) string {
	text := fmt.Sprintf("{filesystem: %s, size: %dM, raid: %s", v.FileSystem, v.Size/mib, cmp.Or(strings.TrimPrefix(v.RAID, "raid"), "none"))
	for _, field := range [][2]string{{"mount", v.Mount}, {"options", v.Options}, {"mode", v.Mode}} {
		if field[1] != "" {
			text += fmt.Sprintf(", %s: %q", field[0], field[1])
		}
	}
	if v.Preserve {
		text += ", keep: true"
	}
	return text + "}"
}

// selectCPU selects KVM if it works. The emulated CPU has the level x86-64-v3, which RHEL 10 needs.
func (h *hardware) selectCPU(ctx context.Context, kernel string) error {
	h.Cores = min(2, runtime.NumCPU())
	h.KVM = h.HasKVM(ctx)
	if h.KVM || h.Arch != qemu.AMD64 {
		return nil
	}
	h.CPU = qemu.LevelV3
	if needsAVX.MatchString(kernel) && h.LacksAVX(ctx) {
		return fmt.Errorf("the image with the kernel %s needs a CPU with AVX, which QEMU emulates only since version 7.2: test on a head with KVM or with a newer QEMU", kernel)
	}
	return nil
}

// needsAVX matches the kernels of the RHEL family since version 10. The builds of AlmaLinux for older CPUs end with _v2.
var needsAVX = regexp.MustCompile(`\.el[1-9]\d.*\.x86_64($|\+)`)

func (h hardware) describe(root string) string {
	firmware, speed := "BIOS", "emulation"
	if h.UEFI {
		firmware = "UEFI"
	}
	if h.SecureBoot {
		firmware += " with Secure Boot"
	}
	if h.KVM {
		speed = "KVM"
	}
	return fmt.Sprintf("root=%s, %s, %d MiB, %s", root, firmware, h.MemoryMiB, speed)
}

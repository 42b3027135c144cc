package boot

import (
	"debug/pe"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// Arch is the processor and firmware of a machine, as in DHCP option 93. The numbers are from the IANA registry
// "Processor Architecture Types" (RFC 4578 §2.1, RFC 5970 §3.3).
type Arch uint16

// The architectures that Luna distinguishes.
const (
	ArchBIOS           Arch = 0     // x86 with a BIOS
	ArchX86            Arch = 6     // 32-bit x86 with UEFI
	ArchX64            Arch = 7     // x86-64 with UEFI, on most machines
	ArchX64Alt         Arch = 9     // x86-64 with UEFI, on machines that follow RFC 4578 without its erratum
	ArchARM64          Arch = 11    // arm64 with UEFI
	ArchOPAL           Arch = 14    // OpenPOWER with petitboot, which reads the pxelinux configuration from DHCP option 209 and must get no boot file name
	ArchX86HTTP        Arch = 15    // 32-bit x86, UEFI HTTP boot
	ArchX64HTTP        Arch = 16    // x86-64, UEFI HTTP boot
	ArchX64AltHTTP     Arch = 17    // x86-64, UEFI HTTP boot, on machines that use ArchX64Alt
	ArchARM64HTTP      Arch = 19    // arm64, UEFI HTTP boot
	ArchBIOSHTTP       Arch = 20    // x86 with a BIOS, HTTP boot
	ArchUBootARM64     Arch = 22    // arm64 with U-Boot, which also runs EFI programs
	ArchUBootARM64HTTP Arch = 24    // arm64 with U-Boot, HTTP boot
	ArchUBootOld       Arch = 0x100 // arm with U-Boot, from before U-Boot had a number in the registry
	ArchRISCV64        Arch = 27    // 64-bit RISC-V with UEFI
	ArchRISCV64HTTP    Arch = 28    // 64-bit RISC-V, UEFI HTTP boot
	ArchLoong64        Arch = 39    // 64-bit LoongArch with UEFI
	ArchLoong64HTTP    Arch = 40    // 64-bit LoongArch, UEFI HTTP boot
)

// Platform is a group of architectures that run the same builds of iPXE.
type Platform struct {
	Name     string // for messages
	Arches   []Arch
	Loader   string   // name under which every head serves its best loader for the platform
	packages string   // packages of distributions that contain a loader for the platform
	machine  uint16   // processor in the PE header of the loaders ("Machine Types" in Microsoft's PE specification); 0: no PE header
	loaders  []loader // the preferred one first
}

// loader is a build of iPXE.
type loader struct {
	name  string   // under which heads serve the loader
	files []string // file names in the distributions, relative to the directories of FindLoaders
}

// Platforms lists the platforms with their loaders.
//
// undionly.kpxe and snponly.efi use the network driver of the firmware. They are preferred for three reasons.
// The driver has just loaded a file, so it works on this NIC. The drivers inside ipxe.efi are old: of 2019 in
// Debian 12. And the files are small, which matters for TFTP. They open only the NIC from which the machine
// booted. ipxe.efi and ipxe.pxe are for distributions that have no other loader.
//
// The file names differ by distribution. Debian 12 has loaders for x86 only, in /usr/lib/ipxe and /boot. Debian
// 13 also has ipxe-amd64.efi, ipxe-arm64.efi, ipxe-riscv64.efi and ipxe-loong64.efi, and Ubuntu has
// ipxe-arm64.efi. The RHEL family has ipxe-snponly-x86_64.efi and arm64-efi/snponly.efi in /usr/share/ipxe.
//
// luna_undionly.kpxe and luna_ipxe.efi are names of Luna 1.2. Sites with their own DHCP server have these names
// in dhcpd.conf.
var Platforms = []Platform{
	{
		Name: "x86 with a BIOS", Arches: []Arch{ArchBIOS, ArchBIOSHTTP}, Loader: "luna_undionly.kpxe", packages: packagesX86,
		loaders: []loader{{"undionly.kpxe", []string{"undionly.kpxe"}}, {"ipxe.pxe", []string{"ipxe.pxe"}}},
	},
	uefi("x86-64 with UEFI", "", packagesX86, pe.IMAGE_FILE_MACHINE_AMD64, ArchX64, ArchX64Alt, ArchX64HTTP, ArchX64AltHTTP),
	uefi("arm64 with UEFI or U-Boot", "-arm64", packagesARM64, pe.IMAGE_FILE_MACHINE_ARM64,
		ArchARM64, ArchARM64HTTP, ArchUBootARM64, ArchUBootARM64HTTP, ArchUBootOld),
	uefi("32-bit x86 with UEFI", "-i386", "", pe.IMAGE_FILE_MACHINE_I386, ArchX86, ArchX86HTTP),
	uefi("64-bit RISC-V with UEFI", "-riscv64", "ipxe (Debian 13)", pe.IMAGE_FILE_MACHINE_RISCV64, ArchRISCV64, ArchRISCV64HTTP),
	uefi("64-bit LoongArch with UEFI", "-loong64", "ipxe (Debian 13)", pe.IMAGE_FILE_MACHINE_LOONGARCH64, ArchLoong64, ArchLoong64HTTP),
}

const (
	packagesX86   = "ipxe (Debian, Ubuntu) or ipxe-bootimgs-x86 (RHEL family)"
	packagesARM64 = "ipxe (Debian 13, Ubuntu; the package of Debian 12 has no loader for arm64) or ipxe-bootimgs-aarch64 (RHEL family)"
)

// uefi returns a platform with UEFI. The names of its loaders end with the suffix. Several names of files are tried, and
// runs rejects files for other processors.
func uefi(name, suffix, packages string, machine uint16, arches ...Arch) Platform {
	processor := strings.TrimPrefix(suffix, "-")
	redhat := map[string]string{"": "x86_64", "arm64": "aarch64"}[processor]
	files := func(kind string) []string {
		return []string{
			kind + suffix + ".efi", processor + "-efi/" + kind + ".efi", "ipxe-" + kind + "-" + redhat + ".efi",
			kind + "-" + redhat + ".efi", kind + "-amd64.efi", kind + ".efi",
		}
	}
	return Platform{
		Name: name, Arches: arches, Loader: "luna_ipxe" + suffix + ".efi", packages: packages, machine: machine,
		loaders: []loader{{"snponly" + suffix + ".efi", files("snponly")}, {"ipxe" + suffix + ".efi", files("ipxe")}},
	}
}

// platform returns the platform of an architecture. ok is false if no build of iPXE runs on the architecture.
func (a Arch) platform() (p Platform, ok bool) {
	i := slices.IndexFunc(Platforms, func(p Platform) bool { return slices.Contains(p.Arches, a) })
	if i < 0 {
		return Platform{}, false
	}
	return Platforms[i], true
}

// Supported reports whether Luna knows a loader for the architecture.
func (a Arch) Supported() bool {
	_, ok := a.platform()
	return ok
}

// Describe returns the name of the architecture's platform with the number of DHCP option 93.
func (a Arch) Describe() string {
	if p, ok := a.platform(); ok {
		return fmt.Sprintf("%s (%d)", p.Name, uint16(a))
	}
	return fmt.Sprintf("an unsupported architecture (%d)", uint16(a))
}

// InstallHint returns instructions for installing a loader for the architecture on a head.
func (a Arch) InstallHint() string {
	p, ok := a.platform()
	if !ok {
		return "Luna has no loader for it"
	}
	own := fmt.Sprintf("put a build of iPXE for it into a directory of ipxe-dir, as %s", p.loaders[0].name)
	if p.packages == "" {
		return own
	}
	return fmt.Sprintf("install the package %s, or %s", p.packages, own)
}

// Loaders maps the names of the loaders that are installed on this head to the paths of their files.
type Loaders map[string]string

// FindLoaders searches the directories for loaders, and prefers the first directories. A file for another
// processor is ignored: on an arm64 head, /boot/ipxe.efi is for arm64.
func FindLoaders(dirs ...string) Loaders {
	found := Loaders{}
	for _, p := range Platforms {
		for _, l := range p.loaders {
			if path, ok := p.find(l, dirs); ok {
				found[l.name] = path
			}
		}
	}
	found.findSigned(dirs)
	return found
}

func (p Platform) find(l loader, dirs []string) (path string, ok bool) {
	for _, dir := range dirs {
		for _, file := range l.files {
			path := filepath.Join(dir, file)
			if p.runs(path) {
				return path, true
			}
		}
	}
	return "", false
}

// runs reports whether the file is a loader for the platform's processor.
func (p Platform) runs(path string) bool {
	if p.machine == 0 {
		info, err := os.Stat(path)
		return err == nil && info.Mode().IsRegular()
	}
	f, err := pe.Open(path)
	if err != nil {
		return false
	}
	defer f.Close()
	return f.Machine == p.machine
}

// For returns the name of the best installed loader for the architecture. ok is false if no loader is installed,
// or if the architecture does not run iPXE.
func (l Loaders) For(arch Arch) (name string, ok bool) {
	p, _ := arch.platform()
	return l.best(p)
}

func (l Loaders) best(p Platform) (name string, ok bool) {
	for _, k := range p.loaders {
		if l[k.name] != "" {
			return k.name, true
		}
	}
	return "", false
}

// lookup returns the path of the loader with the name, which can also be a Platform.Loader.
func (l Loaders) lookup(name string) (path string, ok bool) {
	for _, p := range Platforms {
		if p.Loader == name {
			name, _ = l.best(p)
			break
		}
	}
	path = l[name]
	return path, path != "" && !strings.HasPrefix(name, signedKeys)
}

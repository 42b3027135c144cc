package qemu

import (
	"context"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"regexp"
	"runtime"
	"strings"
	"time"
)

// system has the installed packages. Tests replace it.
var system = os.DirFS("/")

func exists(path string) bool {
	_, err := fs.Stat(system, path[1:])
	return err == nil
}

// Check names the package that the machine needs and that is not installed.
func (m Machine) Check() error {
	if _, err := m.program(); err != nil || !m.UEFI {
		return err
	}
	_, err := m.flash()
	return err
}

func (m Machine) program() (string, error) {
	name, debian := "qemu-system-x86_64", "qemu-system-x86"
	if m.Arch == ARM64 {
		name, debian = "qemu-system-aarch64", "qemu-system-arm"
	}
	if path, err := exec.LookPath(name); err == nil {
		return path, nil
	}
	if m.Arch != runtime.GOARCH {
		return "", fmt.Errorf("QEMU for %s is missing: install the package %s (Debian, Ubuntu). The RHEL family has QEMU only for its own architecture", m.Arch, debian)
	}
	const rhel = "/usr/libexec/qemu-kvm"
	if exists(rhel) {
		return rhel, nil
	}
	return "", fmt.Errorf("QEMU is missing: install the package %s (Debian, Ubuntu) or qemu-kvm-core (RHEL family)", debian)
}

// flash is a build of UEFI with its first variables.
type flash struct {
	arch       string
	secureBoot bool
	code, vars string
	smm        bool // the build protects its variables with the system management mode
}

// flashes has the paths of Debian, and then those of RHEL. On arm64, RHEL has links with the names of Debian.
var flashes = []flash{
	{AMD64, false, "/usr/share/OVMF/OVMF_CODE_4M.fd", "/usr/share/OVMF/OVMF_VARS_4M.fd", false},
	{AMD64, true, "/usr/share/OVMF/OVMF_CODE_4M.ms.fd", "/usr/share/OVMF/OVMF_VARS_4M.ms.fd", true},
	{ARM64, false, "/usr/share/AAVMF/AAVMF_CODE.fd", "/usr/share/AAVMF/AAVMF_VARS.fd", false},
	{ARM64, true, "/usr/share/AAVMF/AAVMF_CODE.ms.fd", "/usr/share/AAVMF/AAVMF_VARS.ms.fd", false},
	{AMD64, false, "/usr/share/edk2/ovmf/OVMF_CODE.secboot.fd", "/usr/share/edk2/ovmf/OVMF_VARS.fd", true},
	{AMD64, true, "/usr/share/edk2/ovmf/OVMF_CODE.secboot.fd", "/usr/share/edk2/ovmf/OVMF_VARS.secboot.fd", true},
}

func (m Machine) flash() (flash, error) {
	for _, f := range flashes {
		if f.arch == m.Arch && f.secureBoot == m.SecureBoot && exists(f.code) && exists(f.vars) {
			return f, nil
		}
	}
	packages := "ovmf (Debian, Ubuntu) or edk2-ovmf (RHEL family)"
	if m.Arch == ARM64 {
		packages = "qemu-efi-aarch64 (Debian, Ubuntu) or edk2-aarch64 (RHEL family, without Secure Boot)"
	}
	return flash{}, fmt.Errorf("the UEFI firmware for QEMU is missing: install the package %s", packages)
}

// firmware returns the arguments for the firmware.
func (m Machine) firmware() (args []string, _ error) {
	if !m.UEFI {
		return []string{"-boot", "reboot-timeout=3000"}, nil // restart 3 s after all boot devices have failed
	}
	f, err := m.flash()
	if err != nil {
		return nil, err
	}
	if f.smm {
		args = []string{"-machine", "smm=on", "-global", "driver=cfi.pflash01,property=secure,value=on"}
	}
	unused := "IPv6Support" // OVMF would wait for minutes in a family without a boot server
	if m.OnlyIPv6 {
		unused = "IPv4Support"
	} else if m.HTTPOverIPv6 {
		unused = "IPv6PXESupport"
	}
	args = append(args, "-drive", "if=pflash,format=raw,readonly=on,file="+f.code,
		"-drive", "if=pflash,format=raw,file="+optionValue(m.Variables),
		"-global", "virtio-net-pci.romfile=", // otherwise iPXE replaces the PXE client of OVMF
		"-fw_cfg", "name=opt/org.tianocore/"+unused+",string=n")
	if _, err := os.Stat(m.Variables); err == nil {
		return args, nil
	}
	vars, err := fs.ReadFile(system, f.vars[1:])
	if err != nil {
		return nil, err
	}
	return args, os.WriteFile(m.Variables, vars, 0o600)
}

var virtualization = regexp.MustCompile(`(?m)^flags\s*:.* (vmx|svm)\b`)

// HasKVM reports whether the processor can run the machine. /dev/kvm alone is no proof: without the extensions of the
// processor, some kernels interpret each instruction, which is slower than the emulation of QEMU.
func (m Machine) HasKVM(ctx context.Context) bool {
	cpu, err := fs.ReadFile(system, "proc/cpuinfo")
	if err != nil || m.Arch != runtime.GOARCH || m.Arch == AMD64 && !virtualization.Match(cpu) {
		return false
	}
	args, err := Machine{Arch: m.Arch, KVM: true, MemoryMiB: 128}.board()
	if err != nil {
		return false
	}
	if f, err := m.flash(); err == nil && m.UEFI && f.smm {
		args = append(args, "-machine", "smm=on")
	}
	ctx, cancel := context.WithTimeout(ctx, 10*time.Second)
	defer cancel()
	probe := exec.CommandContext(ctx, args[0], append(args[1:], "-S", "-monitor", "stdio")...)
	probe.Stdin = strings.NewReader("quit\n")
	return probe.Run() == nil
}

// LacksAVX reports whether QEMU is known to be older than 7.2, the first version that emulates AVX.
func (m Machine) LacksAVX(ctx context.Context) bool {
	program, err := m.program()
	if err != nil {
		return false
	}
	out, _ := exec.CommandContext(ctx, program, "-version").Output() // the start of the machine reports an error
	var major, minor int
	_, err = fmt.Sscanf(string(out), "QEMU emulator version %d.%d", &major, &minor)
	return err == nil && (major < 7 || major == 7 && minor < 2)
}

package imagecheck

import (
	"debug/pe"
	"fmt"
	"os"
	"path"
	"slices"
	"strings"
)

// maxProgram is the number of bytes that are read from a boot loader or a kernel.
const maxProgram = 256 << 20

// Signed describes the signed programs of an image directory. The loaders are paths on this machine, or "".
type Signed struct {
	Arch                   string // x64 or aa64
	Shim, GRUB, MokManager string
	Problem                string // why Shim or GRUB is missing, with the remedy
	NoHTTP                 bool   // GRUB can load files only by TFTP
	LinuxEFI               bool   // GRUB has the commands linuxefi and initrdefi
	UnsignedKernel         bool
}

// efiArch has the names of a processor in the paths of boot loaders.
type efiArch struct {
	machine                  uint16 // in the PE header
	efi, grub, uname, debian string
}

var (
	efiX64  = efiArch{pe.IMAGE_FILE_MACHINE_AMD64, "x64", "x86_64", "x86_64", "amd64"}
	efiAA64 = efiArch{pe.IMAGE_FILE_MACHINE_ARM64, "aa64", "arm64", "aarch64", "arm64"}
)

// The paths of Debian and Ubuntu, of the RHEL family, and of SUSE. The files of packages come before their copies on the EFI
// system partition, which can be older. The GRUB for disks of Debian and Ubuntu does not read its configuration from the network.
var (
	shimPaths = []string{
		"/usr/lib/shim/shim{efi}.efi.signed", "/usr/lib/shim/shim{efi}.efi.signed.latest",
		"/usr/share/efi/{uname}/shim.efi", "/usr/lib64/efi/shim.efi",
		"/usr/lib/efi/shim/*/EFI/*/shim{efi}.efi", "/usr/lib/bootupd/updates/EFI/*/shim{efi}.efi", "/boot/efi/EFI/*/shim{efi}.efi",
	}
	grubPaths = []string{
		"/usr/lib/grub/{grub}-efi-signed/grubnet{efi}.efi.signed",
		"/usr/share/efi/{uname}/grub.efi", "/usr/share/grub2/{grub}-efi/grub.efi", "/usr/lib64/efi/grub.efi",
		"/usr/lib/efi/grub2/*/EFI/*/grub{efi}.efi", "/usr/lib/bootupd/updates/EFI/*/grub{efi}.efi", "/boot/efi/EFI/*/grub{efi}.efi",
	}
	mokManagerPaths = []string{
		"/usr/lib/shim/mm{efi}.efi.signed", "/usr/lib/shim/mm{efi}.efi",
		"/usr/share/efi/{uname}/MokManager.efi", "/usr/lib64/efi/MokManager.efi",
		"/usr/lib/efi/shim/*/EFI/*/mm{efi}.efi", "/usr/lib/bootupd/updates/EFI/*/mm{efi}.efi", "/boot/efi/EFI/*/mm{efi}.efi",
	}
)

// FindSigned finds the shim and the signed GRUB of an image directory. kernel is the path on this machine of the kernel as nodes load it.
func FindSigned(dir, kernel string) Signed {
	t := imageDir(dir)
	content := readStart(kernel, maxProgram)
	arch := efiX64
	if ArchitectureOf(kernel) == efiAA64.debian {
		arch = efiAA64
	}
	k := parseEFI(kernel, content)
	s := Signed{Arch: arch.efi, UnsignedKernel: k == nil || !k.isSigned()}
	names := strings.NewReplacer("{efi}", arch.efi, "{grub}", arch.grub, "{uname}", arch.uname, "{debian}", arch.debian)
	find := func(patterns []string) (*efiProgram, string) {
		for _, pattern := range patterns {
			for _, name := range t.glob("/", names.Replace(pattern)[1:]) {
				file, _ := t.find(name)
				if p := parseEFI(name, readStart(file, maxProgram)); p != nil && p.Machine == arch.machine && p.isSigned() {
					return p, file
				}
			}
		}
		return nil, ""
	}
	packages := packagesOf(t)
	where := " in the image"
	if t.isRHEL() { // a copy of a system can lack the files in /boot/efi
		where += " (with dnf reinstall if already installed)"
	}
	shim, shimFile := find(shimPaths)
	if shim == nil {
		s.Problem = names.Replace("the tree has no signed shim: install " + packages.shim + " and " + packages.grub + where)
		return s
	}
	s.Shim = shimFile
	_, s.MokManager = find(mokManagerPaths)
	grub, grubFile := find(grubPaths)
	if grub == nil {
		s.Problem = names.Replace("the tree has no signed GRUB: install " + packages.grub + where)
		return s
	}
	switch modules, why := grub.grubModules(), revoked(shim, grub); {
	case why != "":
		s.Problem = fmt.Sprintf("the shim of the tree refuses %s, which has %s: update %s in the image", grub.path, why, names.Replace(packages.grub))
	case !modules["tftp"]:
		s.Problem = fmt.Sprintf("%s has no module tftp, so it cannot boot from the network: update %s in the image", grub.path, names.Replace(packages.grub))
	default:
		s.GRUB = grubFile
		s.NoHTTP = !modules["http"]
		s.LinuxEFI = modules["linuxefi"]
	}
	return s
}

// moduleKeys has the usual places of private keys that sign modules: those of DKMS 3 and 2.8, of Ubuntu, and of akmods.
var moduleKeys = []string{"/var/lib/dkms/mok.key", "/root/mok.priv", "/var/lib/shim-signed/mok/MOK.priv", "/etc/pki/akmods/private/*.priv"}

// signingKeys finds the private keys that a version would carry to the nodes. The remedy leaves an empty file, because DKMS
// replaces a missing key and its certificate.
func (c checker) signingKeys() string {
	configured := strings.NewReplacer("$kernelver", c.KernelVersion, "${kernelver}", c.KernelVersion).Replace(c.imageDir.dkmsSetting("mok_signing_key"))
	var keys []string
	for _, name := range append(c.files(moduleKeys...), configured) {
		file, _ := c.imageDir.find(name)
		if hasContent := len(readStart(file, 1)) > 0; hasContent && !slices.Contains(keys, file) {
			keys = append(keys, file)
		}
	}
	if keys == nil {
		return ""
	}
	return "the image has a private key for signing modules, so root on any node can sign modules for all machines that trust the key: " +
		"keep a copy outside the image, and run 'truncate -s 0 " + strings.Join(keys, " ") + "'. docs/secure-boot.md shows how to sign with the copy"
}

// glob returns the paths below dir for a pattern in which * stands for a whole name. The paths may not exist.
func (t imageDir) glob(dir, pattern string) (names []string) {
	before, after, ok := strings.Cut(pattern, "*/")
	dir = path.Join(dir, before)
	if !ok {
		return []string{dir}
	}
	file, _ := t.find(dir)
	entries, _ := os.ReadDir(file)
	for _, e := range entries {
		names = append(names, t.glob(path.Join(dir, e.Name()), after)...)
	}
	return names
}

package imagecheck

import (
	"io/fs"
	"os"
	"slices"
	"strings"

	"github.com/clustervision/luna/plan"
)

// DiskTools returns what an image directory has of the tools that disk layouts can need.
func DiskTools(dir string) (found []string) {
	t := imageDir(dir)
	for _, program := range []string{"blkid", "mdadm", "mkfs.ext4", "mkfs.xfs", plan.ToolFAT, "mkswap"} {
		if t.hasCommand(program) {
			found = append(found, program)
		}
	}
	has := func(patterns ...string) bool {
		return slices.ContainsFunc(patterns, func(pattern string) bool {
			names, _ := fs.Glob(os.DirFS(dir), pattern) // the patterns are valid
			return len(names) > 0
		})
	}
	hasModules := func(platform string) bool {
		return t.hasCommand("grub-install", "grub2-install") && has("usr/lib/grub*/"+platform+"/kernel.img", "usr/share/grub2/"+platform+"/kernel.img")
	}
	if hasModules("i386-pc") {
		found = append(found, plan.ToolGRUBBIOS)
	}
	hasUEFI := hasModules("*64-efi")
	if t.isRHEL() { // its grub2-install refuses UEFI
		hasUEFI = t.hasPackagedGRUB()
	}
	if hasUEFI {
		found = append(found, plan.ToolGRUBUEFI)
	}
	if has("usr/lib/shim/shim*64.efi.signed*") && has("usr/lib/grub/*-efi-signed/grub*64.efi.signed") || has("boot/efi/EFI/*/shim*64.efi") || t.hasCommand("shim-install") {
		found = append(found, plan.ToolShim)
	}
	return found
}

// isRHEL reports whether the image directory belongs to the RHEL family, by the same file as the installer.
func (t imageDir) isRHEL() bool {
	_, info := t.find("/etc/redhat-release")
	return info != nil
}

// hasPackagedGRUB reports whether the directory of a distribution in the EFI system partition has a finished GRUB.
func (t imageDir) hasPackagedGRUB() bool {
	names, _ := fs.Glob(os.DirFS(string(t)), "boot/efi/EFI/*/grub*64.efi") // the pattern is valid
	return slices.ContainsFunc(names, func(name string) bool { return !strings.Contains(strings.ToUpper(name), "/EFI/BOOT/") })
}

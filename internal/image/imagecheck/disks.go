package imagecheck

import (
	"io/fs"
	"os"
	"slices"

	"github.com/clustervision/luna/internal/install/plan"
)

// DiskTools returns what a tree has of the tools that declared disks can need.
func DiskTools(dir string) (found []string) {
	t := tree(dir)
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
	// The packages of the RHEL family have the finished programs in the EFI system partition.
	if hasModules("*64-efi") || has("boot/efi/EFI/*/grub*64.efi") {
		found = append(found, plan.ToolGRUBUEFI)
	}
	if has("usr/lib/shim/shim*64.efi.signed*") && has("usr/lib/grub/*-efi-signed/grub*64.efi.signed") || has("boot/efi/EFI/*/shim*64.efi") || t.hasCommand("shim-install") {
		found = append(found, plan.ToolShim)
	}
	return found
}

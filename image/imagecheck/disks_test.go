package imagecheck

import (
	"slices"
	"strings"
	"testing"

	"github.com/clustervision/luna/plan"
)

// An image directory has GRUB for UEFI only if the installer can use the files.
func TestGRUBForUEFI(t *testing.T) {
	rocky := files{"etc/redhat-release": "-> rocky-release", "etc/rocky-release": "Rocky Linux"}
	modules := files{"usr/sbin/grub2-install": "program", "usr/lib/grub/x86_64-efi/kernel.img": "image"}
	for name, test := range map[string]struct {
		tree files
		want bool
	}{
		"RHEL with the program":   {rocky.with(files{"boot/efi/EFI/rocky/grubx64.efi": "program"}), true},
		"RHEL with modules":       {rocky.with(modules), false},
		"RHEL with a fallback":    {rocky.with(files{"boot/efi/EFI/BOOT/grubx64.efi": "program"}), false},
		"others with modules":     {modules, true},
		"others with the program": {files{"boot/efi/EFI/debian/grubx64.efi": "program"}, false},
	} {
		if got := slices.Contains(DiskTools(test.tree.image(t).ImageDir), plan.ToolGRUBUEFI); got != test.want {
			t.Errorf("%s: got %v, want %v", name, got, test.want)
		}
	}
	image := rocky.image(t)
	if got := FindSigned(image.ImageDir, image.Kernel).Problem; !strings.Contains(got, "dnf reinstall") {
		t.Errorf("the remedy does not help if the packages are installed: %s", got)
	}
}

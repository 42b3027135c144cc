package boot

import (
	"github.com/clustervision/luna/internal/released"
	"github.com/clustervision/luna/inventory"
)

// processors maps the names of iPXE (${buildarch}) and GRUB (${grub_cpu}) to the architectures of image versions. iPXE for a BIOS
// is a program with 32 bits.
var processors = map[string]string{
	"i386": "amd64", "x86_64": "amd64", "arm32": "arm64", "arm64": "arm64", "riscv64": "riscv64", "loong64": "loong64", "loongarch64": "loong64",
}

// checkProcessor returns an error if a machine cannot run an image version. An unknown architecture passes.
func checkProcessor(machine string, n *inventory.Node, image *inventory.OSImage, v *inventory.ImageVersion) error {
	if machine == "" || v.Arch == "" || machine == v.Arch {
		return nil
	}
	return inventory.Errorf(inventory.KindRefused, "node", n.Name,
		"%s: move node '%s' to a group with an osimage for %s", released.OtherArchitecture.With(machine, v.ID, image.Name, v.Arch), n.Name, machine)
}

package images

import (
	"cmp"
	"fmt"

	"github.com/clustervision/luna/internal/image/imagecheck"
	"github.com/clustervision/luna/inventory"
)

// check finds the problems of the tree before the long work starts.
func (p *packer) check() error {
	o := p.osimage
	image := imagecheck.Image{Name: o.Name, Tree: o.Path, KernelVersion: p.kernel.Version, Kernel: p.kernel.Image, KernelOptions: o.KernOpts, HasKeys: p.hasKeys}
	var err error
	if p.arch, err = imagecheck.Architecture(image); err != nil {
		return err
	}
	if old := cmp.Or(p.oldBoot, p.oldTree); old != nil && old.Arch != "" && old.Arch != p.arch {
		return fmt.Errorf("version %s is for %s, but the tree is for %s: pack all of it", old.ID, old.Arch, cmp.Or(p.arch, "an unknown architecture"))
	}
	warnings, err := imagecheck.Check(image)
	p.warnings = append(p.warnings, warnings...)
	return err
}

// hasKeys reports whether the nodes get SSH keys from an account.
func hasKeys(inv *inventory.Inventory) bool {
	for a := range inv.Accounts() {
		if len(a.Keys()) > 0 {
			return true
		}
	}
	return false
}

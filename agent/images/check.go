package images

import (
	"github.com/clustervision/luna/internal/imagecheck"
	"github.com/clustervision/luna/inventory"
)

// check finds the problems of the tree before the long work starts.
func (p *packer) check() error {
	o := p.osimage
	image := imagecheck.Image{Name: o.Name, Tree: o.Path, KernelVersion: p.kernel.Version, Kernel: p.kernel.Image, KernelOptions: o.KernOpts, HasKeys: p.hasKeys}
	if !p.copyBoot && p.oldBoot == nil {
		image.Installer = p.mesh.Config.Installer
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

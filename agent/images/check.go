package images

import "github.com/clustervision/luna/internal/imagecheck"

// check finds the problems of the tree before the long work starts.
func (p *packer) check() error {
	o := p.osimage
	image := imagecheck.Image{Name: o.Name, Tree: o.Path, KernelVersion: p.kernel.Version, Kernel: p.kernel.Image, KernelOptions: o.KernOpts}
	if !p.copyBoot && p.oldBoot == nil {
		image.Installer = p.mesh.Config.Installer
	}
	warnings, err := imagecheck.Check(image)
	p.warnings = append(p.warnings, warnings...)
	return err
}

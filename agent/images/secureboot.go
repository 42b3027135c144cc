package images

import (
	"cmp"
	"context"
	"fmt"

	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/boot/method"
	"github.com/clustervision/luna/image/imagecheck"
	"github.com/clustervision/luna/image/inputs"
	"github.com/clustervision/luna/image/kmod"
	"github.com/clustervision/luna/internal/plural"
	"github.com/clustervision/luna/inventory"
)

// buildSigned adds the shim and the signed GRUB of the image directory to a version, so that a group can select them without a new build.
// buildSigned warns only if a group of the osimage uses Secure Boot, or if the image directory has a shim.
func (p *builder) buildSigned(ctx context.Context, v *inventory.ImageVersion) (err error) {
	found := imagecheck.FindSigned(p.osimage.Path, p.store.Path(v.Kernel.SHA256))
	s := &v.SecureBoot
	*s = inventory.SignedBoot{Arch: found.Arch, Problem: found.Problem, NoHTTP: found.NoHTTP, LinuxEFI: found.LinuxEFI, UnsignedKernel: found.UnsignedKernel}
	for _, f := range []struct {
		path, name string
		into       *inventory.Artifact
	}{{found.Shim, "shim", &s.Shim}, {found.GRUB, "grub", &s.GRUB}, {found.MokManager, "mm", &s.MokManager}} {
		if f.path == "" {
			continue
		}
		if *f.into, err = p.file(ctx, f.path, p.osimage.Name+"-"+f.name+found.Arch+".efi"); err != nil {
			return err
		}
	}
	if p.chain == "" && found.Shim == "" {
		return nil
	}
	p.checkShim(s)
	s.UnsignedModules, err = p.unsignedModules(ctx, v, p.chain != "")
	// Without a setting, the warnings are those of the chain that needs only the shim.
	p.warnings = append(p.warnings, method.SecureBootFaults(cmp.Or(p.chain, inventory.ChainIPXE), p.osimage.Name, *s)...)
	return err
}

// unsignedModules names the modules without a signature. See kmod.Kernel.Unsigned for all.
func (p *builder) unsignedModules(ctx context.Context, v *inventory.ImageVersion, all bool) (string, error) {
	s := step{name: "signatures", settings: []setting{{"the kernel", fmt.Sprint(p.kernel.Version, all)}}}
	s.run = func(recorder *inputs.Recorder) (stepResult, error) {
		names, err := p.findUnsigned(ctx, kmod.ImageDir{Dir: p.osimage.Path, Observer: recorder}, all)
		return stepResult{Artifact: v.Kernel, Findings: names}, err
	}
	result, err := p.quietResult(s)
	return plural.List(result.Findings), err
}

func (p *builder) findUnsigned(ctx context.Context, imageDir kmod.ImageDir, all bool) ([]string, error) {
	kernel, err := kmod.Open(imageDir, p.kernel.Version)
	if err != nil {
		return nil, nil //nolint:nilerr // the build of the initrd reports a kernel without modules
	}
	if all {
		p.progress(api.JobEvent{Phase: "kernel", Message: fmt.Sprintf("checking the signatures of %d modules", len(kernel.Modules))})
	}
	return kernel.Unsigned(ctx, all)
}

package images

import (
	"cmp"
	"context"
	"fmt"

	"github.com/clustervision/luna/checks/settings"
	"github.com/clustervision/luna/image/artifact"
	"github.com/clustervision/luna/image/imagecheck"
)

// check finds the problems of the image directory before the long work starts.
func (p *builder) check() error {
	o := p.osimage
	image := imagecheck.Image{Name: o.Name, ImageDir: o.Path, KernelVersion: p.kernel.Version, Kernel: p.kernel.Image, KernelOptions: o.KernOpts, HasKeys: p.hasKeys}
	image.Resolve = settings.Resolver(p.start)
	for _, g := range p.groups {
		image.Groups = append(image.Groups, settings.GroupForCheck(p.start, g))
	}
	var err error
	if p.arch, err = imagecheck.Architecture(image); err != nil {
		return err
	}
	if old := cmp.Or(p.oldBoot, p.oldImageDir); old != nil && old.Arch != "" && old.Arch != p.arch {
		return fmt.Errorf("version %s is for %s, but the image is for %s: build all of it", old.ID, old.Arch, cmp.Or(p.arch, "an unknown architecture"))
	}
	p.warnOfNewerKernel()
	warnings, err := imagecheck.Check(image)
	p.warnings = append(p.warnings, warnings...)
	return err
}

// omissions returns the warnings about the parts of an image directory that a version or a copy lacks.
func omissions(ctx context.Context, imageDir, result string) []string {
	found, err := artifact.FindOmissions(ctx, imageDir)
	return omissionWarnings(found, err, result)
}

func omissionWarnings(found artifact.Omissions, err error, result string) []string {
	if err != nil {
		return []string{fmt.Sprintf("cannot find out whether %s lacks parts of the image directory: %v", result, err)}
	}
	return found.Warnings(result)
}

package images

import (
	"cmp"
	"context"
	"fmt"
	"regexp"
	"slices"

	"github.com/clustervision/luna/checks/settings"
	"github.com/clustervision/luna/image/artifact"
	"github.com/clustervision/luna/image/imagecheck"
	"github.com/clustervision/luna/image/initrd"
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

// warnOfNewerKernel warns if the image directory has an update of the selected kernel. A kernel of another flavour is no update.
func (p *builder) warnOfNewerKernel() {
	kernels, _ := initrd.Kernels(p.osimage.Path) // newBuilder has reported an error
	newest := slices.IndexFunc(kernels, func(k initrd.Kernel) bool { return sameFlavour(k.Version, p.kernel.Version) })
	if newest < 0 || kernels[newest].Version == p.kernel.Version {
		return
	}
	warning := fmt.Sprintf("the image has the newer kernel %[1]s, but nodes will boot %[2]s: remove the newer one, or run 'luna osimage set %[3]s kernver=%[1]s' and build again",
		kernels[newest].Version, p.kernel.Version, p.osimage.Name)
	if isDefault := newest == 0; isDefault {
		warning += ". With an empty kernver=, each build takes the newest kernel"
	}
	p.warn(warning)
}

var (
	// notFlavour matches the words that come and go with updates: 6.12.9+deb13-amd64 follows 6.1.0-9-amd64.
	notFlavour  = regexp.MustCompile(`\b(deb|bpo|rc)[0-9u]*\b`)
	flavourWord = regexp.MustCompile(`[0-9]+k\b|[a-zA-Z]+`)
)

// sameFlavour compares the words of two kernel versions, such as cloud, rt, debug, generic or 64k.
func sameFlavour(a, b string) bool {
	words := func(version string) []string {
		return flavourWord.FindAllString(notFlavour.ReplaceAllString(version, ""), -1)
	}
	return slices.Equal(words(a), words(b))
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

package images

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/clustervision/luna/agent/prepare"
	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/image/initrd"
	"github.com/clustervision/luna/internal/lists"
	"github.com/clustervision/luna/inventory"
)

// kernelOfBuild returns the kernel that a build takes. An earlier release has stored a kernver for each osimage, so an
// unconfirmed one may or may not be a choice. That makes no difference only while it names the newest kernel.
func kernelOfBuild(o *inventory.OSImage) (initrd.Kernel, error) {
	if o.KernVerConfirmed {
		return prepare.Kernel(o.Name, o.Path, o.KernVer)
	}
	newest, err := prepare.Kernel(o.Name, o.Path, "")
	if err != nil {
		return newest, err
	}
	remedy := fmt.Sprintf("To follow the newest kernel from now on, run 'luna osimage set %s kernver='", o.Name)
	stored, err := prepare.Kernel(o.Name, o.Path, o.KernVer)
	if stored == newest {
		return newest, nil
	} else if err == nil {
		remedy += fmt.Sprintf(". To stay on the present one, run 'luna osimage set %s kernver=%s'", o.Name, o.KernVer)
	}
	return stored, inventory.Errorf(inventory.KindRefused, "osimage", o.Name,
		"osimage '%s' has the kernver %s from an earlier release, but its newest kernel is %s. %s. Then try again", o.Name, o.KernVer, newest.Version, remedy)
}

// releaseKernel empties an unconfirmed kernver after a successful build. It reads the osimage again, because somebody may have
// chosen a kernel during the build.
func (p *builder) releaseKernel(ctx context.Context, by inventory.Asker) error {
	if p.osimage.KernVerConfirmed {
		return nil
	}
	_ = p.mesh.CatchUp(ctx) // without a leader, the change fails with a better error
	o, ok := p.mesh.View().OSImageByID(p.osimage.ID)
	if !ok || o.KernVerConfirmed {
		return nil
	}
	document, err := inventory.Edit([]string{o.Name}, inventory.Given(inventory.OSImageSettings{KernVerConfirmed: true}, "kernver"), false)
	if err == nil {
		err = p.mesh.Do(ctx, by, inventory.Apply{Document: document, Mode: inventory.ModeChange})
	}
	if err == nil && o.KernVer != "" {
		p.progress(api.JobEvent{Phase: "warning", Message: fmt.Sprintf("osimage '%[1]s' follows its newest kernel from now on, because its kernver was from an earlier release. "+
			"To stay on the present one, run 'luna osimage set %[1]s kernver=%[2]s'", o.Name, p.kernel.Version)})
	}
	return err
}

// warnOfNewerKernel warns if the image directory has an update of the selected kernel.
func (p *builder) warnOfNewerKernel() {
	kernels, _ := initrd.Kernels(p.osimage.Path) // newBuilder has reported an error
	newer := initrd.Update(p.kernel.Version, lists.Map(kernels, func(k initrd.Kernel) string { return k.Version }))
	if newer == "" {
		return
	}
	kernver := newer
	if isDefault := kernels[0].Version == newer; isDefault {
		kernver = ""
	}
	p.warn(fmt.Sprintf("the image has the newer kernel %s, but nodes will boot %s, as kernver says: remove the newer one, or run 'luna osimage set %s kernver=%s' and build again",
		newer, p.kernel.Version, p.osimage.Name, kernver))
}

// newerKernel returns the update of its kernel that a version has installed, or "". Versions from before format 9 do not know their kernels.
func newerKernel(v *inventory.ImageVersion) string {
	return initrd.Update(v.KernVer, slices.Sorted(maps.Keys(v.Modules)))
}

// UnusedKernels returns the advice of the status about versions that do not boot their newest kernel. It covers the newest version
// of each osimage, and those that groups get.
func UnusedKernels(inv *inventory.Inventory) (advice []string) {
	isTarget := map[string]bool{}
	for g := range inv.Groups() {
		if v, err := inv.TargetVersion(g, nil); err == nil {
			isTarget[v.ID] = true
		}
	}
	for o := range inv.OSImages() {
		newest, _ := inventory.NewestVersion(inv, o)
		for _, v := range inv.SortedVersions(o.ID) {
			newer := newerKernel(v)
			isRelevant := v == newest || isTarget[v.ID]
			if newer == "" || !isRelevant {
				continue
			}
			remedy := "build the osimage, and redeploy its nodes"
			if o.KernVer == v.KernVer {
				remedy = fmt.Sprintf("run 'luna osimage set %s kernver=%s', %s", o.Name, kernverFor(newer, v), remedy)
			}
			advice = append(advice, fmt.Sprintf("version %.8s of osimage '%s' has the newer kernel %s installed, but boots %s. To boot the newer one, %s",
				v.ID, o.Name, newer, v.KernVer, remedy))
		}
	}
	return advice
}

// kernverFor returns the kernver that selects the newest kernel of a flavour in a version. An empty one could select another flavour.
func kernverFor(newest string, v *inventory.ImageVersion) string {
	for other := range v.Modules {
		if !initrd.SameFlavour(other, newest) {
			return newest
		}
	}
	return ""
}

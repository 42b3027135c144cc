package images

import (
	"context"
	"fmt"
	"os"
	"regexp"
	"slices"

	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/boot/method"
	"github.com/clustervision/luna/image/initrd"
	"github.com/clustervision/luna/image/kmod"
	"github.com/clustervision/luna/image/squashfs"
	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/plan"
)

// buildCompressed adds the compressed root to a version, if a group of the osimage wants one.
func (p *builder) buildCompressed(ctx context.Context, v *inventory.ImageVersion) (err error) {
	if !p.compressed {
		return nil
	}
	if why := p.cannotMount(v); why != "" {
		p.warn("nodes with root=compressed unpack this version to a tmpfs, because " + why)
		return nil
	}
	if i := slices.IndexFunc(p.earlier, func(old *inventory.ImageVersion) bool {
		return old.Root.SHA256 == v.Root.SHA256 && old.KernVer == v.KernVer && old.CompressedRoot.SHA256 != "" && p.store.Has(old.CompressedRoot.SHA256)
	}); i >= 0 {
		v.CompressedRoot = p.earlier[i].CompressedRoot
		return nil
	}
	p.progress(api.JobEvent{Phase: "compress", Message: "building the compressed root"})
	sum, err := p.convert(ctx, v.Root)
	if err != nil {
		return fmt.Errorf("build the compressed root: %w", err)
	}
	v.CompressedRoot, err = p.describe(ctx, sum, p.osimage.Name+".squashfs")
	return err
}

// wantsCompressed reports whether a group of the osimage has root=compressed.
func wantsCompressed(inv *inventory.Inventory, o *inventory.OSImage) bool {
	for g := range inv.Groups() {
		if g.OSImage == o.ID && method.Root(g.GroupSettings) == plan.RootCompressed {
			return true
		}
	}
	return false
}

// cannotMount returns why the initrds of a version cannot mount a compressed root, with the remedy, or "".
func (p *builder) cannotMount(v *inventory.ImageVersion) string {
	kernel, err := kmod.Open(kmod.ImageDir{Dir: p.osimage.Path}, v.KernVer)
	if err != nil {
		return err.Error()
	}
	_, omitted := p.drivers()
	for _, name := range squashfs.Modules {
		isOmitted := func(pattern string) bool { is, _ := regexp.MatchString(pattern, name); return is } // the initrd has checked the pattern
		switch m := kernel.Modules[name]; {
		case kernel.BuiltIn[name]:
		case m == nil:
			return fmt.Sprintf("kernel %s has no module %s: install all modules of the kernel in the image directory", v.KernVer, name)
		case m.Command() != "": // hardening guides disable squashfs in this way
			return fmt.Sprintf("modprobe.d of the image directory has the line 'install %s %s': remove the line", name, m.Command())
		case slices.ContainsFunc(omitted, isOmitted):
			return fmt.Sprintf("the kernmodules of the osimage exclude the module %s: remove the entry", name)
		}
	}
	return ""
}

// convert stores a squashfs with the files of a tar artifact, and returns the hash.
func (p *builder) convert(ctx context.Context, root inventory.Artifact) (sum string, err error) {
	from, err := os.Open(p.store.Path(root.SHA256))
	if err != nil {
		return "", err
	}
	defer from.Close()
	in := &meteredReader{r: from, total: root.Size, report: func(done, total int64) {
		p.progress(api.JobEvent{Phase: "compress", Done: done, Total: total})
	}}
	withZstd := initrd.HasOption(p.osimage.Path, p.kernel, "CONFIG_SQUASHFS_ZSTD")
	return squashfs.Store(ctx, in, p.store, p.osimage.Name, withZstd)
}

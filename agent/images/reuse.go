package images

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"io/fs"
	"os"
	"strings"

	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/image/initrd"
	"github.com/clustervision/luna/image/origin"
	"github.com/clustervision/luna/inventory"
)

// reuse finds the source of the unpacked part: the newest version that is not rolled back.
func (p *builder) reuse(r api.BuildRequest) error {
	name := p.osimage.Name
	refuse := func(format string, args ...any) error {
		return inventory.Errorf(inventory.KindRefused, "osimage", name, format, args...)
	}
	if r.ImageDir && r.Boot {
		return inventory.Errorf(inventory.KindInvalid, "osimage", name, "choose only the image or only the boot files: without an option, both are built")
	}
	newest, ok := inventory.NewestVersion(p.start, p.osimage)
	if !ok {
		return refuse("osimage '%s' was never built: build all of it first", name)
	}
	here, _ := p.held(newest.ID)
	switch {
	case !here:
		return refuse("this head does not hold version %s of osimage '%s' yet: wait for it, or build where it was built", newest.ID, name)
	case r.ImageDir:
		p.oldBoot = newest
	default:
		p.oldImageDir = newest
	}
	return nil
}

// checkKernel refuses a version whose kernel may not fit its modules.
// The check reads the image directory, so a second call finds a kernel that was replaced during the build.
func checkKernel(p *builder, v *inventory.ImageVersion) error {
	if p.oldBoot == nil && p.oldImageDir == nil && v.Kernel.SHA256 == "" {
		return nil // nothing to compare yet
	}
	h := sha256.New()
	if err := p.kernel.WriteImage(h); err != nil {
		return fmt.Errorf("read the kernel: %w", err)
	}
	k := origin.Kernel{Version: p.kernel.Version, SHA256: hex.EncodeToString(h.Sum(nil))}
	switch {
	case p.oldBoot != nil:
		return k.MayKeepBoot(p.osimage.Name, p.oldBoot)
	case v.Kernel.SHA256 != "" && v.Kernel.SHA256 != k.SHA256:
		return fmt.Errorf("%s has changed during the build: build again", p.kernel.Image)
	case p.oldImageDir != nil:
		k.Modules = moduleFingerprints(p.osimage.Path)[k.Version]
		return k.MayKeepRoot(p.osimage.Name, p.oldImageDir)
	}
	return nil
}

// moduleFingerprints returns a hash of the names, sizes and times of the modules, for each readable kernel of an image directory.
func moduleFingerprints(imageDir string) map[string]string {
	sums := map[string]string{}
	kernels, _ := initrd.Kernels(imageDir) // a kernel without a fingerprint fits no other version
	for _, k := range kernels {
		h := sha256.New()
		err := fs.WalkDir(os.DirFS(k.Modules), ".", func(path string, d fs.DirEntry, err error) error {
			if err != nil || !d.Type().IsRegular() || !strings.Contains(d.Name(), ".ko") {
				return err
			}
			info, err := d.Info()
			if err == nil {
				fmt.Fprintf(h, "%q %d %d\n", path, info.Size(), info.ModTime().Unix())
			}
			return err
		})
		if err == nil {
			sums[k.Version] = hex.EncodeToString(h.Sum(nil)[:8])
		}
	}
	return sums
}

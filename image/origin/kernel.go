package origin

import "github.com/clustervision/luna/inventory"

// Kernel is the selected kernel of an image directory. Two builds of a kernel can have the same Version.
type Kernel struct {
	Version string // as in uname -r
	SHA256  string // of the artifact
	Modules string // the fingerprint of its modules, as in ImageVersion.Modules
}

func (k Kernel) isOf(v *inventory.ImageVersion) bool {
	return k.Version == v.KernVer && k.SHA256 == v.Kernel.SHA256
}

// MayKeepBoot returns an error unless the kernel of v fits the modules of the image directory. This is the rule of build --image.
func (k Kernel) MayKeepBoot(osimage string, v *inventory.ImageVersion) error {
	switch {
	case k.isOf(v):
		return nil
	case k.Version == v.KernVer:
		return inventory.Errorf(inventory.KindRefused, "osimage", osimage,
			"version %s of osimage '%s' boots another build of kernel %s than the image directory has: build the boot files too", v.ID, osimage, v.KernVer)
	}
	return inventory.Errorf(inventory.KindRefused, "osimage", osimage,
		"version %s of osimage '%s' boots kernel %s and the osimage says %s: build the boot files too", v.ID, osimage, v.KernVer, k.Version)
}

// MayKeepRoot returns an error unless the kernel of the image directory fits the modules of v. This is the rule of build --boot.
func (k Kernel) MayKeepRoot(osimage string, v *inventory.ImageVersion) error {
	if k.isOf(v) || k.Modules != "" && k.Modules == v.Modules[k.Version] {
		return nil
	}
	return inventory.Errorf(inventory.KindRefused, "osimage", osimage,
		"version %s of osimage '%s' is not known to have the same modules of kernel %s as the image directory, so nodes might load no drivers: build without --boot", v.ID, osimage, k.Version)
}

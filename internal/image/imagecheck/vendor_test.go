package imagecheck

import "testing"

func TestVendorModules(t *testing.T) {
	const (
		old     = "usr/lib/modules/OLD/"
		own     = "usr/lib/modules/V/"
		missing = "the vendor modules nvidia exist for the kernel OLD, but not for V"
	)
	kmod := rhel9.with(files{old + "extra/gpu/nvidia.ko": "m"})
	for name, test := range map[string]struct {
		tree files
		want string
	}{
		"DKMS":                  {debian13.with(files{old + "updates/dkms/nvidia.ko.xz": "m"}), missing},
		"only /lib":             {suse15.with(files{"lib/modules/OLD/updates/nvidia.ko.zst": "m"}), missing},
		"kmod":                  {kmod, missing},
		"weak update":           {kmod.with(files{own + "weak-updates/gpu/nvidia.ko": "-> /lib/modules/OLD/extra/gpu/nvidia.ko"}), ""},
		"broken link":           {kmod.with(files{own + "weak-updates/nvidia.ko": "-> /lib/modules/GONE/extra/nvidia.ko"}), missing},
		"link out of the tree":  {kmod.with(files{own + "weak-updates/nvidia.ko": "-> /proc/self/exe"}), missing},
		"link to a directory":   {kmod.with(files{own + "extra/gpu": "-> ../../OLD/extra/gpu"}), ""},
		"loop":                  {kmod.with(files{old + "extra/gpu/up": "-> ..", own + "extra": "-> extra"}), missing},
		"backup":                {kmod.with(files{own + "extra/nvidia.ko.orig": "m"}), missing},
		"the kernel's own":      {rhel9.with(files{old + "updates/ice.ko": "m", own + "modules.order": "kernel/drivers/net/ice/ice.ko\n"}), "modules ice exist"},
		"in another directory":  {kmod.with(files{own + "modules.order": "kernel/drivers/net/a.ko\n", own + "modules.dep": "kernel/drivers/net/a.ko:\nvideo/nvidia.ko:\n"}), ""},
		"other spelling":        {rhel9.with(files{old + "extra/nvidia-uvm.ko": "m", own + "updates/nvidia_uvm.ko.gz": "m"}), ""},
		"remains of a package":  {rhel9.with(files{old + "weak-updates/nvidia.ko": "-> /gone.ko"}), ""},
		"only for this kernel":  {rhel9.with(files{old + "kernel/a.ko": "m", own + "extra/nvidia.ko": "m"}), ""},
		"several other kernels": {kmod.with(files{"usr/lib/modules/W/extra/lustre.ko": "m", "usr/lib/modules/W/extra/nvidia.ko": "m"}), "lustre, nvidia exist for the kernel OLD or W,"},
	} {
		t.Run(name, func(t *testing.T) { expect(t, test.tree.image(t), test.want) })
	}
}

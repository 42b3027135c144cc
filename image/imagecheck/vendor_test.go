package imagecheck

import (
	"strings"
	"testing"
)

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

// The layouts are those of DKMS 2.8 to 3.2.
func TestDKMS(t *testing.T) {
	const (
		driver  = "var/lib/dkms/lustre-client/"
		conf    = "usr/src/lustre-client-2.15/dkms.conf"
		missing = "DKMS has installed no module of lustre-client/2.15 for the kernel V in "
	)
	built := func(kernel string) files { return files{driver + "2.15/" + kernel + "/x86_64/module/lnet.ko.xz": "m"} }
	installed := func(kernel string) files {
		return built(kernel).with(files{
			driver + "kernel-" + kernel + "-x86_64":           "-> 2.15/" + kernel + "/x86_64",
			"usr/lib/modules/" + kernel + "/extra/lnet.ko.xz": "m",
		})
	}
	added := rhel9.with(files{
		"var/lib/dkms/mok.pub": "certificate", "var/lib/dkms/dkms_dbversion": "2.0.0",
		driver + "2.15/source": "-> /usr/src/lustre-client-2.15", conf: "AUTOINSTALL=yes\n",
	})
	old := added.with(installed("OLD"))
	for name, test := range map[string]struct {
		tree files
		want string
	}{
		"installed":             {old.with(installed("V")), ""},
		"old kernel is present": {old, missing},
		"old kernel is purged":  {added, missing},
		"only built":            {added.with(built("V")), missing},
		"other flavour":         {added.with(installed("V-64k")), missing},
		"broken link":           {added.with(files{driver + "kernel-V-x86_64": "-> 2.15/V/x86_64"}), missing},
		"weak update":           {old.with(files{"usr/lib/modules/V/weak-updates/lnet.ko.xz": "-> /lib/modules/OLD/extra/lnet.ko.xz"}), ""},
		"broken weak update":    {added.with(files{"usr/lib/modules/V/weak-updates/lnet.ko.xz": "-> /lib/modules/OLD/extra/lnet.ko.xz"}), missing},
		"module from a package": {added.with(files{"usr/lib/modules/V/extra/lustre_client.ko": "m"}), ""},
		"in the kernel's place": {added.with(installed("V")).with(files{"usr/lib/modules/V/extra": absent, "usr/lib/modules/V/kernel/lnet.ko": "m"}), ""},
		"module is deleted":     {added.with(installed("V")).with(files{"usr/lib/modules/V/extra": absent}), missing},
		"builds are deleted":    {added.with(installed("V")).with(files{driver + "2.15/V/x86_64/module": absent, driver + "2.15/V/x86_64/log/make.log": "l"}), ""},
		"Ubuntu's place":        {added.with(installed("V")).with(files{"usr/lib/modules/V/extra": absent, "usr/lib/modules/V/updates/dkms/lnet.ko.zst": "m"}), ""},
		"SUSE's place":          {added.with(installed("V")).with(files{"usr/lib/modules/V/extra": absent, "usr/lib/modules/V/updates/lnet.ko.zst": "m"}), ""},
		"no AUTOINSTALL":        {old.with(files{conf: "PACKAGE_NAME=lustre-client\n"}), missing},
		"kernel is excluded":    {old.with(files{conf: "AUTOINSTALL=yes\nBUILD_EXCLUSIVE_KERNEL=^OLD\n"}), missing},
		"two versions":          {old.with(files{driver + "2.16/source": "-> /usr/src/lustre-client-2.15"}), "DKMS has installed no module of lustre-client/2.15, lustre-client/2.16 for"},
		"one version installed": {added.with(installed("V")).with(files{driver + "2.16/source": "-> /usr/src/lustre-client-2.15"}), ""},
		"removed driver":        {added.with(built("OLD")).with(files{"usr/src": absent}), ""},
		"source is deleted":     {old.with(files{"usr/src": absent}), "the vendor modules lnet exist for the kernel OLD"},
		"state is deleted":      {old.with(files{"var/lib/dkms": absent}), "the vendor modules lnet exist for the kernel OLD"},
		"two drivers":           {old.with(files{"var/lib/dkms/zfs/2.3/source/dkms.conf": "c"}), "DKMS has installed no module of lustre-client/2.15, zfs/2.3 for"},
		"dkms_tree":             {rhel9.with(files{"etc/dkms/framework.conf": "dkms_tree=\"/opt/dkms\"\n", "opt/dkms/zfs/2.3/source/dkms.conf": "c"}), "DKMS has installed no module of zfs/2.3 for"},
	} {
		t.Run(name, func(t *testing.T) {
			image := test.tree.image(t)
			if isRefusal := strings.HasPrefix(test.want, "DKMS"); !isRefusal {
				expect(t, image, test.want)
			} else if _, err := Check(image); err == nil || !strings.HasPrefix(err.Error(), test.want) {
				t.Errorf("got the error %v, want %q", err, test.want)
			}
		})
	}

	image := old.image(t)
	_, err := Check(image)
	for _, want := range []string{image.ImageDir, "'luna osimage shell compute dkms install lustre-client/2.15 -k V'", "'dkms remove lustre-client/2.15 --all'"} {
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("the refusal lacks %q: %v", want, err)
		}
	}
}

package imagecheck

import (
	"cmp"
	"runtime"
	"strings"
)

// packages has the names that differ between distributions.
type packages struct {
	init           string
	kernel         string
	allFirmware    string            // for the drivers that are not in driverFirmware
	driverFirmware map[string]string // by driver
	firmwareSource string
	selinux        string
	selinuxOptions string // kernel options that activate SELinux
	shim, grub     string // signed; with the names of efiArch in braces
}

func (p packages) firmware(driver string) string {
	return cmp.Or(p.driverFirmware[driver], p.allFirmware)
}

// packagesOf returns the names for the distribution of an image directory. An unknown distribution gets the names of the RHEL
// family, which are the names of the upstream projects.
func packagesOf(t imageDir) packages {
	release := t.read("/etc/os-release", "/usr/lib/os-release")
	p := packages{init: "systemd", kernel: "kernel", allFirmware: "linux-firmware", selinux: "selinux-policy-targeted policycoreutils", selinuxOptions: "security=selinux"}
	p.shim = "shim-{efi}"
	p.grub = "grub2-efi-{efi}"
	for id := range strings.FieldsSeq(setting(release, "ID") + " " + setting(release, "ID_LIKE")) {
		switch id {
		case "debian":
			p.allFirmware = "firmware-intel-misc"
			p.firmwareSource = " (component non-free-firmware)"
			if version := setting(release, "VERSION_ID"); version == "11" || version == "12" {
				p.allFirmware = "firmware-misc-nonfree"
			}
			p.driverFirmware = map[string]string{"bnx2": "firmware-bnx2", "bnx2x": "firmware-bnx2x", "qed": "firmware-qlogic"}
			fallthrough
		case "ubuntu":
			p.kernel = map[string]string{"debian": "linux-image-" + runtime.GOARCH, "ubuntu": "linux-image-generic"}[id]
			p.init = "systemd-sysv"
			p.selinux = "selinux-policy-default policycoreutils"
			p.shim = "shim-signed"
			p.grub = "grub-efi-{debian}-signed"
			return p
		case "suse":
			p.kernel = "kernel-default"
			p.shim = "shim"
			p.grub = "grub2-{grub}-efi"
			p.init = "systemd-sysvinit"
			p.allFirmware = "kernel-firmware-all"
			p.selinuxOptions = "security=selinux selinux=1"
			return p
		}
	}
	return p
}

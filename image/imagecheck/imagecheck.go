// Package imagecheck finds the reasons why nodes would not work with the image directory of an osimage. Each finding names the
// problem, its effect on a node, and the cure for the distribution of the image directory.
//
// The checks only read. Symbolic links are resolved inside the image directory, as in a chroot.
package imagecheck

import (
	"fmt"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/clustervision/luna/image/kmod"
	"github.com/clustervision/luna/plan/kernopts"
	"github.com/clustervision/luna/plan/netconf"
)

// Image is an osimage before a build.
type Image struct {
	Name          string
	ImageDir      string // directory
	KernelVersion string
	Kernel        string // path of the kernel file on this machine
	KernelOptions string
	HasKeys       bool // the nodes get SSH keys from the accounts of the cluster
	Groups        []Group
	// Resolve returns the addresses that the cluster has for a host name in lower case. It can be nil.
	Resolve func(host string) []netip.Addr
}

// Check returns an error if no node can boot the image, or if its kernel lacks a driver of DKMS. The warnings are problems that may
// not affect all nodes, or that a postscript may solve.
func Check(image Image) (warnings []string, err error) {
	c := checker{Image: image, imageDir: imageDir(image.ImageDir)}
	c.packages = packagesOf(c.imageDir)
	if _, err := Architecture(image); err != nil {
		return nil, err
	}
	ofDrivers, err := c.missingDrivers()
	if err != nil {
		return nil, err
	}
	checks := []func() string{c.initProgram, c.networkDrivers, c.signingKeys, c.firmware, c.microcode, c.maskedNetwork, c.container, c.login, c.manyIDs, c.selinuxFiles, c.selinuxKernel, c.selinuxOverlay}
	for _, check := range append(checks, c.permissionChecks()...) {
		if warning := check(); warning != "" {
			warnings = append(warnings, warning)
		}
	}
	return slices.Concat(warnings, ofDrivers, c.leftovers()), nil
}

// NetworkManagers returns the names of the programs that configure the network of a node with the image directory.
func NetworkManagers(dir string) (names []string) {
	root, err := os.OpenRoot(dir)
	if err != nil {
		return nil // the build reports the error
	}
	defer root.Close()
	used, _ := netconf.Managers(root.FS())
	for _, m := range used {
		names = append(names, m.Name)
	}
	return names
}

// checker has one method for each check. A method returns the warning, or "".
type checker struct {
	Image
	imageDir imageDir
	packages packages
	managed  *Managed // the only file that the checks of leftovers see, in place of the image directory
}

// option returns the last value of a kernel option, or "".
func (c checker) option(name string) string { return kernopts.Value(c.KernelOptions, name) }

// initPath returns the path of the first program of a node.
func (c checker) initPath() string {
	if program := c.option("init"); program != "" {
		return program
	}
	return "/sbin/init"
}

func (c checker) initProgram() string {
	switch program := c.initPath(); {
	case c.imageDir.hasProgram(program):
		return ""
	case c.option("init") != "":
		return fmt.Sprintf("the image has no program %s, so nodes cannot start the system: correct the kernel option init=", program)
	case c.imageDir.hasSystemd():
		return fmt.Sprintf("the image has no program %s, so nodes start systemd directly, and may lack commands such as reboot: install %s in the image", program, c.packages.init)
	default:
		return fmt.Sprintf("the image has no program %s, so nodes cannot start the system: install %s in the image", program, c.packages.init)
	}
}

func (c checker) networkDrivers() string {
	if strings.Contains(c.imageDir.read(c.modulesFiles("modules.dep")...)+c.imageDir.read(c.modulesFiles("modules.builtin")...), "/drivers/net/") {
		return ""
	}
	return fmt.Sprintf("the kernel %[1]s has no network drivers, so nodes cannot reach the heads: install all modules of the kernel, and run chroot %[2]s depmod %[1]s", c.KernelVersion, c.ImageDir)
}

// cards lists the drivers of common network cards in servers that need a firmware file. The file is the start of a path,
// because names continue with a version and with the suffix of a compression.
var cards = []struct{ driver, file string }{
	{"bnx2", "bnx2/bnx2-mips-"},
	{"bnx2x", "bnx2x/bnx2x-e"},
	{"hfi1", "hfi1_dc8051.fw"},
	{"ice", "intel/ice/ddp/ice.pkg"},
	{"qed", "qed/qed_init_values"},
}

func (c checker) firmware() string {
	var dirs []string
	for _, dir := range kmod.FirmwareDirs(c.KernelVersion) {
		dirs = append(dirs, filepath.Join("/lib/firmware", dir))
	}
	if dir := c.option("firmware_class.path"); dir != "" {
		dirs = append(dirs, dir)
	}
	modules := c.imageDir.read(c.modulesFiles("modules.dep")...)
	var drivers, cure []string
	for _, card := range cards {
		if !strings.Contains(modules, "/"+card.driver+".ko") ||
			slices.ContainsFunc(dirs, func(dir string) bool { return len(c.imageDir.withPrefix(dir+"/"+card.file)) > 0 }) {
			continue
		}
		drivers = append(drivers, card.driver)
		if p := c.packages.firmware(card.driver); !slices.Contains(cure, p) {
			cure = append(cure, p)
		}
	}
	if drivers == nil {
		return ""
	}
	return fmt.Sprintf("/lib/firmware has no files for %s, so network cards with these drivers will not work correctly: install %s%s in the image",
		strings.Join(drivers, ", "), strings.Join(cure, " "), c.packages.firmwareSource)
}

// microcode finds an image directory of the RHEL family with the updates for only one vendor. Up to version 9, linux-firmware has those of AMD.
func (c checker) microcode() string {
	_, intel := c.imageDir.find("/usr/share/microcode_ctl")
	hasAMD := slices.ContainsFunc(kmod.FirmwareDirs(c.KernelVersion), func(dir string) bool {
		return len(c.imageDir.withPrefix(filepath.Join("/lib/firmware", dir, "amd-ucode")+"/")) > 0
	})
	if intel == nil || hasAMD {
		return ""
	}
	return "the image has microcode only for Intel, so nodes with AMD processors get no updates: install amd-ucode-firmware in the image (linux-firmware before version 10)"
}

// modulesFiles returns the possible paths of a file in the directory of the kernel's modules.
func (c checker) modulesFiles(name string) []string {
	return []string{"/lib/modules/" + c.KernelVersion + "/" + name, "/usr/lib/modules/" + c.KernelVersion + "/" + name}
}

func (c checker) maskedNetwork() string {
	root, err := os.OpenRoot(c.ImageDir)
	if err != nil {
		return "" // the build reports the error
	}
	defer root.Close()
	return netconf.MaskFault(root.FS())
}

// container finds the marker of Docker. The marker of Podman is in /run, which is a new file system on a node.
func (c checker) container() string {
	if _, info := c.imageDir.find("/.dockerenv"); info == nil {
		return ""
	}
	return "the image has /.dockerenv, so systemd will assume a container and skip the services for hardware: rm " + filepath.Join(c.ImageDir, ".dockerenv")
}

// setting returns the last value of a variable in a file with lines NAME=VALUE, or "".
func setting(text, name string) (value string) {
	for line := range strings.Lines(text) {
		if v, is := strings.CutPrefix(strings.TrimSpace(line), name+"="); is {
			value = strings.Trim(v, `"' `)
		}
	}
	return value
}

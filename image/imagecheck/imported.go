package imagecheck

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
)

// Imported finds what a container image lacks as the system of a node. The error is a missing kernel. If no build follows,
// the warnings include the error, and the findings of [Check] about init, masks and permissions.
func Imported(dir string, hasKernel, noBuild bool) (warnings []string, err error) {
	c := checker{ImageDir: dir, imageDir: imageDir(dir)}
	c.packages = packagesOf(c.imageDir)
	if !hasKernel {
		err = fmt.Errorf("the image has no kernel with modules, so nodes cannot boot it: install %s in the image, or use --no-pack and lchroot", c.packages.kernel)
		if nested := Nested(dir); nested != "" {
			message := fmt.Sprintf("all files are below the directory '%[1]s', so the image has no kernel: create the tar file with tar -C DIR ., where DIR is the path of %[1]s", nested)
			if noBuild {
				warnings = []string{message}
			}
			return warnings, errors.New(message)
		}
	}
	checks := []func() string{c.sshServer, c.udev, c.networkManager, c.maskedUnits, c.excludes}
	if noBuild || err != nil {
		checks = append(checks, c.initProgram, c.maskedNetwork)
		checks = append(checks, c.permissionChecks()...)
	}
	if noBuild && err != nil {
		warnings = append(warnings, fmt.Sprintf("the image has no kernel with modules, so it cannot be built: install %s in the image", c.packages.kernel))
	}
	for _, check := range checks {
		if warning := check(); warning != "" {
			warnings = append(warnings, warning)
		}
	}
	return warnings, err
}

func (c checker) sshServer() string {
	if c.imageDir.hasCommand("sshd", "dropbear") {
		return ""
	}
	return "the image has no SSH server, so users cannot log in over the network, and luna node sync cannot reach the nodes: install openssh-server in the image"
}

func (c checker) udev() string {
	if !c.imageDir.hasSystemd() || c.imageDir.hasProgram("/usr/bin/udevadm", "/bin/udevadm") {
		return ""
	}
	return "the image has no udev, so nodes load no drivers and may not configure their interfaces: install udev in the image (systemd-udev in the RHEL family)"
}

func (c checker) networkManager() string {
	if !c.imageDir.hasSystemd() || NetworkManagers(c.ImageDir) != nil {
		return ""
	}
	return "the image has no network manager, so nodes have no network after the installer: install NetworkManager or systemd-networkd in the image"
}

// maskedUnits finds units that the base images of distributions mask, because a container has no hardware and no console.
func (c checker) maskedUnits() string {
	dir, _ := c.imageDir.find("/etc/systemd/system")
	var masked []string
	for _, unit := range []string{"getty.target", "systemd-logind.service", "systemd-remount-fs.service", "systemd-udevd.service", "systemd-udev-trigger.service", "systemd-user-sessions.service", "remote-fs.target", "dev-hugepages.mount"} {
		if target, _ := os.Readlink(filepath.Join(dir, unit)); dir != "" && target == os.DevNull {
			masked = append(masked, unit)
		}
	}
	if masked == nil {
		return ""
	}
	return "the image masks units that a machine normally runs, so nodes may lack login prompts, sessions, mounts or devices: run systemctl unmask " + strings.Join(masked, " ") + " in the image"
}

// excludes finds the list of files that Warewulf omits from the image for nodes. Luna packs the whole image directory, because a
// version must be able to recreate it. The list usually has /boot, with the kernel.
func (c checker) excludes() string {
	var patterns []string
	for line := range strings.Lines(c.imageDir.read("/etc/warewulf/excludes")) {
		line = strings.TrimSpace(line)
		if line != "" && line[0] != '#' && strings.Trim(line, "/*") != "boot" {
			patterns = append(patterns, line)
		}
	}
	if patterns == nil {
		return ""
	}
	return "Luna does not apply /etc/warewulf/excludes, so nodes also get " + strings.Join(patterns, " ") + ": delete these files in the image if nodes must not have them"
}

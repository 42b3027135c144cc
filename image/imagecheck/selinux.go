package imagecheck

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/clustervision/luna/plan"
)

const selinuxConfig = "/etc/selinux/config"

// selinuxMode returns the mode that the administrator wants: enforcing, permissive, or any other text for no SELinux.
func (c checker) selinuxMode() string {
	if c.option("selinux") == "0" {
		return "disabled"
	}
	return strings.ToLower(setting(c.imageDir.read(selinuxConfig), "SELINUX"))
}

func (c checker) selinuxPolicy() string {
	return cmp.Or(setting(c.imageDir.read(selinuxConfig), "SELINUXTYPE"), "targeted")
}

func (c checker) selinuxFiles() string {
	mode := c.selinuxMode()
	if mode != "enforcing" && mode != "permissive" {
		return ""
	}
	var missing []string
	policy := "/etc/selinux/" + c.selinuxPolicy() + "/policy/policy."
	if c.imageDir.withPrefix(policy) == nil {
		missing = append(missing, policy+"*")
	}
	for _, command := range []string{"load_policy", "setfiles"} {
		if !c.imageDir.hasCommand(command) {
			missing = append(missing, command)
		}
	}
	if missing == nil {
		return ""
	}
	return fmt.Sprintf("%s says %s, but the image has no %s, so nodes cannot start SELinux: install %s in the image, or set SELINUX=disabled",
		selinuxConfig, mode, strings.Join(missing, " and no "), c.packages.selinux)
}

func (c checker) selinuxKernel() string {
	config := c.imageDir.read(append(c.modulesFiles("config"), "/boot/config-"+c.KernelVersion)...)
	if c.selinuxMode() != "enforcing" || config == "" || c.securityModule(config) == "selinux" {
		return ""
	}
	cure := fmt.Sprintf("luna osimage set %s kernopts='%s'", c.Name, strings.TrimSpace(c.KernelOptions+" "+c.packages.selinuxOptions))
	switch {
	case setting(config, "CONFIG_SECURITY_SELINUX") != "y":
		cure = "install a kernel with SELinux"
	case c.option("lsm") != "":
		cure = "put selinux first in the kernel option lsm="
	}
	return fmt.Sprintf("%s says enforcing, but the kernel %s does not activate SELinux, so nodes will run without SELinux: %s", selinuxConfig, c.KernelVersion, cure)
}

// selinuxOverlay finds the policy that forbids libraries on an overlay. Policies are binary, so only the name of a module shows the cure.
func (c checker) selinuxOverlay() string {
	release := c.imageDir.read("/etc/os-release", "/usr/lib/os-release")
	isDebian12 := setting(release, "ID") == "debian" && setting(release, "VERSION_ID") == "12"
	isEnforced := c.selinuxMode() == "enforcing" && c.option("enforcing") != "0"
	isCompressed := slices.ContainsFunc(c.Groups, func(g Group) bool { return g.Root == plan.RootCompressed })
	needsRule := isDebian12 && isEnforced && isCompressed
	_, module := c.imageDir.find("/var/lib/selinux/" + c.selinuxPolicy() + "/active/modules/400/overlay-root")
	if !needsRule || module != nil {
		return ""
	}
	return "the SELinux policy of Debian 12 has no module overlay-root, so nodes with root=compressed start no sshd and no login: " +
		"in the image, run echo '(allow domain kernel_t (fd (use)))' >/tmp/overlay-root.cil && semodule -N -i /tmp/overlay-root.cil"
}

// securityModule returns which of the security modules that exclude each other a kernel activates, or "". The rules are
// in security/security.c of Linux. Kernels before 5.1 have CONFIG_DEFAULT_SECURITY instead of CONFIG_LSM.
func (c checker) securityModule(config string) string {
	order := cmp.Or(c.option("lsm"), c.option("security"), setting(config, "CONFIG_LSM"), setting(config, "CONFIG_DEFAULT_SECURITY"))
	for module := range strings.SplitSeq(order, ",") {
		built := setting(config, "CONFIG_SECURITY_"+strings.ToUpper(module)) == "y"
		if (module == "selinux" || module == "apparmor" || module == "smack") && built && c.option(module) != "0" {
			return module
		}
	}
	return ""
}

package imagecheck

import (
	"cmp"
	"fmt"
	"maps"
	"os"
	"path"
	"regexp"
	"slices"
	"strings"

	"github.com/clustervision/luna/image/kmod"
	"github.com/clustervision/luna/internal/plural"
)

var moduleFile = regexp.MustCompile(`\.ko(\.gz|\.xz|\.zst)?$`)

// missingDrivers finds the drivers that a kernel update has left behind. Those of DKMS are an error, because the site has registered them.
func (c checker) missingDrivers() (warnings []string, err error) {
	byKernel := c.imageDir.vendorModulesByKernel()
	present := append(c.addedModules(), byKernel[c.KernelVersion]...)
	if drivers := c.missingInDKMS(present); len(drivers) > 0 {
		return nil, fmt.Errorf("DKMS has installed no module of %[1]s for the kernel %[2]s in %[3]s, so nodes would run without it. "+
			"Install the headers of this kernel in the image, and run 'luna osimage shell %[4]s dkms install %[5]s -k %[2]s'. "+
			"If the driver does not support the kernel, choose another one with 'luna osimage set %[4]s kernver=VERSION'. "+
			"If no node needs the driver, remove its package, or run 'dkms remove %[5]s --all' in that shell",
			plural.List(drivers), c.KernelVersion, c.ImageDir, c.Name, dkmsOperand(drivers))
	}
	return c.vendorModules(byKernel, present), nil
}

// dkmsOperand returns the name of the only driver for a command of DKMS, or a placeholder.
func dkmsOperand(drivers []string) string {
	if len(drivers) == 1 {
		return drivers[0]
	}
	return "NAME/VERSION"
}

// missingInDKMS returns NAME/VERSION of the drivers of DKMS that the selected kernel lacks in all their versions. It does not compare kernels,
// because DKMS deletes the modules together with a kernel. A module that is present counts also if it comes from weak-updates or from a package.
// AUTOINSTALL and BUILD_EXCLUSIVE_* are no excuse: with them, DKMS skips a new kernel and reports success.
func (c checker) missingInDKMS(present []string) (drivers []string) {
	isPresent := func(module string) bool { return slices.Contains(present, module) }
	for _, dir := range c.imageDir.glob(cmp.Or(c.imageDir.dkmsSetting("dkms_tree"), "/var/lib/dkms"), "*/") {
		modules, isInstalled := c.installedByDKMS(dir)
		if isInstalled || isPresent(kmod.Name(dir)) || slices.ContainsFunc(modules, isPresent) {
			continue
		}
		for _, version := range c.imageDir.glob(dir, "*/") {
			if hasSource := c.imageDir.read(version+"/source/dkms.conf") != ""; hasSource {
				drivers = append(drivers, path.Base(dir)+"/"+path.Base(version))
			}
		}
	}
	return drivers
}

// dkmsLink matches kernel-VERSION-ARCHITECTURE, the link from the directory of a driver to the build that DKMS has installed.
var dkmsLink = regexp.MustCompile(`^kernel-(.+)-[^-]+$`)

// installedByDKMS returns the modules of a driver in all kernels, and whether the selected kernel is among these.
func (c checker) installedByDKMS(dir string) (modules []string, isInstalled bool) {
	for _, name := range c.imageDir.glob(dir, "*/") {
		link := dkmsLink.FindStringSubmatch(path.Base(name))
		if _, target := c.imageDir.find(name); link == nil || target == nil {
			continue
		}
		built := c.imageDir.modulesAt(name+"/module", map[string]bool{})
		modules = append(modules, built...)
		if link[1] == c.KernelVersion {
			isInstalled = len(built) == 0 || c.hasAnyModule(built) // sites delete the builds to save memory
		}
	}
	return modules, isInstalled
}

// hasAnyModule reports whether the selected kernel has the file of one of the modules. The link of DKMS outlives deleted files.
func (c checker) hasAnyModule(modules []string) bool {
	seen := map[string]bool{}
	for _, dir := range c.modulesFiles("") {
		if slices.ContainsFunc(c.imageDir.modulesAt(dir, seen), func(name string) bool { return slices.Contains(modules, name) }) {
			return true
		}
	}
	return false
}

// dkmsSetting returns a variable of DKMS's configuration, or "".
func (t imageDir) dkmsSetting(name string) (value string) {
	for _, file := range append([]string{"/etc/dkms/framework.conf"}, t.files("/etc/dkms/framework.conf.d/*.conf")...) {
		value = cmp.Or(setting(t.read(file), name), value)
	}
	return value
}

// vendorModules finds the modules that only other kernels have. A directory without a kernel counts too: a kmod package
// installs its files for the kernel of its build, and only compatible kernels get links.
func (c checker) vendorModules(byKernel map[string][]string, ignored []string) []string {
	missing := map[string]bool{}
	kernels := map[string]bool{}
	for version, modules := range byKernel {
		for _, name := range modules {
			if !slices.Contains(ignored, name) {
				missing[name] = true
				kernels[version] = true
			}
		}
	}
	if len(missing) == 0 {
		return nil
	}
	list := plural.List(slices.Sorted(maps.Keys(missing)))
	others := strings.Join(slices.Sorted(maps.Keys(kernels)), " or ")
	return []string{fmt.Sprintf("the vendor modules %s exist for the kernel %s, but not for %[3]s, so nodes will run without them: "+
		"install the modules for %[3]s in the image (dkms autoinstall -k %[3]s), or change the kernver of the osimage", list, others, c.KernelVersion)}
}

// addedModules returns the modules of the selected kernel that its own build has not made, in any directory.
func (c checker) addedModules() []string {
	own := strings.Fields(c.imageDir.read(c.modulesFiles("modules.order")...))
	if len(own) == 0 {
		return nil
	}
	added := map[string]bool{}
	for line := range strings.Lines(c.imageDir.read(c.modulesFiles("modules.dep")...)) {
		file, _, _ := strings.Cut(line, ":")
		added[kmod.Name(file)] = true
	}
	for _, file := range own {
		delete(added, kmod.Name(file))
	}
	return slices.Collect(maps.Keys(added))
}

// vendorModulesByKernel returns the names of the modules in the directories for vendors. A name can repeat.
func (t imageDir) vendorModulesByKernel() map[string][]string {
	all := map[string][]string{}
	for _, pattern := range []string{"lib/modules/*/", "usr/lib/modules/*/"} {
		for _, kernel := range t.glob("/", pattern) {
			version := path.Base(kernel)
			for _, dir := range []string{"updates", "extra", "weak-updates"} {
				all[version] = append(all[version], t.modulesAt(path.Join(kernel, dir), map[string]bool{})...)
			}
		}
	}
	return all
}

// modulesAt returns the names of the modules at or below a path. It follows links, and reads each directory once.
func (t imageDir) modulesAt(name string, seen map[string]bool) (modules []string) {
	file, info := t.find(name)
	switch {
	case info == nil || seen[file]:
		return nil
	case info.Mode().IsRegular() && moduleFile.MatchString(name):
		return []string{kmod.Name(name)}
	case !info.IsDir():
		return nil
	}
	seen[file] = true
	entries, _ := os.ReadDir(file)
	for _, e := range entries {
		modules = append(modules, t.modulesAt(path.Join(name, e.Name()), seen)...)
	}
	return modules
}

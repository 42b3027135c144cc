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

// missingDrivers finds the drivers that a kernel update has left behind, and names each of them once.
func (c checker) missingDrivers() (warnings []string) {
	byKernel := c.imageDir.vendorModulesByKernel()
	present := append(c.addedModules(), byKernel[c.KernelVersion]...)
	drivers, theirModules := c.missingInDKMS(present)
	if len(drivers) > 0 {
		warnings = append(warnings, fmt.Sprintf("DKMS has installed no module of %[1]s for the kernel %[2]s, so nodes will run without it: "+
			"install the headers of this kernel in the image, and run 'luna osimage shell %[3]s dkms autoinstall -k %[2]s'. "+
			"If a driver does not support the kernel, change the kernver of the osimage, or remove the driver", plural.List(drivers), c.KernelVersion, c.Name))
	}
	return append(warnings, c.vendorModules(byKernel, slices.Concat(present, theirModules))...)
}

// missingInDKMS returns the drivers of DKMS that the selected kernel lacks, and their modules. It does not compare kernels, because DKMS
// deletes the modules together with a kernel. A module that is present counts also if it comes from weak-updates or from a package.
func (c checker) missingInDKMS(present []string) (drivers, theirModules []string) {
	isPresent := func(module string) bool { return slices.Contains(present, module) }
	for _, dir := range c.imageDir.glob(cmp.Or(c.imageDir.dkmsSetting("dkms_tree"), "/var/lib/dkms"), "*/") {
		hasSource := c.imageDir.read(c.imageDir.glob(dir, "*/source/dkms.conf")...) != ""
		modules, isInstalled := c.installedByDKMS(dir)
		modules = append(modules, kmod.Name(dir))
		if hasSource && !isInstalled && !slices.ContainsFunc(modules, isPresent) {
			drivers = append(drivers, path.Base(dir))
			theirModules = append(theirModules, modules...)
		}
	}
	return drivers, theirModules
}

// dkmsLink matches kernel-VERSION-ARCHITECTURE, the link from the directory of a driver to the build that DKMS has installed.
var dkmsLink = regexp.MustCompile(`^kernel-(.+)-[^-]+$`)

// installedByDKMS returns the modules of a driver in all kernels, and whether the selected kernel is among these.
func (c checker) installedByDKMS(dir string) (modules []string, isInstalled bool) {
	for _, name := range c.imageDir.glob(dir, "*/") {
		link := dkmsLink.FindStringSubmatch(path.Base(name))
		if _, target := c.imageDir.find(name); link != nil && target != nil {
			modules = append(modules, c.imageDir.modulesAt(name+"/module", map[string]bool{})...)
			isInstalled = isInstalled || link[1] == c.KernelVersion
		}
	}
	return modules, isInstalled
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

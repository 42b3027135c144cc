package imagecheck

import (
	"fmt"
	"maps"
	"os"
	"path"
	"slices"
	"strings"

	"github.com/clustervision/luna/internal/image/kmod"
	"github.com/clustervision/luna/internal/text/lazyregexp"
	"github.com/clustervision/luna/internal/text/plural"
)

var moduleFile = lazyregexp.New(`\.ko(\.gz|\.xz|\.zst)?$`)

// vendorModules finds the drivers that a kernel update has left behind. A directory without a kernel counts too: a kmod package
// installs its files for the kernel of its build, and only compatible kernels get links.
func (c checker) vendorModules() string {
	byKernel := c.tree.vendorModulesByKernel()
	added := c.addedModules()
	missing := map[string]bool{}
	kernels := map[string]bool{}
	for version, modules := range byKernel {
		for _, name := range modules {
			if !added[name] && !slices.Contains(byKernel[c.KernelVersion], name) {
				missing[name] = true
				kernels[version] = true
			}
		}
	}
	if len(missing) == 0 {
		return ""
	}
	list := plural.List(slices.Sorted(maps.Keys(missing)))
	others := strings.Join(slices.Sorted(maps.Keys(kernels)), " or ")
	return fmt.Sprintf("the vendor modules %s exist for the kernel %s, but not for %[3]s, so nodes will run without them: "+
		"install the modules for %[3]s in the image (dkms autoinstall -k %[3]s), or change the kernver of the osimage", list, others, c.KernelVersion)
}

// addedModules returns the modules of the selected kernel that its own build has not made, in any directory.
func (c checker) addedModules() map[string]bool {
	own := strings.Fields(c.tree.read(c.modulesFiles("modules.order")...))
	if len(own) == 0 {
		return nil
	}
	added := map[string]bool{}
	for line := range strings.Lines(c.tree.read(c.modulesFiles("modules.dep")...)) {
		file, _, _ := strings.Cut(line, ":")
		added[kmod.Name(file)] = true
	}
	for _, file := range own {
		delete(added, kmod.Name(file))
	}
	return added
}

// vendorModulesByKernel returns the names of the modules in the directories for vendors. A name can repeat.
func (t tree) vendorModulesByKernel() map[string][]string {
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
func (t tree) modulesAt(name string, seen map[string]bool) (modules []string) {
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

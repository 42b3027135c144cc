package imagecheck

import (
	"fmt"
	"path"
	"regexp"
	"slices"
	"strings"

	"github.com/clustervision/luna/internal/plural"
	"github.com/clustervision/luna/plan"
	"github.com/clustervision/luna/plan/bootfiles"
	"github.com/clustervision/luna/plan/netconf"
)

var (
	// diskSource matches the ways to name a disk, and captures the name.
	diskSource = regexp.MustCompile(`^(?:(?:PART)?(?:UUID|LABEL)=|ID=|/dev/(?:.*/)?)"?([^"]+)`)
	// optionalDisk matches the options with which the boot does not depend on a disk.
	optionalDisk = regexp.MustCompile(`(^|,)(nofail|noauto|_netdev|x-systemd\.automount|r?bind)(,|$)`)
)

// lacksDisk reports whether a source is a disk that nothing creates. A script that names the disk may create it.
func (g Group) lacksDisk(source string) bool {
	name := diskSource.FindStringSubmatch(source)
	return name != nil && !strings.HasPrefix(name[1], "zram") && !strings.Contains(g.Scripts, name[1])
}

// fstab returns the lines of the image that remain after the installer.
func (g Group) fstab(text string) string {
	var declared []string
	for _, point := range g.Mounts {
		declared = append(declared, "declared "+point)
	}
	text = bootfiles.WithDeclared(bootfiles.Fstab, text, declared)
	switch g.Root {
	case plan.RootCompressed:
		return bootfiles.WithMemoryRoot(text, "overlay")
	case plan.RootScript:
		return bootfiles.WithMounted(text, nil)
	}
	return text
}

// rows returns the first four fields of each line of a table, such as the fstab. Missing fields are empty.
func rows(text string) (all [][4]string) {
	for line := range strings.Lines(comment.ReplaceAllString(text, "")) {
		var row [4]string
		if copy(row[:], strings.Fields(line)) > 1 {
			all = append(all, row)
		}
	}
	return all
}

// foreignDisks finds the disks for which nodes would wait. An ARRAY line in mdadm.conf makes no node wait.
func (c checker) foreignDisks() (warnings []string) {
	report := func(name, effect string, inGroup func(g Group, text string) []string) {
		text := c.read(name)
		var found []string
		for _, g := range c.groups() {
			if !slices.Contains(g.Files, name) {
				found = append(found, inGroup(g, text)...)
			}
		}
		if found = slices.Compact(slices.Sorted(slices.Values(found))); found != nil {
			warnings = append(warnings, fmt.Sprintf("%s needs disks that Luna does not create (%s), so %s: "+
				"remove these entries from %s, or add the option nofail", name, c.quote(plural.List(found)), effect, c.onHead(name)))
		}
	}
	report(bootfiles.Fstab, "nodes wait for them, and a missing file system stops the boot in emergency mode", Group.foreignMounts)
	report("/etc/crypttab", "nodes wait for them at each boot", Group.foreignEncrypted)
	return slices.Concat(warnings, c.foreignUnits(), c.swapFiles(), c.lvmDevices())
}

func (g Group) foreignMounts(text string) (found []string) {
	for _, row := range rows(g.fstab(text)) {
		source, point, kind, options := row[0], row[1], row[2], row[3]
		if kind == "swap" {
			point = kind
		}
		isNeeded := point == "/" || !optionalDisk.MatchString(options)
		isOfHypervisor := slices.Contains([]string{"virtiofs", "9p", "vboxsf", "vmhgfs", "fuse.vmhgfs-fuse"}, kind)
		isMissing := isOfHypervisor || kind != "tmpfs" && g.lacksDisk(source)
		if isNeeded && isMissing {
			found = append(found, point+" on "+source)
		}
	}
	return found
}

func (g Group) foreignEncrypted(text string) (found []string) {
	for _, row := range rows(text) {
		if !optionalDisk.MatchString(row[3]) && g.lacksDisk(row[1]) {
			found = append(found, row[0]+" on "+row[1])
		}
	}
	return found
}

func (c checker) foreignUnits() (warnings []string) {
	for _, name := range c.files("/etc/systemd/system/*.mount", "/etc/systemd/system/*.swap") {
		text := c.settingsIn(name)
		source := setting(text, "What")
		isEnabled := func(t imageDir) bool { return t.unitIs(netconf.Enabled, path.Base(name)) }
		isNeeded := !optionalDisk.MatchString(setting(text, "Options")) && c.assumes(isEnabled)
		if isNeeded && slices.ContainsFunc(c.groups(), func(g Group) bool { return g.lacksDisk(source) }) {
			warnings = append(warnings, fmt.Sprintf("%s needs the disk %s, which Luna does not create, so nodes wait for it at each boot: %s",
				name, c.quote(source), c.removal("run systemctl disable "+path.Base(name)+" in the image")))
		}
	}
	return warnings
}

// swapFiles finds swap files that are missing, or that would be in memory.
func (c checker) swapFiles() (warnings []string) {
	for _, row := range rows(c.settingsIn(bootfiles.Fstab)) {
		name := row[0]
		if row[2] != "swap" || diskSource.MatchString(name) || optionalDisk.MatchString(row[3]) {
			continue
		}
		exists := c.assumes(func(t imageDir) bool {
			_, file := t.find(name)
			return file != nil
		})
		fails := func(g Group) bool {
			onDisk := g.Root == plan.RootDisk || g.Root == plan.RootScript
			return !strings.Contains(g.Scripts, name) && (!exists || !onDisk)
		}
		if slices.ContainsFunc(c.groups(), fails) {
			warnings = append(warnings, fmt.Sprintf("/etc/fstab has the swap file %s, which nodes do not have on a disk, so its unit fails: "+
				"remove the entry from %s, and delete the file", c.quote(name), c.onHead(bootfiles.Fstab)))
		}
	}
	return warnings
}

package nodefiles

import (
	"fmt"
	"path"
	"regexp"
	"strings"

	"github.com/clustervision/luna/plan/bootfiles"
)

// mountPoints has the directories that get a file system later, each with the file that says so. A local home below such a
// directory would take the results of jobs after a failed mount.
type mountPoints map[string]string

var (
	unitDirs = []string{"/etc/systemd/system", "/usr/local/lib/systemd/system", "/usr/lib/systemd/system", "/lib/systemd/system"}
	// kernelUnitRE matches the units that every image has. They cannot hide a home.
	kernelUnitRE = regexp.MustCompile(`^(dev|proc|run|sys)-|^tmp\.`)
	whereRE      = regexp.MustCompile(`(?m)^\s*Where\s*=\s*(/.*?)\s*$`)
	includeRE    = regexp.MustCompile(`(?m)^\+(?:file:|dir:)?(/\S+)`)
	// mapLineRE matches the directory and the map in a line of autofs.
	mapLineRE = regexp.MustCompile(`(?m)^[ \t]*(/\S*)[ \t]*(?:file(?:,sun)?:)?(\S*)`)
)

// findMountPoints reads the fstab, the mount units and the maps of autofs.
func findMountPoints(f future) mountPoints {
	points := mountPoints{}
	add := func(point, source string) {
		p, err := f.locate(path.Clean(point))
		if err == nil && p != "/" && f.mounts[p] == "" {
			points[p] = source
		}
	}
	for _, point := range bootfiles.Points(f.text(bootfiles.Fstab)) {
		add(point, bootfiles.Fstab)
	}
	for _, dir := range unitDirs {
		for _, unit := range f.glob(dir + "/*.*mount") {
			if kernelUnitRE.MatchString(path.Base(unit)) {
				continue
			}
			if where := whereRE.FindStringSubmatch(f.text(unit)); where != nil {
				add(where[1], path.Base(unit))
			}
		}
	}
	masters := append([]string{"/etc/auto.master", "/etc/autofs/auto.master"}, f.glob("/etc/auto.master.d/*.autofs")...)
	for i := 0; i < len(masters); i++ {
		master := masters[i]
		text := f.text(master)
		for _, include := range includeRE.FindAllStringSubmatch(text, -1) {
			masters = append(masters, further(masters, append(f.glob(include[1]+"/*.autofs"), include[1]))...)
		}
		for _, line := range mapLineRE.FindAllStringSubmatch(text, -1) {
			if line[1] != "/-" {
				add(line[1], master)
				continue
			}
			direct := line[2]
			if !strings.HasPrefix(direct, "/") {
				direct = "/etc/" + direct
			}
			for _, entry := range mapLineRE.FindAllStringSubmatch(f.text(direct), -1) {
				add(entry[1], direct)
			}
		}
	}
	return points
}

// check returns an error if a mount will hide a resolved path.
func (m mountPoints) check(p string) error {
	for ; p != "/"; p = path.Dir(p) {
		if m[p] != "" {
			return elsewhere{fmt.Errorf("%s is a mount point in %s", p, m[p])}
		}
	}
	return nil
}

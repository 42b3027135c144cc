package netconf

import (
	"fmt"
	"io/fs"
	"path"
	"slices"
	"strings"
)

// UnitFile returns the path of the file or link that systemd uses for a unit, or "".
func UnitFile(root fs.FS, unit string) string {
	for _, dir := range []string{"etc", "usr/local/lib", "usr/lib", "lib"} {
		if file := dir + "/systemd/system/" + unit; (tree{root}).has(file) {
			return file
		}
	}
	return ""
}

// Masked reports whether the unit is a link to /dev/null, or an empty file in /etc.
func Masked(root fs.FS, unit string) bool {
	file := UnitFile(root, unit)
	if target, err := fs.ReadLink(root, file); err == nil {
		return strings.HasSuffix(target, "/dev/null")
	}
	info, err := fs.Stat(root, file)
	return err == nil && info.Size() == 0 && strings.HasPrefix(file, "etc/")
}

// Enabled reports whether systemd starts the unit at boot.
func Enabled(root fs.FS, unit string) bool {
	if Masked(root, unit) {
		return false
	}
	scripts, _ := fs.Glob(root, "etc/rc.d/rc[2-5].d/S??"+strings.TrimSuffix(unit, ".service"))
	links, _ := fs.Glob(root, "etc/systemd/system/*.wants/*") // the last wildcard lists absolute links without following them
	required, _ := fs.Glob(root, "etc/systemd/system/*.requires/*")
	return len(scripts) > 0 || slices.ContainsFunc(append(links, required...), func(p string) bool { return path.Base(p) == unit })
}

// MaskFault describes the masks that let services start without the network. The result is "" for a tree without such masks.
func MaskFault(root fs.FS) string {
	units := []string{"network-online.target"}
	if used, disabled := Managers(root); disabled {
		units = append(units, used[0].Unit)
	}
	units = slices.DeleteFunc(units, func(unit string) bool { return !Masked(root, unit) })
	if len(units) == 0 {
		return ""
	}
	return fmt.Sprintf("the image masks units of the network, so services start without a network: run systemctl unmask %s in the image", strings.Join(units, " "))
}

package imagecheck

import (
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
)

// permissionChecks returns the checks for too much or too little access of users.
func (c checker) permissionChecks() []func() string {
	return []func() string{c.owners, c.directories, c.writable, c.temporary, c.setuid, c.nologin}
}

// systemPaths belong to root in every distribution.
var systemPaths = []string{"/", "/etc", "/etc/passwd", "/usr", "/usr/bin", "/usr/lib", "/var", "/root", "/bin/sh", "/bin/mount", "/usr/bin/sudo"}

// filter returns the existing files that match: their names in the image directory, and their paths on this machine.
func (t imageDir) filter(all []string, matches func(fs.FileInfo) bool) (names, paths []string) {
	for _, name := range all {
		if path, info := t.find(name); info != nil && matches(info) {
			names = append(names, name)
			paths = append(paths, path)
		}
	}
	return names, paths
}

// owners accepts the user of this process, which is root except in tests.
func (c checker) owners() string {
	var owner uint32
	names, paths := c.imageDir.filter(systemPaths, func(info fs.FileInfo) bool {
		stat, ok := info.Sys().(*syscall.Stat_t)
		if !ok || stat.Uid == 0 || int(stat.Uid) == os.Geteuid() {
			return false
		}
		owner = stat.Uid
		return true
	})
	switch {
	case names == nil:
		return ""
	case slices.Contains(names, "/etc/passwd") || slices.Contains(names, "/bin/sh"):
		return fmt.Sprintf("the owner of the system files is uid %d and not root, as after a build without root, so sudo and mount will fail, and this user controls the nodes: "+
			"build and archive the image directory as root, or in podman unshare", owner)
	}
	return fmt.Sprintf("the owner of %s in the image directory is uid %d and not root, so this user can replace system files on the nodes: chown root:root %s",
		strings.Join(names, " and "), owner, strings.Join(paths, " "))
}

func (c checker) directories() string {
	names, paths := c.imageDir.filter([]string{"/", "/etc", "/usr"}, func(info fs.FileInfo) bool { return info.Mode()&0o001 == 0 })
	if names == nil {
		return ""
	}
	return fmt.Sprintf("users cannot enter %s of the image directory, so only the logins and services of root will work: chmod 755 %s",
		strings.Join(names, " and "), strings.Join(paths, " "))
}

func (c checker) writable() string {
	names, paths := c.imageDir.filter(systemPaths, func(info fs.FileInfo) bool { return info.Mode()&0o002 != 0 })
	if names == nil {
		return ""
	}
	return fmt.Sprintf("all users can write to %s of the image directory, so they can change the system of a node: chmod go-w %s",
		strings.Join(names, " and "), strings.Join(paths, " "))
}

func (c checker) temporary() string {
	const shared = fs.ModeSticky | 0o003
	names, paths := c.imageDir.filter([]string{"/tmp", "/var/tmp"}, func(info fs.FileInfo) bool { return info.Mode()&shared != shared })
	if names == nil {
		return ""
	}
	return fmt.Sprintf("the mode of %s in the image directory is not 1777, so users may have no safe place for temporary files: chmod 1777 %s",
		strings.Join(names, " and "), strings.Join(paths, " "))
}

// setuid warns only if all programs lack the bit, because sites remove single bits on purpose.
func (c checker) setuid() string {
	var plain []string
	for _, name := range []string{"/bin/su", "/bin/mount", "/usr/bin/passwd", "/usr/bin/sudo"} {
		switch _, info := c.imageDir.find(name); {
		case info == nil || info.Name() == "busybox":
		case info.Mode()&fs.ModeSetuid != 0:
			return ""
		default:
			plain = append(plain, name)
		}
	}
	if plain == nil {
		return ""
	}
	return fmt.Sprintf("the setuid bit is missing on %s, as after chown -R or a copy without root, so users cannot use these programs: "+
		"build and copy the image directory as root, or reinstall the packages in the image", strings.Join(plain, ", "))
}

// nologin ignores /run/nologin, because /run is a new file system on a node.
func (c checker) nologin() string {
	if path, info := c.imageDir.find("/etc/nologin"); info == nil || strings.HasSuffix(path, "/run/nologin") {
		return ""
	}
	return "the image has /etc/nologin, so only root can log in: rm " + filepath.Join(c.ImageDir, "etc/nologin")
}

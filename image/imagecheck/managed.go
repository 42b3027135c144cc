package imagecheck

import (
	"fmt"
	"net/netip"
	"os"
	"path"
	"slices"
	"strings"

	"github.com/clustervision/luna/plan/bootfiles"
)

// Managed is a file that nodes get in addition to their image.
type Managed struct {
	Name, Path string // the name includes the scope
	Text       string
	IsSecret   bool // no finding quotes the text
	ForOneNode bool

	wasRead bool
}

// CheckManaged applies the rules for the leftovers in an image directory to a managed file. It ignores the image directory.
func CheckManaged(image Image, file Managed) (problems, advice []string) {
	c := checkerOf(image, &file)
	for _, r := range fileRules {
		switch {
		case r.fitsOneMachine && file.ForOneNode:
		case r.mayBeIntended:
			advice = append(advice, r.find(c)...)
		default:
			problems = append(problems, r.find(c)...)
		}
	}
	return problems, advice
}

// StopsBoot returns the problem from CheckManaged with which no node comes up, or "".
func StopsBoot(image Image, file Managed) string {
	lacksFileSystem := func(g Group) bool {
		return slices.ContainsFunc(g.foreignMounts(file.Text), func(mount string) bool { return !strings.HasPrefix(mount, "swap ") })
	}
	c := checkerOf(image, &file)
	if file.Path != bootfiles.Fstab || file.ForOneNode || !slices.ContainsFunc(c.groups(), lacksFileSystem) {
		return ""
	}
	return strings.Replace(c.foreignDisks()[0], c.onHead(file.Path), "the file", 1) // Luna does not store it
}

// Examines reports whether a rule reads the managed files with a path.
func Examines(name string) bool {
	c := checkerOf(Image{Resolve: func(string) []netip.Addr { return nil }}, &Managed{Path: name})
	for _, r := range fileRules {
		r.find(c)
	}
	return c.managed.wasRead
}

func checkerOf(image Image, file *Managed) checker {
	const empty = imageDir(os.DevNull)
	return checker{Image: image, imageDir: empty, managed: file}
}

func (c checker) read(name string) string {
	switch {
	case c.managed == nil:
		return c.imageDir.read(name)
	case name != c.managed.Path:
		return ""
	}
	c.managed.wasRead = true
	return c.managed.Text
}

// files returns the files that match one of the patterns.
func (c checker) files(patterns ...string) (names []string) {
	for _, pattern := range patterns {
		if c.managed == nil {
			names = append(names, c.imageDir.files(pattern)...)
		} else if matches, _ := path.Match(pattern, c.managed.Path); matches { // a wrong pattern matches nothing
			return []string{c.managed.Path}
		}
	}
	return names
}

// assumes reports whether the image directory has a property. A managed file is presumably there for a program that reads it.
func (c checker) assumes(property func(imageDir) bool) bool {
	return c.managed != nil || property(c.imageDir)
}

// quote returns a part of a file for a finding.
func (c checker) quote(part string) string {
	if c.managed != nil && c.managed.IsSecret {
		return "<secret>"
	}
	return part
}

// removal returns the command that takes a file from the nodes.
func (c checker) removal(inImage string) string {
	if c.managed != nil {
		return "luna file delete " + c.managed.Name
	}
	return inImage
}

func (c checker) sharedIdentity() []string {
	return c.shared("/etc/hostname", "/etc/machine-id", "/var/lib/dbus/machine-id", "/etc/hostid", "/etc/iscsi/initiatorname.iscsi", "/etc/nvme/hostnqn", "/etc/nvme/hostid")
}

func (c checker) sharedHostKeys() []string { return c.shared("/etc/ssh/ssh_host_*_key") }

// shared finds a managed file in place of one that the installer writes for each node. In an image directory, such a file is harmless.
func (c checker) shared(patterns ...string) (warnings []string) {
	if c.managed == nil {
		return nil
	}
	for _, name := range c.files(patterns...) {
		if !slices.Contains([]string{"", "uninitialized"}, strings.TrimSpace(c.settingsIn(name))) {
			warnings = append(warnings, fmt.Sprintf("%s identifies one machine, so its nodes get the same identity instead of their own: %s", name, c.removal("")))
		}
	}
	return warnings
}

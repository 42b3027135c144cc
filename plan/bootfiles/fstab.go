package bootfiles

import (
	"path"
	"strings"
)

// Fstab is the path of the fstab.
const Fstab = "/etc/fstab"

// tmpfsRoot is the entry of a root in a tmpfs, as in Luna 1.2.
const tmpfsRoot = "tmpfs   /       tmpfs    defaults        0 0\n"

// Unescape decodes the octal escapes of fstab, /proc/swaps and mount options.
func Unescape(s string) string {
	return strings.NewReplacer(`\040`, " ", `\011`, "\t", `\012`, "\n", `\134`, `\`).Replace(s)
}

// entry has the first fields of a line. A comment has the zero value.
type entry struct{ source, point, kind string }

func parse(line string) entry {
	f := strings.Fields(line)
	if len(f) < 2 || f[0][0] == '#' {
		return entry{}
	}
	f = append(f, "")
	return entry{f[0], path.Clean(Unescape(f[1])), f[2]}
}

func (e entry) isRoot() bool      { return e.point == "/" }
func (e entry) isTmpfsRoot() bool { return e.isRoot() && e.kind == "tmpfs" }

// without returns a text without the selected entries.
func without(text string, selected func(entry) bool) string {
	var kept strings.Builder
	for line := range strings.Lines(text) {
		if !selected(parse(line)) {
			kept.WriteString(line)
		}
	}
	return kept.String()
}

func has(text string, selected func(entry) bool) bool { return without(text, selected) != text }

// Points returns the mount points in an fstab.
func Points(text string) (points []string) {
	for line := range strings.Lines(text) {
		if e := parse(line); path.IsAbs(e.point) && e.kind != "swap" {
			points = append(points, e.point)
		}
	}
	return points
}

// WithMemoryRoot adapts an fstab to a root in memory. An overlay gets no entry for the root: the system would apply the options
// of the entry, and an overlay refuses options of other file systems.
func WithMemoryRoot(text, rootType string) string {
	switch {
	case rootType == "overlay":
		return without(text, entry.isRoot)
	case has(text, entry.isTmpfsRoot):
		return text
	case text != "" && !strings.HasSuffix(text, "\n"):
		text += "\n"
	}
	return text + tmpfsRoot
}

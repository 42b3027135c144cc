// Package bootfiles adds the lines of the installer to the files with which a system finds its disks and starts. The installer and
// `luna node sync` use the same functions. A sync finds the lines by their comments, so the comments never change.
package bootfiles

import (
	"slices"
	"strings"
)

// HasLines reports whether the installer adds lines to the file at a path.
func HasLines(name string) bool {
	return slices.Contains([]string{Fstab, "/etc/mdadm.conf", "/etc/mdadm/mdadm.conf", GrubDefaults, GrubDropIn, KernelCmdline}, name)
}

// Unmarked removes the comments of the installer from a text that is a copy from another node. Otherwise the lines of that node
// would stay for ever. Lines that the installer would replace go with their comments.
func Unmarked(text string) string {
	text, _, _ = cutMounted(text)
	text, _, _ = strings.Cut(text, GrubBegin)
	return strings.NewReplacer(declaredBegin, "", declaredEnd, "").Replace(text)
}

// Installed is a file of a running node.
type Installed struct {
	Name     string // see HasLines
	Text     string
	Earlier  string // the text before a file of Luna has replaced it, or ""
	RootType string // the file system of /
	Grub     string // the text of GrubDefaults
}

// IsNeeded reports whether the next boot from the disks needs lines of the installer in the file.
func (i Installed) IsNeeded() bool { return strings.TrimPrefix(i.Complete(""), tmpfsRoot) != "" }

// Complete returns what the installer of the node would make of another text.
func (i Installed) Complete(text string) string {
	_, options, hasOptions := strings.Cut(i.Text, GrubBegin)
	_, defaults, _ := strings.Cut(i.Grub, GrubBegin)
	switch {
	case i.Name == GrubDefaults && hasOptions:
		return WithGrub(text, options)
	case i.Name == GrubDropIn && hasOptions, i.Name == KernelCmdline && strings.Contains(defaults, GrubBLS):
		return i.Text
	}
	if lines := i.declared(); lines != nil {
		text = withBlock(i.Name, text, lines)
	}
	if i.Name != Fstab {
		return text
	}
	if _, lines, found := cutMounted(i.Text); found {
		return WithMounted(text, lines)
	}
	inTmpfs := strings.Contains(i.Text, tmpfsRoot) || i.RootType == "tmpfs" && has(i.Text, entry.isTmpfsRoot)
	if inTmpfs || i.RootType == "overlay" {
		return WithMemoryRoot(text, i.RootType)
	}
	return text
}

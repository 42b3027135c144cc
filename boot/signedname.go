package boot

import (
	"path"
	"slices"
	"strings"
)

// startScript is the script that a GRUB with the fixed prefix /grub reads first.
const startScript = "start.cfg"

// signedName is the meaning of a name of signedFiles.
type signedName struct {
	ticket, arch string
	file         string // a role or the name of a script; "": no such file
}

func (n signedName) dir() string { return SignedPrefix + n.ticket + "/" + n.arch }

// isSigned reports whether a name belongs to signedFiles.
func isSigned(name string) bool {
	name = strings.TrimLeft(name, "/")
	return strings.HasPrefix(name, SignedPrefix) || strings.HasPrefix(name, "grub/")
}

// parseSigned reads a name for which isSigned is true. Over HTTP, a shim puts two slashes before the name of its loader.
func parseSigned(name string) signedName {
	parts := strings.FieldsFunc(name, func(r rune) bool { return r == '/' || r == '\\' })
	file := parts[len(parts)-1]
	isConfig := strings.HasPrefix(file, "grub.cfg") // GRUB first tries names with its UUID and its addresses
	switch {
	case parts[0] == "grub" && isConfig:
		return signedName{file: startScript}
	case parts[0] == "grub", len(parts) < 3, !slices.ContainsFunc(signedPlatforms, func(p signedPlatform) bool { return p.name == parts[2] }):
		return signedName{}
	case isConfig:
		file = "grub.cfg"
	case file != "boot.cfg" && file != "files.cfg" && file != "menu.cfg":
		file = string(roleOf(file))
	}
	return signedName{parts[1], parts[2], file}
}

// roleOf returns the role of the program that a shim or the firmware means with a name, or "".
//
// The shim of iPXE requests ipxe.efi or snponly.efi, and the shim of SUSE requests grub.efi. With some firmware, a shim takes
// binary data of the boot entry for the name of its loader, and old shims give up if that file is missing.
func roleOf(file string) role {
	switch name := strings.ToLower(file); {
	case name == "shimx64.efi" || name == "shimaa64.efi":
		return roleShim
	case name == "mmx64.efi" || name == "mmaa64.efi" || name == "mokmanager.efi":
		return roleMokManager
	case slices.Contains([]string{"grubx64.efi", "grubaa64.efi", "grub.efi", "ipxe.efi", "snponly.efi"}, name),
		path.Ext(name) == "", strings.ContainsFunc(name, func(r rune) bool { return r < ' ' || r > '~' }):
		return roleLoader
	}
	return ""
}

// IsOptional reports whether a request for the name says nothing about the progress of a boot. Shim, GRUB and iPXE try files that
// they do not need, such as revocations.efi and autoexec.ipxe, and GRUB checks the heads before and after a download.
func IsOptional(name string) bool {
	return isSigned(name) && slices.Contains([]string{"", startScript, "files.cfg"}, parseSigned(name).file)
}

// TicketIn returns the boot ticket in the path of a request or in a TFTP name, or "".
func TicketIn(name string) string {
	parts := strings.Split(strings.TrimLeft(name, "/"), "/")
	switch {
	case len(parts) == 4 && parts[0] == "boot":
		return parts[3]
	case len(parts) > 1 && slices.Contains([]string{SignedPrefix, firstPrefix, ConfigPrefix}, parts[0]+"/"):
		return parts[1]
	}
	return ""
}

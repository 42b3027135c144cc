package boot

import (
	"path/filepath"
	"slices"

	"github.com/clustervision/luna/inventory"
)

// SignedPrefix starts the names of the files for Secure Boot, by TFTP and by HTTP: sb/TICKET/ARCH/FILE. A shim loads its next
// program from its own directory, and GRUB can read this directory. So the ticket reaches GRUB without a DHCP option.
const SignedPrefix = "sb/"

// signedPlatform is a processor for which shims exist.
type signedPlatform struct {
	name   string // as in the file names of UEFI
	arches []Arch
	dir    string // in the archive ipxeboot.tar.gz of an iPXE release
}

var signedPlatforms = []signedPlatform{
	{"x64", []Arch{ArchX64, ArchX64Alt, ArchX64HTTP, ArchX64AltHTTP}, "x86_64-sb"},
	{"aa64", []Arch{ArchARM64, ArchARM64HTTP}, "arm64-sb"},
}

// efiName returns the name of the processor in the files for Secure Boot, or "" for firmware without Secure Boot.
func (a Arch) efiName() string {
	for _, p := range signedPlatforms {
		if slices.Contains(p.arches, a) {
			return p.name
		}
	}
	return ""
}

// role is the task of a program in a chain of signed loaders.
type role string

const (
	roleShim       role = "shim"
	roleLoader     role = "loader" // GRUB or iPXE, which the shim starts
	roleMokManager role = "mm"     // enrols keys
)

// signedKeys starts the keys of the signed iPXE in Loaders. These keys are no file names.
const signedKeys = "signed "

// signedKey returns the key in Loaders for a file of the signed iPXE.
func signedKey(arch string, r role) string { return signedKeys + string(r) + " " + arch }

// findSigned adds the signed iPXE of the first directory that has both a shim and an iPXE, because a shim trusts only the
// iPXE of its own maker.
func (l Loaders) findSigned(dirs []string) {
	for _, s := range signedPlatforms {
		p, _ := s.arches[0].platform()
		var candidates []string
		for _, dir := range dirs {
			candidates = append(candidates, filepath.Join(dir, s.dir), filepath.Join(dir, "ipxeboot", s.dir), dir)
		}
		for _, dir := range candidates {
			find := func(files ...string) string {
				path, _ := p.find(loader{files: files}, []string{dir})
				return path
			}
			shim, ipxe := find("ipxe-shim"+s.name+".efi", "shim"+s.name+".efi"), find("snponly.efi", "ipxe.efi")
			if shim != "" && ipxe != "" {
				l[signedKey(s.name, roleShim)], l[signedKey(s.name, roleLoader)] = shim, ipxe
				if mm := find("mm" + s.name + ".efi"); mm != "" {
					l[signedKey(s.name, roleMokManager)] = mm
				}
				break
			}
		}
	}
}

// HasSigned reports whether a signed iPXE is installed for a processor, "x64" or "aa64".
func (l Loaders) HasSigned(arch string) bool { return l[signedKey(arch, roleShim)] != "" }

// chain has the signed loaders for a machine. The zero value means the unsigned iPXE.
type chain struct {
	ipxe bool
	// versions have a shim and a GRUB, the best version first. A head uses the first version that it holds.
	versions []*inventory.ImageVersion
}

func (c chain) isSigned() bool { return c.ipxe || len(c.versions) > 0 }

// chainOf returns the signed loaders for a node, or for an unknown machine if n is nil.
//
// DHCP does not tell whether Secure Boot is on, and signed loaders also run without Secure Boot. So an unknown machine gets
// signed loaders as soon as a group uses them. A node whose osimage is not built yet gets any GRUB, which prints the reason.
func chainOf(inv *inventory.Inventory, loaders Loaders, n *inventory.Node, arch string) (c chain) {
	add := func(versions ...*inventory.ImageVersion) {
		for _, v := range versions {
			if v.SecureBoot.GRUB.SHA256 != "" && v.SecureBoot.Arch == arch {
				c.versions = append(c.versions, v)
			}
		}
	}
	if n != nil {
		g, ok := inv.GroupByID(n.Group)
		if !ok || g.Chain() != inventory.ChainGRUB {
			return chain{ipxe: ok && g.Chain() == inventory.ChainIPXE && loaders.HasSigned(arch)}
		}
		if v, err := inv.TargetVersion(g, n); err != nil {
			add(inv.SortedVersions(g.OSImage)...)
			add(slices.Collect(inv.Versions())...)
		} else if add(v); c.isSigned() {
			add(inv.SortedVersions(g.OSImage)...)
		}
		return c
	}
	for g := range inv.Groups() {
		switch g.Chain() {
		case inventory.ChainIPXE:
			if loaders.HasSigned(arch) {
				return chain{ipxe: true}
			}
		case inventory.ChainGRUB:
			if v, err := inv.TargetVersion(g, nil); err == nil {
				add(v)
			}
			add(inv.SortedVersions(g.OSImage)...)
		}
	}
	return c
}

// GetsShim reports whether the firmware of a machine gets a shim in place of the unsigned iPXE. Such firmware needs a ticket.
func GetsShim(inv *inventory.Inventory, loaders Loaders, m Machine) bool {
	arch := m.Arch.efiName()
	if arch == "" || m.Firmware != PXE && m.Firmware != HTTPBoot {
		return false
	}
	n, _ := inv.NodeByMAC(m.MAC)
	return chainOf(inv, loaders, n, arch).isSigned()
}

// ShimFile returns the name of the shim for a machine, or "" for an architecture without Secure Boot.
func ShimFile(ticket string, a Arch) string {
	arch := a.efiName()
	if arch == "" {
		return ""
	}
	return SignedPrefix + ticket + "/" + arch + "/shim" + arch + ".efi"
}

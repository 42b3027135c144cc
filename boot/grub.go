package boot

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"github.com/clustervision/luna/internal/released"
	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/node/state"
	"github.com/clustervision/luna/plan/kernopts"
)

const (
	// grubCmdline is the length of what GRUB adds to the kernel command line: BOOT_IMAGE= with the URL of the kernel.
	grubCmdline = 100
	// maxMenu is the number of nodes in the menu of GRUB, which is slow with long menus.
	maxMenu = 2000
	// maxCards is the number of models of network cards that fit into the TFTP name of the initrd.
	maxCards = 8
)

// grubScript has the data of the templates in grub.cfg. The scripts rely on these facts about GRUB 2.06 and 2.12:
//   - A failed command does not end a script.
//   - The body of an HTTP error counts as the content of the file. So a head answers each request for a script with a script, and
//     GRUB loads a kernel only from a head that has confirmed its files.
//   - The kernel reads the initrd during the command boot, which returns after a broken download. A second command linux
//     then breaks the next initrd. So GRUB loads a kernel once, and repeats only initrd and boot.
//   - The signed builds of SUSE have no command regexp, those of Debian have no command read, and those of RHEL have no command true.
type grubScript struct {
	script
	Dir     string   // of the files of the machine, with the ticket
	Loader  string   // version from which GRUB came
	Devices []string // the heads, as devices of GRUB
	Linux   string   // commands for the kernel
	Initrd  string
	Card    string   // for the small initrd
	Retry   bool     // the failure of GRUB may be temporary
	Words   []string // of the kernel command line
	Names   []string // of the nodes in the menu
	Omitted int      // nodes that do not fit into the menu
}

// newGRUBScript returns the common data of the scripts for the GRUB of a version.
func newGRUBScript(data script, dir string, loader *inventory.ImageVersion) grubScript {
	g := grubScript{script: data, Dir: dir, Loader: loader.ID, Linux: "linux", Initrd: "initrd"}
	if loader.SecureBoot.LinuxEFI {
		g.Linux, g.Initrd = "linuxefi", "initrdefi"
	}
	for _, head := range data.Heads {
		device := "(http," + head + ")"
		if a, err := netip.ParseAddrPort(head); err == nil && loader.SecureBoot.NoHTTP {
			device = "(tftp," + a.Addr().String() + ")"
		}
		g.Devices = append(g.Devices, device)
	}
	return g
}

// grubWords splits a kernel command line as the kernel does, and removes the double quotes. GRUB would put a backslash before a
// quote, and GRUB itself puts quotes around a word with blanks. The name of the initrd is only for iPXE.
func grubWords(args string) (words []string) {
	for _, word := range kernopts.Split(args) {
		if word != "initrd=initrd.img" {
			words = append(words, strings.ReplaceAll(word, `"`, ""))
		}
	}
	return words
}

// grubLength returns the length of a kernel command line with the backslashes that GRUB adds.
func grubLength(args string) int {
	return len(args) + strings.Count(args, `'`) + strings.Count(args, `\`)
}

// grubKernel returns the data of the script that boots the node with GRUB. The error says why the node cannot boot.
func grubKernel(s Site, n *inventory.Node, ticket string) (script, error) {
	data, err := s.kernel(n, ticket)
	if length := grubLength(data.Args); err == nil && length > maxCmdline-grubCmdline {
		err = fmt.Errorf("the kernel command line of node '%s' would be %d bytes long and GRUB leaves %d: shorten the kernel options of the osimage, of the group or of the node",
			n.Name, length, maxCmdline-grubCmdline)
	}
	return data, err
}

// cardsOf returns the bus IDs of the Ethernet cards that the installer of the node has reported, with commas. A signed GRUB
// cannot read the PCI bus, so the first boot of a node gets the complete initrd.
func cardsOf(inv *inventory.Inventory, n *inventory.Node) string {
	var ids []string
	if hardware, ok := state.Hardware(inv, n); ok {
		for _, card := range hardware.Cards {
			var vendor, device uint16
			if _, err := fmt.Sscanf(card.Name, "Ethernet %x:%x", &vendor, &device); err == nil {
				ids = append(ids, fmt.Sprintf("01:%02x:%02x:%02x:%02x", vendor>>8, vendor&0xff, device>>8, device&0xff))
			}
		}
	}
	slices.Sort(ids)
	ids = slices.Compact(ids)
	if len(ids) > maxCards {
		return ""
	}
	return strings.Join(ids, ",")
}

// grubFailure returns the message for a GRUB that has failed repeatedly in a step, while the head answered.
func grubFailure(step, image string, v *inventory.ImageVersion) string {
	of := fmt.Sprintf(" of osimage '%s', version %s: ", image, v.ID)
	switch {
	case v.SecureBoot.UnsignedKernel:
		return released.KernelRefused + of + "the kernel has no signature"
	case step == "kernel":
		return released.KernelRefused + of + "the shim does not trust the signature of the kernel, or the kernel is damaged"
	}
	return released.InitrdRefused + of + "the firmware has too little memory for the initrd, or does not trust the signature of the kernel"
}

// Package method decides what a node loads: which initrd, which root file system and which scripts. The boot server follows
// the decision, and luna node show prints the reason.
package method

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/plan"
	"github.com/clustervision/luna/plan/kernopts"
)

// The initrds that a node can load.
const (
	None          = "none"           // the node boots from its disk
	Refused       = "refused"        // the node cannot boot
	Small         = "small"          // the installer and the driver of one network card
	SmallComplete = "small+complete" // the small initrd downloads the complete initrd from the swarm
	Complete      = "complete"       // all drivers and tools, directly from a head
	Copied        = "copied"         // the initrd of the image directory, so Luna has no choice
)

// Path is what a node loads at a boot.
type Path struct {
	Initrd  string
	Reason  string
	Refusal error // not nil if the node cannot boot the version
}

// StartsSmall reports whether the boot script requests the small initrd. A head sends the complete initrd instead if the small
// initrd has no driver for the network card in the request.
func (p Path) StartsSmall() bool { return p.Initrd == Small || p.Initrd == SmallComplete }

// HasSmallInitrd reports whether nodes can boot the small initrd of a version. That of release 033978d, whose versions have neither
// features nor a compression, lacks the descriptions of the drivers.
func HasSmallInitrd(v *inventory.ImageVersion) bool {
	return v.SmallInitrd.SHA256 != "" && (v.Features != nil || v.Compression != "")
}

// Of returns the path for a boot of a node. v is a version of the osimage of the node.
func Of(inv *inventory.Inventory, n *inventory.Node, v *inventory.ImageVersion) Path {
	if n.LocalBoot {
		return Path{Initrd: None, Reason: "the node boots from its disk (localboot)"}
	}
	if inv.BootsLocally(n) {
		return Path{Initrd: None, Reason: "the node is installed, and boots from its disk until luna node reinstall"}
	}
	g, _ := inv.GroupByID(n.Group)
	image, _ := inv.OSImageByID(v.Image)
	if err := cmp.Or(Refusal(inv, g, n, v), checkForeignData(inv, g, n)); err != nil {
		return Path{Initrd: Refused, Reason: err.Error(), Refusal: err}
	}
	shell := shellReasonOf(g, n)
	options := inv.KernelOptions(g, n)
	status, hasStatus := inv.Status(n.ID)
	switch option := optionForComplete(options); {
	case !v.TokenInInitrd:
		return Path{Initrd: Copied, Reason: fmt.Sprintf("version %s was built with --copy-boot, or by an early release of Luna", v.ID)}
	case n.Service:
		return Path{Initrd: Complete, Reason: shell}
	case v.SmallInitrd.SHA256 == "":
		return Path{Initrd: Complete, Reason: fmt.Sprintf("version %s has no small initrd; 'luna osimage build %s' prints the reason", v.ID, image.Name)}
	case !HasSmallInitrd(v):
		return Path{Initrd: Complete, Reason: fmt.Sprintf("an early release of Luna has built the small initrd of version %s", v.ID)}
	case option != "":
		return Path{Initrd: Complete, Reason: ownerOf(option, image, g, n) + " has the kernel option " + option}
	case hasStatus && status.CompleteInitrd == v.ID:
		return Path{Initrd: Complete, Reason: "the installer did not start in an earlier boot of this version"}
	case NoInstallerStarted(inv, n):
		return Path{Initrd: Complete, Reason: "the installer has not started since the last boot script"}
	case shell != "":
		return Path{Initrd: SmallComplete, Reason: shell}
	case usesTorrentIF(inv, g, n) && !v.NoShell:
		return Path{Initrd: SmallComplete, Reason: fmt.Sprintf("group '%s' needs the driver of its torrent_if %s", g.Name, *g.TorrentIF)}
	case IsCompressed(g, v):
		return Path{Initrd: Small, Reason: "the root is compressed, and no script runs"}
	}
	return Path{Initrd: Small, Reason: cmp.Or(NoRoot(g), strings.Join(NotCompressed(inv, g, n, v), ""), "the root is a tmpfs, and no script runs")}
}

// ownerOf returns the last object whose kernel options contain the text.
func ownerOf(option string, image *inventory.OSImage, g *inventory.Group, n *inventory.Node) string {
	switch {
	case strings.Contains(n.KernOpts, option):
		return "node '" + n.Name + "'"
	case strings.Contains(g.KernOpts, option):
		return "group '" + g.Name + "'"
	}
	return "osimage '" + image.Name + "'"
}

// ShellReason returns why the nodes of a group need a shell, or "".
func ShellReason(g *inventory.Group) string {
	p := Work(g)
	names := strings.Join(p.Scripts().Names(), " and ")
	switch sets, _ := DiskSets(g.GroupSettings); {
	case sets != nil:
		return fmt.Sprintf("group '%s' has a disk layout", g.Name)
	case names == "":
		return ""
	case p.RootType == plan.RootScript:
		return fmt.Sprintf("group '%s' has root=script, and runs its %s", g.Name, names)
	}
	return fmt.Sprintf("group '%s' runs its %s", g.Name, names)
}

// NoRoot returns a message if nothing would mount the root of the nodes of a group, or "".
func NoRoot(g *inventory.Group) string {
	if p := Work(g); p.RootType != plan.RootScript || p.Scripts().Pre+p.Scripts().Part != "" {
		return ""
	}
	return fmt.Sprintf("nothing mounts the root: group '%s' needs a partscript, or root=tmpfs", g.Name)
}

// shellReasonOf returns why a node needs a shell, or "". n is nil for the nodes of the group without own settings.
func shellReasonOf(g *inventory.Group, n *inventory.Node) string {
	if n != nil && n.Service {
		return "the node opens a shell (service)"
	}
	return ShellReason(g)
}

// Refusal returns an error if the version lacks a part that the boot needs. n is nil, or a node of the group. The command comes
// first, because installers print only 200 bytes of a refusal.
func Refusal(inv *inventory.Inventory, g *inventory.Group, n *inventory.Node, v *inventory.ImageVersion) error {
	image, _ := inv.OSImageByID(v.Image)
	shell := shellReasonOf(g, n)
	settings := image.OSImageSettings
	settings.KernOpts = inv.KernelOptions(g, n)
	switch {
	case shell != "" && v.NoShell:
		return inventory.Errorf(inventory.KindRefused, "osimage", image.Name,
			"osimage '%[1]s' has no dracut: install dracut in the image directory, and run 'luna osimage build %[1]s'. The node needs dracut, because %[2]s", image.Name, shell)
	// A version with added dracut modules has no small initrd.
	case WantsFIPS(settings) && CheckFIPS(image.Name, settings) == nil && (v.NoShell || v.SmallInitrd.SHA256 != ""):
		return inventory.Errorf(inventory.KindRefused, "osimage", image.Name,
			"run 'luna osimage build %[1]s': osimage '%[1]s' has fips=1, but version %[2]s was built without the dracut module fips", image.Name, v.ID)
	case n != nil && n.Service:
		return nil
	}
	return missingTools(g, image, v)
}

// optionForComplete returns the name of a kernel option that works only in the complete initrd, or "".
func optionForComplete(options string) string {
	for option := range strings.FieldsSeq(options) {
		if strings.HasPrefix(option, "rd.") { // for dracut
			name, _, _ := strings.Cut(option, "=")
			return name
		}
	}
	// The kernel numbers the interfaces of all cards. With a single driver, the numbers would change.
	if kernopts.Value(options, "net.ifnames") == "0" {
		return "net.ifnames=0"
	}
	return ""
}

// NoInstallerStarted reports whether the installer did not start after the last boot script. The small initrd may have no working
// driver for the node.
func NoInstallerStarted(inv *inventory.Inventory, n *inventory.Node) bool {
	status, ok := inv.Status(n.ID)
	if !ok {
		return false
	}
	last := status.Reported()
	return last.Stage == inventory.StageRequest && !last.Failed && last.Message == ""
}

// WantsFIPS reports whether the kernel options of an osimage select the FIPS mode.
func WantsFIPS(image inventory.OSImageSettings) bool {
	value := kernopts.Value(image.KernOpts, "fips")
	return value != "" && value != "0"
}

// CheckFIPS returns an error if the osimage would boot with an incomplete FIPS mode.
func CheckFIPS(name string, image inventory.OSImageSettings) error {
	hasModule := slices.ContainsFunc(strings.Split(image.DracutModules, ","), func(m string) bool { return strings.TrimSpace(m) == "fips" })
	if !WantsFIPS(image) || hasModule {
		return nil
	}
	return inventory.Errorf(inventory.KindRefused, "osimage", name,
		"osimage '%s' cannot use fips=1: Luna's initrds do not verify the kernel and do not run the FIPS self-tests, so the FIPS mode would be incomplete. Remove the kernel option, or add the module fips to the dracutmodules", name)
}

// Package bootpath decides what a node loads: which initrd, which root file system and which scripts. The boot server follows
// the decision, and luna node show prints the reason.
package bootpath

import (
	"fmt"
	"slices"
	"strings"

	"github.com/clustervision/luna/internal/plan"
	"github.com/clustervision/luna/inventory"
)

// The initrds that a node can load.
const (
	None          = "none"
	Small         = "small"          // the installer and the driver of one network card
	SmallComplete = "small+complete" // the small initrd downloads the complete initrd from the swarm
	Complete      = "complete"       // all drivers and tools, directly from a head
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

// Of returns what a node loads when it boots a version of the osimage of its group.
func Of(inv *inventory.Inventory, n *inventory.Node, v *inventory.ImageVersion) Path {
	if n.LocalBoot {
		return Path{Initrd: None, Reason: "the node boots from its disk (localboot)"}
	}
	g, _ := inv.GroupByID(n.Group)
	image, _ := inv.OSImageByID(v.Image)
	p := Work(g)
	var shell string // why the node needs a shell
	if n.Service {
		shell = "the node opens a shell (service)"
	} else if names := p.Scripts().Names(); names != nil {
		shell = fmt.Sprintf("group '%s' has a %s", g.Name, strings.Join(names, " and a "))
	}
	if shell != "" && v.NoShell {
		// The command comes first, because installers print only 200 bytes of a refusal.
		err := inventory.Errorf(inventory.KindRefused, "osimage", image.Name,
			"osimage '%[1]s' has no dracut: install dracut in the tree, and run 'luna osimage pack %[1]s'. The node needs dracut, because %[2]s", image.Name, shell)
		return Path{Initrd: None, Reason: err.Text, Refusal: err}
	}
	status, hasStatus := inv.Status(n.ID)
	switch option := optionForComplete(image.KernOpts); {
	case n.Service:
		return Path{Initrd: Complete, Reason: shell}
	case v.SmallInitrd.SHA256 == "":
		return Path{Initrd: Complete, Reason: fmt.Sprintf("version %s has no small initrd; 'luna osimage pack %s' prints the reason", v.ID, image.Name)}
	case option != "":
		return Path{Initrd: Complete, Reason: fmt.Sprintf("osimage '%s' has the kernel option %s", image.Name, option)}
	case hasStatus && status.CompleteInitrd == v.ID:
		return Path{Initrd: Complete, Reason: "the installer did not start in an earlier boot of this version"}
	case NoInstallerStarted(inv, n):
		return Path{Initrd: Complete, Reason: "the installer has not started since the last boot script"}
	case shell != "":
		return Path{Initrd: SmallComplete, Reason: shell}
	}
	reason := "the root is a tmpfs, and no script runs"
	if p.RootType == plan.RootScript {
		reason = fmt.Sprintf("no script runs; group '%s' needs a partscript, or root=tmpfs", g.Name)
	}
	return Path{Initrd: Small, Reason: reason}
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
	if plan.KernelOption(options, "net.ifnames") == "0" {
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

// CheckFIPS returns an error if the osimage would boot with an incomplete FIPS mode.
func CheckFIPS(name string, image inventory.OSImageSettings) error {
	value := plan.KernelOption(image.KernOpts, "fips")
	hasModule := slices.ContainsFunc(strings.Split(image.DracutModules, ","), func(m string) bool { return strings.TrimSpace(m) == "fips" })
	if value == "" || value == "0" || hasModule {
		return nil
	}
	return inventory.Errorf(inventory.KindRefused, "osimage", name,
		"osimage '%[1]s' cannot use fips=%[2]s: Luna's initrds do not verify the kernel and do not run the FIPS self-tests, so the FIPS mode would be incomplete. Remove the kernel option, or add the module fips to the dracutmodules", name, value)
}

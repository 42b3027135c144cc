package fsm

import (
	"strings"

	"github.com/clustervision/luna/internal/textfile"
	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/plan"
)

// This file has the defaults and the limits of the state machine. A head replays old commands with these values, so a
// value can change only under a condition on the format: see replay.go. The defaults and the checks of
// package inventory describe the present release, and the state machine does not use them.

func defaultNode() inventory.NodeSettings { return inventory.NodeSettings{SetupBMC: true} }

func defaultBMCSetup() inventory.BMCSettings {
	return inventory.BMCSettings{User: "ladmin", UserID: 3, NetChannel: 1, MgmtChannel: 1}
}

func defaultSwitch() inventory.SwitchSettings {
	return inventory.SwitchSettings{OID: ".1.3.6.1.2.1.17.7.1.2.2.1.2"}
}

func defaultOSImage() inventory.OSImageSettings {
	return inventory.OSImageSettings{
		KernModules: "ipmi_devintf,ipmi_si,ipmi_msghandler", DracutModules: "luna,-i18n,-plymouth", GrabFilesystems: "/,/boot",
	}
}

const defaultPartScript = "mount -t tmpfs tmpfs /sysroot"

// impliedRoot returns the field root of a group, or else the root that its partscript implies. method.Root has the same rule for boots.
func impliedRoot(g *inventory.Group) string {
	switch {
	case g.Root != nil:
		return *g.Root
	case g.PartScript != nil && strings.TrimSpace(textfile.Plain(*g.PartScript)) == defaultPartScript:
		return plan.RootTmpfs
	}
	return plan.RootScript
}

func defaultGroup() inventory.GroupSettings {
	return inventory.GroupSettings{
		PartScript: new(defaultPartScript),
		PostScript: new("cat << EOF >> /sysroot/etc/fstab\ntmpfs   /       tmpfs    defaults        0 0\nEOF"),
	}
}

const (
	maxNetworks      = 1000
	maxAutomaticName = 63
	maxKernopts      = 1700
	maxOtherMACs     = 7 // the kernel command line names them
)

// checkAutomaticName returns an error if the number makes the name of a node too long.
func checkAutomaticName(name string) error {
	if len(name) > maxAutomaticName {
		return inventory.Errorf(inventory.KindInvalid, "node", name, "'%s' is too long for a node name: at most %d characters", name, maxAutomaticName)
	}
	return nil
}

// checkChangedKernopts checks the kernel options after valid options were added or removed.
func checkChangedKernopts(image, opts string) error {
	switch {
	case strings.Count(opts, `"`)%2 != 0:
		return inventory.Errorf(inventory.KindInvalid, "osimage", image, `bad kernel option: '"': a quote is not closed, and the kernel would take all that follows for one option`)
	case len(opts) > maxKernopts:
		return inventory.Errorf(inventory.KindInvalid, "osimage", image, "bad kernel option: the options are too long: at most 1700 bytes are possible, because Luna adds options, and the kernel cuts off a command line of more than 2047 bytes")
	}
	return nil
}

// maxNodesOfBMC limits the nodes that share a BMC.
const maxNodesOfBMC = 64

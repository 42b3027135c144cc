package diagnosis

import (
	"github.com/clustervision/luna/boot"
	"github.com/clustervision/luna/internal/text/released"
)

// installerRules find an osimage that does not support the settings or the machine of a node.
var installerRules = []rule{{
	name: "installer-too-old", fields: networkFields + " osimage version withdrawn mtu", node: hasOldInstaller,
	heading: "the installer in the image is too old",
	cause:   "the installer in osimage {image} does not support all settings of the node",
	remedies: remedies{
		try("luna osimage build {image}", "make a version with the installer of this release, on the head with the image directory", ofImage),
		try("lpower {nodes} reset", "restart the machine, if the old installer is running", restarts, needsBMC),
	},
}, {
	name: "other-architecture", fields: "group mac osimage version withdrawn", node: hasOtherArchitecture,
	heading: "the image is for another architecture",
	cause:   "the machine has the architecture {machine}, and osimage {image} is for {arch}",
	remedies: remedies{
		try("luna group list", "find a group with an osimage for {machine}, and set the field group of the node"),
	},
}}

var hasOtherArchitecture = says(released.OtherArchitecture.Pattern())

var saysTooOld = says(released.OldInstaller.Pattern())

func hasOldInstaller(n *node) *match {
	if m := saysTooOld(n); m != nil && n.status.Failed {
		return m
	}
	return beforeInstaller(func(n *node) *match {
		if reason := boot.OldInstaller(n.site.Inventory, n.Node); reason != "" && !n.staysLocal {
			return because(reason)
		}
		return nil
	})(n)
}

package diagnosis

import "github.com/clustervision/luna/boot"

// installerRules find an osimage whose installer does not support the settings of a node.
var installerRules = []rule{{
	name: "installer-too-old", fields: networkFields + " osimage version withdrawn mtu", node: hasOldInstaller,
	cause: "the installer in osimage {image} does not support all settings of the node",
	remedies: try(
		"luna osimage pack {image}", "make a version with the installer of this release, on the head with the tree",
		"lpower {nodes} reset", "restart the machine, if the old installer is running"),
}}

var saysTooOld = says(`the installer in osimage '[^']+' is too old`)

func hasOldInstaller(n *node) *match {
	if m := saysTooOld(n); m != nil && n.status.Failed {
		return m
	}
	return beforeInstaller(func(n *node) *match {
		if reason := boot.OldInstaller(n.site.Inventory, n.Node); reason != "" && !n.LocalBoot {
			return because(reason)
		}
		return nil
	})(n)
}

package diagnosis

import (
	"strings"

	"github.com/clustervision/luna/internal/released"
)

// installerRules find an installer or an osimage that does not fit.
var installerRules = []rule{{
	name: "old-installer", node: hasOldInstaller,
	heading: "the installer is from an earlier release",
	cause:   "the node began to boot before the upgrade of the heads, and its installer gets no plan any more",
	remedies: remedies{
		try("lpower {nodes} reset", "start the installer of this release. Otherwise the machine restarts by itself within ten minutes", restarts, needsBMC),
	},
}, {
	name: "other-architecture", fields: "group mac osimage version", node: hasOtherArchitecture,
	heading: "the image is for another architecture",
	cause:   "the machine has the architecture {machine}, and osimage {image} is for {arch}",
	remedies: remedies{
		try("luna group list", "find a group with an osimage for {machine}, and set the field group of the node"),
	},
}}

func hasOldInstaller(n *node) *match {
	if !n.status.Failed || !strings.Contains(n.status.Message, released.OldInstaller) {
		return nil
	}
	return because()
}

var hasOtherArchitecture = says(released.OtherArchitecture.Pattern())

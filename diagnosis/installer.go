package diagnosis

import (
	"github.com/clustervision/luna/internal/text/released"
)

// installerRules find an osimage that does not support the machine of a node.
var installerRules = []rule{{
	name: "other-architecture", fields: "group mac osimage version withdrawn", node: hasOtherArchitecture,
	heading: "the image is for another architecture",
	cause:   "the machine has the architecture {machine}, and osimage {image} is for {arch}",
	remedies: remedies{
		try("luna group list", "find a group with an osimage for {machine}, and set the field group of the node"),
	},
}}

var hasOtherArchitecture = says(released.OtherArchitecture.Pattern())

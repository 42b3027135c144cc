package bootpath

import (
	"strings"

	"github.com/clustervision/luna/internal/plan"
	"github.com/clustervision/luna/internal/textfile"
	"github.com/clustervision/luna/inventory"
)

// A new group has the partscript and the postscript of Luna 1.2, because programs read these fields and older installers run
// them. A script that still has its default value counts as not set. No code examines the commands in a script.

// Root returns where the nodes of a group have their root file system: plan.RootTmpfs or plan.RootScript.
func Root(g inventory.GroupSettings) string {
	switch {
	case g.Root != nil:
		return *g.Root
	case isDefault(g.PartScript, inventory.DefaultPartScript):
		return plan.RootTmpfs
	}
	return plan.RootScript
}

// skipsPartScript reports whether the installer ignores a partscript that an administrator has set.
func skipsPartScript(g inventory.GroupSettings) bool {
	return Root(g) == plan.RootTmpfs && g.PartScript != nil && !isDefault(g.PartScript, inventory.DefaultPartScript)
}

// Work returns a plan that has only the root and the scripts for the nodes of a group.
func Work(g *inventory.Group) (p plan.Plan) {
	p.RootType = Root(g.GroupSettings)
	p.PreScript, p.PartScript, p.PostScript = text(g.PreScript), text(g.PartScript), text(g.PostScript)
	if p.RootType == plan.RootTmpfs {
		if !isDefault(g.PartScript, inventory.DefaultPartScript) {
			p.PartScript = inventory.DefaultPartScript
		}
		p.DefaultPostScript = isDefault(g.PostScript, inventory.DefaultPostScript)
	}
	return p
}

// isDefault reports whether a script has its default value. Editors and YAML add a line end.
func isDefault(script *string, value string) bool {
	return strings.TrimSpace(text(script)) == value
}

// text returns a script as the node runs it.
func text(s *string) string {
	if s == nil {
		return ""
	}
	return textfile.Plain(*s)
}

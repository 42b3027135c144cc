package method

import (
	"fmt"
	"slices"
	"strings"

	"github.com/clustervision/luna/internal/textfile"
	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/plan"
)

// A new group has the partscript and the postscript of Luna 1.2, because programs read these
// fields. A script that still has its default value counts as not set. No code examines the commands in a script.

// Root returns where the nodes of a group have their root file system: plan.RootTmpfs, plan.RootCompressed, plan.RootDisk
// or plan.RootScript. The state machine has its own copy of this rule, which decides when reinstall requests end.
func Root(g inventory.GroupSettings) string {
	switch {
	case g.Root != nil:
		return *g.Root
	case isDefault(g.PartScript, inventory.DefaultPartScript):
		return plan.RootTmpfs
	}
	return plan.RootScript
}

// IsCompressed reports whether the nodes of a group get a compressed root with a version.
func IsCompressed(g *inventory.Group, v *inventory.ImageVersion) bool {
	return Root(g.GroupSettings) == plan.RootCompressed && v.CompressedRoot.SHA256 != ""
}

// NotCompressed returns a message with the remedy if a group has root=compressed, but the version has no compressed root. The
// nodes then unpack the version, so a rollback to an old version still boots. n is nil, or a node of the group.
func NotCompressed(inv *inventory.Inventory, g *inventory.Group, n *inventory.Node, v *inventory.ImageVersion) []string {
	image, ok := inv.OSImageByID(v.Image)
	if !ok || Root(g.GroupSettings) != plan.RootCompressed || IsCompressed(g, v) {
		return nil
	}
	_, isPinned := inventory.PinOf(g, n)
	return []string{fmt.Sprintf("group '%s' has root=compressed, but version %s has no compressed root, so the nodes unpack the image to a tmpfs: %s",
		g.Name, v.ID, remedy(inv, image, isPinned))}
}

// remedy returns the way to a version with a compressed root. A version does not record why it has none, but a build prints the reason.
func remedy(inv *inventory.Inventory, image *inventory.OSImage, isPinned bool) string {
	text := fmt.Sprintf("run 'luna osimage build %s', which builds a compressed root or says what to correct first", image.Name)
	versions := inv.SortedVersions(image.ID)
	usable := slices.IndexFunc(versions, func(v *inventory.ImageVersion) bool {
		return v.CompressedRoot.SHA256 != "" && !image.IsRolledBack(v.ID)
	})
	switch {
	case usable >= 0 && isPinned:
		return "change the pinned version to " + versions[usable].ID
	case usable == 0:
		return "promote version " + versions[0].ID + " with luna osimage promote " + image.Name
	case len(versions) > 0 && image.IsRolledBack(versions[0].ID): // the image directory is probably that of the rolled-back version
		text = "the newest version was rolled back, so repair the image directory, and " + text
	}
	if isPinned {
		text += ". Then change the pinned version"
	}
	return text
}

// SkipsPartScript reports whether the installer ignores a partscript that an administrator has set.
func SkipsPartScript(g inventory.GroupSettings) bool {
	return Root(g) != plan.RootScript && g.PartScript != nil && !isDefault(g.PartScript, inventory.DefaultPartScript)
}

// Work returns a plan that has only the root and the scripts for the nodes of a group.
func Work(g *inventory.Group) (p plan.Plan) {
	p.RootType = Root(g.GroupSettings)
	p.PreScript = text(g.PreScript)
	p.PartScript = text(g.PartScript)
	p.PostScript = text(g.PostScript)
	if p.RootType != plan.RootScript {
		if p.RootType == plan.RootCompressed {
			p.RootType = plan.RootTmpfs // a compressed root has its changes in a tmpfs
		}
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

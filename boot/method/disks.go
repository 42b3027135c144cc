package method

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"sync"

	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/plan"
	"github.com/clustervision/luna/plan/disklayout"
)

// DiskSets returns the disk layout that the nodes of a group use. If the group has a layout that its nodes do not use, ignored
// has the reason. The caller must not change the sets.
func DiskSets(g inventory.GroupSettings) (sets []plan.DiskSet, ignored string) {
	var err error
	if g.Disks != nil {
		sets, err = parseLayout(*g.Disks)
	}
	switch root := Root(g); {
	case err != nil: // the rules were different when the layout was set
		return nil, err.Error()
	case root == plan.RootDisk:
		return disklayout.WithRoot(sets), ""
	case sets != nil && root == plan.RootScript:
		return nil, "the partscript prepares the disks"
	case slices.ContainsFunc(sets, plan.DiskSet.HasRoot):
		return nil, "the layout has the mount /, but the root is in memory"
	}
	return sets, ""
}

// maxLayouts limits the number of remembered layouts.
const maxLayouts = 256

// layouts has the sets of recently parsed layouts, because each node of a group needs them.
var layouts = struct {
	sync.Mutex
	byText map[string][]plan.DiskSet
}{byText: map[string][]plan.DiskSet{}}

// parseLayout is [disklayout.Parse] with a shared result.
func parseLayout(text string) ([]plan.DiskSet, error) {
	layouts.Lock()
	defer layouts.Unlock()
	if sets, ok := layouts.byText[text]; ok {
		return sets, nil
	}
	sets, err := disklayout.Parse(text)
	if err != nil {
		return nil, err
	}
	if len(layouts.byText) == maxLayouts {
		clear(layouts.byText)
	}
	layouts.byText[text] = sets
	return sets, nil
}

// Disks returns the disk layout for the plan of a node, or nil.
func Disks(inv *inventory.Inventory, n *inventory.Node, v *inventory.ImageVersion) *plan.Disks {
	g, _ := inv.GroupByID(n.Group)
	sets, _ := DiskSets(g.GroupSettings)
	if sets == nil {
		return nil
	}
	c, _ := inv.Cluster()
	request := inv.PendingReinstallation(n)
	s := inv.StoredStatus(n.ID)
	d := &plan.Disks{
		Sets: sets, Owner: fmt.Sprint(c.UUID, "/", n.ID), Tools: v.DiskTools, Installed: inv.IsInstalled(n), Run: s.Run,
		Request: request.Request, Wipe: request.Wipe, ErasePreserved: request.ErasePreserved, Adopt: request.Adopt, KeepSystem: request.KeepSystem,
		EraseOthers: request.EraseOthers,
	}
	if request.Erase != "" {
		d.Erase = strings.Split(request.Erase, ",")
	}
	d.Used = s.Disks.MAC != ""
	d.Moved = d.Used && s.Disks.MAC != n.MAC
	d.Guarded = MayHaveSystem(s, g) && !d.Installed && !request.Replaces()
	d.Doubtful = request.Request > 0 && (request.Request <= s.Disks.Doubted || lacksResult(s) && request.Request <= s.Disks.ClosingRequest)
	return d
}

// MayHaveSystem reports whether the disks of a node in the group may have a finished installation.
func MayHaveSystem(s inventory.Status, g *inventory.Group) bool {
	return s.Disks.Bootable || s.Disks.Unsure || lacksResult(s) && Root(g.GroupSettings) == plan.RootDisk
}

// KeepsSystem reports whether a node has root=disk, and its next boot is expected to keep a finished installation.
func KeepsSystem(inv *inventory.Inventory, n *inventory.Node) bool {
	g, _ := inv.GroupByID(n.Group)
	request := inv.PendingReinstallation(n)
	return Root(g.GroupSettings) == plan.RootDisk && !request.Replaces() && (request.KeepSystem || MayHaveSystem(inv.StoredStatus(n.ID), g))
}

// lacksResult reports whether the node has booted again after an installation whose result has not arrived.
func lacksResult(s inventory.Status) bool {
	return s.Disks.ClosingRun != "" && s.Disks.ClosingRun != s.Run
}

// missingTools returns an error if no node of the group could prepare its disks with the version.
func missingTools(g *inventory.Group, image *inventory.OSImage, v *inventory.ImageVersion) error {
	if _, ignored := DiskSets(g.GroupSettings); Root(g.GroupSettings) == plan.RootDisk && ignored != "" {
		return inventory.Errorf(inventory.KindRefused, "group", g.Name, "correct the disks of group '%s': %s", g.Name, ignored)
	}
	missing := MissingTools(g, v)
	if missing == nil {
		return nil
	}
	return inventory.Errorf(inventory.KindRefused, "osimage", image.Name,
		"osimage '%[1]s' lacks tools for the disks: install them in the image directory, and run 'luna osimage build %[1]s'. Missing: %[2]s", image.Name, strings.Join(missing, "; "))
}

// MissingTools returns what a version lacks for the disk layout of a group.
func MissingTools(g *inventory.Group, v *inventory.ImageVersion) []string {
	sets, _ := DiskSets(g.GroupSettings)
	if sets == nil || v.DiskTools == nil {
		return nil
	}
	isRoot := Root(g.GroupSettings) == plan.RootDisk
	need := plan.DiskPrograms(sets)
	if isRoot && len(lacks(v, plan.ToolGRUBBIOS)) > 0 { // so only UEFI remains
		need = append(need, plan.ToolGRUBUEFI, plan.ToolFAT)
		if len(lacks(v, plan.ToolGRUBUEFI)) > 0 && v.Arch != "arm64" {
			need = append(need, plan.ToolGRUBBIOS)
		}
	}
	return lacks(v, need...)
}

// lacks returns the tools that a version does not have, each with its packages.
func lacks(v *inventory.ImageVersion, tools ...string) (missing []string) {
	for _, tool := range tools {
		if !slices.Contains(v.DiskTools, tool) {
			missing = append(missing, fmt.Sprintf("%s (%s)", tool, plan.DiskPackages[tool]))
		}
	}
	return missing
}

// UnsupportedFirmware returns a message if a group has root=disk, and the version lacks the boot loader for one firmware, or "".
func UnsupportedFirmware(g *inventory.Group, image *inventory.OSImage, v *inventory.ImageVersion) string {
	if Root(g.GroupSettings) != plan.RootDisk || v.DiskTools == nil {
		return ""
	}
	firmware := "UEFI"
	missing := lacks(v, plan.ToolGRUBUEFI, plan.ToolFAT)
	if missing == nil && cmp.Or(v.Arch, "amd64") == "amd64" {
		firmware = "BIOS"
		missing = lacks(v, plan.ToolGRUBBIOS)
	}
	if missing == nil {
		return ""
	}
	return fmt.Sprintf("machines with %s in group '%s' cannot be installed, because osimage '%s' lacks %s", firmware, g.Name, image.Name, strings.Join(missing, " and "))
}

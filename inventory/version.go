package inventory

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/clustervision/luna/plan/kernopts"
)

// minVersionPrefix is the number of digits that an abbreviated ID of a version needs.
const minVersionPrefix = 4

// IsRolledBack reports whether the version with the ID is rolled back.
func (o OSImageSettings) IsRolledBack(id string) bool {
	return o.RolledBack != "" && slices.Contains(strings.Split(o.RolledBack, ","), id)
}

// newestFirst orders versions by their last build.
func newestFirst(a, b *ImageVersion) int {
	return cmp.Or(b.Compare(a), strings.Compare(b.ID, a.ID))
}

// SortedVersions returns the versions of an osimage, the newest first.
func (inv *Inventory) SortedVersions(image ID) []*ImageVersion {
	return slices.SortedFunc(inv.VersionsOf(image), newestFirst)
}

// Pin is the field version of a group or a node.
type Pin struct {
	Object, Name string // of the group or the node
	Version      string
}

// PinOf returns the pin of a node, or else the pin of its group. Without a node, PinOf returns the pin of the group.
func PinOf(g *Group, n *Node) (Pin, bool) {
	switch {
	case n != nil && n.Version != nil:
		return Pin{tNode, n.Name, *n.Version}, true
	case g.Version != nil:
		return Pin{tGroup, g.Name, *g.Version}, true
	}
	return Pin{}, false
}

// Pinned returns the version of a pin, or an error if the osimage does not have this version. The command comes early in the
// text, because installers print only 200 bytes of a refusal.
func (inv *Inventory) Pinned(p Pin, image ID) (*ImageVersion, error) {
	v, ok := inv.Version(p.Version)
	if ok && v.Image == image {
		return v, nil
	}
	name := nameOf(inv, tOSImage, image)
	why := "`luna osimage versions " + name + "` lists the versions"
	if ok {
		why = fmt.Sprintf("The version belongs to osimage '%s'", nameOf(inv, tOSImage, v.Image))
	}
	return nil, Errorf(KindRefused, p.Object, p.Name, "%[1]s '%[2]s' has version=%[3]s, and osimage '%[4]s' has no such version: `luna %[1]s set %[2]s version=` removes the pin. %[5]s",
		p.Object, p.Name, p.Version, name, why)
}

// TargetVersion returns the version for the next installation of a node: its pin, or else the version of its open turn in a rollout,
// or else the version of its group.
func (inv *Inventory) TargetVersion(g *Group, n *Node) (*ImageVersion, error) {
	if _, isPinned := PinOf(g, n); n != nil && !isPinned {
		turn := inv.Attempt(n.ID)
		if v, exists := inv.Version(turn.System.Version); turn.Holds && exists && inv.CanBoot(g, v) {
			return v, nil
		}
	}
	return inv.IntendedVersion(g, n)
}

// IntendedVersion is [Inventory.TargetVersion] outside of a turn. Without a node, the result is that of nodes without a pin.
// The error says why no version can boot. A pin never falls back to a different version.
func (inv *Inventory) IntendedVersion(g *Group, n *Node) (*ImageVersion, error) {
	image, ok := inv.OSImageByID(g.OSImage)
	if !ok {
		return nil, Errorf(KindRefused, tGroup, g.Name, "group '%[1]s' has no osimage: luna group set %[1]s osimage=IMAGE", g.Name)
	}
	refuse := func(format string, args ...any) (*ImageVersion, error) {
		return nil, Errorf(KindRefused, tOSImage, image.Name, format, args...)
	}
	if pin, ok := PinOf(g, n); ok {
		v, err := inv.Pinned(pin, image.ID)
		if err == nil && !v.Ready {
			return refuse("version %s of osimage '%s' cannot be booted yet: %d of %d heads have fetched it", v.ID, image.Name, len(v.Holders), inv.Replicas())
		}
		return v, err
	}
	if v, ok := inv.PromotedVersion(g); ok {
		return v, nil
	}
	if v, exists := inv.Version(inv.Promotions(g).Last()); exists && len(v.Holders) > 0 {
		return refuse("osimage '%s' is built and cannot be booted yet: %d of %d heads have fetched it", image.Name, len(v.Holders), inv.Replicas())
	}
	if inv.HasReadyVersion(image.ID) {
		return refuse("osimage '%[1]s' has no promoted version for group '%[2]s': luna osimage promote %[1]s", image.Name, g.Name)
	}
	return refuse("osimage '%[1]s' is not built: luna osimage build %[1]s", image.Name)
}

// HasReadyVersion reports whether enough heads hold some version of an osimage.
func (inv *Inventory) HasReadyVersion(image ID) bool {
	return slices.ContainsFunc(inv.SortedVersions(image), func(v *ImageVersion) bool { return v.Ready })
}

// VersionOf returns the version of an osimage that has an ID.
func (inv *Inventory) VersionOf(o *OSImage, id string) (*ImageVersion, error) {
	if v, exists := inv.Version(id); exists && v.Image == o.ID {
		return v, nil
	}
	return nil, Errorf(KindNotFound, tVersion, id, "osimage '%[1]s' has no version '%.40[2]s': `luna osimage versions %[1]s` lists the versions", o.Name, id)
}

// ExpandVersion returns the ID of the only version that begins with the prefix. Without such a version, the result is the prefix.
func (inv *Inventory) ExpandVersion(prefix string) (string, error) {
	var found []string
	for v := range inv.Versions() {
		if strings.HasPrefix(v.ID, strings.ToLower(prefix)) {
			found = append(found, v.ID)
		}
	}
	switch {
	case len(found) == 0 || prefix == "":
		return prefix, nil
	case len(found) > 1:
		return "", invalid(tVersion, prefix, "several versions begin with %s: choose from %s", prefix, strings.Join(found, ", "))
	case len(prefix) < minVersionPrefix:
		return "", invalid(tVersion, prefix, "'%s' is too short for a version: write at least %d digits of the ID", prefix, minVersionPrefix)
	}
	return found[0], nil
}

// KernelOptions returns the kernel options of the osimage, the group and the node, in this order. The node may be nil.
func (inv *Inventory) KernelOptions(g *Group, n *Node) string {
	parts := []string{"", g.KernOpts, ""}
	if image, ok := inv.OSImageByID(g.OSImage); ok {
		parts[0] = image.KernOpts
	}
	if n != nil {
		parts[2] = n.KernOpts
	}
	return kernopts.Join(parts...)
}

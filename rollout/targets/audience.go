package targets

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/inventory/hostlist"
	"github.com/clustervision/luna/rollout/canary"
)

// Audience says which groups get a version, and why the other groups of its osimage do not.
func Audience(inv *inventory.Inventory, v *inventory.ImageVersion) string {
	return byGroup(inv, v.Image, func(g *inventory.Group) string { return outlook(inv, g, v) })
}

// Moves says which version each group of an osimage boots after a change.
func Moves(before, after *inventory.Inventory, image inventory.ID) string {
	return byGroup(after, image, func(g *inventory.Group) string {
		is, err := after.TargetVersion(g, nil)
		if err != nil {
			return "have no version to boot"
		}
		old, _ := before.GroupByID(g.ID)
		if was, err := before.TargetVersion(cmp.Or(old, g), nil); err == nil && was.ID != is.ID {
			return "change from version " + was.ID + " to " + is.ID
		}
		return "keep version " + is.ID
	})
}

// byGroup joins the descriptions of the groups of an osimage. Groups with the same description share it.
func byGroup(inv *inventory.Inventory, image inventory.ID, describe func(*inventory.Group) string) string {
	var order []string
	groups := map[string][]string{}
	for _, g := range inv.GroupsOf(image) {
		text := describe(g)
		if groups[text] == nil {
			order = append(order, text)
		}
		groups[text] = append(groups[text], g.Name)
	}
	if order == nil {
		return "no group uses the osimage yet"
	}
	for i, text := range order {
		order[i] = "nodes of group " + hostlist.Compress(groups[text]) + " " + text
	}
	return strings.Join(order, "; ")
}

func outlook(inv *inventory.Inventory, g *inventory.Group, v *inventory.ImageVersion) string {
	target, err := inv.TargetVersion(g, nil)
	image, _ := inv.OSImageByID(g.OSImage)
	switch {
	case err == nil && target.ID == v.ID:
		return "get it at their next installation"
	case g.Version != nil:
		return "stay pinned to version " + *g.Version
	case err != nil && inv.IsDraft(v, g):
		return "wait for a promotion: luna osimage promote " + image.Name
	case err != nil:
		return "have no version to boot"
	case inv.IsDraft(v, g):
		return "keep version " + target.ID + " until this one is promoted for them"
	}
	return "get version " + target.ID
}

// OfBuild returns who gets a published version as soon as enough heads have it, and a warning if the version before it has failed.
func OfBuild(inv *inventory.Inventory, version string) (audience, warning string) {
	v, exists := inv.Version(version)
	if !exists {
		return "", ""
	}
	fetched := *v
	fetched.Ready = true
	tx := inv.Fork()
	defer tx.Abort()
	tx.Put(&fetched)
	audience = Audience(&tx.Inventory, &fetched)

	versions := inv.SortedVersions(v.Image)
	if len(versions) < 2 || versions[0].ID != v.ID {
		return audience, ""
	}
	failedOn := canary.FailedOn(inv, versions[1].ID)
	if failedOn == "" {
		return audience, ""
	}
	return audience, fmt.Sprintf("the build before this one, version %s, has failed on %s. Unless you have corrected the cause, this version has the same fault", versions[1].ID, failedOn)
}

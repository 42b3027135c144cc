// Package targets tells people which nodes get an image version after a command, and warns if the version is doubtful.
package targets

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/inventory/hostlist"
	"github.com/clustervision/luna/node/history"
	"github.com/clustervision/luna/rollout/canary"
)

// Moves says which version each group of an osimage boots after a change.
func Moves(before, after *inventory.Inventory, image inventory.ID) string {
	groups := map[string][]string{}
	for _, g := range after.GroupsOf(image) {
		was, is := versionOf(before, g.ID), versionOf(after, g.ID)
		text := "change from version " + was + " to " + is
		switch {
		case g.Version != nil:
			text = "stay pinned to version " + *g.Version
		case is == "":
			text = "have no version to boot"
		case was == "":
			text = "get version " + is
		case was == is:
			text = "keep version " + is
		}
		groups[text] = append(groups[text], g.Name)
	}
	return cmp.Or(strings.Join(sentences("nodes of group ", groups), "; "), "no group uses the osimage yet")
}

// Warnings returns the warnings about a command that gives nodes a failed or unpromoted version.
func Warnings(_ inventory.Command, before, after *inventory.Inventory) ([]string, error) {
	groups, nodes := map[string][]string{}, map[string][]string{}
	if before.Revision("group") != after.Revision("group") {
		for g := range after.Groups() {
			if is := versionOf(after, g.ID); is != versionOf(before, g.ID) {
				text := doubt(after, g, is)
				groups[text] = append(groups[text], g.Name)
			}
		}
	}
	was, is := history.NewTarget(before), history.NewTarget(after)
	for _, n := range inventory.ChangedNodes(before, after) {
		old, existed := before.NodeByID(n.ID)
		g, _ := after.GroupByID(n.Group)
		hasMoved := existed && (old.Version != nil || old.Group != n.Group)
		followsGroup := n.Version == nil && !hasMoved
		if !followsGroup && (!existed || was.Of(old) != is.Of(n)) {
			text := doubt(after, g, is.Of(n))
			nodes[text] = append(nodes[text], n.Name)
		}
	}
	return append(sentences("the nodes of group ", groups), sentences("", nodes)...), nil
}

// doubt returns the end of the warning about a version for nodes of a group, or "".
func doubt(inv *inventory.Inventory, g *inventory.Group, version string) string {
	if failedOn := canary.FailedOn(inv, version); failedOn != "" {
		return "will boot version " + version + ", which has failed on " + failedOn
	}
	if v, exists := inv.Version(version); exists && inv.IsDraft(v, g) {
		return "will boot version " + version + ", which has not been promoted"
	}
	return ""
}

// versionOf returns the version that the nodes of a group boot unless they have pins of their own, or "".
func versionOf(inv *inventory.Inventory, group inventory.ID) string {
	return history.NewTarget(inv).Of(&inventory.Node{Group: group})
}

// sentences returns a sentence for each text that is not empty, with its names as the subject.
func sentences(prefix string, names map[string][]string) (all []string) {
	delete(names, "")
	for _, text := range slices.Sorted(maps.Keys(names)) {
		all = append(all, prefix+hostlist.Compress(names[text])+" "+text)
	}
	return all
}

// Package targets tells people which nodes get an image version after a command, and warns if the version is doubtful.
package targets

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/inventory/hostlist"
	"github.com/clustervision/luna/rollout/canary"
)

// Warnings returns the warnings about a command that gives nodes a failed, rolled-back or unpromoted version.
func Warnings(c inventory.Command, before, after *inventory.Inventory) ([]string, error) {
	promotion, isPromotion := c.(inventory.PromoteVersion)
	ch := change{before: before, after: after, subjects: map[string]*subjects{}, promotes: isPromotion && promotion.RolledBack == nil}
	if before.Revision("osimage") != after.Revision("osimage") || before.Revision("group") != after.Revision("group") {
		for g := range after.Groups() {
			was, _ := before.GroupByID(g.ID)
			ch.compare(was, nil, g, nil)
		}
	}
	for _, n := range inventory.ChangedNodes(before, after) {
		ch.compareNode(n)
	}
	warnings := append(endedRollbacks(before, after), untriedStarts(before, after)...)
	for _, text := range slices.Sorted(maps.Keys(ch.subjects)) {
		warnings = append(warnings, ch.subjects[text].String()+" "+text)
	}
	return warnings, nil
}

// change compares the target versions before and after a command.
type change struct {
	before, after *inventory.Inventory
	promotes      bool                 // the purpose of the command is a promotion
	subjects      map[string]*subjects // by the rest of their warning
}

// subjects are the groups and the nodes in a warning.
type subjects struct{ groups, nodes []string }

func (s subjects) String() string {
	var parts []string
	if s.groups != nil {
		parts = append(parts, "the nodes of group "+hostlist.Compress(s.groups))
	}
	if s.nodes != nil {
		parts = append(parts, hostlist.Compress(s.nodes))
	}
	return strings.Join(parts, " and ")
}

// compareNode compares a node whose pin or group has changed. A new node without a pin only gets what its group has.
func (c *change) compareNode(n *inventory.Node) {
	was, existed := c.before.NodeByID(n.ID)
	hasMoved := existed && (was.Group != n.Group || was.Version != nil)
	g, hasGroup := c.after.GroupByID(n.Group)
	if !hasGroup || (n.Version == nil && !hasMoved) {
		return
	}
	var oldGroup *inventory.Group
	if existed {
		oldGroup, _ = c.before.GroupByID(was.Group)
	}
	c.compare(oldGroup, was, g, n)
}

// compare notes a new and doubtful target version of a node, or of a group if the nodes are nil. A new object has no old group.
func (c *change) compare(oldGroup *inventory.Group, oldNode *inventory.Node, g *inventory.Group, n *inventory.Node) {
	v, err := c.after.IntendedVersion(g, n)
	if err != nil {
		return
	}
	_, isPinned := inventory.PinOf(g, n)
	failedOn := c.failedOn(v, g)
	if oldGroup != nil {
		_, wasPinned := inventory.PinOf(oldGroup, oldNode)
		old, _ := c.before.IntendedVersion(oldGroup, oldNode)
		forcesFailed := failedOn != "" && isPinned && !wasPinned
		if old != nil && old.ID == v.ID && !forcesFailed {
			return
		}
	}
	target, _ := c.after.TargetVersion(g, n)
	wasDraft := c.before.IsDraft(v, g.ID) && !c.promotes && !c.regains(g, v)
	switch {
	case failedOn != "" && target.ID == v.ID:
		c.add(g, n, fmt.Sprintf("will boot version %s, which has failed on %s", v.ID, failedOn))
	case failedOn != "" && n == nil:
		c.add(g, n, fmt.Sprintf("will boot version %s in place of version %s, which has failed on %s", target.ID, v.ID, failedOn))
	case failedOn == "" && (wasDraft || c.after.IsDraft(v, g.ID)):
		c.add(g, n, fmt.Sprintf("will boot version %s, which has not been promoted", v.ID))
	}
}

// regains reports whether a group of a staged osimage returns to a version that was promoted for it before, as after an undo.
func (c *change) regains(g *inventory.Group, v *inventory.ImageVersion) bool {
	was, existed := c.before.OSImageByID(v.Image)
	is, _ := c.after.OSImageByID(v.Image)
	isSame := func(other *inventory.ImageVersion) bool { return other.ID == v.ID }
	return existed && is.Staged && slices.ContainsFunc(c.before.PromotedVersions(was, g.ID), isSame)
}

func (c *change) failedOn(v *inventory.ImageVersion, g *inventory.Group) string {
	if !c.after.Proof(v.ID).HasFailed(g.ID) {
		return ""
	}
	return canary.FailedOn(c.after, v.ID)
}

func (c *change) add(g *inventory.Group, n *inventory.Node, text string) {
	if c.subjects[text] == nil {
		c.subjects[text] = &subjects{}
	}
	if s := c.subjects[text]; n != nil {
		s.nodes = append(s.nodes, n.Name)
	} else {
		s.groups = append(s.groups, g.Name)
	}
}

// endedRollbacks returns a warning for each version that is no longer rolled back, as after luna apply with an older export.
func endedRollbacks(before, after *inventory.Inventory) (warnings []string) {
	for o := range after.OSImages() {
		was, existed := before.OSImageByID(o.ID)
		if !existed || was.RolledBack == o.RolledBack {
			continue
		}
		for _, v := range after.SortedVersions(o.ID) {
			if was.IsRolledBack(v.ID) && !o.IsRolledBack(v.ID) {
				warnings = append(warnings, fmt.Sprintf("version %s of osimage '%s' is no longer rolled back: %s", v.ID, o.Name, Audience(after, v)))
			}
		}
	}
	return warnings
}

// untriedStarts warns if staging begins with a version that has not run, although another one has.
func untriedStarts(before, after *inventory.Inventory) (warnings []string) {
	hasRun := func(v *inventory.ImageVersion) bool { return v.HasRun || canary.IsProven(after.Proof(v.ID)) }
	for o := range after.OSImages() {
		was, existed := before.OSImageByID(o.ID)
		if !existed || was.Staged || !o.Staged {
			continue
		}
		v, exists := after.BootVersion(o.ID)
		if exists && !hasRun(v) && slices.ContainsFunc(after.SortedVersions(o.ID), hasRun) {
			const text = "version %s of osimage '%s' counts as promoted, although it is not known to work. To stay on an earlier one: luna osimage promote %[2]s VERSION"
			warnings = append(warnings, fmt.Sprintf(text, v.ID, o.Name))
		}
	}
	return warnings
}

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

// Warnings returns the warnings about a command that gives nodes a failed or unpromoted version.
func Warnings(_ inventory.Command, before, after *inventory.Inventory) (warnings []string, _ error) {
	ch := change{before: before, after: after, subjects: map[string]*subjects{}}
	if before.Revision("group") != after.Revision("group") {
		for g := range after.Groups() {
			was, _ := before.GroupByID(g.ID)
			ch.compare(was, nil, g, nil)
		}
	}
	for _, n := range inventory.ChangedNodes(before, after) {
		ch.compareNode(n)
	}
	for _, text := range slices.Sorted(maps.Keys(ch.subjects)) {
		warnings = append(warnings, ch.subjects[text].String()+" "+text)
	}
	return warnings, nil
}

// change compares the target versions before and after a command.
type change struct {
	before, after *inventory.Inventory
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
	if oldGroup != nil {
		if old, err := c.before.IntendedVersion(oldGroup, oldNode); err == nil && old.ID == v.ID {
			return
		}
	}
	if failedOn := canary.FailedOn(c.after, v.ID); failedOn != "" {
		c.add(g, n, fmt.Sprintf("will boot version %s, which has failed on %s", v.ID, failedOn))
	} else if c.after.IsDraft(v, g) {
		c.add(g, n, fmt.Sprintf("will boot version %s, which has not been promoted", v.ID))
	}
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

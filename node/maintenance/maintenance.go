// Package maintenance decides which commands leave out a node that is in maintenance, and tells people about it.
package maintenance

import (
	"maps"
	"slices"
	"strings"

	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/inventory/hostlist"
)

// NamesOne reports whether a selection names a single node. Only such a command reaches a node in maintenance. A group, a tag or
// a pattern does not count, because it may have a single node by chance.
func NamesOne(selection string) bool {
	names, err := inventory.ExpandNames("node", selection)
	return err == nil && len(names) == 1 && !strings.ContainsAny(selection, "*?")
}

// Reasons has the names of nodes by the reason of their maintenance.
type Reasons map[string][]string

// Add adds a node if it has a reason, and reports whether it has.
func (r Reasons) Add(node, reason string) bool {
	if reason != "" {
		r[reason] = append(r[reason], node)
	}
	return reason != ""
}

// String returns a text such as "c[001-002] (ticket 4712), c300 (no fan)".
func (r Reasons) String() string {
	var parts []string
	for _, reason := range slices.Sorted(maps.Keys(r)) {
		parts = append(parts, hostlist.Compress(r[reason])+" ("+reason+")")
	}
	return strings.Join(parts, ", ")
}

// Notes returns the message of a command that has left the nodes out, if there are any.
func (r Reasons) Notes() []string {
	if len(r) == 0 {
		return nil
	}
	return []string{"skipped, because of maintenance: " + r.String()}
}

// Skipped returns the message for a single node that a command has left out.
func Skipped(reason string) string { return "the node is in maintenance (" + reason + ")" }

// LeaveOut returns the nodes of a selection on which a command works, and a message about the others. reasonOf returns the name of a
// node, and the reason of its maintenance.
func LeaveOut[T any](selection string, nodes []T, reasonOf func(T) (name, reason string)) (others []T, notes []string) {
	if NamesOne(selection) {
		return nodes, nil
	}
	skipped := Reasons{}
	for _, n := range nodes {
		if !skipped.Add(reasonOf(n)) {
			others = append(others, n)
		}
	}
	return others, skipped.Notes()
}

// OfNode is the function for LeaveOut with nodes of the inventory.
func OfNode(n *inventory.Node) (name, reason string) { return n.Name, n.Maintenance }

// negations are the reasons with which a person probably wants to end a maintenance.
var negations = []string{"no", "false", "off", "none", "0"}

// Warnings names the nodes whose maintenance a command begins or ends, unless the command does what its words say. An older export
// still has the reasons of its time.
func Warnings(c inventory.Command, before, after *inventory.Inventory) (warnings []string, err error) {
	apply, isApply := c.(inventory.Apply)
	isExplicit := isApply && apply.Mode == inventory.ModeChange
	begun, ended := Reasons{}, Reasons{}
	for _, n := range inventory.ChangedNodes(before, after) {
		was, existed := before.NodeByID(n.ID)
		isNegation := slices.Contains(negations, strings.ToLower(strings.TrimSpace(n.Maintenance)))
		switch {
		case !existed, was.Maintenance == n.Maintenance:
		case isNegation, !isExplicit && !was.InMaintenance():
			begun.Add(n.Name, n.Maintenance)
		case !isExplicit && !n.InMaintenance():
			ended.Add(n.Name, was.Maintenance)
		}
	}
	if len(begun) > 0 {
		warnings = append(warnings, "these nodes are in maintenance: "+begun.String()+". To return a node to service, run `luna node set NODE maintenance=`")
	}
	if len(ended) > 0 {
		warnings = append(warnings, "the maintenance of "+ended.String()+" is over, so commands for whole groups apply again")
	}
	return warnings, nil
}

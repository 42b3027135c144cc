package faults

import (
	"fmt"
	"slices"
	"strings"

	"github.com/clustervision/luna/inventory"
)

// Review returns the faults that a command adds: an error if the command must be refused, and otherwise warnings.
func Review(c inventory.Command, before, after *inventory.Inventory) (warnings []string, err error) {
	now := list(rules, after, scopeOf(after, before, after))
	known := map[string]bool{}
	if len(now) > 0 {
		for _, f := range list(rules, before, scopeOf(before, before, after)) {
			known[f.key] = true
		}
	}
	now = slices.DeleteFunc(now, func(f fault) bool { return known[f.key] })
	if apply, ok := c.(inventory.Apply); ok {
		for _, f := range now {
			if f.severity > warning && f.refuses(apply, before, after) {
				return nil, f.refusal()
			}
		}
		warnings = inheritedOptions(apply.Document, after)
	}
	return append(warnings, warningsOf(now)...), nil
}

// warningsOf returns the messages for a command, with the problems first.
func warningsOf(all []fault) []string {
	problems, advised := split(all)
	return texts(append(problems, advised...), maxWarnings, "luna cluster status")
}

func (f fault) refusal() error {
	kind := inventory.KindInvalid
	if f.severity == unsafe {
		kind = inventory.KindRefused
	}
	return inventory.Errorf(kind, f.object, f.name, "%s", f.text)
}

// refuses reports whether a new fault is a reason to refuse a document.
func (f fault) refuses(a inventory.Apply, before, after *inventory.Inventory) bool {
	var given []string
	switch f.object {
	case "network":
		given = a.Document.Networks[f.name].Names()
	case "osimage":
		given = a.Document.OSImages[f.name].Names()
	case "group":
		given = a.Document.Groups[f.name].Names()
	case "node":
		given = a.Document.Nodes[f.name].Names()
	case "account":
		given = a.Document.Accounts[f.name].Names()
	case "file":
		given = a.Document.Files[f.name].Names()
	}
	if f.severity == malformed {
		return true
	}
	if before.Named(f.object, f.name) == nil && a.Mode != inventory.ModeAdd && isExport(f.object, given) {
		return false // the export of an earlier release must fill an empty cluster
	}
	switch f.severity {
	case unsafe:
		return before.Named(f.object, f.name) != nil || a.Mode == inventory.ModeAdd
	case pinned:
		return before.Named(f.object, f.name) != nil || a.Mode == inventory.ModeAdd || f.isPacked(before, after)
	case entered:
		return given != nil || f.object == "account" && before.Revision("account") != after.Revision("account") // the deletion of its group
	case zoneLine:
		was, existed := before.Network(f.name)
		is, _ := after.Network(f.name)
		return !existed || linesOf(was) != linesOf(is)
	case paramsLine:
		was, existed := before.Group(f.name)
		is, _ := after.Group(f.name)
		return !existed || !slices.EqualFunc(was.Interfaces, is.Interfaces, func(a, b inventory.Interface) bool { return a.Params == b.Params })
	case advice, warning, invalid, malformed:
	}
	return f.severity == invalid
}

// isExport reports whether the given fields are all fields that every release exports.
func isExport(object string, given []string) bool {
	return !slices.ContainsFunc(inventory.FieldsOf(object), func(f inventory.Field) bool { return f.Since == 0 && !slices.Contains(given, f.Name) })
}

// isPacked reports whether the osimage of the group or the node with a pin had a version before a command. A document that
// builds a cluster comes before the first pack.
func (f fault) isPacked(before, after *inventory.Inventory) bool {
	g, ok := after.Group(f.name)
	if n, isNode := after.Node(f.name); isNode && f.object == "node" {
		g, ok = after.GroupByID(n.Group)
	}
	return ok && len(before.SortedVersions(g.OSImage)) > 0
}

// inheritedOptions warns if kernopts-= names an option that a group or a node inherits. The option stays. The warning is about
// the command, and nothing is wrong with the stored settings.
func inheritedOptions(d inventory.Document, inv *inventory.Inventory) []string {
	warning := func(object, name, inherited, left string) []string {
		kept := strings.Fields(left)
		for option := range strings.FieldsSeq(inherited) {
			if !slices.Contains(kept, option) {
				return []string{fmt.Sprintf("%[1]s '%[2]s' inherits the kernel option %[3]s, so the option stays: `luna %[1]s show %[2]s --origin` names its object", object, name, option)}
			}
		}
		return nil
	}
	for name, p := range d.Groups {
		if g, ok := inv.Group(name); ok && !p.Has("kernopts") && slices.Contains(p.Names(), "kernopts") {
			inherited := inv.KernelOptions(&inventory.Group{OSImage: g.OSImage}, nil)
			left := inventory.GroupSettings{KernOpts: inherited}
			p.Into(&left)
			if w := warning("group", name, inherited, left.KernOpts); w != nil {
				return w
			}
		}
	}
	for name, p := range d.Nodes {
		if n, ok := inv.Node(name); ok && !p.Has("kernopts") && slices.Contains(p.Names(), "kernopts") {
			g, _ := inv.GroupByID(n.Group) // each node has a group
			left := inventory.NodeSettings{KernOpts: inv.KernelOptions(g, nil)}
			p.Into(&left)
			if w := warning("node", name, inv.KernelOptions(g, nil), left.KernOpts); w != nil {
				return w
			}
		}
	}
	return nil
}

package settings

import (
	"slices"

	"github.com/clustervision/luna/inventory"
)

// Review returns the faults that a command adds: an error if the command must be refused, and otherwise warnings.
func Review(c inventory.Command, before, after *inventory.Inventory) (warnings []string, err error) {
	warnings, err = ofRanges(c, before)
	if err != nil {
		return nil, err
	}
	now := list(rules, after, scopeOf(after, before, after))
	known := map[string]bool{}
	if slices.ContainsFunc(now, func(f fault) bool { return f.key != alwaysNew }) {
		for _, f := range list(rules, before, scopeOf(before, before, after)) {
			known[f.key] = f.key != alwaysNew
		}
	}
	now = slices.DeleteFunc(now, func(f fault) bool { return known[f.key] })
	if apply, ok := c.(inventory.Apply); ok {
		for _, f := range now {
			if f.severity > warning && f.refuses(apply, before, after) {
				return nil, f.refusal()
			}
		}
		warnings = append(warnings, optionWarnings(apply.Document, before, after)...)
	}
	if rename, ok := c.(inventory.Rename); ok && rename.Object == "account" { // files and members would go to a user of the osimage
		for _, f := range now {
			if f.severity == entered && f.object == rename.Object && f.name == rename.NewName {
				return nil, f.refusal()
			}
		}
	}
	return append(warnings, warningsOf(now)...), nil
}

// warningsOf returns the messages for a command, with the problems first.
func warningsOf(all []fault) []string {
	problems, advised := split(all)
	return texts(append(problems, advised...), maxWarnings, "luna status")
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
	case "bmcsetup":
		given = a.Document.BMCSetups[f.name].Names()
	case "switch":
		given = a.Document.Switches[f.name].Names()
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
	case oversize:
		return len(a.Document.Files) > 0 && a.Mode != inventory.ModeDelete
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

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
	apply, isApply := c.(inventory.Apply)
	s := scopeOf(after, before, after)
	s.apply = apply
	now := list(rules, after, s)
	known := map[string]bool{}
	if slices.ContainsFunc(now, func(f fault) bool { return f.key != alwaysNew }) {
		for _, f := range list(rules, before, scopeOf(before, before, after)) {
			known[f.key] = f.key != alwaysNew
		}
	}
	now = slices.DeleteFunc(now, func(f fault) bool { return known[f.key] })
	for _, f := range now {
		if f.refuses(c, s) {
			return nil, f.refusal()
		}
	}
	if isApply {
		warnings = append(warnings, optionWarnings(apply.Document, before, after)...)
	}
	return append(warnings, warningsOf(now)...), nil
}

// warningsOf returns the messages for a command, with the problems first.
func warningsOf(all []fault) []string {
	problems, advised := split(all)
	return texts(append(problems, advised...), maxWarnings, "luna status")
}

// refuses reports whether a new fault is a reason to refuse a command.
func (f fault) refuses(c inventory.Command, s scope) bool {
	if f.severity < refuseNew {
		return false
	}
	switch c := c.(type) {
	case inventory.Apply:
		isExported := s.restores(f.object, f.name) && isExport(f.object, s.given(f.object, f.name))
		return f.severity == refuseAlways || !isExported
	case inventory.Rename: // files and members would go to a user of the osimage
		if c.Object == "account" && f.object == c.Object && f.name == c.NewName {
			return true
		}
	}
	return f.severity == fatal
}

func (f fault) refusal() error {
	kind := inventory.KindInvalid
	if f.meaning.code == "fips" { // the same answer as for a build
		kind = inventory.KindRefused
	}
	text := f.warning(f.name).Text
	if f.severity == fatal {
		text = "nothing was changed, because afterwards " + text
	}
	return inventory.Errorf(kind, f.object, f.name, "%s", text)
}

// isExport reports whether the given fields are all fields that every release exports.
func isExport(object string, given []string) bool {
	return !slices.ContainsFunc(inventory.FieldsOf(object), func(f inventory.Field) bool { return f.Since == 0 && !slices.Contains(given, f.Name) })
}

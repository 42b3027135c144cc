package settings

import (
	"fmt"
	"slices"
	"strings"

	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/plan/kernopts"
)

// optionWarnings names changes of kernel options that do not have their whole effect. The warnings are about the command, not
// about the stored settings.
func optionWarnings(d inventory.Document, before, after *inventory.Inventory) []string {
	return slices.Concat(
		firstOptionWarnings("osimage", d.OSImages, before, after),
		firstOptionWarnings("group", d.Groups, before, after),
		firstOptionWarnings("node", d.Nodes, before, after))
}

// firstOptionWarnings returns the warnings for the first object that has any.
func firstOptionWarnings[T any](object string, patches inventory.Objects[T], before, after *inventory.Inventory) (warnings []string) {
	first := ""
	for name, p := range patches {
		if first != "" && name > first {
			continue
		}
		c := optionChange{object: object, name: name}
		c.added, c.removed = p.KernoptsChange()
		c.was, _ = optionsOf(before, object, name)
		c.is, c.inherited = optionsOf(after, object, name)
		if p.Has("kernopts") { // the old options do not matter
			c.added = ""
			c.removed = ""
		}
		if found := c.warnings(); found != nil {
			first = name
			warnings = found
		}
	}
	return warnings
}

func optionsOf(inv *inventory.Inventory, object, name string) (own, inherited string) {
	switch o := inv.Named(object, name).(type) {
	case *inventory.OSImage:
		return o.KernOpts, ""
	case *inventory.Group:
		return o.KernOpts, inv.KernelOptions(&inventory.Group{OSImage: o.OSImage}, nil)
	case *inventory.Node:
		g, _ := inv.GroupByID(o.Group) // each node has a group
		return o.KernOpts, inv.KernelOptions(g, nil)
	}
	return "", ""
}

// optionChange is a change of the kernel options of one object.
type optionChange struct {
	object, name       string
	added, removed     string
	was, is, inherited string
}

func (c optionChange) warnings() (all []string) {
	warn := func(format, options string) {
		all = append(all, fmt.Sprintf("%s '%s' "+format, c.object, c.name, options))
	}
	if c.is != c.was && strings.Join(kernopts.Split(c.is), " ") != strings.Join(strings.Fields(c.is), " ") {
		warn("has a tab or several blanks between quotes, and iPXE passes only one blank to the kernel: %s", c.is)
	}
	if c.added == "" && c.removed == "" {
		return all
	}
	if c.is != kernopts.Change(c.was, c.added, c.removed) {
		warn("now has the kernel options '%s': until all heads are upgraded, += and -= compare single words. kernopts= sets the whole list", c.is)
	}
	inherited, others := kernopts.Find(c.inherited, c.removed)
	if inherited != nil {
		warn("inherits the kernel option %s, so the option stays: `luna %[1]s show %[2]s --origin` names its object", strings.Join(inherited, ", "))
	}
	if _, missing := kernopts.Find(c.was, strings.Join(others, " ")); missing != nil {
		warn("has no kernel option %s to remove: `luna %[1]s get %[2]s kernopts` shows the options", strings.Join(missing, ", "))
	}
	return all
}

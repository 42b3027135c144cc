package migrate

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/clustervision/luna/internal/plural"
	"github.com/clustervision/luna/inventory"
)

// moveKey names a move in the list.
const moveKey = "the group"

// listMoves lists the nodes that come from another group, with all differences between the groups.
func (c *converter) listMoves(name string, group inventory.GroupSpec, members []*member) {
	moving := where(members, func(m *member) bool { return m.oldGroup != "" && m.oldGroup != name })
	if len(moving) == 0 {
		return
	}
	if _, exists := c.Existing.Groups[name]; !exists && moving[0].needs.Domain == "" {
		group.Domain = unlessZero(moving[0].needs.Interfaces[inventory.BootIF].Network4) // the default of a new group
	}
	for _, part := range split(moving, byOldGroup) {
		old := part[0].oldGroup
		texts := []string{fmt.Sprintf("the node moves from group %s to %s, because it differs from the nodes that stay", old, name)}
		texts = append(texts, differences(groupValues(c.Existing.Groups[old].Value), groupValues(group))...)
		if paths := c.filesOf(old); paths != "" {
			texts = append(texts, "it loses the files "+paths)
		}
		if paths := c.filesOf(name); paths != "" {
			texts = append(texts, "it gets the files "+paths)
		}
		reason := strings.Join(texts, "; ")
		for _, m := range part {
			c.drop(m.name, value{key: moveKey, line: m.line}, reason)
		}
	}
}

// groupValues returns the values of a group that have an effect on its nodes.
func groupValues(g inventory.GroupSpec) map[string]string {
	values := valuesOf(g)
	for _, key := range []string{"interfaces", "vars", "comment"} {
		delete(values, key)
	}
	maps.DeleteFunc(values, func(_, text string) bool {
		return text == inventory.DefaultPartScript || text == inventory.DefaultPostScript
	})
	for name, p := range g.Interfaces {
		values["interface "+name] = fmt.Sprint(valuesOf(p.Value))
	}
	for name, text := range g.Vars {
		values["variable "+name] = text
	}
	return values
}

// shownFields are the fields whose values are short and have no secrets.
var shownFields = []string{"osimage", "bmcsetup", "domain", "root", "version", "secureboot"}

// differences returns a text for each value that differs.
func differences(before, after map[string]string) (texts []string) {
	both := maps.Clone(before)
	maps.Copy(both, after)
	for _, key := range slices.Sorted(maps.Keys(both)) {
		switch {
		case before[key] == after[key]:
		case slices.Contains(shownFields, key):
			texts = append(texts, fmt.Sprintf("%s changes from %s to %s", key, cmp.Or(before[key], "the default"), cmp.Or(after[key], "the default")))
		case after[key] == "":
			texts = append(texts, "the new group has no "+key)
		default:
			texts = append(texts, key+" changes")
		}
	}
	if before["root"] == "disk" && after["root"] == "" && after["partscript"] == "" {
		texts = append(texts, "it becomes diskless")
	}
	return texts
}

// filesOf returns the first paths of the files of a group after the import, and the number of the others.
func (c *converter) filesOf(group string) string {
	var paths []string
	names := append(c.Existing.Files.Names(), c.doc.Files.Names()...)
	slices.Sort(names)
	for _, name := range slices.Compact(names) {
		if scope, path := inventory.SplitFileName(name); scope == "%"+group {
			paths = append(paths, path)
		}
	}
	return plural.List(paths)
}

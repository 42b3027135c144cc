package peer

import (
	"cmp"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"

	"github.com/clustervision/luna/inventory"
)

// groupsOf returns the nodes with the same needs, the largest group first.
func groupsOf(members []*member) (groups [][]*member) {
	index := map[string]int{}
	for _, m := range members {
		key := fmt.Sprintf("%#v", m.needs) // maps are printed in the order of their keys
		if _, known := index[key]; !known {
			index[key], groups = len(groups), append(groups, nil)
		}
		groups[index[key]] = append(groups[index[key]], m)
	}
	slices.SortStableFunc(groups, func(a, b []*member) int { return cmp.Compare(len(b), len(a)) })
	return groups
}

// addGroup adds a group and its nodes. The group gets the kernel options and the variables that all nodes have inherited.
func (c *converter) addGroup(members []*member) {
	first := members[0]
	options, vars := inherited(members)
	spec := inventory.GroupSpec{OSImage: first.needs.OSImage, BMCSetup: unlessZero(first.needs.BMCSetup), Interfaces: map[string]*inventory.Patch[inventory.InterfaceSpec]{}}
	spec.KernOpts = joined(options)
	for name, i := range first.needs.Interfaces {
		spec.Interfaces[name] = new(inventory.Given(i))
	}
	given := []string{"kernopts"}
	if first.needs.Domain == noDomain {
		given = append(given, "domain")
	} else {
		spec.Domain = unlessZero(first.needs.Domain)
	}
	name := freeName(cmp.Or(nameFrom(groupName(members)), first.needs.OSImage), func(name string) bool {
		return c.lines["groups/"+name] == 0 && c.mayJoin(name, members) && (!c.usedGroups[name] || covers(c.Existing.Groups[name].Value, spec, vars))
	})
	c.setStorage(name, &spec, first)
	p := inventory.Given(spec, given...)
	extend(c, &p, "vars+", vars, len(vars))
	c.doc.Groups[name], c.lines["groups/"+name] = p, first.line
	for _, m := range members {
		own := inventory.Vars{}
		for key, v := range m.vars {
			if text := v.use(); vars[key] == "" {
				own[key] = text
			}
		}
		useAll(m.options...)
		c.addNode(m, name, m.options[len(options):], own)
	}
}

func storageOf(g inventory.GroupSpec) storage {
	s := storage{rootOnDisk: g.Root != nil && *g.Root == "disk"}
	if g.Disks != nil {
		s.layout = *g.Disks
	}
	return s
}

// mayJoin reports whether nodes keep their host names and the use of their disks in a group. If a node is in the group already,
// different disks are the choice of an administrator, unless the file gives them to other nodes.
func (c *converter) mayJoin(group string, members []*member) bool {
	has, exists := c.Existing.Groups[group]
	if !exists {
		return true
	}
	wanted := members[0].needs
	domain := *cmp.Or(has.Value.Domain, new(noDomain))
	if c.usedGroups[group] && wanted.Domain != "" && wanted.Domain != domain {
		return false
	}
	present := storageOf(has.Value)
	isInGroup := func(m *member) bool { return c.Existing.Nodes[m.name].Value.Group == group }
	isFromFile := func(n *node) bool { return n.storage == present && c.Existing.Nodes[n.name].Value.Group == group }
	return present == wanted.Storage || slices.ContainsFunc(members, isInGroup) && !slices.ContainsFunc(c.nodes, isFromFile)
}

// setStorage sets root and disks of a new group. In an existing group, such a change could erase data.
func (c *converter) setStorage(group string, spec *inventory.GroupSpec, first *member) {
	has, exists := c.Existing.Groups[group]
	switch {
	case !exists:
		spec.Disks = unlessZero(first.storage.layout)
		if first.storage.rootOnDisk {
			spec.Root = new("disk")
		}
	case storageOf(has.Value) != first.storage:
		c.drop(group, value{key: "the use of disks", line: first.line}, "the existing group keeps its fields root and disks, which differ from the file: luna group show "+group)
	}
}

// inherited returns the first kernel options and the variables that all nodes have in common, without their own values.
func inherited(members []*member) (options []value, vars inventory.Vars) {
	options, common := members[0].options, maps.Clone(members[0].vars)
	for _, m := range members {
		isShared := func(own, other value) bool {
			return own.text == other.text && (own.line < m.ownFrom || own.line > m.ownTo)
		}
		count := 0
		for count < min(len(options), len(m.options)) && isShared(m.options[count], options[count]) {
			count++
		}
		options = options[:count]
		maps.DeleteFunc(common, func(name string, v value) bool { return !isShared(m.vars[name], v) })
	}
	for strings.Count(joined(options), `"`)%2 != 0 { // a quoted text stays in one piece
		options = options[:len(options)-1]
	}
	vars = inventory.Vars{}
	for name, v := range common {
		vars[name] = v.text
	}
	return options, vars
}

// groupName returns the family of the nodes, or else the first tag that all nodes have, or "".
func groupName(members []*member) string {
	if members[0].family != "" {
		return members[0].family
	}
	for _, v := range members[0].tags {
		tag := v.text
		// These groups of xCAT name a method for the BMC, and no kind of nodes.
		if tag != "ipmi" && tag != "openbmc" && !slices.ContainsFunc(members, func(m *member) bool { return !hasText(m.tags, tag) }) {
			return tag
		}
	}
	return ""
}

// covers reports whether an existing group already has all values of a new group.
func covers(has, spec inventory.GroupSpec, vars inventory.Vars) bool {
	for name, v := range vars {
		if has.Vars[name] != v {
			return false
		}
	}
	for name, p := range spec.Interfaces {
		if has.Interfaces[name] == nil {
			return false
		}
		changed := has.Interfaces[name].Value
		if p.Into(&changed); !reflect.DeepEqual(changed, has.Interfaces[name].Value) {
			return false
		}
	}
	return has.OSImage == spec.OSImage && has.KernOpts == spec.KernOpts && (spec.BMCSetup == nil || reflect.DeepEqual(has.BMCSetup, spec.BMCSetup))
}

package migrate

import (
	"maps"
	"strings"

	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/plan/kernopts"
)

// addGroup adds a group and its nodes. A node gets the kernel options and the variables that its group lacks.
func (c *converter) addGroup(name string, members []*member) {
	c.lines["groups/"+name] = members[0].line
	group := c.Existing.Groups[name].Value
	vars := group.Vars
	if !c.usedGroups[name] {
		vars = c.setGroup(name, members)
		c.doc.Groups[name].Into(&group)
	}
	options := kernopts.Split(group.KernOpts)
	for _, m := range members {
		own := inventory.Vars{}
		for key, v := range m.vars {
			if text := v.use(); vars[key] != text {
				own[key] = text
			}
		}
		shared := 0
		for shared < min(len(options), len(m.options)) && m.options[shared].text == options[shared] {
			shared++
		}
		if shared > 0 && shared < len(m.options) && strings.HasPrefix(m.options[shared].text, "hugepages=") && shared < len(options) {
			shared-- // the count needs its size
		}
		useAll(m.options...)
		c.addNode(m, name, m.options[shared:], own)
		if storageOf(group) != m.storage {
			c.drop(name, value{key: "the use of disks", line: m.line}, "the existing group keeps its fields root and disks, which differ from the file. "+
				"These fields decide which disks a boot erases: luna group show "+name)
		}
	}
	c.listMoves(name, group, members)
}

// setGroup puts a group into the document, with the common kernel options and variables of the nodes. setGroup returns
// the common variables.
func (c *converter) setGroup(name string, members []*member) inventory.Vars {
	wanted := members[0].needs
	options, vars := inherited(members)
	spec := inventory.GroupSpec{
		OSImage: wanted.OSImage, BMCSetup: unlessZero(wanted.BMCSetup), Interfaces: map[string]*inventory.Patch[inventory.InterfaceSpec]{},
		KernOpts: joined(options),
	}
	for name, i := range wanted.Interfaces {
		spec.Interfaces[name] = new(inventory.Given(i))
	}
	for name, fields := range c.vacated(members) {
		spec.Interfaces[name] = new(inventory.Given(wanted.Interfaces[name], fields...))
	}
	given := []string{"kernopts"}
	if wanted.Domain == noDomain {
		given = append(given, "domain")
	} else {
		spec.Domain = unlessZero(wanted.Domain)
	}
	if _, exists := c.Existing.Groups[name]; !exists { // in an existing group, such a change could erase data
		spec.Disks = unlessZero(wanted.Storage.layout)
		if wanted.Storage.rootOnDisk {
			spec.Root = new("disk")
		}
	}
	p := inventory.Given(spec, given...)
	extend(c, &p, "vars+", vars, len(vars))
	c.doc.Groups[name] = p
	return vars
}

// vacated returns the fields 4 and 6 of the existing interfaces whose address the file gives to another interface of the node.
// They cannot stay as leftovers, because an address has one owner.
func (c *converter) vacated(members []*member) map[string][]string {
	fields := map[string][]string{}
	for _, m := range where(members, func(m *member) bool { return m.group == m.oldGroup }) {
		for name, has := range c.Existing.Nodes[m.name].Value.Interfaces {
			if c.taken[has.V4].text == m.name && !m.addresses[name].V4.IsValid() {
				fields[name] = append(fields[name], "4")
			}
			if c.taken[has.V6].text == m.name && !m.addresses[name].V6.IsValid() {
				fields[name] = append(fields[name], "6")
			}
		}
	}
	return fields
}

func storageOf(g inventory.GroupSpec) storage {
	s := storage{rootOnDisk: g.Root != nil && *g.Root == "disk"}
	if g.Disks != nil {
		s.layout = strings.TrimSpace(*g.Disks)
	}
	return s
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

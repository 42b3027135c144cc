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
	name := freeName(cmp.Or(nameFrom(groupName(members)), first.needs.OSImage), func(name string) bool {
		return c.lines["groups/"+name] == 0 && (!c.usedGroups[name] || covers(c.Existing.Groups[name].Value, spec, vars))
	})
	p := inventory.Given(spec, "kernopts")
	extend(c, &p, "vars+", vars, len(vars))
	c.doc.Groups[name], c.lines["groups/"+name] = p, first.line
	for _, m := range members {
		own := inventory.Vars{}
		for key, v := range m.vars {
			if vars[key] == "" {
				own[key] = v.text
			}
		}
		c.addNode(m, name, m.options[len(options):], own)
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
	for _, tag := range members[0].tags {
		// These groups of xCAT name a method for the BMC, and no kind of nodes.
		if tag != "ipmi" && tag != "openbmc" && !slices.ContainsFunc(members, func(m *member) bool { return !slices.Contains(m.tags, tag) }) {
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

// setBootLink gives the name BOOTIF to an interface. In Luna, BOOTIF has the addresses of its bond or bridge.
func setBootLink(links []*link, boot *link) {
	for lower, depth := boot.name, 0; depth < len(links); depth++ {
		at := slices.IndexFunc(links, func(l *link) bool { return slices.Contains(l.settings.Members, lower) })
		if at < 0 {
			break
		}
		if upper := links[at]; len(boot.addresses) == 0 {
			boot.addresses, upper.addresses = upper.addresses, nil
		}
		lower = links[at].name
	}
	for _, l := range links {
		if at := slices.Index(l.settings.Members, boot.name); at >= 0 {
			l.settings.Members[at] = inventory.BootIF
		}
		if resolved := l.settings.Resolve(l.name); resolved.Type == inventory.TypeVLAN && resolved.Parent == boot.name {
			l.settings.Parent = inventory.BootIF
		}
	}
	boot.name, boot.settings.Type = inventory.BootIF, ""
}

// setType sets the type of an interface, unless its name implies the type. The result is false for an unknown type.
func (l *link) setType(text string) bool {
	kind := strings.ToLower(text)
	if kind == "omnipath" {
		kind = inventory.TypeInfiniBand
	}
	if !slices.Contains([]string{"", inventory.TypeEthernet, inventory.TypeInfiniBand, inventory.TypeBond, inventory.TypeBridge, inventory.TypeVLAN}, kind) {
		return false
	}
	// Both programs call a VLAN with a name such as eno1.100 ethernet.
	if implied := l.settings.Resolve(l.name).Type; kind != implied && (kind != inventory.TypeEthernet || implied != inventory.TypeVLAN) {
		l.settings.Type = kind
	}
	return true
}

// kind returns the type of an interface.
func (l *link) kind() string { return l.settings.Resolve(l.name).Type }

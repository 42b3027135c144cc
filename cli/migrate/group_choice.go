package migrate

import (
	"cmp"
	"fmt"
	"reflect"
	"slices"

	"github.com/clustervision/luna/inventory"
)

// split returns the nodes with the same key, the largest part first.
func split(members []*member, keyOf func(*member) string) (parts [][]*member) {
	index := map[string]int{}
	for _, m := range members {
		key := keyOf(m)
		if _, known := index[key]; !known {
			index[key] = len(parts)
			parts = append(parts, nil)
		}
		parts[index[key]] = append(parts[index[key]], m)
	}
	slices.SortStableFunc(parts, func(a, b []*member) int { return cmp.Compare(len(b), len(a)) })
	return parts
}

func byNeeds(m *member) string { return fmt.Sprintf("%#v", m.needs) } // maps are printed in the order of their keys

func byFamilyAndNeeds(m *member) string { return m.family + sep + byNeeds(m) }

func byGroup(m *member) string { return m.group }

func byOldGroup(m *member) string { return m.oldGroup }

// chooseGroups selects the group of each node. An existing node stays in its group if possible. The other nodes join the nodes
// with the same family and needs.
func (c *converter) chooseGroups(members []*member) {
	taken := map[string]bool{}
	for _, part := range split(members, byOldGroup) {
		for _, m := range c.staying(part) {
			m.group = m.oldGroup
			taken[m.group] = true
		}
	}
	for _, part := range split(members, byFamilyAndNeeds) {
		name := c.groupFor(part, taken)
		taken[name] = true
		for _, m := range part {
			m.group = cmp.Or(m.group, name)
		}
	}
}

// staying returns the nodes of an existing group that stay: the nodes whose needs the group meets. Without such nodes, the group
// changes with most of its nodes, unless it has nodes outside of the file.
func (c *converter) staying(members []*member) []*member {
	name := members[0].oldGroup
	has, exists := c.Existing.Groups[name]
	if !exists {
		return nil
	}
	fitting := where(members, func(m *member) bool { return meets(has.Value, m.needs) })
	withDisks := where(fitting, func(m *member) bool { return m.storage == storageOf(has.Value) })
	switch {
	case len(withDisks) > 0:
		return withDisks
	case len(fitting) > 0 || c.usedGroups[name]: // the disks are the choice of an administrator
		return fitting
	}
	return split(members, byNeeds)[0]
}

func where(members []*member, isWanted func(*member) bool) []*member {
	return slices.DeleteFunc(slices.Clone(members), func(m *member) bool { return !isWanted(m) })
}

// groupFor returns the group for nodes with the same family and needs: a group in which some of them stay, or a free one.
func (c *converter) groupFor(members []*member, taken map[string]bool) string {
	name := cmp.Or(nameFrom(groupName(members)), members[0].needs.OSImage)
	staying := where(members, func(m *member) bool { return m.group != "" })
	switch {
	case slices.ContainsFunc(staying, func(m *member) bool { return m.group == name }):
		return name
	case len(staying) > 0:
		return split(staying, byGroup)[0][0].group
	}
	return freeName(name, func(name string) bool { return !taken[name] && c.mayJoin(name, members) })
}

// mayJoin reports whether a group has or can get the values of nodes that are not in the group yet.
func (c *converter) mayJoin(name string, members []*member) bool {
	has, exists := c.Existing.Groups[name]
	if exists && storageOf(has.Value) != members[0].storage {
		return false
	}
	if !c.usedGroups[name] {
		return true
	}
	options, vars := inherited(members)
	for key, text := range vars {
		if has.Value.Vars[key] != text {
			return false
		}
	}
	return has.Value.KernOpts == joined(options) && meets(has.Value, members[0].needs)
}

// meets reports whether a group has the interfaces, the osimage, the bmcsetup and the domain that a node needs.
func meets(has inventory.GroupSpec, wanted needs) bool {
	for name, spec := range wanted.Interfaces {
		if has.Interfaces[name] == nil {
			return false
		}
		changed := has.Interfaces[name].Value
		inventory.Given(spec).Into(&changed)
		if !reflect.DeepEqual(changed, has.Interfaces[name].Value) {
			return false
		}
	}
	hasDomain := wanted.Domain == "" || wanted.Domain == *cmp.Or(has.Domain, new(noDomain))
	hasLogin := wanted.BMCSetup == "" || wanted.BMCSetup == *cmp.Or(has.BMCSetup, new(""))
	return has.OSImage == wanted.OSImage && hasDomain && hasLogin
}

// groupName returns the family of the nodes, or else the first tag that all nodes have, or "".
func groupName(members []*member) string {
	if members[0].family != "" {
		return members[0].family
	}
	for _, v := range members[0].tags {
		tag := v.text
		// These groups of xCAT name a method for the BMC or a place, and no kind of nodes.
		isKind := tag != "ipmi" && tag != "openbmc" && v.key != "rack"
		if isKind && !slices.ContainsFunc(members, func(m *member) bool { return !hasText(m.tags, tag) }) {
			return tag
		}
	}
	return ""
}

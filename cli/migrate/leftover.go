package migrate

import (
	"encoding/json"
	"fmt"
	"slices"

	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/plan/kernopts"
)

// listLeftovers lists what a repeated import could set, and only the cluster has. The inventory does not record whether a value
// is from an earlier import or from an administrator, so the value stays.
func (c *converter) listLeftovers(members []*member) {
	known := where(members, func(m *member) bool { return m.oldGroup != "" })
	if len(known) == 0 {
		return
	}
	for _, m := range known {
		c.leaveOver(m.name, m.line, c.leftInNode(m)...)
		for _, key := range c.leftInGroup(m) {
			c.leaveOver(m.name, m.line, key+" of group "+m.group)
		}
	}
	for _, n := range c.nets {
		if n.exists && n.inFile != nil {
			c.leaveOver(n.name, 1, missing(valuesOf(n.NetworkSettings), n.inFile, networkFields[c.program]...)...)
		}
	}
	for _, s := range inventory.Sections {
		if !slices.Contains(machines[c.program], s.Object) {
			continue
		}
		for _, name := range c.Existing.Names(s.Object) {
			if c.lines[s.Section+"/"+name] == 0 {
				c.leaveOver(name, 1, "the "+s.Object)
			}
		}
	}
}

// What the file of each program can have. listNewGateways has the gateways of Warewulf.
var (
	machines      = map[string][]string{Warewulf: {"node"}, XCAT: {"node", "switch", "otherdev"}}
	nodeSettings  = map[string][]string{Warewulf: {"mac", "other_macs", "comment"}, XCAT: {"mac", "other_macs", "comment", "bmc_mac", "switch", "port"}}
	networkFields = map[string][]string{Warewulf: {"nameservers", "search"}, XCAT: {"nameservers", "search", "gateway", "ntp_servers", "mtu", "dhcp_range"}}
)

func (c *converter) leaveOver(object string, line int, keys ...string) {
	for _, key := range keys {
		c.drop(object, value{key: key, line: line}, "the file does not have it, but it stays in Luna: remove it if it is left over from an earlier import")
	}
}

func (c *converter) leftInNode(m *member) []string {
	has := c.Existing.Nodes[m.name].Value
	patch := c.doc.Nodes[m.name]
	keys := missing(valuesOf(has), valuesOf(patch.Value), nodeSettings[c.program]...)
	for _, tag := range has.Tags {
		if !hasText(m.tags, tag) {
			keys = append(keys, "tag "+tag)
		}
	}
	if c.program != Warewulf {
		return keys
	}
	if has.SetupBMC && !patch.Has("setupbmc") {
		keys = append(keys, "setupbmc")
	}
	for _, vars := range []inventory.Vars{has.Vars, c.Existing.Groups[m.group].Value.Vars} {
		for name := range vars {
			if m.vars[name].text == "" {
				keys = append(keys, "variable "+name)
			}
		}
	}
	return keys
}

func (c *converter) leftInGroup(m *member) (keys []string) {
	has := c.Existing.Groups[m.group].Value
	if has.BMCSetup != nil && m.needs.BMCSetup == "" {
		keys = append(keys, "bmcsetup")
	}
	for _, option := range kernopts.Split(has.KernOpts) {
		if c.usedGroups[m.group] && !hasText(m.options, option) {
			if name, _, _ := kernopts.Parse(option); secretName.MatchString(name) {
				option = name
			}
			keys = append(keys, "kernopts "+option)
		}
	}
	for name, p := range has.Interfaces {
		wanted, inFile := m.needs.Interfaces[name]
		if !inFile {
			keys = append(keys, "interface "+name)
			continue
		}
		after := p.Value
		if change := c.doc.Groups[m.group].Value.Interfaces[name]; change != nil {
			change.Into(&after)
		}
		for _, field := range missing(valuesOf(after), valuesOf(wanted), "4", "6", "type", "members", "parent", "vlan", "options", "mtu", "routes") {
			keys = append(keys, name+"."+field)
		}
	}
	return keys
}

// missing returns the fields that have a value in the cluster, and none in the file.
func missing(cluster, file map[string]string, fields ...string) []string {
	return slices.DeleteFunc(slices.Clone(fields), func(field string) bool { return cluster[field] == "" || file[field] != "" })
}

// valuesOf returns the fields of an object that are set, as texts.
func valuesOf(object any) map[string]string {
	var all map[string]any
	b, _ := json.Marshal(object) // each object of a document has a JSON form
	_ = json.Unmarshal(b, &all)
	values := map[string]string{}
	for key, v := range all {
		if text := fmt.Sprint(v); v != nil && v != false && text != "" && text != "[]" {
			values[key] = text
		}
	}
	return values
}

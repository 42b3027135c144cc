package view

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/boot/method"
	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/inventory/hostlist"
)

// originDefault is the origin of default values.
const originDefault = "default"

// parameter is an effective value of an object and the origin of the value.
type parameter struct {
	Parameter string `json:"parameter"`
	Value     any    `json:"value"`
	Origin    string `json:"origin"` // "node", "group compute", "cluster", ...
}

// Origins is the output of show --origin for an object.
type Origins struct {
	Name       string      `json:"name"`
	Parameters []parameter `json:"parameters"`
}

func (o *Origins) add(name string, value any, origin string) {
	o.Parameters = append(o.Parameters, parameter{name, value, origin})
}

// addOrDefault adds a value. The origin is originDefault if the value is not set.
func (o *Origins) addOrDefault(name string, value any, isSet bool, origin string) {
	if !isSet {
		origin = originDefault
	}
	o.add(name, value, origin)
}

// Table returns each value with its origin.
func (o Origins) Table() *Table {
	t := &Table{Header: []string{"Parameter", "Value", "Origin"}}
	t.Add("name", o.Name, "")
	for _, p := range o.Parameters {
		t.Add(p.Parameter, oneLine(p.Value), p.Origin)
	}
	return t
}

// ValueSources has the objects from which nodes and groups get values, by name.
type ValueSources struct {
	Cluster   api.Cluster
	OSImages  map[string]api.OSImage
	BMCSetups map[string]api.BMCSetup
	Groups    map[string]api.Group
}

// addFields adds the fields of an object, except the fields in except. The prefix is added to the
// names.
func (o *Origins) addFields(prefix, object, from string, of any, except ...string) {
	values := JSONFields(of)
	defaults := JSONFields(inventory.DefaultsOf(object))
	for _, f := range inventory.FieldsOf(object) {
		v := values[f.Name]
		if f.Kind() == "object" || isBookkeeping(f) || slices.Contains(except, f.Name) {
			continue
		}
		isSet := fmt.Sprint(v) != fmt.Sprint(defaults[f.Name]) && !slices.Contains([]any{nil, ""}, v)
		switch words, isList := v.([]any); {
		case isList:
			v, isSet = orNil(fmt.Sprint(FieldCell(words))), len(words) > 0
		case v == "":
			v = nil
		case f.Ref != "" && v != nil:
			v = Ref(fmt.Sprint(v))
		}
		o.addOrDefault(prefix+f.Name, v, isSet, from)
	}
}

// OfNode returns the effective values of a node: first the values of the node, then the values of
// the group.
func (t *ValueSources) OfNode(n api.Node) Origins {
	o, g := Origins{Name: n.Name}, t.Groups[n.Group]
	domain := "node"
	if n.Hostname != n.Name {
		domain = "node, network " + g.Domain
	}
	o.add("hostname", n.Hostname, domain)
	o.addFields("", "node", "node", n, "version", "kernopts", "netboot")
	for _, name := range slices.Sorted(maps.Keys(n.Interfaces)) {
		a := n.Interfaces[name]
		if a.V4.IsValid() {
			o.add("interfaces."+name+".4", a.V4, "node")
		}
		if a.V6.IsValid() {
			o.add("interfaces."+name+".6", a.V6, "node")
		}
		o.addInterface(name, g.Interfaces[name], "group "+g.Name)
	}
	from := "group " + g.Name
	origin := pinOrigin(g, from)
	if n.Version != nil {
		origin = "node"
	}
	pin := cmp.Or(n.Version, g.Version)
	o.addOrDefault("version", pin, pin != nil, origin)
	if target := cmp.Or(pin, t.bootVersionOf(g)); Deref(target) != n.OSImageVersion {
		origin = "node" // the node has booted a different version
	}
	if n.Restored {
		origin = "backup"
	}
	o.addOrDefault("osimage_version", orNil(n.OSImageVersion), n.OSImageVersion != "", origin)
	t.addShared(&o, g, from, n.KernOpts)
	if n.Netboot != "" { // replaces the entry of the group
		at := slices.IndexFunc(o.Parameters, func(p parameter) bool { return p.Parameter == "netboot" })
		o.Parameters[at] = parameter{"netboot", Ref(n.Netboot), "node"}
	}
	t.addVars(&o, g, from, n.Vars)
	return o
}

// OfGroup returns the effective values for the nodes of a group.
func (t *ValueSources) OfGroup(g api.Group) Origins {
	o := Origins{Name: g.Name}
	for _, name := range slices.Sorted(maps.Keys(g.Interfaces)) {
		o.addInterface(name, g.Interfaces[name], "group")
	}
	target := cmp.Or(g.Version, t.bootVersionOf(g))
	o.addOrDefault("version", g.Version, g.Version != nil, "group")
	o.addOrDefault("osimage_version", target, target != nil, pinOrigin(g, "group"))
	t.addShared(&o, g, "group", "")
	t.addVars(&o, g, "group", nil)
	return o
}

// bootVersionOf returns the version that the osimage gives to a group, or nil.
func (t *ValueSources) bootVersionOf(g api.Group) *string {
	image := t.OSImages[g.OSImage]
	for _, v := range image.Versions {
		groups, _ := hostlist.Expand(v.PromotedGroups)
		if slices.Contains(groups, g.Name) {
			return &v.ID
		}
	}
	return image.Torrent
}

// addVars adds a row for each variable, with the value of the node, the group or the cluster.
func (t *ValueSources) addVars(o *Origins, g api.Group, from string, node inventory.Vars) {
	rows, origins := map[string]parameter{}, []string{"cluster", from, "node"}
	for i, vars := range []inventory.Vars{t.Cluster.Vars, g.Vars, node} {
		for name, value := range vars {
			rows[name] = parameter{"vars." + name, value, origins[i]}
		}
	}
	for _, name := range slices.Sorted(maps.Keys(rows)) {
		o.Parameters = append(o.Parameters, rows[name])
	}
}

// pinOrigin returns the object that selects the version for the nodes of a group. from is the origin for the group.
func pinOrigin(g api.Group, from string) string {
	if g.Version != nil {
		return from
	}
	return "osimage " + g.OSImage
}

// addKernopts adds a row for the kernel options of the group, and of the node, after the row of the osimage.
func (o *Origins) addKernopts(group, from, node string) {
	at := slices.IndexFunc(o.Parameters, func(p parameter) bool { return p.Parameter == "kernopts" })
	rows := []parameter{o.Parameters[at], {"kernopts", orNil(group), from}, {"kernopts", orNil(node), "node"}}
	if rows = slices.DeleteFunc(rows, func(p parameter) bool { return p.Value == nil }); len(rows) > 0 {
		o.Parameters = slices.Replace(o.Parameters, at, at+1, rows...)
	}
}

func (o *Origins) addInterface(name string, i api.GroupInterface, from string) {
	for _, family := range [][3]string{{"4", i.Network4, i.Prefix4}, {"6", i.Network6, i.Prefix6}} {
		if family[1] != "" {
			o.add("interfaces."+name+".network"+family[0], Ref(family[1]), from)
			o.add("interfaces."+name+".prefix"+family[0], family[2], "network "+family[1])
		}
	}
	settings := JSONFields(i)
	for _, f := range inventory.FieldsOf("interface") {
		if v := settings[f.Name]; v != nil {
			o.add("interfaces."+name+"."+f.Name, FieldCell(v), from)
		}
	}
}

// addShared adds the values of the group, and of the osimage, the bmcsetup and the cluster. kernopts are those of the node.
func (t *ValueSources) addShared(o *Origins, g api.Group, from, kernopts string) {
	except := []string{"version", "kernopts"}
	if from != "group" {
		except = append(except, "comment")
	}
	o.addFields("", "group", from, g, append(except, "root")...)
	o.addOrDefault("root", method.Root(g.GroupSettings), g.Root != nil, from)
	o.addFields("", "osimage", "osimage "+g.OSImage, t.OSImages[g.OSImage], "path", "grab_exclude_list", "grab_filesystems", "comment")
	o.addKernopts(g.KernOpts, from, kernopts)
	if b, ok := t.BMCSetups[g.BMCSetup]; ok {
		o.addFields("bmcsetup.", "bmcsetup", "bmcsetup "+b.Name, b, "comment")
	}
	o.add("frontend_port", t.Cluster.FrontendPort, "cluster")
	o.add("frontend_https", t.Cluster.FrontendHTTPS, "cluster")
}

package nodestate

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"

	"github.com/clustervision/luna/inventory"
)

// The fields of an Effect that are no fields of an object.
const (
	FieldFiles    = "files"
	FieldAccounts = "accounts"
	FieldVars     = "vars"
	FieldPack     = "pack"
	fieldBMC      = "bmc"
)

var (
	// labels are the fields that have no effect on a boot. Tags count by the files that they select.
	labels = []string{"id", "comment", "tags", "switch", "port", "path", "grab_exclude_list", "grab_filesystems", "source", "digest"}
	// composed are the fields whose effect depends on other objects.
	composed      = []string{"vars", "version", "withdrawn", "interfaces"}
	clusterFields = []string{"frontend_https", "replicas", "dns", "dns_forwarders"}
)

// Setting names a value that a node gets.
type Setting struct {
	Field string
	Item  string // path of a file; name of an account, a variable or a version
	place string // separates the same field of several objects
}

// sourced is the value of a setting, with the object that has the value. It is zero for a missing setting.
type sourced struct {
	value  any // comparable
	source any
}

// settings has what a node gets at a moment, without the accounts and the packs.
type settings struct {
	values  map[Setting]sourced
	node    *inventory.Node
	group   *inventory.Group
	follows inventory.ID      // osimage whose packs reach the node; 0 with a pin
	uses    map[string]varUse // by the path of a template
}

func (p *past) settingsOf(node inventory.ID, moment int) *settings {
	s := &settings{values: map[Setting]sourced{}, uses: map[string]varUse{}}
	s.node, _ = p.object("node", node, moment).(*inventory.Node)
	s.group, _ = p.object("group", s.node.Group, moment).(*inventory.Group)
	cluster := p.object("cluster", 0, moment)
	if s.group == nil || cluster == nil {
		return s
	}
	for _, field := range clusterFields {
		s.values[Setting{Field: field}] = sourced{p.fieldsOf(cluster)[field], cluster}
	}
	image := p.object("osimage", s.group.OSImage, moment)
	p.addFields(s, "node", s.node)
	p.addFields(s, "group", s.group)
	p.addFields(s, "osimage", image)
	p.addFields(s, "bmcsetup", p.object("bmcsetup", s.group.BMCSetup, moment))
	p.addInterfaces(s, moment)
	p.addFiles(s, moment)
	s.addVersion(image)
	for _, o := range []any{cluster, s.group, s.node} {
		for name, value := range varsOf(o) {
			s.values[Setting{Field: FieldVars, Item: name}] = sourced{value, o}
		}
	}
	return s
}

func (p *past) addFields(s *settings, place string, o any) {
	if o == nil {
		return
	}
	for field, value := range p.fieldsOf(o) {
		if !slices.Contains(labels, field) && !slices.Contains(composed, field) {
			s.values[Setting{Field: field, place: place}] = sourced{value, o}
		}
	}
}

// addInterfaces keeps the BMC apart, because the operating system does not use its address.
func (p *past) addInterfaces(s *settings, moment int) {
	for _, i := range s.group.Interfaces {
		field := fieldBMC
		if i.Name != inventory.BMC {
			field = "interfaces"
			p.addFields(s, i.Name+" 4", p.object("network", i.Network4, moment))
			p.addFields(s, i.Name+" 6", p.object("network", i.Network6, moment))
		}
		options, _ := json.Marshal([]any{i.Network4, i.Network6, i.InterfaceSettings}) // plain data has a JSON form
		s.values[Setting{field, i.Name, "group"}] = sourced{string(options), s.group}
		s.values[Setting{field, i.Name, "node"}] = sourced{s.node.Interfaces[i.ID], s.node}
	}
}

// addFiles has the priorities of render.FilesOf.
func (p *past) addFiles(s *settings, moment int) {
	files := p.filesIn("", moment)
	maps.Copy(files, p.filesIn("%"+s.group.Name, moment))
	for _, tag := range slices.Backward(s.node.Tags) {
		maps.Copy(files, p.filesIn("@"+tag, moment))
	}
	maps.Copy(files, p.filesIn(s.node.Name, moment))
	for path, f := range files {
		value := [...]any{f.Content, f.Template, f.Permissions(), textOf(f.Link), textOf(f.Owner)}
		s.values[Setting{Field: FieldFiles, Item: path}] = sourced{value, f}
		if f.Template {
			s.uses[path] = p.useOf(f)
		}
	}
}

func textOf(s *string) string {
	if s == nil {
		return ""
	}
	return *s
}

func (s *settings) addVersion(osimage any) {
	image, hasImage := osimage.(*inventory.OSImage)
	pin, isPinned := inventory.PinOf(s.group, s.node)
	switch {
	case pin.Object == "node":
		s.values[Setting{Field: "version"}] = sourced{pin.Version, s.node}
	case isPinned:
		s.values[Setting{Field: "version"}] = sourced{pin.Version, s.group}
	case hasImage:
		s.follows = image.ID
		if image.Withdrawn != "" {
			s.values[Setting{Field: "withdrawn"}] = sourced{image.Withdrawn, image}
		}
	}
}

func (p *past) account(id inventory.ID, moment int) sourced {
	a := p.object("account", id, moment)
	if a == nil {
		return sourced{}
	}
	fields := maps.Clone(p.fieldsOf(a))
	delete(fields, "id")
	delete(fields, "comment")
	return sourced{fmt.Sprint(fields), a}
}

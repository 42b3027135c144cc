package cli

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/internal/bootpath"
	"github.com/clustervision/luna/inventory"
)

// originDefault is the origin of default values.
const originDefault = "default"

// parameter is an effective value of an object and the origin of the value.
type parameter struct {
	Parameter string `json:"parameter"`
	Value     any    `json:"value"`
	Origin    string `json:"origin"` // "node", "group compute", "cluster", ...
}

// origins is the output of show --origin for an object.
type origins struct {
	Name       string      `json:"name"`
	Parameters []parameter `json:"parameters"`
}

func (o *origins) add(name string, value any, origin string) {
	o.Parameters = append(o.Parameters, parameter{name, value, origin})
}

// addOrDefault adds a value. The origin is originDefault if the value is not set.
func (o *origins) addOrDefault(name string, value any, isSet bool, origin string) {
	if !isSet {
		origin = originDefault
	}
	o.add(name, value, origin)
}

func (o origins) table() *table {
	t := &table{header: []string{"Parameter", "Value", "Origin"}}
	t.add("name", o.Name, "")
	for _, p := range o.Parameters {
		t.add(p.Parameter, oneLine(p.Value), p.Origin)
	}
	return t
}

// oneLine replaces a long text, for example a script, with the number of lines.
func oneLine(v any) any {
	s, ok := v.(*string)
	if text, plain := v.(string); plain {
		s, ok = &text, true
	}
	if !ok || s == nil {
		return v
	}
	if text := strings.TrimRight(*s, "\n"); !strings.Contains(text, "\n") {
		return text
	}
	return "(" + countLines(*s) + ")"
}

// valueSources has the objects from which nodes and groups get values, by name.
type valueSources struct {
	cluster   api.Cluster
	osimages  map[string]api.OSImage
	bmcsetups map[string]api.BMCSetup
	groups    map[string]api.Group
}

// getValueSources requests all objects of each type. The number of requests does not depend on the
// number of nodes.
func getValueSources(ctx context.Context, s *session) (*valueSources, error) {
	var t valueSources
	var err error
	if t.cluster, err = s.Cluster(ctx); err != nil {
		return nil, err
	}
	if t.osimages, err = byName(func(o api.OSImage) string { return o.Name })(s.OSImages(ctx)); err != nil {
		return nil, err
	}
	if t.bmcsetups, err = byName(func(b api.BMCSetup) string { return b.Name })(s.BMCSetups(ctx, false)); err != nil {
		return nil, err
	}
	t.groups, err = byName(func(g api.Group) string { return g.Name })(unlessDenied(func(secrets bool) ([]api.Group, error) { return s.Groups(ctx, secrets) }))
	return &t, err
}

func byName[T any](name func(T) string) func([]T, error) (map[string]T, error) {
	return func(list []T, err error) (map[string]T, error) {
		m := make(map[string]T, len(list))
		for _, o := range list {
			m[name(o)] = o
		}
		return m, err
	}
}

func printNodeOrigins(ctx context.Context, s *session, out *output, nodes []api.Node) error {
	t, err := getValueSources(ctx, s)
	if err != nil {
		return err
	}
	all := make([]origins, len(nodes))
	for i, n := range nodes {
		all[i] = t.ofNode(n)
	}
	return printSelected(s, out, all, origins.table)
}

func printGroupOrigins(ctx context.Context, s *session, out *output, g api.Group) error {
	t, err := getValueSources(ctx, s)
	if err != nil {
		return err
	}
	o := t.ofGroup(g)
	return out.print(s.stdout(), o, o.table)
}

// addFields adds the fields of an object, except the fields in except. The prefix is added to the
// names.
func (o *origins) addFields(prefix, object, from string, of any, except ...string) {
	values := jsonFields(of)
	defaults := jsonFields(inventory.DefaultsOf(object))
	for _, f := range inventory.FieldsOf(object) {
		v := values[f.Name]
		if f.Kind() == "object" || slices.Contains(except, f.Name) {
			continue
		}
		isSet := fmt.Sprint(v) != fmt.Sprint(defaults[f.Name]) && !slices.Contains([]any{nil, ""}, v)
		switch words, isList := v.([]any); {
		case isList:
			v, isSet = orNil(fmt.Sprint(fieldCell(words))), len(words) > 0
		case v == "":
			v = nil
		case f.Ref != "" && v != nil:
			v = ref(fmt.Sprint(v))
		}
		o.addOrDefault(prefix+f.Name, v, isSet, from)
	}
}

// jsonFields returns the fields of an object as in JSON.
func jsonFields(o any) map[string]any {
	var fields map[string]any
	if b, err := json.Marshal(o); err == nil {
		_ = json.Unmarshal(b, &fields) // the output of Marshal is valid
	}
	return fields
}

// ofNode returns the effective values of a node: first the values of the node, then the values of
// the group.
func (t *valueSources) ofNode(n api.Node) origins {
	o, g := origins{Name: n.Name}, t.groups[n.Group]
	domain := "node"
	if n.Hostname != n.Name {
		domain = "node, network " + g.Domain
	}
	o.add("hostname", n.Hostname, domain)
	o.addFields("", "node", "node", n)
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
	version := "osimage " + n.OSImage
	if boots := t.osimages[n.OSImage].Torrent; boots == nil || *boots != n.OSImageVersion {
		version = "node" // the node has booted a different version
	}
	o.addOrDefault("osimage_version", orNil(n.OSImageVersion), n.OSImageVersion != "", version)
	t.addShared(&o, g, "group "+g.Name)
	return o
}

// ofGroup returns the effective values for the nodes of a group.
func (t *valueSources) ofGroup(g api.Group) origins {
	o := origins{Name: g.Name}
	for _, name := range slices.Sorted(maps.Keys(g.Interfaces)) {
		o.addInterface(name, g.Interfaces[name], "group")
	}
	image := t.osimages[g.OSImage]
	o.addOrDefault("osimage_version", image.Torrent, image.Torrent != nil, "osimage "+g.OSImage)
	t.addShared(&o, g, "group")
	return o
}

func (o *origins) addInterface(name string, i api.GroupInterface, from string) {
	for _, family := range [][3]string{{"4", i.Network4, i.Prefix4}, {"6", i.Network6, i.Prefix6}} {
		if family[1] != "" {
			o.add("interfaces."+name+".network"+family[0], ref(family[1]), from)
			o.add("interfaces."+name+".prefix"+family[0], family[2], "network "+family[1])
		}
	}
	settings := jsonFields(i)
	for _, f := range inventory.FieldsOf("interface") {
		if v := settings[f.Name]; v != nil {
			o.add("interfaces."+name+"."+f.Name, fieldCell(v), from)
		}
	}
}

// addShared adds the values of the group, and of the osimage, the bmcsetup and the cluster.
func (t *valueSources) addShared(o *origins, g api.Group, from string) {
	except := []string{}
	if from != "group" {
		except = append(except, "comment")
	}
	o.addFields("", "group", from, g, append(except, "root")...)
	o.addOrDefault("root", bootpath.Root(g.GroupSettings), g.Root != nil, from)
	o.addFields("", "osimage", "osimage "+g.OSImage, t.osimages[g.OSImage], "path", "grab_exclude_list", "grab_filesystems", "comment")
	if b, ok := t.bmcsetups[g.BMCSetup]; ok {
		o.addFields("bmcsetup.", "bmcsetup", "bmcsetup "+b.Name, b, "comment")
	}
	o.add("seed_seconds", t.cluster.SeedSeconds, "cluster")
	o.add("frontend_port", t.cluster.FrontendPort, "cluster")
	o.add("frontend_https", t.cluster.FrontendHTTPS, "cluster")
}

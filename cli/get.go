package cli

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/cli/input"
	"github.com/clustervision/luna/cli/view"
	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/node/state"
)

// getCommand returns the command that prints fields of objects, or of the cluster.
func getCommand(a *app, object string) *cobra.Command {
	var out output
	c := &cobra.Command{Use: "get [KEY...]", Short: "Print fields of the cluster as columns"}
	names := 0 // number of arguments before the keys
	if c.Long = c.Short + "."; object != "cluster" {
		c.Use, c.Short, names = "get NAME [KEY...]", "Print fields of "+cmp.Or(inventory.SectionOf(object), object+"s")+" as columns", 1
		c.Long = c.Short + ". NAME can be a hostlist."
		c.Annotations = arguments(objectTakes(object))
	}
	c.Long += "\nKEY is a key of luna " + object + " set, or a field in luna " + object + " show -o json.\nWithout KEY, all fields are printed."
	if object == "node" {
		c.Long += "\n"
		annotate(c, annotationSelects, "yes")
	}
	c.Example = "  luna " + object + " get " + cmp.Or(map[string]string{
		"node": "'*' state mac BOOTIF BMC", "file": "/etc/motd owner mode", "group": "compute osimage BOOTIF.mtu", "cluster": "nodeprefix dns_forwarders", "head": "h1 weight state",
	}[object], "old comment")
	c.Args = func(_ *cobra.Command, args []string) error {
		if len(args) < names {
			return errors.New("the following arguments are required: NAME")
		}
		return nil
	}
	c.RunE = func(cmd *cobra.Command, args []string) error {
		return a.do(func(ctx context.Context, s *session) error { return printFields(ctx, s, &out, object, args[names:]) })(cmd, args[:names])
	}
	out.list(c)
	return c
}

// printFields prints fields of the selected objects.
func printFields(ctx context.Context, s *session, out *output, object string, keys []string) error {
	if object == "node" {
		keys = takeNodes(ctx, s, keys)
	}
	if len(keys) == 0 {
		keys = allKeys(object, out)
	}
	keys = strings.Split(strings.Join(keys, ","), ",")
	if out.isPlain() { // the name is always the first column
		keys = slices.DeleteFunc(keys, func(key string) bool { return key == "name" })
	}
	objects, err := objectsNamed(ctx, s, object, keys)
	if err != nil {
		return err
	}
	rows := make([]map[string]any, len(objects))
	known := map[string]bool{} // a node can lack an interface that a different node has
	t := &view.Table{Header: append([]string{"name"}, keys...), Tight: true}
	for i, o := range objects {
		rows[i] = map[string]any{"name": o["name"]}
		cells := []any{o["name"]}
		for _, key := range keys {
			v, ok := valueAt(object, o, fieldOfKey(object, key))
			known[key] = known[key] || ok
			rows[i][key] = v
			if key == "vars" {
				v = view.VarsText(v)
			}
			cells = append(cells, view.FieldCell(v))
		}
		t.Add(cells...)
	}
	for _, key := range keys {
		if known[key] {
			continue
		}
		if object == "otherdev" {
			if _, err := s.Network(ctx, strings.TrimPrefix(key, "connected.")); err == nil {
				continue
			}
		}
		if _, field := splitInterfaceKey(key, ""); object == "group" && field != "" && !isInterfaceKey(field) {
			return unknownKey("interface", field)
		}
		return unknownKey(object, key)
	}
	return out.print(s.stdout(), rows, func() *view.Table { return t })
}

// takeNodes adds further nodes at the beginning of the arguments to NAME, and returns the keys. A word that is both is a key.
func takeNodes(ctx context.Context, s *session, args []string) (keys []string) {
	fields := view.JSONFields(view.Node{State: state.New})
	for len(args) > 0 {
		if _, isKey := valueAt("node", fields, args[0]); isKey {
			break
		}
		if _, err := s.NodesNamed(ctx, args[0]); err != nil {
			break
		}
		if interfaces, _ := interfaceNames(ctx, s.Client, "node", ""); slices.Contains(interfaces, args[0]) {
			break
		}
		s.name += "," + args[0]
		args = args[1:]
	}
	return args
}

// allKeys returns the columns of luna OBJECT get without KEY. Scripts know those of the bordered table.
func allKeys(object string, out *output) []string {
	keys := fieldNames(object)
	if out.isPlain() {
		keys = taughtKeys(object)
	}
	if object == "node" && !out.isBordered() {
		return append([]string{"state"}, keys...)
	}
	return keys
}

// objectsNamed returns the selected objects of the command as JSON.
func objectsNamed(ctx context.Context, s *session, object string, keys []string) ([]map[string]any, error) {
	var all any
	var err error
	switch object {
	case "cluster":
		cluster, err := s.Cluster(ctx)
		fields := view.JSONFields(cluster)
		fields["name"] = "cluster"
		return []map[string]any{fields}, err
	case "node":
		var nodes []api.Node
		if nodes, err = s.NodesNamed(ctx, s.name); err != nil {
			return nil, err
		}
		all = nodes
		if slices.Contains(keys, "state") {
			all, err = withStates(ctx, s, nodes, s.BriefStates)
		}
	case "file": // lists of files have no contents
		f, err := s.File(ctx, s.name, "", false)
		return []map[string]any{view.JSONFields(f)}, explainFile(ctx, s, err)
	case "group": // with the scripts, as in show
		all, err = unlessDenied(func(secrets bool) ([]api.Group, error) { return s.Groups(ctx, secrets) })
	default:
		all, err = listObjects(ctx, s.Client, object)
	}
	if err != nil {
		return nil, err
	}
	b, err := json.Marshal(all)
	if err != nil {
		return nil, err
	}
	var objects []map[string]any
	if err := json.Unmarshal(b, &objects); err != nil || object == "node" {
		return objects, err
	}
	return pick(s, object, objects, func(o map[string]any) string { return o["name"].(string) })
}

// valueAt returns the value of a key in the JSON of an object: a field, an interface, a field of an interface, or a connection.
func valueAt(object string, fields map[string]any, key string) (any, bool) {
	interfaces, _ := fields["interfaces"].(map[string]any)
	if field, isField := findField(object, key); isField && input.YieldsToInterface(field) && interfaces[key] != nil {
		return interfaces[key], true
	}
	if v, ok := fields[key]; ok || slices.Contains(fieldNames(object), key) {
		return v, true
	}
	if name, isVar := strings.CutPrefix(key, "vars."); isVar {
		vars, ok := fields["vars"].(map[string]any)
		return vars[name], ok
	}
	for _, list := range []string{"interfaces", "connected"} {
		inside, _ := fields[list].(map[string]any)
		name := strings.TrimPrefix(key, list+".")
		if v, ok := inside[name]; ok {
			return v, true
		}
		dot := strings.LastIndexByte(name, '.')
		iface, ok := inside[name[:max(0, dot)]].(map[string]any)
		if field := name[dot+1:]; ok {
			if field == "network" && object == "group" {
				return cmp.Or(iface["4"], iface["6"]), true
			}
			v, set := iface[field]
			return v, set || field == "4" || field == "6" || object == "group" && isInterfaceKey(field)
		}
	}
	if name, isAlias := addressAliases[key]; isAlias && object == "node" {
		return valueAt(object, fields, name)
	}
	return nil, false
}

func isInterfaceKey(name string) bool {
	return slices.Contains(interfaceKeys, name) || slices.Contains(fieldNames("interface"), name)
}

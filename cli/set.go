package cli

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/netip"
	"os"
	"reflect"
	"regexp"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/clustervision/luna/cli/internal/input"
	"github.com/clustervision/luna/cli/internal/spelling"
	"github.com/clustervision/luna/cli/internal/terminal"
	"github.com/clustervision/luna/cli/internal/view"
	"github.com/clustervision/luna/inventory"
)

// The commands set, get and edit, which Luna 1.2 did not have. The commands are the same for all
// types of objects. Fields have the same names as in documents.

// objectCommand returns the command for a type of objects. verbs are the actions of this type. All types also have the
// actions delete, rename, set, get and edit.
func objectCommand(a *app, object, short, example string, verbs ...*cobra.Command) *cobra.Command {
	return noun(object, short, example, append(verbs, deleteCommand(a, object), renameCommand(a, object),
		setCommand(a, object), getCommand(a, object), editObjectCommand(a, object))...)
}

// aboutAssignments explains KEY=VALUE for a type of objects.
func aboutAssignments(object string) string {
	var b strings.Builder
	b.WriteString("\nKEY=VALUE sets a field, KEY= unsets a field, and KEY+=VALUE and KEY-=VALUE change a\nlist. KEY=@FILE reads a long text from a file. The keys are the fields in luna export:\n")
	for _, f := range inventory.FieldsOf(object) {
		if f.Kind() != "object" {
			fmt.Fprintf(&b, "  %-24s %s\n", f.Name, f.Doc)
		}
	}
	if object == "group" {
		b.WriteString("  INTERFACE                network of the interface; INTERFACE-= deletes the interface\n")
		for _, f := range inventory.FieldsOf("interface") {
			fmt.Fprintf(&b, "  %-24s %s\n", "INTERFACE."+f.Name, f.Doc)
		}
	}
	b.WriteString(map[string]string{
		"node":     "  INTERFACE                address on the interface; a '+' after the address: address of the first node\n",
		"otherdev": "  NETWORK                  address in the network\n",
	}[object])
	return strings.TrimSuffix(b.String(), "\n")
}

func setCommand(a *app, object string) *cobra.Command {
	example := map[string]string{
		"node": "node[001-040] group=gpu tags+=rack3 BOOTIF=10.30.1.1+", "group": "compute osimage=new BMC=ipmi", "network": "cluster dhcp_range=10.30.128.1-10.30.140.255",
		"osimage": "compute kernopts+=nomodeset", "bmcsetup": "base userid=4", "switch": "switch01 ip=10.31.253.22", "otherdev": "storage ib=10.32.250.1",
	}[object]
	ch := &fieldChanges{object: object, fields: map[string]any{}}
	c := named(&cobra.Command{
		Use:     "set NAME KEY=VALUE...",
		Short:   "Set fields of " + inventory.SectionOf(object),
		Long:    "Set fields of " + inventory.SectionOf(object) + ". NAME can be a hostlist.\nIf one change is refused, nothing is changed.\n" + aboutAssignments(object),
		Example: "  luna " + object + " set " + example,
	})
	withAssignments(c, ch, a.do(func(ctx context.Context, s *session) error {
		if len(ch.fields) == 0 {
			return usagef("the following arguments are required: KEY=VALUE")
		}
		return s.done(s.Change(ctx, object, s.name, ch.fields, ch.Edit))
	}))
	return c
}

// assign adds a KEY=VALUE to the changes.
func (ch *fieldChanges) assign(text string) error {
	key, value, _ := strings.Cut(text, "=")
	base := strings.TrimRight(key, "+-")
	sign := key[len(base):]
	at := slices.IndexFunc(inventory.FieldsOf(ch.object), func(f inventory.Field) bool { return f.Name == base })
	if at < 0 || len(sign) > 1 {
		return ch.assignInside(base, sign, value)
	}
	v, err := ch.parse(inventory.FieldsOf(ch.object)[at], key, value)
	ch.fields[key] = v
	return err
}

// parse converts the value of KEY=VALUE to a value for JSON.
func (ch *fieldChanges) parse(field inventory.Field, key, value string) (any, error) {
	if file, ok := strings.CutPrefix(value, "@"); ok && field.Text == "long" {
		f, err := os.Open(file)
		if err != nil {
			return nil, input.BadFile("%s: %v", key, err)
		}
		defer f.Close()
		if value, err = input.ReadLimited(f, file); err != nil {
			return nil, err
		}
	}
	if field.Type == reflect.TypeFor[netip.Addr]() {
		value = ch.address(value)
	}
	v, err := field.Parse(value)
	if err != nil {
		return nil, inventory.Errorf(inventory.KindInvalid, ch.object, "", "%s: %v", key, err)
	}
	return v, nil
}

// assignInside sets an interface or a connection by name.
func (ch *fieldChanges) assignInside(name, sign, value string) error {
	inside := func(field string) map[string]any {
		if ch.fields[field] == nil {
			ch.fields[field] = map[string]any{}
		}
		return ch.fields[field].(map[string]any)
	}
	name = strings.TrimPrefix(name, "interfaces.")
	_, err := netip.ParseAddr(strings.TrimSuffix(value, "+"))
	switch {
	case len(spelling.Nearest(name, view.FieldOrder(ch.object))) > 0: // a misspelt field must not create an interface
		return ch.unknownKey(name)
	case ch.object == "node" && sign == "" && err == nil:
		ch.setAddress(name, value)
	case ch.object == "otherdev" && sign == "" && (err == nil || value == ""):
		inside("connected")[name] = ch.address(value)
	case ch.object == "group":
		return ch.assignInterface(inside("interfaces"), name, sign, value)
	case sign == "":
		return inventory.Errorf(inventory.KindInvalid, ch.object, "", "%s: '%s' is no IP address, and a %s has no field '%s'", name, value, ch.object, name)
	default:
		return ch.unknownKey(name)
	}
	return nil
}

// linkNumber matches the number and the sign at the end of keys such as eno1.100, eno1.100- and ib0.80a1. The fields 4 and
// 6 of an interface do not match.
var linkNumber = regexp.MustCompile(`^([0-35789]|[46]-|[0-9]{2,}|[0-9a-f]{4})-?$`)

// assignInterface sets the field in INTERFACE.FIELD. Without a field, assignInterface sets the network, or deletes the
// interface if the sign is '-'.
func (ch *fieldChanges) assignInterface(interfaces map[string]any, name, sign, value string) error {
	iface, field := name, ""
	if dot := strings.LastIndexByte(name, '.'); dot > 0 && !linkNumber.MatchString(name[dot+1:]+sign) {
		iface, field = name[:dot], name[dot+1:]
	}
	if sign == "" && iface != inventory.BootIF && spelling.EditDistance(strings.ToUpper(iface), inventory.BootIF) <= 1 {
		return inventory.Errorf(inventory.KindInvalid, ch.object, "", "the interface '%s' looks misspelt (did you mean %s?)", iface, inventory.BootIF)
	}
	if field == "" && sign != "" {
		if sign == "+" {
			return ch.unknownKey(name + sign)
		}
		interfaces[iface] = nil
		return nil
	}
	var v any = value
	for _, f := range inventory.FieldsOf("interface") {
		if f.Name == field {
			var err error
			if v, err = ch.parse(f, name, value); err != nil {
				return err
			}
		}
	}
	of, _ := interfaces[iface].(map[string]any)
	if of == nil {
		of = map[string]any{}
	}
	of[cmp.Or(field, "network")+sign] = v
	interfaces[iface] = of
	return nil
}

func (ch *fieldChanges) unknownKey(key string) error {
	names := view.FieldOrder(ch.object)
	text := fmt.Sprintf("a %s has no field '%s'", ch.object, key)
	if near := spelling.Nearest(key, names); len(near) > 0 {
		text += fmt.Sprintf(" (did you mean %s?)", strings.Join(near, " or "))
	}
	return inventory.Errorf(inventory.KindInvalid, ch.object, "", "%s: choose from %s", text, strings.Join(names, ", "))
}

func getCommand(a *app, object string) *cobra.Command {
	var out output
	c := &cobra.Command{
		Use:     "get NAME [KEY...]",
		Short:   "Print fields of " + inventory.SectionOf(object) + " as columns",
		Long:    "Print fields of " + inventory.SectionOf(object) + " as columns. NAME can be a hostlist.\nKEY is the name of an interface, or of a field in luna " + object + " show -o json.\nWithout KEY, all fields are printed, each on a separate line.",
		Example: "  luna " + object + " get " + map[bool]string{true: "@rack3 mac BMC port", false: "old comment"}[object == "node"],
		Args: func(_ *cobra.Command, args []string) error {
			if len(args) == 0 {
				return errors.New("the following arguments are required: NAME")
			}
			return nil
		},
	}
	c.RunE = func(cmd *cobra.Command, args []string) error {
		return a.do(func(ctx context.Context, s *session) error { return printFields(ctx, s, &out, object, args[1:]) })(cmd, args[:1])
	}
	out.list(c)
	return c
}

// printFields prints fields of the selected objects.
func printFields(ctx context.Context, s *session, out *output, object string, keys []string) error {
	objects, err := objectsNamed(ctx, s, object)
	if err != nil {
		return err
	}
	if len(keys) == 0 {
		keys = view.FieldOrder(object)
	}
	rows := make([]map[string]any, len(objects))
	known := map[string]bool{} // a node can lack an interface that a different node has
	t := &view.Table{Header: append([]string{"name"}, keys...), Tight: true}
	for i, o := range objects {
		rows[i] = map[string]any{"name": o["name"]}
		cells := []any{o["name"]}
		for _, key := range keys {
			v, ok := valueAt(o, key)
			known[key] = known[key] || ok
			rows[i][key] = v
			cells = append(cells, view.FieldCell(v))
		}
		t.Add(cells...)
	}
	for _, key := range keys {
		if !known[key] {
			return (&fieldChanges{object: object}).unknownKey(key)
		}
	}
	return out.print(s.stdout(), rows, func() *view.Table { return t })
}

// objectsNamed returns the selected objects of the command as JSON.
func objectsNamed(ctx context.Context, s *session, object string) ([]map[string]any, error) {
	var all any
	var err error
	if object == "node" {
		all, err = s.NodesNamed(ctx, s.name)
	} else {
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

// valueAt returns a field of an object, or the value of an interface or a connection by name.
func valueAt(object map[string]any, key string) (any, bool) {
	if v, ok := object[key]; ok {
		return v, true
	}
	for _, field := range []string{"interfaces", "connected"} {
		if inside, ok := object[field].(map[string]any); ok {
			v, ok := inside[key]
			return v, ok
		}
	}
	return nil, false
}

func editObjectCommand(a *app, object string) *cobra.Command {
	return named(&cobra.Command{
		Use:     "edit NAME",
		Short:   "Edit the " + object + " as a document in $EDITOR",
		Long:    "Edit the " + object + " as a document in $EDITOR. Afterwards the command\nshows the changes and asks for confirmation.",
		Example: "  luna " + object + " edit " + map[bool]string{true: "node017", false: "old"}[object == "node"],
		RunE: a.do(func(ctx context.Context, s *session) error {
			d, err := s.ExportObject(ctx, object, s.name)
			if err != nil {
				return err
			}
			var text strings.Builder
			if err := view.WriteYAML(&text, d); err != nil {
				return err
			}
			edited, err := (&editor{}).edit(ctx, s, text.String(), s.name+".yaml")
			if err != nil {
				return err
			}
			err = applyEdited(ctx, s, object, d, edited)
			if err != nil {
				keepEdited(s, edited)
			}
			return err
		}),
	})
}

// applyEdited applies the edited document of an object. before is the document at the start of the edit.
func applyEdited(ctx context.Context, s *session, object string, before inventory.Document, edited string) error {
	doc, err := input.ParseDocument(s.name+".yaml", []byte(edited))
	if err != nil {
		return err
	}
	for name := range doc.Lines {
		if name != inventory.SectionOf(object)+"/"+s.name {
			return refusef(object, s.name, "the document must contain only %s '%s': luna %s rename changes the name", object, s.name, object)
		}
	}
	now, err := s.ExportObject(ctx, object, s.name)
	if err != nil {
		return err
	}
	if !reflect.DeepEqual(before, now) {
		return refusef(object, s.name, "%s '%s' was changed during the edit, and nothing was changed now: edit the %s again", object, s.name, object)
	}
	p := applying{mode: inventory.ModeReplace, yes: !terminal.Is(s.cmd.InOrStdin())}
	return p.applyDocument(ctx, s, doc)
}

// keepEdited stores the edited text after an error, and prints the path.
func keepEdited(s *session, edited string) {
	f, err := os.CreateTemp("", "luna-"+s.name+"-*.yaml")
	if err != nil {
		return
	}
	_, err = f.WriteString(edited)
	if errors.Join(err, f.Close()) == nil {
		notices(s, []string{"the edited text is in " + f.Name()})
	}
}

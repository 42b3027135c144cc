package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"net/netip"
	"os"
	"reflect"
	"regexp"
	"slices"
	"strings"

	"github.com/agnivade/levenshtein"

	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/cli/input"
	"github.com/clustervision/luna/cli/spelling"
	"github.com/clustervision/luna/cli/view"
	"github.com/clustervision/luna/internal/lists"
	"github.com/clustervision/luna/internal/plural"
	"github.com/clustervision/luna/inventory"
)

// This file converts arguments KEY=VALUE to the fields of a request.

// assign adds a KEY=VALUE to the changes.
func (ch *fieldChanges) assign(text string) error {
	key, value, _ := strings.Cut(text, "=")
	if err := input.CheckUTF8(text, "the argument %q", key); err != nil {
		return err
	}
	base := strings.TrimRight(key, "+-")
	sign := key[len(base):]
	if ch.object == "group" && base == "network" && !ch.edits { // like the option of luna group add
		base = inventory.BootIF
	}
	field, ok := findField(ch.object, fieldOfKey(ch.object, base))
	if name, isVar := strings.CutPrefix(key, "vars."); isVar && slices.Contains(fieldNames(ch.object), "vars") {
		ch.inside("vars+")[name] = value // an empty value deletes the variable
		return nil
	}
	isAddress := isAddressValue(value) && sign == "" && ch.object == "node"
	meansInterface := isAddress && input.YieldsToInterface(field)
	if !ok || len(sign) > 1 || meansInterface {
		return ch.assignInside(fieldOfKey(ch.object, base), sign, value)
	}
	return ch.put(ch.fields, field, base, sign, value)
}

// fieldOfKey returns the name that a key stands for. A key can be an alias, or have the hyphens of its option.
func fieldOfKey(object, key string) string {
	if field, ok := findField(object, strings.ReplaceAll(key, "-", "_")); ok {
		return field.Name
	}
	return cmp.Or(keyAliases[object][key], key)
}

func findField(object, name string) (inventory.Field, bool) {
	fields := settableFields(object)
	if at := slices.IndexFunc(fields, func(f inventory.Field) bool { return f.Name == name }); at >= 0 {
		return fields[at], true
	}
	return inventory.Field{}, false
}

// put stores the value of a field in an object of the request. key is the key of the argument without its sign. Repeated changes of
// a list add up.
func (ch *fieldChanges) put(object map[string]any, field inventory.Field, key, sign, text string) error {
	v, err := ch.parse(field, key+sign, text)
	if err != nil {
		return err
	}
	earlier, repeated := object[field.Name+sign]
	switch words, _ := earlier.([]string); {
	case !repeated:
	case sign == "":
		if !reflect.DeepEqual(earlier, v) {
			ch.warnings = append(ch.warnings, fmt.Sprintf("%s is given more than once: only the last value counts, and KEY=VALUE comes after all options", key))
		}
	case field.Kind() == "list":
		more, _ := v.([]string)
		v = append(words, more...)
	default:
		v = fmt.Sprint(earlier, field.Words, v)
	}
	object[field.Name+sign] = v
	return nil
}

// parse converts the value of KEY=VALUE to a value for JSON.
func (ch *fieldChanges) parse(field inventory.Field, key, value string) (any, error) {
	if file, ok := strings.CutPrefix(value, "@"); ok && field.Text == "long" {
		var err error
		if value, err = input.ReadText(file, ch.stdin); err != nil {
			return nil, input.BadFile("%s: %v", key, err)
		}
		if strings.TrimSpace(value) == "" {
			return nil, input.BadFile("%s: %s is empty, and nothing was changed: %s= erases the text", key, file, strings.TrimRight(key, "+-"))
		}
		if complaint := scriptError(context.Background(), key, value); complaint != "" {
			ch.warnings = append(ch.warnings, complaint)
		}
	}
	if field.Secret && namesFile(value) {
		return nil, input.BadFile("%s cannot be read from a file with @, and nothing was changed: write the secret into a YAML file for luna apply", key)
	}
	if field.Type == reflect.TypeFor[netip.Addr]() {
		value = ch.address(value)
	}
	if field.Type == reflect.TypeFor[netip.Prefix]() {
		value = withPrefixLength(value)
	}
	v, err := field.Parse(value)
	if err != nil {
		return nil, inventory.Errorf(inventory.KindInvalid, ch.object, "", "%s: %v", key, err)
	}
	return v, nil
}

// withPrefixLength replaces the netmask in ADDRESS/NETMASK with its length. Other texts stay as they are.
func withPrefixLength(text string) string {
	base, mask, _ := strings.Cut(text, "/")
	if addr, err := netip.ParseAddr(base); err == nil {
		if bits, ok := prefixLength(mask, addr); ok {
			return fmt.Sprintf("%s/%d", base, bits)
		}
	}
	return text
}

// namesFile reports whether a value is @FILE for stdin, a path or an existing file. A password can begin with @, too.
func namesFile(value string) bool {
	file, ok := strings.CutPrefix(value, "@")
	if !ok {
		return false
	}
	info, err := os.Stat(file)
	exists := err == nil && !info.IsDir()
	isPath := strings.HasPrefix(file, "/") || strings.HasPrefix(file, "./")
	return file == "-" || exists || isPath
}

// inside returns the interfaces, the connections or the variables of the request.
func (ch *fieldChanges) inside(field string) map[string]any {
	if ch.fields[field] == nil {
		ch.fields[field] = map[string]any{}
	}
	return ch.fields[field].(map[string]any)
}

// isAddressValue reports whether a value is an IP address, or the first of a series.
func isAddressValue(value string) bool {
	_, err := netip.ParseAddr(strings.TrimSuffix(value, "+"))
	return err == nil
}

// reservedKeys returns the names of the fields that never stand for an interface.
func reservedKeys(object string) (names []string) {
	for _, f := range settableFields(object) {
		if !input.YieldsToInterface(f) {
			names = append(names, f.Name)
		}
	}
	return names
}

// addressLike matches a value that was meant as an IP address.
var addressLike = regexp.MustCompile(`^[0-9]+\.[0-9.]|^[0-9a-fA-F]*:[0-9a-fA-F]*:`)

// assignInside sets an interface or a connection by name. A name that is nearly a field, or a field of another object, is a mistake,
// unless the key begins with "interfaces." or "connected.".
func (ch *fieldChanges) assignInside(key, sign, value string) error {
	name := strings.TrimPrefix(strings.TrimPrefix(key, "interfaces."), "connected.")
	isAddress := isAddressValue(value) && sign == ""
	switch {
	case ch.object == "node" && isAddress && addressAliases[name] != "":
		ch.setAddress(name, value)
	case name == key && len(spelling.Nearest(name, reservedKeys(ch.object))) > 0:
		return unknownKey(ch.object, name)
	case ch.object == "node" && isAddress:
		ch.setAddress(name, value)
	case ch.object == "otherdev" && (isAddress || sign == "" && value == ""):
		ch.inside("connected")[name] = ch.address(value)
	case ch.object == "group" && (name != key || len(ownersAmong(name, reservedKeys)) == 0):
		return ch.assignInterface(name, sign, value)
	case (ch.object == "node" || ch.object == "otherdev") && sign == "" && (addressLike.MatchString(value) || name == inventory.BootIF || name == inventory.BMC):
		return inventory.Errorf(inventory.KindInvalid, ch.object, "", "%s: '%s' is not an IP address", name, value)
	default:
		return unknownKey(ch.object, name)
	}
	return nil
}

// linkNumber matches the number and the sign at the end of keys such as eno1.100, eno1.100- and ib0.80a1. The fields 4 and
// 6 of an interface do not match.
var linkNumber = regexp.MustCompile(`^([0-35789]|[46]-|[0-9]{2,}|[0-9a-f]{4})-?$`)

// splitInterfaceKey splits INTERFACE.FIELD. The field is "" if the key names only an interface.
func splitInterfaceKey(key, sign string) (iface, field string) {
	iface, field, found := strings.CutLast(key, ".")
	if !found || iface == "" || linkNumber.MatchString(field+sign) {
		return key, ""
	}
	return iface, field
}

// interfaceKeys are the keys of an interface that are no settings.
var interfaceKeys = []string{"4", "6", "network", "name", "implicit"}

// assignInterface sets the field in INTERFACE.FIELD. Without a field, assignInterface sets the network, or deletes the
// interface if the sign is '-'.
func (ch *fieldChanges) assignInterface(key, sign, value string) error {
	iface, name := splitInterfaceKey(key, sign)
	if sign == "" && iface != inventory.BootIF && levenshtein.ComputeDistance(strings.ToUpper(iface), inventory.BootIF) <= 1 {
		return inventory.Errorf(inventory.KindInvalid, ch.object, "", "the interface '%s' looks misspelt (did you mean %s?)", iface, inventory.BootIF)
	}
	if name == "" && sign != "" {
		if sign != "-" {
			return unknownKey(ch.object, key+sign)
		}
		ch.inside("interfaces")[iface] = nil
		return nil
	}
	of := ch.groupInterface(iface)
	if field, ok := findField("interface", name); ok {
		return ch.put(of, field, key, sign, value)
	}
	if name = cmp.Or(name, "network"); !slices.Contains(interfaceKeys, name) {
		return unknownKey("interface", name)
	}
	if of[name+sign] = value; name == "network" && value != "" {
		if ch.networks == nil {
			ch.networks = map[string][]string{}
		}
		ch.networks[iface] = append(ch.networks[iface], value)
	}
	return nil
}

// groupInterface returns the fields of an interface in the request for a group.
func (ch *fieldChanges) groupInterface(name string) map[string]any {
	interfaces := ch.inside("interfaces")
	if interfaces[name] == nil {
		interfaces[name] = map[string]any{}
	}
	return interfaces[name].(map[string]any)
}

// sendFunc is the method Add or Change of a client.
type sendFunc = func(ctx context.Context, object, name string, fields map[string]any, edit api.Edit) (api.Written, error)

// send sends the changes with a method of the client, and prints the warnings about the arguments.
func (ch *fieldChanges) send(ctx context.Context, s *session, method sendFunc) (api.Written, error) {
	if ch.object == "netboot" {
		method = withUploads(s, method)
	}
	if err := ch.resolveAddresses(ctx, s); err != nil {
		return api.Written{}, err
	}
	if err := ch.splitFamilies(ctx, s); err != nil {
		return api.Written{}, err
	}
	if err := ch.dropEmptied(ctx, s); err != nil {
		return api.Written{}, err
	}
	w, err := method(ctx, ch.object, s.name, ch.fields, ch.Edit)
	if err != nil {
		return w, ch.explainKey(err)
	}
	ch.checkUnsetWords()
	if name, ok := ch.fields["osimage"].(string); ok && ch.edits { // a new group has no nodes
		hintUnbuilt(ctx, s, name)
	}
	for _, warning := range ch.warnings {
		s.warn("%s", warning)
	}
	return w, nil
}

// splitFamilies gives an interface both networks after INTERFACE=NETWORK4 INTERFACE=NETWORK6.
func (ch *fieldChanges) splitFamilies(ctx context.Context, s *session) error {
	for _, iface := range slices.Sorted(maps.Keys(ch.networks)) {
		of, _ := ch.inside("interfaces")[iface].(map[string]any)
		if len(ch.networks[iface]) < 2 || of == nil {
			continue
		}
		delete(of, "network")
		for _, name := range ch.networks[iface] {
			n, err := s.Network(ctx, name)
			if err != nil {
				return err
			}
			family := fmt.Sprint(n.Version)
			if earlier, repeated := of[family]; repeated && earlier != name {
				ch.warnings = append(ch.warnings, fmt.Sprintf("%s has more than one IPv%s network: only the last network counts", iface, family))
			}
			of[family] = name
		}
	}
	return nil
}

// explainKey explains the error for a missing network or interface whose name was a key. The user may have meant a field.
func (ch *fieldChanges) explainKey(err error) error {
	e, ok := errors.AsType[*inventory.Error](err)
	if !ok || e.Kind != inventory.KindNotFound || e.Object != "network" {
		return err
	}
	explained := *e
	if connected, _ := ch.fields["connected"].(map[string]any); connected[e.Name] != nil {
		explained.Text += "\n" + inventory.AsError(unknownKey(ch.object, e.Name)).Text
	}
	for _, iface := range slices.Sorted(maps.Keys(ch.networks)) {
		if slices.Contains(ch.networks[iface], e.Name) && iface != inventory.BootIF && iface != inventory.BMC && !strings.ContainsAny(iface, "0123456789") {
			explained.Text += fmt.Sprintf("\n'%s' was read as an interface, because %s", iface, inventory.AsError(unknownKey(ch.object, iface)).Text)
		}
	}
	return &explained
}

func fieldNames(object string) []string {
	return lists.Map(settableFields(object), func(f inventory.Field) string { return f.Name })
}

// taughtKeys returns the names of the fields that have an effect.
func taughtKeys(object string) (names []string) {
	for _, f := range settableFields(object) {
		if view.HasEffect(f) {
			names = append(names, f.Name)
		}
	}
	return names
}

// ownersOf returns the types of objects that have a field.
func ownersOf(key string) []string { return ownersAmong(key, fieldNames) }

func ownersAmong(key string, keysOf func(object string) []string) []string {
	objects := []string{"cluster", "interface"}
	for _, s := range inventory.Sections {
		objects = append(objects, s.Object)
	}
	return slices.DeleteFunc(objects, func(object string) bool { return !slices.Contains(keysOf(object), key) })
}

// unknownKey returns the error for a key that an object does not have. The error names similar keys, and other objects with the key.
func unknownKey(object, key string) error {
	names := taughtKeys(object)
	text := fmt.Sprintf("%s has no field '%s'", withArticle(object), key)
	if hint := keyHint(object, key); hint != "" {
		return inventory.Errorf(inventory.KindInvalid, object, "", "%s: %s", text, hint)
	}
	if owners := ownersOf(key); len(owners) > 0 {
		for i, o := range owners {
			owners[i] = withArticle(o)
		}
		text += fmt.Sprintf(" (it is a field of %s)", strings.Join(owners, " or "))
	} else if near := spelling.Nearest(key, names); len(near) > 0 {
		text += fmt.Sprintf(" (did you mean %s?)", strings.Join(near, " or "))
	}
	text += ": choose from " + strings.Join(names, ", ") + map[string]string{
		"node": ", or INTERFACE", "group": ", INTERFACE, or INTERFACE.FIELD", "otherdev": ", or NETWORK",
	}[object]
	if object == "interface" {
		object = "group"
	}
	return inventory.Errorf(inventory.KindInvalid, object, "", "%s", text)
}

func withArticle(object string) string {
	if object == "cluster" {
		return "the cluster"
	}
	return plural.One(object)
}

package view

import (
	"cmp"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"sync"

	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/boot/method"
	"github.com/clustervision/luna/inventory"
)

// This file has the plain form of luna OBJECT show. Its keys are those of luna OBJECT set.

// HasEffect reports whether a field does anything. The others exist for the scripts of Luna 1.2.
func HasEffect(f inventory.Field) bool { return !withoutEffect()[f.Name] }

// isBookkeeping reports whether Luna maintains a field for itself. Only documents and JSON have such a field.
func isBookkeeping(f inventory.Field) bool { return f.Name == "kernver_confirmed" }

// withoutEffect has the names of the fields with the tag effect:"none". Luna 1.2 had such fields only in these two types.
var withoutEffect = sync.OnceValue(func() map[string]bool {
	names := map[string]bool{}
	for _, t := range []reflect.Type{reflect.TypeFor[inventory.ClusterSettings](), reflect.TypeFor[inventory.SwitchSpec]()} {
		for _, f := range reflect.VisibleFields(t) {
			if f.Tag.Get("effect") == "none" {
				names[f.Tag.Get("json")] = true
			}
		}
	}
	return names
})

// Settings returns the name and the settings of an object from the API.
func Settings(object string, o any) *Table {
	values := JSONFields(o)
	t := objectTable()
	t.Add("name", values["name"])
	t.addFields(object, "", values)
	return t
}

func (t *Table) addFields(object, prefix string, values map[string]any) {
	for _, f := range inventory.FieldsOf(object) {
		v := values[f.Name]
		entries, isMap := v.(map[string]any)
		isUnsetNumber := v == 0.0 && !f.Optional()
		switch {
		case !HasEffect(f), isBookkeeping(f), isUnsetNumber:
		case isMap:
			t.addEntries(f.Name, entries)
		case f.Text == "long":
			t.Add(prefix+f.Name, v)
		default:
			t.Add(prefix+f.Name, FieldCell(v))
		}
	}
}

// addEntries adds the variables, the interfaces or the connections of an object.
func (t *Table) addEntries(field string, entries map[string]any) {
	for _, name := range fieldsOf(entries, nil) {
		iface, isInterface := entries[name].(map[string]any)
		switch {
		case field == "vars":
			t.Add("vars."+name, entries[name])
		case isInterface:
			v4, _ := iface["4"].(string)
			v6, _ := iface["6"].(string)
			t.Add(name, cmp.Or(strings.TrimSpace(v4+" "+v6), "(no network)"))
			t.addFields("interface", name+".", iface)
		default:
			t.Add(name, entries[name])
		}
	}
}

// maxTextLines is the length of the longest text that luna OBJECT show prints without --all.
const maxTextLines = 12

// Abridge replaces each long text with the number of its lines.
func (t *Table) Abridge() {
	for _, cells := range t.rows {
		lines := strings.Split(plainCell(cells[1]), "\n")
		if len(lines) > maxTextLines {
			cells[1] = fmt.Sprintf("(%d lines: --all prints them)", len(lines))
		}
	}
}

// ClusterSettings returns the plain form of luna cluster show.
func ClusterSettings(c api.Cluster) *Table {
	t := Settings("cluster", c)
	t.Add("UUID", c.UUID)
	return t
}

// NetworkSettings returns the plain form of luna network show.
func NetworkSettings(n api.Network) *Table {
	t := Settings("network", n)
	if n.ServesDHCP() {
		t.Add("DHCP server", dhcpServer(n))
		t.Add("Leases", n.Leases)
	}
	return t
}

// GroupSettings returns the plain form of luna group show.
func GroupSettings(g api.Group) *Table {
	if Deref(g.PartScript) != inventory.Masked { // the default depends on the script
		g.Root = new(method.Root(g.GroupSettings))
	}
	t := Settings("group", g)
	t.Add("Nodes", g.Nodes)
	return t
}

// BMCSetupSettings returns the plain form of luna bmcsetup show.
func BMCSetupSettings(b api.BMCSetup) *Table {
	b.Password = PasswordCell(b)
	return Settings("bmcsetup", b)
}

// OSImageSettings returns the plain form of luna osimage show.
func OSImageSettings(o api.OSImage) *Table {
	t := Settings("osimage", o)
	if len(o.Versions) == 0 {
		t.Add("Versions", "none: luna osimage build "+o.Name)
	} else {
		t.Add("Versions", fmt.Sprintf("%d (see luna osimage versions %s)", len(o.Versions), o.Name))
	}
	if v, ok := bootVersion(o); ok {
		t.Add("Nodes boot", fmt.Sprintf("%s, built %s, %s", v.ID, shortTime(v.Created), size(v.Size)))
		t.Add("Build comment", v.Comment)
		if v.OldInitrd {
			t.Add("Initrd", "copied from the image directory, or from an early release")
		}
	}
	for _, v := range o.Versions {
		if v.PromotedGroups != "" {
			t.Add("Promoted", v.ID+" for group "+shorten(v.PromotedGroups, maxHostlist))
		}
	}
	if at := slices.IndexFunc(o.Versions, func(v api.Version) bool { return v.State == api.VersionDraft }); at >= 0 {
		t.Add("Draft", fmt.Sprintf("%s, built %s", o.Versions[at].ID, shortTime(o.Versions[at].Created)))
	}
	t.Add("Tests", withTests(map[string]any{}, o)["tests"])
	return t
}

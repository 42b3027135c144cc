package server

import (
	"context"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"sync"

	"github.com/clustervision/luna/inventory"
)

// keepUnknown adds the present values that the client of a request does not know to its document. Only a replaced interface and a
// pruned type need this, because a missing field keeps its value otherwise.
func (s *Server) keepUnknown(ctx context.Context, d *inventory.Document, mode inventory.Mode) {
	format := ctx.Value(formatKey{}).(int)
	newest := sync.OnceValue(func() *inventory.Inventory {
		_ = s.Mesh.Fresh(ctx) // without a leader, the change fails later with a better error
		return s.Mesh.View()
	})
	if mode == inventory.ModeReplace || mode == inventory.ModePrune {
		keepInterfaceFields(d, format, newest)
	}
	if mode == inventory.ModePrune {
		keepSections(d, format, newest)
	}
}

// keepInterfaceFields adds the later fields to the existing interfaces in a document.
func keepInterfaceFields(d *inventory.Document, format int, state func() *inventory.Inventory) {
	var later []string
	for _, f := range inventory.FieldsOf("interface") {
		if f.Since > format {
			later = append(later, f.Name)
		}
	}
	if len(later) == 0 || len(d.Groups) == 0 {
		return
	}
	inv := state()
	for name, g := range d.Groups {
		stored := inventory.DocumentWith(inv, "group", name).Groups[name]
		for key, present := range stored.Value.Interfaces {
			if p := g.Value.Interfaces[key]; p != nil {
				known := slices.DeleteFunc(present.Names(), func(field string) bool { return slices.Contains(later, field) })
				*p = p.Or(present.Drop(known...))
			}
		}
	}
}

// keepSections adds each later section that a document lacks. The section names the present objects, and changes no field.
func keepSections(d *inventory.Document, format int, state func() *inventory.Inventory) {
	for field, section := range reflect.ValueOf(d).Elem().Fields() {
		since, _ := strconv.Atoi(field.Tag.Get("since"))
		key, _, _ := strings.Cut(field.Tag.Get("json"), ",")
		object := inventory.ObjectOf(key)
		if since <= format || object == "" || !section.IsNil() {
			continue
		}
		section.Set(reflect.MakeMap(field.Type))
		for o := range state().All(object) {
			_, _, name := inventory.Identify(o)
			if object != "file" || keepsOwner(d, name) {
				section.SetMapIndex(reflect.ValueOf(name), reflect.Zero(field.Type.Elem()))
			}
		}
	}
}

// keepsOwner reports whether the group or the node of a file stays after a prune. A file follows the deletion of its owner.
func keepsOwner(d *inventory.Document, file string) bool {
	scope, _ := inventory.SplitFileName(file)
	if name, ok := strings.CutPrefix(scope, "%"); ok {
		_, stays := d.Groups[name]
		return stays
	}
	_, stays := d.Nodes[scope]
	return stays || scope == "" || strings.HasPrefix(scope, "@")
}

package oldclient

import (
	"context"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"sync"

	"github.com/clustervision/luna/inventory"
)

// State is the part of api.StateBackend that reads the inventory.
type State interface {
	Fresh(ctx context.Context) error
	View() *inventory.Inventory
}

// Complete adds the present values that the client of a request does not know to its document. Only three cases need this, because
// a missing field keeps its value otherwise: a copy, a replaced interface and a pruned type.
func Complete(ctx context.Context, d *inventory.Document, mode inventory.Mode, state State) error {
	c, isOld := ctx.Value(clientKey{}).(client)
	if !isOld {
		return nil
	}
	newest := sync.OnceValue(func() *inventory.Inventory {
		_ = state.Fresh(ctx) // without a leader, the change fails later with a better error
		return state.View()
	})
	switch mode {
	case inventory.ModeAdd:
		return c.completeCopy(d, newest)
	case inventory.ModeReplace:
		c.keepInterfaceFields(d, newest)
	case inventory.ModePrune:
		c.keepInterfaceFields(d, newest)
		c.keepSections(d, newest)
	}
	return nil
}

// keepInterfaceFields adds the later fields to the existing interfaces in a document.
func (c client) keepInterfaceFields(d *inventory.Document, state func() *inventory.Inventory) {
	var later []string
	for _, f := range inventory.FieldsOf("interface") {
		if f.Since > c.format {
			later = append(later, f.Name)
		}
	}
	if len(later) == 0 || len(d.Groups) == 0 {
		return
	}
	inv := state()
	for name, g := range d.Groups {
		for key, present := range groupOf(inv, name).Value.Interfaces {
			if p := g.Value.Interfaces[key]; p != nil {
				known := slices.DeleteFunc(present.Names(), func(field string) bool { return slices.Contains(later, field) })
				*p = p.Or(present.Drop(known...))
			}
		}
	}
}

// keepSections adds each later section that a document lacks. The section names the present objects, and changes no field.
func (c client) keepSections(d *inventory.Document, state func() *inventory.Inventory) {
	for field, section := range reflect.ValueOf(d).Elem().Fields() {
		since, _ := strconv.Atoi(field.Tag.Get("since"))
		key, _, _ := strings.Cut(field.Tag.Get("json"), ",")
		object := inventory.ObjectOf(key)
		if since <= c.format || object == "" || !section.IsNil() {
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

package oldclient

import (
	"bytes"
	"context"
	"encoding/json"

	"github.com/clustervision/luna/inventory"
)

// luna group clone exports a group, and adds the same fields with a new name. The request does not name the source.
// No other type needs this file: the heads make the copy of an osimage.

type group = inventory.Patch[inventory.GroupSpec]

func groupOf(inv *inventory.Inventory, name string) group {
	return inventory.DocumentWith(inv, "group", name).Groups[name]
}

// Exported records the export of a single object, which can be the source of a copy.
func Exported(ctx context.Context, inv *inventory.Inventory, object, name string) {
	if c, isOld := ctx.Value(clientKey{}).(client); isOld && object == "group" {
		c.connection.group.Store(new(groupOf(inv, name)))
	}
}

// completeCopy replaces the copy of an exported group by the group with all fields. If the export came through another connection,
// the source is uncertain. completeCopy then refuses a copy that may lose a value.
func (c client) completeCopy(d *inventory.Document, state func() *inventory.Inventory) error {
	if len(d.Groups) != 1 || c.valuesUpTo >= inventory.FormatVersion {
		return nil
	}
	name := d.Names("group")[0]
	sent := encode(d.Groups[name])
	if source := c.connection.group.Load(); source != nil {
		if isCopy, _ := c.compare(sent, *source); isCopy {
			d.Groups[name] = *source
			return nil
		}
	}
	inv := state()
	for g := range inv.Groups() {
		if isCopy, lost := c.compare(sent, groupOf(inv, g.Name)); isCopy && lost != "" {
			return inventory.Errorf(inventory.KindRefused, "group", name,
				"group '%s' would be a copy of group '%s' without the field '%s', which this client does not know: run `luna group clone` on a head, or upgrade the client", name, g.Name, lost)
		}
	}
	return nil
}

// compare reports whether sent is what the client keeps of an export of the source. lost names a value that the client drops.
func (c client) compare(sent []byte, source group) (isCopy bool, lost string) {
	kept, lost, err := inventory.FilterExport(encode(source), c.format, c.valuesUpTo)
	return err == nil && bytes.Equal(kept, sent), lost
}

// encode returns a document with a group without a name.
func encode(g group) []byte {
	b, _ := json.Marshal(inventory.Document{Groups: inventory.Objects[inventory.GroupSpec]{"": g}}) // the values come from JSON
	return b
}

package nodestate

import (
	"bytes"
	"encoding/json"
	"maps"
	"slices"
	"time"

	"github.com/clustervision/luna/internal/node/boothistory"
	"github.com/clustervision/luna/inventory"
)

// changesAge limits the changes that can separate two boots of a loop: the history has ten boots.
const changesAge = 10 * loopTime

// labels are the fields that have no effect on a boot.
var labels = []string{"comment", "tags", "switch", "port", "path", "grab_exclude_list", "grab_filesystems"}

// changes finds the changes of the objects that determine a boot. It reads the log at the first request.
type changes struct {
	inv      *inventory.Inventory
	since    time.Time
	byObject map[inventory.ID][]*change
}

type change struct {
	*inventory.Change
	at            time.Time
	read, matters bool
}

// between reports whether the node, its group, its osimage or its networks have changed in a period.
func (c *changes) between(n *inventory.Node, from, to time.Time) bool {
	if c.byObject == nil {
		c.readLog()
	}
	for _, id := range Dependencies(c.inv, n) {
		for _, one := range c.byObject[id] {
			if one.at.After(from) && !one.at.After(to) && one.changesBoot() {
				return true
			}
		}
	}
	return false
}

func (c *changes) readLog() {
	c.byObject = map[inventory.ID][]*change{}
	for e := range c.inv.Entries() {
		if e.At.Before(c.since) {
			return
		}
		for i := range e.Changes {
			switch o := &e.Changes[i]; {
			case boothistory.PackedImage(*o) != 0:
				id := boothistory.PackedImage(*o)
				c.byObject[id] = append(c.byObject[id], &change{at: e.At, read: true, matters: true})
			case o.Before != nil && o.After != nil:
				c.byObject[o.ID] = append(c.byObject[o.ID], &change{Change: o, at: e.At})
			}
		}
	}
}

func (c *change) changesBoot() bool {
	if !c.read {
		changed, added := ChangedFields(*c.Change)
		c.read = true
		c.matters = slices.ContainsFunc(append(changed, added...), func(f string) bool { return !slices.Contains(labels, f) })
	}
	return c.matters
}

// Dependencies returns the IDs of the objects that determine the boot of a node, without the cluster.
func Dependencies(inv *inventory.Inventory, n *inventory.Node) []inventory.ID {
	ids := []inventory.ID{n.ID}
	if g, ok := inv.GroupByID(n.Group); ok {
		ids = append(ids, g.ID, g.OSImage, g.BMCSetup)
		for _, i := range g.Interfaces {
			ids = append(ids, i.Network4, i.Network6)
		}
	}
	slices.Sort(ids)
	return slices.DeleteFunc(slices.Compact(ids), func(id inventory.ID) bool { return id == 0 })
}

// ChangedFields returns the sorted names of the fields that a change has replaced or deleted, and of the fields with a first value.
func ChangedFields(c inventory.Change) (changed, added []string) {
	var before, after map[string]json.RawMessage
	if json.Unmarshal(c.Before, &before) != nil || json.Unmarshal(c.After, &after) != nil {
		return nil, nil
	}
	for _, name := range slices.Sorted(maps.Keys(before)) {
		if !bytes.Equal(before[name], after[name]) {
			changed = append(changed, name)
		}
		delete(after, name)
	}
	return changed, slices.Sorted(maps.Keys(after))
}

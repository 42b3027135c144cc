package diagnosis

import (
	"bytes"
	"encoding/json"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/boot"
	"github.com/clustervision/luna/inventory"
)

const (
	// maxChanges limits the number of log entries in which Explain looks for the cause.
	maxChanges = 1000
	// stable is the time after which a boot counts as successful.
	stable = 10 * time.Minute
)

// change is an entry of the change log with the changed objects.
type change struct {
	*inventory.Entry
	objects map[inventory.ID]int // index in Entry.Changes, by the ID of the object
}

// changesOf returns the last changes, the newest first. Changes of other nodes than the given nodes are left out.
func changesOf(inv *inventory.Inventory, nodes []*node) []change {
	wanted := make(map[inventory.ID]bool, len(nodes))
	for _, n := range nodes {
		wanted[n.ID] = true
	}
	var all []change
	for e := range inv.Entries() {
		if len(all) == maxChanges {
			break
		}
		if e.UndoneBy != 0 {
			continue
		}
		c := change{e, map[inventory.ID]int{}}
		for i := range e.Changes {
			if o := &e.Changes[i]; o.Before != nil && (o.Object != "node" || wanted[o.ID]) { // a new object is no cause
				c.objects[o.ID] = i
			}
		}
		all = append(all, c)
	}
	return all
}

// relatedChange is a change of an object on which a node depends.
type relatedChange struct {
	api.RelatedChange
	canUndo bool
	all     int // number of all changed objects of the log entry
}

// change returns the last change that can have the cause of the rule: a change of an object on which the node depends, after the last
// successful boot of the node and before the start of the problem. A change from before a successful boot cannot be the cause.
func (s *site) change(r *rule, n *node, since time.Time) *relatedChange {
	fields := strings.Fields(r.fields)
	if since.IsZero() {
		since = s.Now
	}
	if script, ok := strings.CutPrefix(n.status.Stage, "install."); ok && slices.Contains(fields, script) {
		// The cause is in the script that has failed or does not end, and not in the remaining scripts.
		fields = slices.DeleteFunc(fields, func(f string) bool { return strings.HasSuffix(f, "script") && f != script })
	}
	after := n.lastGoodBoot()
	depends := n.dependencies()
	for _, c := range s.changes {
		if c.At.After(since) {
			continue
		}
		if !c.At.After(after) {
			return nil
		}
		r := relatedChange{RelatedChange: api.RelatedChange{ID: c.ID, Time: c.At, By: c.By, Objects: []string{}, Fields: []string{}}, canUndo: true, all: len(c.Changes)}
		for _, id := range depends {
			if i, ok := c.objects[id]; ok {
				r.add(c.Changes[i], fields)
			}
		}
		if n.image != nil && !after.IsZero() && slices.Contains(fields, "osimage") { // each node depends on the first version
			r.addVersions(c.Changes, n.image)
		}
		if len(r.Objects) > 0 {
			return &r
		}
	}
	return nil
}

// dependencies returns the IDs of the objects that determine the boot of a node. The ID of the cluster is 0.
func (n *node) dependencies() []inventory.ID {
	ids := []inventory.ID{n.ID, 0}
	if n.group == nil {
		return ids
	}
	ids = append(ids, n.group.ID, n.group.OSImage, n.group.BMCSetup)
	for _, i := range n.group.Interfaces {
		ids = append(ids, i.Network4, i.Network6)
	}
	slices.Sort(ids)
	return slices.Compact(ids)
}

// add adds a changed object. A new object is no cause, because the problem of a node is not the existence of the node.
func (r *relatedChange) add(c inventory.Change, relevant []string) {
	if c.Before == nil || c.After == nil {
		return
	}
	fields := slices.DeleteFunc(changedFields(c), func(f string) bool { return !slices.Contains(relevant, f) })
	if len(fields) == 0 {
		return
	}
	r.Objects = append(r.Objects, c.Object+"/"+c.Name)
	r.Fields = append(r.Fields, fields...)
	slices.Sort(r.Fields)
	r.Fields = slices.Compact(r.Fields)
}

// addVersions adds the new versions of an osimage. The command luna undo does not revert a pack.
func (r *relatedChange) addVersions(changes []inventory.Change, image *inventory.OSImage) {
	for _, c := range changes {
		var v struct {
			Image inventory.ID `json:"image"`
		}
		if c.Object == "version" && c.Before == nil && json.Unmarshal(c.After, &v) == nil && v.Image == image.ID {
			r.Objects, r.canUndo = append(r.Objects, "version/"+c.Name+" of osimage/"+image.Name), false
		}
	}
}

// changedFields returns the names of the changed fields of an object. The first value of a field, such as the MAC address of a
// new node, belongs to the setup and is no change.
func changedFields(c inventory.Change) []string {
	var before, after map[string]json.RawMessage
	if json.Unmarshal(c.Before, &before) != nil || json.Unmarshal(c.After, &after) != nil {
		return nil
	}
	maps.DeleteFunc(after, func(name string, v json.RawMessage) bool {
		was, ok := before[name]
		delete(before, name)
		return !ok || bytes.Equal(was, v)
	})
	maps.Copy(after, before) // the deleted fields
	return slices.Sorted(maps.Keys(after))
}

// lastGoodBoot returns the start of the last boot after which the node stayed up.
func (n *node) lastGoodBoot() time.Time {
	end := n.site.Now
	if n.state.State != api.NodeUp && !n.state.Since.IsZero() {
		end = n.state.Since
	}
	for _, b := range slices.Backward(n.status.Boots) {
		installed, ok := b.At(boot.StageSuccess)
		if up, isUp := b.At(inventory.StageUp); isUp {
			installed, ok = up, true
		}
		if down, isDown := b.At(inventory.StageDown); isDown && down.Before(end) {
			end = down
		}
		if ok && end.Sub(installed) >= stable {
			return b.Start
		}
		end = b.Start
	}
	return time.Time{}
}

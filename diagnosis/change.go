package diagnosis

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/fsm"
	"github.com/clustervision/luna/internal/install/plan"
	"github.com/clustervision/luna/internal/node/boothistory"
	"github.com/clustervision/luna/internal/node/nodestate"
	"github.com/clustervision/luna/inventory"
)

// maxChanges limits the number of log entries in which Explain looks for the cause.
const maxChanges = 1000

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
	entry  *inventory.Entry
	isPack bool
}

// relatedChanges returns the changes of the fields that can be the cause, the newest first: changes of objects on which the node depends,
// after the last good boot and before the first boot with the problem. since is the start of the state.
func (s *site) relatedChanges(n *node, names string, since time.Time) (list []relatedChange) {
	fields := effectiveFields(n, strings.Fields(names))
	from, to := n.period(cmp.Or(since, s.Now))
	depends := append(nodestate.Dependencies(s.Inventory, n.Node), 0) // the ID of the cluster is 0
	for _, c := range s.changes {
		if c.At.After(to) {
			continue
		}
		if !c.At.After(from) {
			break
		}
		if undo, ok := s.Inventory.Entry(c.UndoneBy); ok && !undo.At.After(to) { // the boot has seen neither entry
			list = slices.DeleteFunc(list, func(r relatedChange) bool { return r.ID == undo.ID })
			continue
		}
		r := relatedChange{RelatedChange: api.RelatedChange{ID: c.ID, Time: c.At, By: c.By, Objects: []string{}, Fields: []string{}}, entry: c.Entry}
		for _, id := range depends {
			if i, ok := c.objects[id]; ok {
				r.add(c.Changes[i], fields)
			}
		}
		if n.image != nil && !from.IsZero() && slices.Contains(fields, "osimage") && !isPinned(n) { // each node depends on the first version
			r.addVersions(n.image)
		}
		if len(r.Objects) > 0 {
			list = append(list, r)
		}
	}
	return list
}

// effectiveFields returns the fields that have an effect on the present stage of the node.
func effectiveFields(n *node, fields []string) []string {
	if n.isLocal {
		return slices.DeleteFunc(fields, func(f string) bool { return !slices.Contains(strings.Fields(addressFields), f) })
	}
	if script, ok := strings.CutPrefix(n.status.Stage, "install."); ok && slices.Contains(fields, script) && n.state.State != api.NodeLooping {
		// The cause is in the script that has failed or does not end, and not in the remaining scripts.
		return slices.DeleteFunc(fields, func(f string) bool { return strings.HasSuffix(f, "script") && f != script })
	}
	return fields
}

// add adds a changed object. A new object is no cause, because the problem of a node is not the existence of the node. The first
// value of a field, such as the MAC address of a new node, belongs to the setup too.
func (r *relatedChange) add(c inventory.Change, relevant []string) {
	fields, _ := nodestate.ChangedFields(c)
	fields = slices.DeleteFunc(fields, func(f string) bool { return !slices.Contains(relevant, f) })
	if len(fields) == 0 {
		return
	}
	r.Objects = append(r.Objects, c.Object+"/"+c.Name)
	r.Fields = append(r.Fields, fields...)
	slices.Sort(r.Fields)
	r.Fields = slices.Compact(r.Fields)
}

// addVersions adds the new versions of an osimage.
func (r *relatedChange) addVersions(image *inventory.OSImage) {
	for _, c := range r.entry.Changes {
		if boothistory.PackedImage(c) == image.ID {
			r.Objects, r.isPack = append(r.Objects, "version/"+c.Name+" of osimage/"+image.Name), true
		}
	}
}

// undo returns the command that reverts the first of the changes, if the state machine would accept the command. The evidence names
// the remaining changes.
func (s *site) undo(n *node, changes []relatedChange) (commands []api.Remedy, evidence []string) {
	c := changes[0]
	for _, other := range changes[1:min(len(changes), 1+shownLines)] {
		evidence = append(evidence, fmt.Sprintf("change %d can be the cause too: %s", other.ID, strings.Join(slices.Concat(other.Objects, other.Fields), ", ")))
	}
	switch {
	case c.isPack: // luna undo does not revert a pack
		commands = rollback(n)
	case c.entry.UndoneBy != 0:
		evidence = append(evidence, fmt.Sprintf("change %d has reverted change %d since", c.entry.UndoneBy, c.ID))
	case s.checkUndo(c.ID) != nil:
		commands = try("luna log "+c.Objects[0]+" --diff", fmt.Sprintf("show the values before change %d. Later changes prevent an undo", c.ID))
	default:
		effect := "revert the last change before the problem"
		if all := len(c.entry.Changes); all > len(c.Objects) {
			effect += fmt.Sprintf(". The change has %d objects: check them with --dry-run", all)
		}
		if slices.ContainsFunc(c.entry.Changes, undoErases) {
			effect += erases
		}
		commands = try(fmt.Sprintf("luna undo %d", c.ID), effect)
	}
	return commands, evidence
}

func (s *site) checkUndo(entry uint64) error {
	if _, known := s.undoErrs[entry]; !known {
		s.undoErrs[entry] = fsm.CheckUndo(s.Inventory, entry)
	}
	return s.undoErrs[entry]
}

// undoErases reports whether the undo of a change removes a protection of a disk, or restores a script that provides the root.
func undoErases(c inventory.Change) bool {
	before, after, _ := c.Objects()
	switch was := before.(type) {
	case *inventory.Node:
		is, ok := after.(*inventory.Node)
		return ok && (is.LocalBoot && !was.LocalBoot || is.Service && !was.Service)
	case *inventory.Group:
		fields, _ := nodestate.ChangedFields(c)
		return hasScriptRoot(was) && (slices.Contains(fields, "partscript") || slices.Contains(fields, "root"))
	}
	return false
}

// period returns the time in which a change can have caused the present problem.
func (n *node) period(since time.Time) (from, to time.Time) {
	if len(n.boots) == 0 || n.status.Stage == "" {
		return time.Time{}, since
	}
	first := len(n.boots) - 1
	if n.state.State == api.NodeDown && !n.stoppedAtStart() {
		return n.boots[first].Start, since
	}
	example := n.boots[first] // a boot that shows the problem
	if loop := n.loop(); len(loop) >= 2 {
		first, example = len(n.boots)-len(loop), loop[len(loop)-2]
		for !endsLike(n.boots[first], example) {
			first++
		}
	}
	// An attempt to repair the problem is not the cause. So the problem begins with the first boot that has the same end.
	// But a short boot that has started its system looks the same with and without the problem.
	started := boothistory.Reached(example, inventory.StageUp) || boothistory.Reached(example, inventory.StageSuccess) && n.pingEvidence() == nil
	for !started && first > 0 && endsLike(n.boots[first-1], example) && !n.wasGood(first-1, example) {
		first--
	}
	for i := first - 1; i >= 0 && from.IsZero(); i-- {
		if n.wasGood(i, example) {
			from = n.boots[i].Start
		}
	}
	return from, lastSettings(n.boots[first])
}

// endsLike reports whether two boots have ended in the same way.
func endsLike(a, b inventory.Boot) bool {
	return nodestate.LastStage(a) == nodestate.LastStage(b) && a.Failed == b.Failed &&
		api.Pattern(inventory.LastLine(a.Message)) == api.Pattern(inventory.LastLine(b.Message))
}

// wasGood reports whether an earlier boot has come further than the boot with the problem, or has led to a stable system.
func (n *node) wasGood(i int, bad inventory.Boot) bool {
	b, end := n.boots[i], n.boots[i+1].Start
	if boothistory.Reached(b, inventory.StageUp) {
		return !boothistory.Reached(bad, inventory.StageUp) || nodestate.UpTime(b, end) >= nodestate.Stable
	}
	installed, ok := b.At(inventory.StageSuccess)
	if !ok || !boothistory.Reached(bad, inventory.StageSuccess) {
		return ok
	}
	// Without answers to pings in any boot, the time is the only sign of a working system.
	return n.pingEvidence() == nil && end.Sub(installed) >= nodestate.Stable
}

// lastSettings returns the time at which a boot has received the settings with which it ended. The installer fetches its plan again
// after a failure.
func lastSettings(b inventory.Boot) time.Time {
	if at, ok := b.At(b.Last()); ok && b.Failed {
		return at
	}
	if at, ok := b.At(plan.StageRequest); ok {
		return at
	}
	return nodestate.Configured(b)
}

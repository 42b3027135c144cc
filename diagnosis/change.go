package diagnosis

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/internal/node/nodestate"
)

// maxUndos limits the changes for which a finding has a command.
const maxUndos = 10

// addChanges adds the changes that can be the cause to a finding, with the commands that revert them.
func (n *node) addChanges(f *api.Finding, r *rule, m *match) {
	fields := n.effectiveFields(strings.Fields(r.fields + " " + m.fields))
	if len(fields) == 0 {
		return
	}
	o, effects := n.suspects(fields, m.paths)
	var back []api.Remedy
	if slices.Contains(fields, nodestate.FieldPack) {
		if version, before, ok := o.newVersion(n.boots); ok {
			f.Evidence = append(f.Evidence, fmt.Sprintf("the node has booted version %s, and version %s before", version, before))
		}
		if !isPinned(n) && (n.isUpgrade(o) || slices.ContainsFunc(effects, isPack)) {
			back = rollback(n, o)
		}
	}
	for i := range back {
		back[i].Command = m.command(back[i].Command)
	}
	f.Changes = n.byEntry(effects)
	for _, c := range f.Changes[:min(len(f.Changes), maxUndos)] {
		entry, _ := n.site.Inventory.Entry(c.ID)
		switch {
		case strings.HasPrefix(c.Objects[0], "version/"): // luna undo does not revert a pack
			f.Remedies = append(f.Remedies, back...)
			back = nil
		case entry.UndoneBy != 0:
			f.Evidence = append(f.Evidence, fmt.Sprintf("change %d has reverted change %d since", entry.UndoneBy, c.ID))
		case n.isBeforeBoots(c.Time) && !n.isBeforeBoots(f.Changes[0].Time): // the first setup is the less probable cause
		default:
			f.Remedies = append(f.Remedies, n.site.undo(c, entry)...)
		}
	}
	f.Remedies = append(f.Remedies, back...)
	if len(f.Changes) > 0 {
		f.Change = &f.Changes[0]
	}
}

func (n *node) isBeforeBoots(t time.Time) bool { return len(n.boots) > 0 && t.Before(n.boots[0].Start) }

// suspects returns the beginning of the problem, and the changes of the fields in its period.
func (n *node) suspects(fields, paths []string) (onset, []nodestate.Effect) {
	if !n.hasStarted() {
		o := n.onset(nodestate.Stable)
		return o, n.reached(o, fields, paths)
	}
	o := n.onset(probablyGood)
	effects := n.reached(o, fields, paths)
	if len(effects) > 0 || n.isUpgrade(o) {
		return o, effects
	}
	o = n.onset(surelyGood)
	return o, n.reached(o, fields, paths)
}

func (n *node) reached(o onset, fields, paths []string) []nodestate.Effect {
	isNamed := func(path string) bool { return paths == nil || slices.Contains(paths, path) }
	effects := slices.DeleteFunc(n.site.changes.Reached(n.Node, o.from, o.to), func(e nodestate.Effect) bool {
		switch {
		case !slices.Contains(fields, e.Field), isSetup(e) && !nodestate.HasSetup(o.bad):
			return true
		case e.Field == nodestate.FieldFiles:
			return !isNamed(e.Item)
		case e.Field == nodestate.FieldVars:
			return !slices.ContainsFunc(e.Templates, isNamed)
		}
		return e.Field == "mac" && e.IsNew() // without a MAC address, the node would not boot at all
	})
	return n.withoutOtherVersions(effects, o)
}

// setupNames has the words for the settings that a sync applies.
var setupNames = map[string]string{nodestate.FieldFiles: "file", nodestate.FieldAccounts: "account", nodestate.FieldVars: "variable"}

func isSetup(e nodestate.Effect) bool { return setupNames[e.Field] != "" }

// effectiveFields returns the fields that have an effect on the present stage of the node.
func (n *node) effectiveFields(fields []string) []string {
	if n.isLocal {
		return slices.DeleteFunc(fields, func(f string) bool { return !slices.Contains(strings.Fields(addressFields), f) })
	}
	if n.image != nil && slices.Contains(fields, "version") {
		fields = append(fields, nodestate.FieldPack)
	}
	script := strings.TrimPrefix(n.status.Stage, "install.")
	if slices.Contains(fields, script) && n.state.State != api.NodeLooping {
		// The cause is in the script that has failed or does not end, and not in the remaining scripts.
		return slices.DeleteFunc(fields, func(f string) bool { return strings.HasSuffix(f, "script") && f != script })
	}
	return fields
}

// byEntry returns one change for the effects of each log entry, the newest first.
func (n *node) byEntry(effects []nodestate.Effect) (list []api.RelatedChange) {
	for _, e := range slices.Backward(effects) {
		if len(list) == 0 || list[len(list)-1].ID != e.Entry.ID {
			list = append(list, api.RelatedChange{ID: e.Entry.ID, Time: e.Entry.At, By: e.Entry.By, Fields: []string{}})
		}
		c := &list[len(list)-1]
		switch {
		case isPack(e):
			e.Object += " of osimage/" + n.image.Name
		case e.Field == nodestate.FieldVars:
			c.Fields = append(c.Fields, "vars."+e.Item)
		case e.Field != nodestate.FieldAccounts && !strings.HasPrefix(e.Object, "file/"):
			c.Fields = append(c.Fields, e.Field)
		}
		c.Objects = append(c.Objects, e.Object)
	}
	for i, c := range list {
		list[i].Objects = sortedSet(c.Objects)
		list[i].Fields = sortedSet(c.Fields)
	}
	return list
}

func sortedSet(list []string) []string {
	slices.Sort(list)
	return slices.Compact(list)
}

// some returns the first names of a list as a text.
func some(names []string) string {
	if len(names) <= shownLines {
		return strings.Join(names, ", ")
	}
	return fmt.Sprintf("%s and %d more", strings.Join(names[:shownLines], ", "), len(names)-shownLines)
}

package diagnosis

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/internal/plural"
	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/node/history"
	"github.com/clustervision/luna/node/state"
	"github.com/clustervision/luna/rollout/outdated"
)

// maxUndos limits the changes for which a finding has a command.
const maxUndos = 10

// addChanges adds the changes that can be the cause to a finding, and returns the commands that revert them.
func (n *node) addChanges(f *api.Finding, r *rule, m *match) (reverts remedies) {
	fields := n.effectiveFields(strings.Fields(r.fields + " " + m.fields))
	if len(fields) == 0 {
		return nil
	}
	o, effects := n.suspects(fields, m.paths)
	var back remedies
	if slices.Contains(fields, outdated.Build) {
		if version, before, ok := o.newVersion(n.boots); ok {
			f.Evidence = append(f.Evidence, fmt.Sprintf("the node has booted version %s, and version %s before", version, before))
		}
		if !isPinned(n) && (n.isUpgrade(o) || slices.ContainsFunc(effects, isBuild)) {
			back = rollback(n, o)
		}
	}
	if o.others > 0 && slices.Contains(fields, outdated.Build) {
		f.Evidence = append(f.Evidence, n.othersEvidence(o, effects))
	}
	for i := range back {
		back[i].Command = m.values.Command(back[i].Command)
	}
	f.Changes = n.byEntry(effects)
	for _, c := range f.Changes[:min(len(f.Changes), maxUndos)] {
		entry, _ := n.site.Inventory.Entry(c.ID)
		switch {
		case strings.HasPrefix(c.Objects[0], "version/"): // luna undo does not revert a build
			reverts = append(reverts, back...)
			back = nil
		case entry.UndoneBy != 0:
			f.Evidence = append(f.Evidence, fmt.Sprintf("change %d has reverted change %d since", entry.UndoneBy, c.ID))
		case n.isBeforeBoots(c.Time) && !n.isBeforeBoots(f.Changes[0].Time): // the first setup is the less probable cause
		default:
			reverts = append(reverts, n.site.undo(c, entry)...)
		}
	}
	if len(f.Changes) > 0 {
		f.Change = &f.Changes[0]
	}
	return append(reverts, back...)
}

// othersEvidence says that other nodes run the version of a bad boot.
func (n *node) othersEvidence(o onset, effects []outdated.Edit) string {
	text := plural.Count(o.others, "other node runs", "other nodes run") + " version " + o.bad.Version
	isMachine := n.isRejected() && n.lastFailure().Change == ""
	if isMachine || len(effects) == 0 {
		return text + ": suspect the machine"
	}
	return text + ", so the version is probably not the cause"
}

func (n *node) isBeforeBoots(t time.Time) bool { return len(n.boots) > 0 && t.Before(n.boots[0].Start) }

// suspects returns the beginning of the problem, and the changes of the fields in its period.
func (n *node) suspects(fields, paths []string) (onset, []outdated.Edit) {
	if !n.hasStarted() {
		o := n.onset(state.Stable)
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

func (n *node) reached(o onset, fields, paths []string) []outdated.Edit {
	if !state.HasSetup(o.bad) {
		fields = slices.DeleteFunc(slices.Clone(fields), func(f string) bool { return slices.Contains(strings.Fields(setupFields), f) })
	}
	// Without a boot script, the node has got nothing in which another field could show.
	hasScript := history.Reached(o.bad, inventory.StageRequest) && !n.isLocal
	effects := n.site.changes.Reached(outdated.Query{Node: n.Node, Good: o.from, Bad: o.to, Fields: fields, Paths: paths, OnlyNamed: !hasScript})
	isFirstMAC := func(e outdated.Edit) bool { return e.Field == "mac" && e.IsNew() } // without it, the node would not boot at all
	return n.withoutOtherVersions(slices.DeleteFunc(effects, isFirstMAC), o)
}

// effectiveFields returns the fields that have an effect on the present stage of the node.
func (n *node) effectiveFields(fields []string) []string {
	if n.isLocal {
		return slices.DeleteFunc(fields, func(f string) bool { return !slices.Contains(strings.Fields(addressFields), f) })
	}
	if n.image != nil && slices.Contains(fields, "version") {
		fields = append(fields, outdated.Build, outdated.Promoted)
	}
	script := strings.TrimPrefix(n.status.Stage, "install.")
	if slices.Contains(fields, script) && n.state.State != state.Looping {
		// The cause is in the script that has failed or does not end, and not in the remaining scripts.
		return slices.DeleteFunc(fields, func(f string) bool { return strings.HasSuffix(f, "script") && f != script })
	}
	if strings.Contains(strings.Join(fields, " "), softwareFields) { // the rule suspects the whole system
		fields = append(fields, outdated.Boot)
	}
	return fields
}

// byEntry returns one change for the effects of each log entry, the newest first.
func (n *node) byEntry(effects []outdated.Edit) (list []api.RelatedChange) {
	for _, e := range slices.Backward(effects) {
		if len(list) == 0 || list[len(list)-1].ID != e.Entry.ID {
			list = append(list, api.RelatedChange{ID: e.Entry.ID, Time: e.Entry.At, By: e.Entry.By, Fields: []string{}})
		}
		c := &list[len(list)-1]
		object := e.Object + "/" + e.Name
		switch e.Field {
		case "", outdated.Files, outdated.Accounts:
		case outdated.Build:
			object += " of osimage/" + n.image.Name
		case outdated.Vars:
			c.Fields = append(c.Fields, "vars."+e.Item)
		default:
			c.Fields = append(c.Fields, e.Field)
		}
		c.Objects = append(c.Objects, object)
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

package rollout

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/inventory/hostlist"
	"github.com/clustervision/luna/rollout/canary"
)

// This file chooses the drafts of a rollout, and notices when a group gets another version.

// Promotion is a draft that has become the promoted version of a group during a rollout.
type Promotion struct {
	Group   string `json:"group"`
	Version string `json:"version"`
}

// groupVersion is the version with which a rollout has begun in a group, and a node for which the heads can be asked about it.
type groupVersion struct{ version, node string }

// choose selects the drafts to try, and names those that the rollout leaves out.
func (r *rollout) choose(selection string, all []api.Deployment) error {
	r.drafts = canary.Drafts{}
	r.versions = map[string]groupVersion{}
	lines := map[string][]string{} // the groups by the text about their draft
	newestFiles := map[string]inventory.ID{}
	for _, d := range all {
		group := d.Standing.Group
		newestFiles[group] = max(newestFiles[group], d.Standing.NewestFile)
		if _, isKnown := r.versions[group]; isKnown || group == "" {
			continue
		}
		r.versions[group] = groupVersion{d.Target, d.State.Name}
		draft, isChosen, err := r.draftFor(d, namesGroup(selection, group))
		switch {
		case err != nil:
			return err
		case isChosen:
			r.drafts[group] = draft.ID
			r.versions[group] = groupVersion{draft.ID, d.State.Name}
			line := "trying the draft " + draft.Text + ", which a healthy canary promotes"
			lines[line] = append(lines[line], group)
		case draft.ID != "":
			line := "staying on the promoted version, although " + draft.Text + " is a draft"
			lines[line] = append(lines[line], group)
		}
	}
	for _, group := range slices.Sorted(maps.Keys(newestFiles)) {
		const line = "staying on the promoted files, although some have drafts"
		mayTry := all[0].IsAdmin && !r.Promoted && !r.Settings
		switch {
		case newestFiles[group] == 0:
		case mayTry && namesGroup(selection, group):
			r.drafts.ChooseFiles(group, newestFiles[group])
		default:
			lines[line] = append(lines[line], group)
		}
	}
	for _, line := range slices.Sorted(maps.Keys(lines)) {
		r.progress(line + " for group " + hostlist.Compress(lines[line]))
	}
	return nil
}

// draftFor returns the draft in --version, or else the newest build if it is a draft for the group of a node.
func (o Options) draftFor(d api.Deployment, namesGroup bool) (_ canary.Draft, isChosen bool, _ error) {
	drafts := d.Standing.Drafts
	isNamed := func(id string) bool { return strings.HasPrefix(id, strings.ToLower(o.Version)) }
	if o.Version == "" || isNamed(d.Target) {
		if len(drafts) == 0 || !drafts[0].IsNewest {
			return canary.Draft{}, false, nil
		}
		staysPromoted := o.Version != "" || o.Promoted || o.Settings
		return drafts[0], namesGroup && d.IsAdmin && !staysPromoted, nil
	}
	drafts = slices.DeleteFunc(slices.Clone(drafts), func(draft canary.Draft) bool { return !isNamed(draft.ID) })
	if len(drafts) != 1 {
		const text = "--version %.40s names no single draft for group '%s': see `luna osimage versions`. For a version that is older or rolled back, use a rollback, a promotion or a pin"
		return canary.Draft{}, false, inventory.Errorf(inventory.KindRefused, "group", d.Standing.Group, text, o.Version, d.Standing.Group)
	}
	if !d.IsAdmin {
		return canary.Draft{}, false, inventory.Errorf(inventory.KindDenied, "version", drafts[0].ID, "version %s is a draft, and only the role admin may try it", drafts[0].Text)
	}
	return drafts[0], true, nil
}

// namesGroup reports whether a selection has all nodes of a group, apart from exclusions.
func namesGroup(selection, group string) bool {
	terms, _ := hostlist.Split(selection, hostlist.Operators) // the heads have accepted it
	isNarrowed := slices.ContainsFunc(terms, func(t hostlist.Term) bool { return t.Op == '&' })
	return !isNarrowed && slices.Contains(terms, hostlist.Term{Op: ',', Text: "%" + group})
}

// follow notes the promotions of the drafts. It returns the reason to stop if a group no longer has the version of the rollout, or "".
func (r *rollout) follow(all []api.Deployment) (stopped string) {
	for _, d := range all {
		group := d.Standing.Group
		began, isKnown := r.versions[group]
		switch {
		case !isKnown, began.version == "":
		case d.Target != began.version:
			r.promotions = slices.DeleteFunc(r.promotions, func(p Promotion) bool { return p.Group == group })
			delete(r.drafts, group)
			return fmt.Sprintf("group '%s' now has version %s in place of %s", group, d.Target, began.version)
		case r.drafts[group] != "" && !d.Standing.Draft:
			delete(r.drafts, group)
			r.promotions = append(r.promotions, Promotion{Group: group, Version: d.Target})
			r.progress("version " + d.Target + " is promoted for group " + group)
		}
	}
	return ""
}

// conclude learns what the last batch has promoted, and whether its version has been taken back meanwhile.
func (r *rollout) conclude(ctx context.Context) (stopped string) {
	var samples []string
	for _, began := range r.versions {
		samples = append(samples, began.node)
	}
	if r.DryRun || samples == nil {
		return ""
	}
	all, err := r.read(ctx, hostlist.Compress(samples))
	if err != nil {
		return "" // the nodes have their results, and one of them may have been deleted since
	}
	stopped = r.follow(all)
	for _, group := range slices.Sorted(maps.Keys(r.versions)) {
		if draft := r.drafts[group]; draft != "" {
			r.progress("version " + draft + " is not promoted for group " + group)
		}
	}
	return stopped
}

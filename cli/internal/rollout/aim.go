package rollout

import (
	"context"
	"maps"
	"slices"

	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/inventory"
)

// This file keeps the versions with which a rollout has begun, and tells people about drafts and their promotions.

// Promotion is a draft that has become the promoted version of a group during a rollout.
type Promotion struct {
	Group   string `json:"group"`
	Version string `json:"version"`
}

// takeAim lets the heads select the versions for the rollout, and returns the nodes with these versions. Older heads would refuse that.
func (r *rollout) takeAim(ctx context.Context, all []api.Deployment) ([]api.Deployment, error) {
	if s := all[0].Standing; s == nil || s.Format < inventory.FormatStaging {
		return all, nil
	}
	r.aim.Drafts = !r.Promoted
	drafts := groupsBy(all, func(s *api.Standing) string { return s.Unpromoted })
	for _, version := range slices.Sorted(maps.Keys(drafts)) {
		if r.Promoted {
			r.progress("staying on the promoted version: version " + version + " is a draft for group " + drafts[version])
		} else {
			r.progress("trying version " + version + ", which is a draft: a healthy canary promotes it for group " + drafts[version])
		}
	}
	if len(drafts) == 0 || r.Promoted {
		return all, nil
	}
	return r.read(ctx, hostlist(r.nodes))
}

// groupsBy returns the host lists of the groups that have the same version in a field of their nodes.
func groupsBy(all []api.Deployment, version func(*api.Standing) string) map[string]string {
	groups := map[string][]string{}
	for _, d := range all {
		if id := version(d.Standing); id != "" && !slices.Contains(groups[id], d.Standing.Group) {
			groups[id] = append(groups[id], d.Standing.Group)
		}
	}
	lists := map[string]string{}
	for id, names := range groups {
		lists[id] = inventory.CompressHostlist(names)
	}
	return lists
}

// keep remembers the versions of the groups. It returns the reason to stop if one of them has been taken back, or "".
func (r *rollout) keep(all []api.Deployment) (stopped string) {
	kept := slices.Clone(r.aim.Kept) // turns have copies of the aim
	for _, d := range all {
		s := d.Standing
		if s.Recalled != "" {
			return s.Recalled
		}
		if s.Kept.Version == "" {
			continue
		}
		at := slices.IndexFunc(kept, func(k inventory.KeptVersion) bool { return k.Group == s.Kept.Group })
		if at < 0 {
			kept = append(kept, s.Kept)
			r.samples = append(r.samples, d.State.Name)
		} else if kept[at].Draft && !s.Kept.Draft {
			kept[at].Draft = false
			r.promotions = append(r.promotions, Promotion{Group: s.Group, Version: s.Kept.Version})
			r.progress("version " + s.Kept.Version + " is promoted for group " + s.Group)
		}
	}
	r.aim.Kept = kept
	return ""
}

// conclude learns what the last batch has promoted, and whether its version has been taken back meanwhile.
func (r *rollout) conclude(ctx context.Context) (stopped string) {
	if r.DryRun || r.samples == nil {
		return ""
	}
	all, err := r.read(ctx, inventory.CompressHostlist(r.samples))
	if err != nil {
		return "" // the nodes have their results, and one of them may have been deleted since
	}
	stopped = r.keep(all)
	drafts := groupsBy(all, func(s *api.Standing) string {
		if s.Kept.Draft {
			return s.Kept.Version
		}
		return ""
	})
	for _, version := range slices.Sorted(maps.Keys(drafts)) {
		r.progress("version " + version + " is not promoted for group " + drafts[version])
	}
	return stopped
}

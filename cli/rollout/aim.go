package rollout

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/inventory/hostlist"
	"github.com/clustervision/luna/rollout/canary"
)

// This file keeps the versions with which a rollout has begun, and tells people about drafts and their promotions.

// Promotion is a draft that has become the promoted version of a group during a rollout.
type Promotion struct {
	Group   string `json:"group"`
	Version string `json:"version"`
}

// takeAim lets the heads select the versions for the rollout, and returns the nodes with these versions.
func (r *rollout) takeAim(ctx context.Context, all []api.Deployment) (_ []api.Deployment, err error) {
	r.aim = inventory.Aim{Drafts: !r.Promoted, Version: r.Version}
	unpromoted := groupsBy(all, func(s *canary.Standing) string { return s.Unpromoted })
	switch {
	case r.Version != "":
		r.sameAim = " --version " + r.Version
	case len(unpromoted) == 0:
		return all, nil
	case r.Promoted:
		r.sameAim = " --promoted"
		r.announce("staying on the promoted version: version %s is a draft for group %s", unpromoted)
		return all, nil
	}
	if all, err = r.read(ctx, hostlistOf(r.nodes)); err == nil {
		r.announce("trying version %s, which is a draft: a healthy canary promotes it for group %s", groupsBy(all, draftOf))
	}
	return all, err
}

// draftOf returns the draft at which the rollout aims for a node, or "".
func draftOf(s *canary.Standing) string {
	if s.Kept.Draft && s.Recalled == "" {
		return s.Kept.Version
	}
	return ""
}

// announce prints a line for each version with its groups.
func (r *rollout) announce(format string, groups map[string]string) {
	for _, version := range slices.Sorted(maps.Keys(groups)) {
		r.progress(fmt.Sprintf(format, version, groups[version]))
	}
}

// groupsBy returns the host lists of the groups that have the same version in a field of their nodes.
func groupsBy(all []api.Deployment, version func(*canary.Standing) string) map[string]string {
	groups := map[string][]string{}
	for _, d := range all {
		if id := version(d.Standing); id != "" && !slices.Contains(groups[id], d.Standing.Group) {
			groups[id] = append(groups[id], d.Standing.Group)
		}
	}
	lists := map[string]string{}
	for id, names := range groups {
		lists[id] = hostlist.Compress(names)
	}
	return lists
}

// keep remembers the versions of the groups. It returns the reason to stop if one of them has been taken back, or "".
func (r *rollout) keep(all []api.Deployment) (stopped string) {
	kept := slices.Clone(r.aim.Kept) // turns have copies of the aim
	for _, d := range all {
		s := d.Standing
		if s.Recalled != "" {
			r.giveUp(s.Group)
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
	all, err := r.read(ctx, hostlist.Compress(r.samples))
	if err != nil {
		return "" // the nodes have their results, and one of them may have been deleted since
	}
	stopped = r.keep(all)
	r.announce("version %s is not promoted for group %s", groupsBy(all, draftOf))
	return stopped
}

// giveUp corrects the results after the heads have taken the version of a group away.
func (r *rollout) giveUp(group string) {
	r.promotions = slices.DeleteFunc(r.promotions, func(p Promotion) bool { return p.Group == group })
	for _, n := range only(r.in(Pending), func(n *node) bool { return n.installed != "" }) {
		n.State = Redeployed // it was still in its firmware
		n.To = n.installed
	}
}

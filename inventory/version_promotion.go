package inventory

import "slices"

// This file has the promotions of staged osimages. The state machine uses these functions, so a different result needs a new format.

// Promotion lets the groups of a staged osimage boot a version. It names the groups that it leaves out, so that it applies to each
// group that comes later.
type Promotion struct {
	Version string `json:"version"`
	Except  []ID   `json:"except,omitempty"`
}

// PromoteVersion promotes a version of a staged osimage.
type PromoteVersion struct {
	OSImage string `json:"osimage"`
	Promotion
	// RolledBack replaces the field of the osimage, if a rollback needs the promotion.
	RolledBack *string `json:"withdrawn,omitempty"`
}

func (c PromoteVersion) Validate() error { return nil }

// GroupVersion is a version for the nodes of a group.
type GroupVersion struct {
	Group   ID     `json:"group"`
	Version string `json:"version"`
}

// promotions returns the promotions of an osimage, the latest last.
func (o *OSImage) promotions() []Promotion {
	if o.Promotions == nil {
		return nil
	}
	return *o.Promotions
}

// PromotedVersions returns the existing versions that were promoted for a group, the latest promotion first. The group 0 is a new group.
func (inv *Inventory) PromotedVersions(o *OSImage, group ID) (all []*ImageVersion) {
	for _, p := range slices.Backward(o.promotions()) {
		v, exists := inv.Version(p.Version)
		if exists && v.Image == o.ID && !slices.Contains(p.Except, group) && !slices.Contains(all, v) {
			all = append(all, v)
		}
	}
	return all
}

// promoted returns the version of the latest promotion for a group that nodes can boot, and that fulfills a condition.
func (inv *Inventory) promoted(o *OSImage, group ID, condition func(*ImageVersion) bool) (*ImageVersion, bool) {
	for _, v := range inv.PromotedVersions(o, group) {
		if o.canBoot(v) && condition(v) {
			return v, true
		}
	}
	return nil, false
}

func anyVersion(*ImageVersion) bool { return true }

// IsDraft reports whether a version needs a promotion before the nodes of a group get it. A version whose promotion is older than
// that of an earlier build is a draft again: a build has returned to its content, or an administrator has gone back.
func (inv *Inventory) IsDraft(v *ImageVersion, group ID) bool {
	o, exists := inv.OSImageByID(v.Image)
	if !exists || !o.Staged {
		return false
	}
	for _, later := range inv.PromotedVersions(o, group) {
		if later.ID == v.ID {
			return false
		}
		if o.canBoot(later) && later.Compare(v) < 0 {
			return true
		}
	}
	return true
}

// AwaitsCanary reports whether a healthy canary would promote a version for its group. No canary takes a newer promotion back.
func (inv *Inventory) AwaitsCanary(v *ImageVersion, g *Group) bool {
	o, exists := inv.OSImageByID(g.OSImage)
	if !exists || !o.canBoot(v) || !inv.IsDraft(v, g.ID) {
		return false
	}
	present, exists := inv.promoted(o, g.ID, anyVersion)
	return !exists || present.Compare(v) < 0
}

// OtherGroups returns the groups of an osimage that are not among some groups, for Promotion.Except.
func (inv *Inventory) OtherGroups(image ID, groups ...ID) (others []ID) {
	for g := range inv.Groups() {
		if g.OSImage == image && !slices.Contains(groups, g.ID) {
			others = append(others, g.ID)
		}
	}
	return others
}

// Promote stores a promotion, and forgets those of deleted versions.
func (tx *Tx) Promote(image ID, p Promotion) {
	old, _ := tx.OSImageByID(image)
	all := slices.DeleteFunc(slices.Clone(old.promotions()), func(earlier Promotion) bool {
		_, exists := tx.Version(earlier.Version)
		return !exists
	})
	if last := len(all) - 1; last >= 0 && all[last].Version == p.Version { // further groups follow
		p.Except = slices.DeleteFunc(slices.Clone(p.Except), func(g ID) bool { return !slices.Contains(all[last].Except, g) })
		all = all[:last]
	}
	all = append(all, p)
	o := *old
	o.Promotions = &all
	tx.Put(&o)
}

// describePromotions returns the version that was promoted last for each group of an osimage, for the log.
func describePromotions(inv *Inventory, o *OSImage) map[string]string {
	versions := map[string]string{}
	for _, p := range o.promotions() {
		versions["new groups"] = p.Version
		for g := range inv.Groups() {
			if g.OSImage == o.ID && !slices.Contains(p.Except, g.ID) {
				versions[g.Name] = p.Version
			}
		}
	}
	return versions
}

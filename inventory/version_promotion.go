package inventory

import "slices"

// This file has the versions that groups boot. The state machine uses these functions, so a different result needs a new format.

// Promotion is an entry in the history of a group.
type Promotion struct {
	Version string `json:"version"`
	Serial  uint64 `json:"serial"` // of the version at that time, because a build that repeats an old version is a new draft
}

// Promotions are the versions that were promoted for a group, the latest last. Some may be deleted.
type Promotions []Promotion

// Last returns the ID of the version that was promoted last, or "".
func (all Promotions) Last() string {
	if len(all) == 0 {
		return ""
	}
	return all[len(all)-1].Version
}

// Has reports whether a version is in the history.
func (all Promotions) Has(id string) bool {
	return slices.ContainsFunc(all, func(p Promotion) bool { return p.Version == id })
}

// Without returns a copy without some versions.
func (all Promotions) Without(ids ...string) Promotions {
	return slices.DeleteFunc(slices.Clone(all), func(p Promotion) bool { return slices.Contains(ids, p.Version) })
}

// PromoteVersion promotes a version for all groups of its osimage.
type PromoteVersion struct {
	OSImage string `json:"osimage"`
	OldPromotion
	RolledBack *string `json:"withdrawn,omitempty"` // only in format 11
}

func (c PromoteVersion) Validate() error { return nil }

// RollBack removes versions from the histories of all groups of their osimage, and marks them as rolled back.
type RollBack struct {
	OSImage  string   `json:"osimage"`
	Versions []string `json:"versions"`
}

func (c RollBack) Validate() error { return nil }

// GroupVersion is a version for the nodes of a group.
type GroupVersion struct {
	Group   ID     `json:"group"`
	Version string `json:"version"`
}

// NewGroup stands for a group that begins to use the osimage.
func (o *OSImage) NewGroup() *Group { return &Group{OSImage: o.ID, Promoted: o.Promoted} }

// GroupsOf returns the groups of an osimage.
func (inv *Inventory) GroupsOf(image ID) []*Group {
	return slices.DeleteFunc(slices.Collect(inv.Groups()), func(g *Group) bool { return g.OSImage != image })
}

// Promotions returns the history of a group, without deleted versions.
func (inv *Inventory) Promotions(g *Group) Promotions {
	if inv.Format() < FormatGroupVersions {
		return Before12{inv}.Promotions(g)
	}
	return slices.DeleteFunc(slices.Clone(g.Promoted), func(p Promotion) bool {
		v, exists := inv.Version(p.Version)
		return !exists || v.Image != g.OSImage
	})
}

// PromotedVersions returns the version of a group, followed by those to which rollbacks return. Too few heads have the others.
func (inv *Inventory) PromotedVersions(g *Group) (all []*ImageVersion) {
	for _, p := range slices.Backward(inv.Promotions(g)) {
		if v, _ := inv.Version(p.Version); v.Ready {
			all = append(all, v)
		}
	}
	return all
}

// PromotedVersion returns the version of a group, whatever its pin is.
func (inv *Inventory) PromotedVersion(g *Group) (*ImageVersion, bool) {
	if all := inv.PromotedVersions(g); all != nil {
		return all[0], true
	}
	return nil, false
}

// BootVersion returns the version of an osimage that was promoted last for any group.
func (inv *Inventory) BootVersion(image ID) (*ImageVersion, bool) {
	o, exists := inv.OSImageByID(image)
	if !exists {
		return nil, false
	}
	return inv.PromotedVersion(o.NewGroup())
}

// CanBoot reports whether a group without a pin may get a version: enough heads have it, and it is not rolled back.
func (inv *Inventory) CanBoot(g *Group, v *ImageVersion) bool {
	o, _ := inv.OSImageByID(v.Image) // its versions are deleted with it
	return v.Image == g.OSImage && v.Ready && !o.IsRolledBack(v.ID)
}

// IsDraft reports whether a canary can promote a version for a group: it was built after all versions in the history of the group.
func (inv *Inventory) IsDraft(v *ImageVersion, g *Group) bool {
	history := inv.Promotions(g)
	isNewer := !slices.ContainsFunc(history, func(p Promotion) bool { return p.Serial >= v.Serial })
	return isNewer && history.Last() != v.ID && inv.CanBoot(g, v)
}

// Draft returns the newest build of the osimage of a group, if it is a draft for the group.
func (inv *Inventory) Draft(g *Group) (*ImageVersion, bool) {
	versions := inv.SortedVersions(g.OSImage)
	if len(versions) == 0 || !inv.IsDraft(versions[0], g) {
		return nil, false
	}
	return versions[0], true
}

// After returns the history of a group after the promotion of a version.
func (inv *Inventory) After(g *Group, v *ImageVersion) Promotions {
	if g.Promoted.Last() == v.ID {
		return g.Promoted
	}
	return append(inv.Promotions(g).Without(v.ID), Promotion{v.ID, v.Serial})
}

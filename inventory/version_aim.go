package inventory

import "slices"

// This file selects the versions for a rollout, which can differ from those that other boots get.

// Aim selects the versions that a rollout brings to nodes without a pin. The zero Aim selects the versions of an ordinary boot.
type Aim struct {
	Drafts  bool          `json:"drafts,omitempty" doc:"try the newest version of a staged osimage, although it is not promoted"`
	Version string        `json:"version,omitempty" maxLength:"64" doc:"draft to try in place of the newest one: its ID, or the beginning"`
	Kept    []KeptVersion `json:"kept,omitempty" doc:"versions with which the rollout has begun"`
}

// KeptVersion is the version with which a rollout has begun in a group. A later build does not replace it.
type KeptVersion struct {
	GroupVersion
	Draft bool `json:"draft,omitempty" doc:"the version was not promoted for the group when the rollout last asked"`
}

// Aiming returns the inventory as a rollout sees it: [Inventory.IntendedVersion] and [Inventory.TargetVersion] return what a node gets
// from a turn of this rollout.
func (inv *Inventory) Aiming(a Aim) *Inventory {
	view := *inv
	view.aim = &a
	return &view
}

// Aim returns the argument of [Inventory.Aiming], or else the zero Aim.
func (inv *Inventory) Aim() Aim {
	if inv.aim == nil {
		return Aim{}
	}
	return *inv.aim
}

// KeptVersion returns the version that the Aim keeps for a group, or why the rollout cannot continue with it. Without a kept version,
// both results are empty.
func (inv *Inventory) KeptVersion(g *Group) (_ *ImageVersion, recalled string) {
	all := inv.Aim().Kept
	at := slices.IndexFunc(all, func(k KeptVersion) bool { return k.Group == g.ID })
	switch {
	case at >= 0:
		return inv.stillWanted(all[at], g)
	case inv.Aim().Version == "":
		return nil, ""
	}
	id, err := inv.ExpandVersion(inv.Aim().Version)
	if err != nil {
		return nil, err.Error()
	}
	v, exists := inv.Version(id)
	if !exists || v.Image != g.OSImage {
		return nil, "the osimage of group '" + g.Name + "' has no version '" + shorten(id) + "'"
	}
	if present, _ := inv.Aiming(Aim{}).IntendedVersion(g, nil); present != v && !inv.AwaitsCanary(v, g) {
		return nil, "version " + id + " is not a draft for group '" + g.Name + "': to go back, roll back or pin the version"
	}
	return inv.stillWanted(KeptVersion{GroupVersion{g.ID, id}, true}, g)
}

func (inv *Inventory) stillWanted(kept KeptVersion, g *Group) (_ *ImageVersion, recalled string) {
	v, exists := inv.Version(kept.Version)
	o, hasImage := inv.OSImageByID(g.OSImage)
	switch {
	case hasImage && o.IsRolledBack(kept.Version):
		return nil, "version " + kept.Version + " has been rolled back"
	case !exists || !hasImage || !o.canBoot(v):
		return nil, "group '" + g.Name + "' can no longer boot version " + kept.Version
	case !inv.IsDraft(v, g.ID):
		return v, ""
	case !inv.AwaitsCanary(v, g):
		return nil, "a newer version than " + v.ID + " has been promoted for group '" + g.Name + "'"
	case !kept.Draft:
		return nil, "version " + v.ID + " is no longer promoted for group '" + g.Name + "'"
	}
	return v, ""
}

// versionOfTurn returns the version that a node has got from a rollout, if its next boot gets this version in place of the target.
// That applies while the rollout waits for the node, and to the canaries of the newest version.
func (inv *Inventory) versionOfTurn(g *Group, n *Node) (*ImageVersion, bool) {
	if n == nil || inv.aim != nil {
		return nil, false
	}
	a := inv.Attempt(n.ID)
	if !a.IsUnsettled() {
		return nil, false
	}
	v, exists := inv.Version(a.System.Version)
	o, hasImage := inv.OSImageByID(g.OSImage)
	if !exists || !hasImage || !o.canBoot(v) {
		return nil, false
	}
	p := inv.Proof(v.ID)
	isCanary := inv.triesVersion(n.ID, v.ID)
	if !inv.IsDraft(v, g.ID) {
		return v, a.Holds && (isCanary || !p.HasFailed(g.ID))
	}
	newest, _ := inv.NewestVersion(o.ID)
	triesFirst := isCanary && p.hasCanary(func(c Canary) bool { return c.Node == n.ID && !c.Minor })
	return v, triesFirst && (a.Holds || v == newest)
}

// IsUnsettled reports whether the last turn of a node has no good result.
func (a Attempt) IsUnsettled() bool { return a.Open || a.Failure.Reason != "" }

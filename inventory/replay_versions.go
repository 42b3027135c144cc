package inventory

import "slices"

// Before format 12, the heads derived the version of a group at each boot. A replay needs these rules, and so does a head while other
// heads still run release 2.2.0.

// FormatGroupVersions is the first format in which each group stores its version.
const FormatGroupVersions = 12

// Before12 is an inventory with the rules of the formats before 12.
type Before12 struct{ Inventory *Inventory }

// OldPromotion is a promotion of format 11. It applies to all groups but those that it names.
type OldPromotion struct {
	Version string `json:"version"`
	Except  []ID   `json:"except,omitempty"`
}

// The values of Failure.Suspect.
const (
	SuspectVersion        = "version"
	SuspectVersionInGroup = "version-in-group"
	SuspectSettings       = "settings"
)

// Candidates returns the versions that are not rolled back, the preferred one first: the newest, or for a staged osimage the one that
// was promoted last. The group 0 is a new group.
func (old Before12) Candidates(o *OSImage, group ID) []*ImageVersion {
	all := old.Inventory.SortedVersions(o.ID)
	if o.Staged {
		all = old.PromotedVersions(o, group)
	}
	return slices.DeleteFunc(all, func(v *ImageVersion) bool { return o.IsRolledBack(v.ID) })
}

// PromotedVersions returns the versions that were promoted for a group, the latest promotion first.
func (old Before12) PromotedVersions(o *OSImage, group ID) (all []*ImageVersion) {
	if o.OldPromotions == nil {
		return nil
	}
	for _, p := range slices.Backward(*o.OldPromotions) {
		v, exists := old.Inventory.Version(p.Version)
		if exists && v.Image == o.ID && !slices.Contains(p.Except, group) && !slices.Contains(all, v) {
			all = append(all, v)
		}
	}
	return all
}

// Intended returns the version that a group is to run, or nil.
func (old Before12) Intended(o *OSImage, group ID) *ImageVersion {
	return firstReady(old.Candidates(o, group), func(*ImageVersion) bool { return true })
}

// Target returns the version that a group boots, or nil. The last good version replaces one that has failed.
func (old Before12) Target(o *OSImage, group ID) *ImageVersion {
	intended := old.Intended(o, group)
	good := firstReady(old.Candidates(o, group), func(v *ImageVersion) bool { return old.isGood(v, group) })
	if good != nil && old.HasFailed(intended, group) {
		return good
	}
	return intended
}

// LastGood returns the newest version that has run, and has failed in no group.
func (old Before12) LastGood(o *OSImage) *ImageVersion {
	isBlamed := func(f Failure) bool { return f.Suspect == SuspectVersion || f.Suspect == SuspectVersionInGroup }
	return firstReady(old.Inventory.SortedVersions(o.ID), func(v *ImageVersion) bool {
		return !o.IsRolledBack(v.ID) && old.hasRun(v) && !old.hasFailure(v, isBlamed)
	})
}

func firstReady(all []*ImageVersion, condition func(*ImageVersion) bool) *ImageVersion {
	for _, v := range all {
		if v.Ready && condition(v) {
			return v
		}
	}
	return nil
}

func (old Before12) isGood(v *ImageVersion, group ID) bool {
	return old.hasRun(v) && !old.HasFailed(v, group)
}

func (old Before12) hasRun(v *ImageVersion) bool {
	return v.HasRun || old.Inventory.Proof(v.ID).HasReturn()
}

// HasFailed reports whether a failure counts against a version in a group.
func (old Before12) HasFailed(v *ImageVersion, group ID) bool {
	return old.hasFailure(v, func(f Failure) bool {
		return f.Suspect == SuspectVersion || (f.Suspect == SuspectVersionInGroup && f.Group == group)
	})
}

func (old Before12) hasFailure(v *ImageVersion, condition func(Failure) bool) bool {
	return slices.ContainsFunc(old.Inventory.Proof(v.ID).Trials, func(t Trial) bool {
		return slices.ContainsFunc(t.Canaries, func(c Canary) bool { return condition(c.Failure) })
	})
}

// Promotions returns a history that ends with the version that a group gets. The earlier entries are those that have run, if there are
// any, so that a rollback returns to one of them.
func (old Before12) Promotions(g *Group) (history Promotions) {
	o, exists := old.Inventory.OSImageByID(g.OSImage)
	if !exists {
		return nil
	}
	all := old.Candidates(o, g.ID)
	if len(all) == 0 {
		return nil
	}
	all = all[max(0, slices.Index(all, old.Target(o, g.ID))):] // without a target, the heads lack copies
	anyIsGood := slices.ContainsFunc(all[1:], func(v *ImageVersion) bool { return old.isGood(v, g.ID) })
	for i, v := range slices.Backward(all) {
		isWayBack := !old.HasFailed(v, g.ID) && (o.Staged || !anyIsGood || old.hasRun(v))
		if i == 0 || isWayBack {
			history = append(history, Promotion{v.ID, min(v.Serial, all[0].Serial)})
		}
	}
	return history
}
